// Clients ask for metadata in the moment in which a leader dies. Who hears that nobody leads asks again a tenth of a second later, or
// much later, when the next leader has long been there: so the answer waits for the election, where there can be one.

import { VoterSet } from '../../base/voter-set.ts'
import { membershipOf } from '../../controller/reassignment/membership.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
import type { Services } from '../services.ts'
import { poll } from '../../env/retry.ts'
import type { PartitionDescription } from './topic-description.ts'

/** An election takes some 30 ms. Longer, and the client does better to go on with what has a leader. */
const ELECTION_MS_MAX = 200
const LOOK_EVERY_MS = 5

type Described = Pick<PartitionDescription, 'errorCode' | 'partitionIndex'>

interface TopicDescription {
  readonly topicId?: string | undefined
  readonly partitions: readonly Described[]
}

/** Tells whether all have a leader that lack one now, though a majority of their voters are up; undefined: none is of that kind. */
export function electionsOf(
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

/** Resolves when they are over, or should be. */
export async function untilOver({ env }: Pick<Services, 'env'>, over: () => boolean) {
  await poll(env, { delay: LOOK_EVERY_MS, timeoutMs: ELECTION_MS_MAX }, over)
}
