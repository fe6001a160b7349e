// Recognizes a partition that a loss of the metadata has removed, and that was added again (decision 0211). The new log
// has the old topic id and starts in era 0, so its own epochs show nothing. Partition 0 is never removed, which makes it
// the *reference partition*: a partition that was on the same disks all along has begun an era whenever it has.

import { asLeaderEpoch } from '#foundation/base/brand.ts'
import { epochEraOf } from '#foundation/base/era.ts'
import type { NetAddress } from '#foundation/env/network.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { describeQuorum } from '#foundation/protocol/messages/describe-quorum.ts'
import { isTransient, KafkaError, throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { type CheckedPosition, type EpochSource, LogHistory } from './log-history.ts'
import { EpochEndReader } from './truncation.ts'

export interface ReferenceLeader {
  readonly node: NetAddress
  readonly epoch: number
}

/** What partition 0 has been through since a reader saw it. No loss counts while the metadata log has had none. */
export interface ReferenceLosses {
  readonly epoch: number
  readonly count: number
  /** Whether its log lacks the era in which the reader saw it. */
  readonly isOtherBranch: boolean
}

export interface MaybeReadded {
  readonly leader: EpochSource
  /** Whether its log was in era 0 when the reader saw partition 0. */
  readonly wasIntact: boolean
  readonly replicas: readonly number[]
  readonly referenceReplicas: readonly number[]
}

/** How long partition 0 may delay the readers of other partitions. */
const REFERENCE_QUERY_MS_MAX = 1_500

const eraOf = (epoch: number): number => epochEraOf(asLeaderEpoch(epoch))

/** False for a topic that has never lost records, whose readers therefore send no request. */
export function hasReferenceChanged(seenEpoch: number, epoch: number): boolean {
  return seenEpoch !== epoch && Math.min(seenEpoch, epoch) >= 0 && eraOf(Math.max(seenEpoch, epoch)) > 0
}

/** Resolves with undefined if the leader does not respond, or has changed. */
export function fetchReferenceLosses(
  cluster: Cluster,
  topic: string,
  seenEpoch: number,
  leader: ReferenceLeader,
): Promise<ReferenceLosses | undefined> {
  const ask = async (): Promise<ReferenceLosses> => {
    const { epoch } = leader
    // A shared request could ask about partition 0 twice, and its answers could not be told apart.
    const source = new EpochEndReader(cluster).sourceOf({ topic, partition: 0 }, leader)
    const end = await source.endOf(Math.min(seenEpoch, epoch))
    const isOtherBranch = epoch < seenEpoch || eraOf(end.epoch) !== eraOf(seenEpoch)
    const isUnharmed = !isOtherBranch && eraOf(epoch) === eraOf(seenEpoch)
    if (isUnharmed || (await isMetadataIntact(cluster, leader.node))) return { epoch, count: 0, isOtherBranch: false }
    return { epoch, count: Math.max(1, erasAfter(await LogHistory.learn(source), seenEpoch)), isOtherBranch }
  }
  return raceTimeout(cluster.env.timers, ask(), REFERENCE_QUERY_MS_MAX).catch((error: unknown) => {
    if (isTransient(error) || (error instanceof KafkaError && error.code === ErrorCode.FENCED_LEADER_EPOCH))
      return undefined
    throw error
  })
}

/** Corrects a position that the partition's own epochs have confirmed. Throws as `EpochSource.endOf` does. */
export async function checkReadded(
  checked: CheckedPosition,
  { count, isOtherBranch }: ReferenceLosses,
  { leader, wasIntact, replicas, referenceReplicas }: MaybeReadded,
): Promise<CheckedPosition> {
  if (count === 0) return checked
  const { offset, history } = checked
  // The epoch may be from stale metadata, in which case this fails.
  await leader.endOf(leader.epoch)
  const isComplete = history.eras.at(-1)!.startOffset !== undefined
  const hasMissedLoss = wasIntact ? isComplete && erasAfter(history, 0) < count : history.covers(0)
  // A log that was in era 0 is newer than the reference partition's era, so it is gone with that era.
  if (offset === 0 || !(hasMissedLoss || (wasIntact && isOtherBranch))) return checked
  // On other nodes, it may have survived the loss.
  const isProved =
    replicas.length === referenceReplicas.length && replicas.every((id) => referenceReplicas.includes(id))
  return isProved ? { offset: 0, history } : { offset, uncertainFrom: 0, history }
}

function erasAfter({ eras }: LogHistory, epoch: number): number {
  return eras.filter(({ lastEpoch }) => eraOf(lastEpoch) > eraOf(epoch)).length
}

/** False if the client may not describe the cluster, because nothing is proved then. */
async function isMetadataIntact(cluster: Cluster, node: NetAddress): Promise<boolean> {
  const connection = await cluster.connectionTo(node)
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
  const response = await connection.request(describeQuorum, () => ({ topics }))
  const quorum = response.topics[0]?.partitions[0]
  const errorCode = quorum?.errorCode ?? response.errorCode
  if (errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) return false
  throwIfError(errorCode, 'the epoch of the metadata log')
  return quorum !== undefined && eraOf(quorum.leaderEpoch) === 0
}
