// Checks a consumer's positions after a leader change: against the partition's own epochs (`log-history.ts`), and against
// those of partition 0 (`readded-partition.ts`).

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { Cluster, NodeInfo } from '../cluster.ts'
import { clientPartitionKey, findOffsets } from '../partition-offsets.ts'
import type { AssignedPosition } from './assigned-position.ts'
import type { FetchedPartition } from './fetch-request.ts'
import { type CheckedPosition, LogHistory } from './log-history.ts'
import { askWitness, checkReadded, hasWitnessChanged, type Testimony } from './readded-partition.ts'
import { EpochEndReader, type Truncation } from './truncation.ts'

/** How long the other partitions are read unchecked after partition 0 has not responded. */
const WITNESS_PAUSE_MS = 3_000
/** Metadata that is newer than this holds back no records, so a partition 0 that keeps failing stops no other. */
const FRESH_METADATA_MS = 1_000

type Outcome = CheckedPosition & Pick<Truncation, 'logStart'> & Pick<AssignedPosition, 'witness'>

export class PositionChecker {
  readonly #cluster: Cluster
  readonly #epochEnds: EpochEndReader
  /** The questions in flight, which the partitions of a topic share. */
  readonly #asking = new Map<string, Promise<Testimony | undefined>>()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
    this.#epochEnds = new EpochEndReader(cluster)
  }

  isDue(progress: AssignedPosition, leaderEpoch: number): boolean {
    if (progress.isReplacedBy(this.#cluster.topic(progress.topic)?.topicId)) return false
    return !(progress.history ?? LogHistory.INTACT).covers(leaderEpoch) || this.#changedWitness(progress) !== undefined
  }

  /** Whether a fetch response shows that partition 0 has a new epoch, which may invalidate this partition's answer. */
  awaitsMetadata({ topic, witness }: AssignedPosition, answers: ReadonlyMap<string, FetchedPartition>): boolean {
    if (witness === undefined) return false
    const { errorCode } = answers.get(clientPartitionKey({ topic, partition: 0 })) ?? {}
    return errorCode === ErrorCode.FENCED_LEADER_EPOCH && this.#cluster.metadataAgeMs(topic) > FRESH_METADATA_MS
  }

  /** Ties a position to the log that has just served it. */
  adopt(progress: AssignedPosition): void {
    progress.history ??= LogHistory.INTACT
    if (progress.partition === 0 || progress.witness !== undefined) return
    const { epoch = -1 } = this.#cluster.leaderOf(progress.topic, 0) ?? {}
    if (epoch >= 0) progress.witness = { epoch, wasIntact: progress.history.covers(0) }
  }

  /** A first position is taken as valid. Throws KafkaError and RequestError. */
  async check(
    progress: AssignedPosition,
    from: number,
    leader: { readonly node: NodeInfo; readonly epoch: number },
  ): Promise<Outcome> {
    const { topic, partition } = progress
    let { witness } = progress
    const source = this.#epochEnds.sourceOf(progress, leader)
    let checked = (await progress.history?.check(from, source)) ?? {
      offset: from,
      history: await LogHistory.learn(source),
    }
    const testimony = await this.#hearWitness(progress)
    if (witness !== undefined && testimony !== undefined) {
      const replicasOf = (index: number) => this.#cluster.topic(topic)?.partitions[index]?.replicas ?? []
      const places = { replicas: replicasOf(partition), witnessReplicas: replicasOf(0) }
      checked = await checkReadded(checked, testimony, { leader: source, wasIntact: witness.wasIntact, ...places })
      witness = { epoch: testimony.epoch, wasIntact: checked.history.covers(0) }
    }
    if (checked.uncertainFrom === undefined) return { ...checked, witness }
    const [start] = await findOffsets(this.#cluster, [{ topic, partition, at: 'beginning' }])
    return { ...checked, witness, logStart: start!.offset }
  }

  #changedWitness({ topic, witness }: AssignedPosition) {
    const leader = witness === undefined ? undefined : this.#cluster.leaderOf(topic, 0)
    if (witness === undefined || leader === undefined || !hasWitnessChanged(witness.epoch, leader.epoch))
      return undefined
    return (witness.notBeforeMs ?? 0) <= this.#cluster.env.clock.monotonicMs() ? { witness, leader } : undefined
  }

  async #hearWitness(progress: AssignedPosition): Promise<Testimony | undefined> {
    const changed = this.#changedWitness(progress)
    if (changed === undefined) return undefined
    const { witness, leader } = changed
    const key = `${progress.topic} ${witness.epoch} ${leader.epoch}`
    const asking =
      this.#asking.get(key) ??
      askWitness(this.#cluster, progress.topic, witness.epoch, leader).finally(() => this.#asking.delete(key))
    this.#asking.set(key, asking)
    const testimony = await asking
    if (testimony === undefined) witness.notBeforeMs = this.#cluster.env.clock.monotonicMs() + WITNESS_PAUSE_MS
    return testimony
  }
}
