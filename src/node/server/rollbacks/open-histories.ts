// Handles a rollback at startup, before any replica opens (law R16 in docs/laws.md). If a peer has detected one or an
// operator has declared it, every replica is marked suspect. This file also opens the histories by which peers detect
// rollbacks.

import { assert } from '#foundation/base/assert.ts'
import { asLeaderEpoch, type NodeId } from '#foundation/base/brand.ts'
import { epochEraOf, firstEpochOfNextEra, firstEpochOfTrackedEra } from '#foundation/base/era.ts'
import { ROLLED_BACK_FILE } from '#foundation/base/features/rollback-terms.ts'
import type { Env } from '#foundation/env/env.ts'
import { HISTORY_FILE } from '#log/peers/history/history-file.ts'
import { HistoryStore } from '#log/peers/history/history-store.ts'
import type { RollbackGuardSetup } from '#log/peers/history/rollback-guard.ts'
import { withLsn } from '#log/peers/history/run-history.ts'
import type { Store } from '#log/storage/store.ts'
import type { CleanupStack } from '../cleanup-stack.ts'
import { OptionsError } from '../options.ts'
import type { ClusterOptions } from '../members/cluster-options.ts'
import { listenForClusterPeers } from '../members/standalone-check.ts'

export interface OpenHistoriesOptions {
  readonly env: Env
  readonly nodeId: NodeId
  readonly store: Store
  readonly dataDir: string
  readonly cluster: ClusterOptions | undefined
  readonly closing: CleanupStack
}

/** `isAlone` says that the cluster has no other member. Fails with OptionsError, DiskError or StoreError. */
export async function openHistories(
  options: OpenHistoriesOptions,
  { isAlone }: { readonly isAlone: boolean },
): Promise<RollbackGuardSetup> {
  const { env, nodeId, store, dataDir, closing } = options
  const histories = await HistoryStore.open(env, dataDir)
  closing.add('histories', () => histories.close())
  if (histories.state.isRunOpen) {
    // End the previous run at the journal's recovered position. After journal damage that is 0, so keep the stored one.
    const runs = histories.runsOf(store.advertisedId)
    histories.setHistory({
      node: nodeId,
      directory: store.advertisedId,
      runs: store.recoveredLsn === 0 ? runs : withLsn(runs, store.recoveredLsn),
    })
    histories.update({ isRunOpen: false })
  }
  const signal = `${dataDir}/${ROLLED_BACK_FILE}`
  const isDeclared = (await env.disk.stat(signal)) !== undefined
  if (isDeclared && !store.suspect && [...store.logs()].length === 0) {
    throw new OptionsError(
      `${signal} declares a restored snapshot, but the directory has no data. Restore the snapshot there, or delete that file`,
    )
  }
  if (isDeclared && isAlone) await checkStillAlone(options)
  if (isDeclared || histories.state.rollback?.stage === 'detected') await beginRecovery(options, histories, isAlone)
  if (isDeclared) {
    await env.disk.unlink(signal)
    await env.disk.syncDirectory(dataDir)
  }
  return { histories, store, isRecovering: isAllSuspect(store) }
}

/** Refuses a snapshot from before other nodes joined. It lists no peers, and would serve as a second cluster. */
async function checkStillAlone({ env, nodeId, store, dataDir, cluster }: OpenHistoriesOptions): Promise<void> {
  const self = { nodeId, directoryId: store.directoryId }
  if (cluster === undefined || (await listenForClusterPeers(env, self, cluster.raft, cluster.secret)) === undefined)
    return
  throw new OptionsError(
    `${dataDir} is a snapshot of a single node, but other nodes have joined since and are connecting to it. ` +
      'Start this node on an empty directory instead; see "A lost disk" in docs/operations/lost-disks.md',
  )
}

/** In a suspect store, a replica in term 0 becomes a suspect when it is opened. */
const isAllSuspect = (store: Store): boolean =>
  store.suspect && [...store.logs()].every(({ durableHardState: { suspect, term } }) => suspect || term === 0)

/** Marks the replicas and records the rollback. If the node crashes midway, the next start repeats every step. */
async function beginRecovery(
  { env, store, dataDir }: OpenHistoriesOptions,
  histories: HistoryStore,
  isAlone: boolean,
): Promise<void> {
  const { rollback } = histories.state
  const declared = { detectedAtMs: Math.floor(env.clock.nowMs()), detectedBy: null, shortened: null }
  const report = rollback?.stage === 'detected' ? rollback.report : declared
  if (!isAlone) await store.distrust()
  for (const log of store.logs()) {
    const { hardState } = log
    // A single node has no peer to recover from. It jumps to the next era instead, so that it reuses no epoch from
    // after the snapshot. The clock picks the era's first epoch (`base/era.ts`).
    const next = firstEpochOfNextEra(asLeaderEpoch(hardState.term))
    const term = firstEpochOfTrackedEra(epochEraOf(next), env.clock.nowMs())
    const skipped = { term, votedFor: undefined }
    log.saveHardState({ ...hardState, ...(isAlone ? skipped : { suspect: true }) })
  }
  await store.flush()
  assert(isAlone || isAllSuspect(store), 'a rolled-back node has only suspect replicas (law R16)')
  histories.update({ rollback: { stage: 'recovering', report } })
  if (!(await histories.save()))
    throw new OptionsError(`${dataDir}/${HISTORY_FILE} could not be written; check the disk`)
  const next = isAlone
    ? 'it continues from that copy'
    : 'its replicas do not vote until they have recovered from the other nodes'
  env.log.error(
    `this node was rolled back to an older copy of its data directory; ${next}. See docs/operations/snapshots.md`,
    { event: 'damage', detectedBy: report.detectedBy ?? 'an operator' },
  )
}
