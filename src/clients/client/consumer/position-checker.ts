// Checks a consumer's positions after a leader change: against the partition's own epochs (`log-history.ts`), and against
// those of partition 0 (`readded-partition.ts`).

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { Cluster, NodeInfo } from '../cluster.ts'
import { clientPartitionKey, findOffsets } from '../partition-offsets.ts'
import type { AssignedPosition } from './assigned-position.ts'
import type { FetchedPartition } from './fetch-request.ts'
import { type CheckedPosition, LogHistory } from './log-history.ts'
import { fetchReferenceLosses, checkReadded, hasReferenceChanged, type ReferenceLosses } from './readded-partition.ts'
import { EpochEndReader, type Truncation } from './truncation.ts'

/** How long the other partitions are read unchecked after partition 0 has not responded. */
const REFERENCE_PAUSE_MS = 3_000
/** Metadata that is newer than this holds back no records, so a partition 0 that keeps failing stops no other. */
const FRESH_METADATA_MS = 1_000

type Outcome = CheckedPosition & Pick<Truncation, 'logStart'> & Pick<AssignedPosition, 'reference'>

export class PositionChecker {
  readonly #cluster: Cluster
  readonly #epochEnds: EpochEndReader
  /** The questions in flight, which the partitions of a topic share. */
  readonly #asking = new Map<string, Promise<ReferenceLosses | undefined>>()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
    this.#epochEnds = new EpochEndReader(cluster)
  }

  isDue(progress: AssignedPosition, leaderEpoch: number): boolean {
    if (progress.isReplacedBy(this.#cluster.topic(progress.topic)?.topicId)) return false
    return (
      !(progress.history ?? LogHistory.INTACT).covers(leaderEpoch) || this.#changedReference(progress) !== undefined
    )
  }

  /** Whether a fetch response shows that partition 0 has a new epoch, which may invalidate this partition's answer. */
  awaitsMetadata({ topic, reference }: AssignedPosition, answers: ReadonlyMap<string, FetchedPartition>): boolean {
    if (reference === undefined) return false
    const { errorCode } = answers.get(clientPartitionKey({ topic, partition: 0 })) ?? {}
    return errorCode === ErrorCode.FENCED_LEADER_EPOCH && this.#cluster.metadataAgeMs(topic) > FRESH_METADATA_MS
  }

  /** Ties a position to the log that has just served it. */
  adopt(progress: AssignedPosition): void {
    progress.history ??= LogHistory.INTACT
    if (progress.partition === 0 || progress.reference !== undefined) return
    const { epoch = -1 } = this.#cluster.leaderOf(progress.topic, 0) ?? {}
    if (epoch >= 0) progress.reference = { epoch, wasIntact: progress.history.covers(0) }
  }

  /** A first position is taken as valid. Throws KafkaError and RequestError. */
  async check(
    progress: AssignedPosition,
    from: number,
    leader: { readonly node: NodeInfo; readonly epoch: number },
  ): Promise<Outcome> {
    const { topic, partition } = progress
    let { reference } = progress
    const source = this.#epochEnds.sourceOf(progress, leader)
    let checked = (await progress.history?.check(from, source)) ?? {
      offset: from,
      history: await LogHistory.learn(source),
    }
    const losses = await this.#referenceLosses(progress)
    if (reference !== undefined && losses !== undefined) {
      const replicasOf = (index: number) => this.#cluster.topic(topic)?.partitions[index]?.replicas ?? []
      const places = { replicas: replicasOf(partition), referenceReplicas: replicasOf(0) }
      checked = await checkReadded(checked, losses, { leader: source, wasIntact: reference.wasIntact, ...places })
      reference = { epoch: losses.epoch, wasIntact: checked.history.covers(0) }
    }
    if (checked.uncertainFrom === undefined) return { ...checked, reference }
    const [start] = await findOffsets(this.#cluster, [{ topic, partition, at: 'beginning' }])
    return { ...checked, reference, logStart: start!.offset }
  }

  #changedReference({ topic, reference }: AssignedPosition) {
    const leader = reference === undefined ? undefined : this.#cluster.leaderOf(topic, 0)
    if (reference === undefined || leader === undefined || !hasReferenceChanged(reference.epoch, leader.epoch))
      return undefined
    return (reference.notBeforeMs ?? 0) <= this.#cluster.env.clock.monotonicMs() ? { reference, leader } : undefined
  }

  async #referenceLosses(progress: AssignedPosition): Promise<ReferenceLosses | undefined> {
    const changed = this.#changedReference(progress)
    if (changed === undefined) return undefined
    const { reference, leader } = changed
    const key = `${progress.topic} ${reference.epoch} ${leader.epoch}`
    const asking =
      this.#asking.get(key) ??
      fetchReferenceLosses(this.#cluster, progress.topic, reference.epoch, leader).finally(() =>
        this.#asking.delete(key),
      )
    this.#asking.set(key, asking)
    const losses = await asking
    if (losses === undefined) reference.notBeforeMs = this.#cluster.env.clock.monotonicMs() + REFERENCE_PAUSE_MS
    return losses
  }
}
