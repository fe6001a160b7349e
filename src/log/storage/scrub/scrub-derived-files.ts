// Scrubs the files that a replica derives from its log: snapshots and the transaction index. A damaged one is replaced
// from the replica's state in memory or from the log, and is deleted only if nothing depends on it any more.

import { comparePositions, type Position } from '#foundation/base/position.ts'
import { decodeTxnIndexCheckpoint } from '../indexes/txnindex-checkpoint.ts'
import type { Log } from '../log/log.ts'
import { SNAPSHOT_HEADER_BYTES, type SnapshotFiles, snapshotBodyOf } from '../log/snapshots.ts'
import { TXNINDEX_CHECKPOINT, txnIndexName } from '../segments/segment-files.ts'
import type { ScrubContext, UnrepairedFile } from './scrub-target.ts'

/**
 * How long, and how often, the scrub waits for a new snapshot to be written and committed, or for a log to be repaired.
 */
const WAIT_MS = 1_000
const WAITS_MAX = 10

/** `takeSnapshot` asks the owner of the log's state for a new snapshot. */
export async function scrubSnapshots(
  context: ScrubContext,
  log: Log,
  takeSnapshot: () => void,
): Promise<UnrepairedFile[]> {
  const snapshots = context.target.snapshotsOf(log)
  if (snapshots === undefined) return []
  let seen = await verifySnapshots(context, snapshots)
  for (const at of seen.damaged) context.found('snapshot', snapshots.pathOf(at))
  for (let waits = 0; seen.damaged.length > 0 && waits < WAITS_MAX && !log.lifecycle.isDropped; waits++) {
    const { intact, damaged } = seen
    const isSuperseded = intact.some((at) => comparePositions(at, damaged.at(-1)!) > 0)
    if (!isSuperseded) takeSnapshot()
    if (!(await snapshots.removeSuperseded(damaged, intact))) await context.wait(WAIT_MS)
    seen = await verifySnapshots(context, snapshots)
  }
  const reason = 'no new snapshot has replaced it yet'
  return seen.damaged.map((at) => ({ path: snapshots.pathOf(at), reason }))
}

/** Returns the usable snapshots' positions, ascending. */
async function verifySnapshots(
  { reader }: ScrubContext,
  snapshots: SnapshotFiles,
): Promise<{ readonly intact: Position[]; readonly damaged: Position[] }> {
  // `held` are the snapshots within the log, and `ahead` those from a leader that the log has not reached yet.
  const { held, ahead } = await snapshots.survey()
  const [intact, damaged]: [Position[], Position[]] = [[], []]
  for (const at of [...held, ...ahead]) {
    const isIntact = await reader.tryUse(snapshots.pathOf(at), async (file) => {
      const body = snapshotBodyOf(await reader.chunk(file, 0, SNAPSHOT_HEADER_BYTES), at)
      if (body === undefined) return false
      return (
        (await reader.crc(file, { from: SNAPSHOT_HEADER_BYTES, to: SNAPSHOT_HEADER_BYTES + body.bytes })) === body.crc
      )
    })
    if (isIntact === true) intact.push(at)
    else if (isIntact !== 'missing') damaged.push(at)
  }
  return { intact, damaged }
}

export async function scrubTxnIndex(context: ScrubContext, log: Log): Promise<UnrepairedFile[]> {
  const { txnIndex } = log
  // The generation rises whenever the index is discarded.
  const { generation } = txnIndex
  const suspected = await findDamagedTxnIndexFile(context, log)
  if (suspected === undefined) return []
  // A save replaces the files one by one, so look again once it has finished.
  await txnIndex.idle()
  const path = await findDamagedTxnIndexFile(context, log)
  if (path !== suspected || generation !== txnIndex.generation || log.lifecycle.isClosed) return []
  context.found('transaction-index', path)
  // Keep the index in memory while the log is damaged, because a rebuild would fail.
  for (let waits = 0; log.damage !== undefined && waits < WAITS_MAX; waits++) await context.wait(WAIT_MS)
  if (log.lifecycle.isClosed) return []
  if (log.damage !== undefined) return [{ path, reason: 'scrub again once its log is repaired, to rebuild it' }]
  await txnIndex.discard()
  return []
}

async function findDamagedTxnIndexFile({ reader }: ScrubContext, log: Log): Promise<string | undefined> {
  const checkpointPath = `${log.path}/${TXNINDEX_CHECKPOINT}`
  const bytes = await reader.bytesOf(checkpointPath)
  if (bytes === 'missing') return undefined
  const checkpoint = bytes === 'unreadable' ? undefined : decodeTxnIndexCheckpoint(bytes)
  if (checkpoint === undefined) return checkpointPath
  for (const { base, length, crc } of checkpoint.files) {
    const path = `${log.path}/${txnIndexName(base)}`
    if ((await reader.tryUse(path, (file) => reader.crc(file, { from: 0, to: length }))) !== crc) return path
  }
  return undefined
}
