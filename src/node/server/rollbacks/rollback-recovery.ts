// Finishes the recovery from a rollback (law R16 in docs/laws.md). At startup, every replica was marked suspect. A
// partition with fewer than three replicas can't elect a leader without this node's vote, so this class resumes it by
// accepting the loss, once the node has the current metadata.
//
// It first reports the single-replica partitions as *shortened*, since they have lost any later records. If the
// rollback was detected `late`, after the node had served again, only that report is made.

import type { NodeDataLossAdmin } from '#node/admin/node-loss-admin.ts'
import type { PartitionName } from '#node/admin/loss-admin.ts'
import type { NodeId } from '#foundation/base/brand.ts'
import {
  formatShortened,
  SHORTENED_PARTITIONS_MAX,
  type ShortenedPartition,
} from '#foundation/base/features/rollback-terms.ts'
import { logIdOf, type PartitionImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import { areSameVoters, membershipOf, nodeIdsOf, replicaHoldersOf } from '#kafka/controller/reassignment/membership.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import type { StoredRollback } from '#log/peers/history/history-file.ts'
import type { HistoryStore } from '#log/peers/history/history-store.ts'
import type { Store, StoredLog } from '#log/storage/store.ts'

const CHECK_MS = 1_000

export interface RollbackRecoveryOptions {
  readonly env: Pick<Env, 'timers' | 'log' | 'host'>
  readonly nodeId: NodeId
  readonly store: Pick<Store, 'suspect' | 'get'>
  readonly histories: HistoryStore
  readonly controller: Pick<MetadataView, 'image'>
  readonly losses: NodeDataLossAdmin
}

interface SmallPartition {
  readonly topic: string
  readonly partition: number
  readonly isSingle: boolean
  readonly log: StoredLog | undefined
}

/** Unlike `replicas`, this leaves out the target of a move that has not begun, which a cancellation removes at once. */
const holdersOf = (partition: PartitionImage): NodeId[] => nodeIdsOf(replicaHoldersOf(membershipOf(partition)))

export class RollbackRecovery {
  readonly #options: RollbackRecoveryOptions
  #timer: Timer | undefined
  #closed = false

  /** Call it before the node serves clients, so that a single node reports the log end offsets of the snapshot. */
  constructor(options: RollbackRecoveryOptions) {
    this.#options = options
    this.#checkNow()
  }

  close(): void {
    this.#closed = true
    this.#timer?.cancel()
  }

  #checkNow(): void {
    const { timers, host } = this.#options.env
    this.#check().then(
      () => {
        if (!this.#closed) this.#timer = timers.after(CHECK_MS, () => this.#checkNow())
      },
      (error: unknown) => host.fatal('the recovery from a rollback failed', error),
    )
  }

  async #check(): Promise<void> {
    const { store, histories } = this.#options
    const { rollback } = histories.state
    // The node's whole store is suspect after a rollback. Until that ends, the metadata may not show that a partition
    // has moved or grown since the snapshot.
    if ((rollback?.stage !== 'recovering' && rollback?.stage !== 'late') || store.suspect) return
    const small = this.#smallPartitions()
    const isWaiting = rollback.stage === 'recovering' && small.some(({ log }) => log?.durableHardState.suspect === true)
    if (rollback.report.shortened === null || !isWaiting) {
      const shortened = rollback.report.shortened ?? this.#reportShortened(small, rollback.stage)
      histories.update({
        rollback: { stage: isWaiting ? 'recovering' : 'handled', report: { ...rollback.report, shortened } },
      })
    }
    // No partition resumes before its loss is durably reported.
    if ((await histories.save()) && isWaiting && !this.#closed) await this.#resume()
  }

  #smallPartitions(): readonly SmallPartition[] {
    const { controller, nodeId, store } = this.#options
    // Users' topics come first, because a report names only a few.
    const isInternal = ({ name }: { readonly name: string }): number => Number(name.startsWith('_'))
    const topics = [...controller.image.topics.values()].sort((a, b) => isInternal(a) - isInternal(b))
    return topics.flatMap((topic) =>
      topic.partitions
        .map((partition) => ({ index: partition.index, holders: holdersOf(partition) }))
        .filter(({ holders }) => holders.length < 3 && holders.includes(nodeId))
        .map(({ index, holders }) => ({
          topic: topic.name,
          partition: index,
          isSingle: holders.length === 1,
          log: store.get(logIdOf(topic, index)),
        })),
    )
  }

  #reportShortened(
    small: readonly SmallPartition[],
    stage: StoredRollback['stage'],
  ): StoredRollback['report']['shortened'] {
    const all = small
      .filter(({ isSingle }) => isSingle)
      .map(({ topic, partition, log }): ShortenedPartition => ({
        topic,
        partition,
        endOffset: stage === 'late' ? null : (log?.end.offset ?? 0),
      }))
    for (let at = 0; at < all.length; at += SHORTENED_PARTITIONS_MAX) {
      const partitions = all
        .slice(at, at + SHORTENED_PARTITIONS_MAX)
        .map(formatShortened)
        .join(', ')
      this.#options.env.log.error(
        'the rollback of this node has lost any later records of its single-replica partitions',
        { event: 'damage', partitions },
      )
    }
    return { count: all.length, partitions: all.slice(0, SHORTENED_PARTITIONS_MAX) }
  }

  /**
   * Accepts the loss where only this node's replica is affected. A single replica has no other copy to wait for. With
   * two replicas, the intact one holds every committed record, so nothing is lost. A partition's `why` is null if
   * nothing prevents accepting its loss.
   */
  async #resume(): Promise<void> {
    const { losses, nodeId } = this.#options
    const partitions = ((await losses.losses())?.partitions ?? []).filter(
      ({ why, replicas, ...name }) =>
        why === null &&
        replicas.length < 3 &&
        replicas.every(({ node, lost }) => lost === (node === nodeId)) &&
        !this.#mayHaveCommittedAlone(name),
    )
    if (partitions.length > 0 && !this.#closed) await losses.acceptLoss({ newDisks: [], partitions }, 'rollback')
  }

  /**
   * Whether a moving partition has another replica, and yet this node may have been its sole voter. Records may then be
   * lost that no report names, so an operator must decide.
   */
  #mayHaveCommittedAlone({ topic, partition: index }: PartitionName): boolean {
    const { controller, nodeId } = this.#options
    const partition = controller.image.topics.get(topic)?.partitions[index]
    if (partition?.membership?.reassignment === undefined || holdersOf(partition).length === 1) return false
    const { voters, reassignment } = partition.membership
    // A withdrawn step may have completed. It may have made any replica the sole voter, and its voters are not stored.
    const { step } = reassignment
    if (step !== undefined && areSameVoters(step.voters, voters)) return true
    return [voters, step?.voters ?? []].some((set) => set.length === 1 && set[0]!.nodeId === nodeId)
  }
}
