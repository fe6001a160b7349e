// Delays a Metadata response while a leader is being elected, provided that the election can succeed. Clients request metadata as
// soon as a leader dies, and if told that there is none they back off for 100 ms or more, far longer than an election takes.

import { VoterSet } from '../../base/voter-set.ts'
import { membershipOf } from '../../controller/reassignment/membership.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
import type { Services } from '../services.ts'
import { poll } from '../../env/retry.ts'
import type { PartitionDescription } from './topic-description.ts'

/** An election takes about 30 ms. After this limit, the client is better off continuing with the partitions that have a leader. */
const ELECTION_MS_MAX = 200
const POLL_INTERVAL_MS = 5

type Described = Pick<PartitionDescription, 'errorCode' | 'partitionIndex'>

interface TopicDescription {
  readonly topicId?: string | undefined
  readonly partitions: readonly Described[]
}

/**
 * Finds the leaderless partitions that have a quorum of live voters. Returns a predicate that is true once they all have a leader, or
 * undefined if there are none.
 */
export function watchPendingElections(
  { cluster, controller }: Pick<Services, 'cluster' | 'controller'>,
  topics: readonly TopicDescription[],
): (() => boolean) | undefined {
  const isElecting = (topicId: string, { errorCode, partitionIndex }: Described): boolean => {
    if (errorCode !== ErrorCode.LEADER_NOT_AVAILABLE) return false
    const partition = controller.image.topicsById.get(topicId)?.partitions[partitionIndex]
    if (partition === undefined) return false
    return new VoterSet(membershipOf(partition).voters).hasQuorum((node) => cluster.isUp(node))
  }
  const left = topics.flatMap(({ topicId = '', partitions }) =>
    partitions.filter((one) => isElecting(topicId, one)).map(({ partitionIndex }) => ({ topicId, partitionIndex })),
  )
  if (left.length === 0) return undefined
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

/** Polls until `over` returns true, for at most `ELECTION_MS_MAX`. */
export async function waitForElections({ env }: Pick<Services, 'env'>, over: () => boolean) {
  await poll(env, { delay: POLL_INTERVAL_MS, timeoutMs: ELECTION_MS_MAX }, over)
}
