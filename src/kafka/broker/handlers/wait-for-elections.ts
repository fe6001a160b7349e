// Delays a description while a leader or a controller is being elected, provided that the election can succeed. Clients
// request metadata as soon as a leader dies, and if told that there is none they back off for 100 ms or more, far
// longer than an election takes.

import type { NodeId } from '#foundation/base/brand.ts'
import { majorityOf } from '#foundation/base/voter-set.ts'
import { logIdOf, METADATA_LOG_ID } from '#kafka/controller/metadata/metadata-image.ts'
import { membershipOf } from '#kafka/controller/reassignment/membership.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ControllerOutage } from '../controller-waits.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import { poll } from '#foundation/env/retry.ts'
import type { PartitionDescription } from './topic-description.ts'

/**
 * An election takes about 30 ms. After this limit, the client is better off continuing with the partitions that have a
 * leader.
 */
const ELECTION_MS_MAX = 200
const POLL_INTERVAL_MS = 5
/** A client that waits for more elections than this gains little from their order. */
const EXPEDITED_MAX = 200

type Described = Pick<PartitionDescription, 'errorCode' | 'partitionIndex' | 'leaderId'>

interface TopicDescription {
  readonly topicId?: string | undefined
  readonly partitions: readonly Described[]
}

/**
 * Finds the partitions that have a quorum of live voters but no leader that this node reaches, and moves their
 * elections to the front of this node's queue. Returns a predicate that is true once they all have a leader, or
 * undefined if there are none.
 */
export function watchPendingElections(
  { cluster, controller, host }: Pick<Services, 'cluster' | 'controller' | 'host'>,
  topics: readonly TopicDescription[],
): (() => boolean) | undefined {
  const isElecting = (topicId: string, { errorCode, partitionIndex, leaderId }: Described): boolean => {
    // A `recent` doubt means that this node has just lost contact with the leader, and can't tell yet whose fault that
    // is.
    if (errorCode !== ErrorCode.LEADER_NOT_AVAILABLE && host.doubtOf(leaderId as NodeId) !== 'recent') return false
    const partition = controller.image.topicsById.get(topicId)?.partitions[partitionIndex]
    if (partition === undefined) return false
    const { voters } = membershipOf(partition)
    return voters.filter(({ nodeId }) => cluster.isUp(nodeId)).length >= majorityOf(voters.length)
  }
  const left = topics.flatMap(({ topicId = '', partitions }) =>
    partitions
      .filter((partition) => isElecting(topicId, partition))
      .map(({ partitionIndex }) => ({ topicId, partitionIndex })),
  )
  if (left.length === 0) return undefined
  for (const { topicId, partitionIndex } of left.length <= EXPEDITED_MAX ? left : []) {
    host.expediteElection(logIdOf(controller.image.topicsById.get(topicId)!, partitionIndex))
  }
  return () => {
    for (let next = left.at(-1); next !== undefined; next = left.at(-1)) {
      const topic = controller.image.topicsById.get(next.topicId)
      if (topic !== undefined && cluster.leadership(topic, next.partitionIndex).leaderId < 0) {
        return false
      }
      left.pop()
    }
    return true
  }
}

/**
 * If no controller is known and one can be elected, returns a predicate that is true once there is one. Kafka always
 * names a controller, and KafkaJS does not retry an admin call after a response without one.
 */
export function watchControllerElection(
  { cluster, host }: Pick<Services, 'cluster' | 'host'>,
  outage: ControllerOutage,
): (() => boolean) | undefined {
  const isElected = (): boolean => outage.endIfOver() || cluster.controllerId >= 0
  // Voters that are up may be unable to vote, so the outage can last.
  if (isElected() || outage.allowedWaitMs() <= 0) return undefined
  const canElect = host.get(METADATA_LOG_ID)?.voterSet.hasQuorum((voter) => cluster.isUp(voter)) === true
  return canElect ? isElected : undefined
}

/**
 * Polls until `over` returns true, for at most `ELECTION_MS_MAX` from the request's arrival. librdkafka pipelines a
 * request for each partition that has lost its leader, and their waits must not add up.
 */
export async function waitForElections(
  { env }: Pick<Services, 'env'>,
  { arrivedMs, longPoll }: RequestContext,
  over: () => boolean,
): Promise<void> {
  const timeoutMs = arrivedMs + ELECTION_MS_MAX - env.clock.monotonicMs()
  let isDue = timeoutMs <= 0
  longPoll.current = { expedite: () => void (isDue = true) }
  await poll(env, { delay: POLL_INTERVAL_MS, timeoutMs }, () => isDue || over())
}
