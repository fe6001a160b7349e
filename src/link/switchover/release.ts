// Makes linked topics writable, in steps that can each be repeated: the controller fences every link and records where the copies end,
// the leaders seal their logs with abort markers, and the controller records where the sealed logs end.

import {
  LinkPhase,
  type PartitionLink,
  unreportedPartition,
  WITHOUT_SEALING,
} from '../../base/topic-link.ts'
import { KafkaError } from '../../client/client-error.ts'
import type { Cluster } from '../../client/cluster.ts'
import { byLeader, keyOf } from '../../client/partition-offsets.ts'
import { retrying } from '../../client/retrying.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
import { LinkAction, writeLinked } from '../../protocol/messages/link.ts'
import { alterLinks, type AskedChange, describeLinks } from '../link-state.ts'
import { type LinkedTopic, LinkError, type Promotion } from '../link-types.ts'

export type Released = Pick<Promotion, 'promoted' | 'aborted'>

/** By `keyOf`. */
type LogEnds = Map<string, number>

interface Step {
  readonly action: number
  readonly seals: boolean
  readonly stateAt: (logEnd: number, before: PartitionLink) => PartitionLink
}

const END_COPY: Step = {
  action: LinkAction.endCopy,
  seals: false,
  stateAt: (end, before) => ({ ...before, end, copiedEnd: end, epochs: [], anchor: null }),
}

const SEAL: Step = {
  action: LinkAction.finishPromotion,
  seals: true,
  // The log is shorter if this cluster has accepted a loss in between.
  stateAt: (end, before) => ({ ...before, end, copiedEnd: Math.min(before.copiedEnd, end) }),
}

/** A topic with an unavailable partition does not hold back the others. Throws LinkError, KafkaError, RequestError. */
export async function releaseTopics(
  destination: Cluster,
  chosen: readonly LinkedTopic[],
): Promise<Released> {
  if (chosen.length === 0) return { promoted: [], aborted: [] }
  await change(
    destination,
    chosen.map(({ name, topicId }) => ({ action: LinkAction.beginPromotion, name, topicId })),
  )
  const ended = await runStep(destination, chosen, END_COPY)
  const sealed = await runStep(destination, ended.done, SEAL)
  const left = ended.left + sealed.left
  if (left > 0) {
    const failure = ended.failure ?? sealed.failure
    const reason = failure instanceof Error ? failure.message : String(failure)
    throw new LinkError(
      `${left} topic(s) are no longer copied, but not writable yet (${reason}): run the command again`,
      { cause: failure },
    )
  }
  return {
    promoted: sealed.done.map((topic) => ({ ...topic, phase: LinkPhase.promoted })),
    aborted: sealed.done.flatMap((topic) =>
      partitionsOf(topic).flatMap(({ index: partition, end, copiedEnd }) =>
        end > copiedEnd ? { topic: topic.name, partition, transactions: end - copiedEnd } : [],
      ),
    ),
  }
}

/** Asks the leaders for their log ends, and stores those of the topics whose leaders have all answered. */
async function runStep(
  destination: Cluster,
  chosen: readonly LinkedTopic[],
  { action, seals, stateAt }: Step,
) {
  // A link may have added partitions until it was fenced, and an earlier command may have stored the ends of the copies.
  const ids = new Set(chosen.map(({ topicId }) => topicId))
  const topics = (await describeLinks(destination)).filter(({ topicId }) => ids.has(topicId))
  const ends: LogEnds = new Map()
  const failure = await findLogEnds(destination, topics, seals, ends).catch(
    (error: unknown) => error,
  )
  const done = topics.flatMap((topic) => {
    const partitions = new Map<number, PartitionLink>()
    for (const before of partitionsOf(topic)) {
      const end = ends.get(keyOf({ topic: topic.name, partition: before.index }))
      if (end === undefined) return []
      partitions.set(before.index, stateAt(end, before))
    }
    return { ...topic, partitions }
  })
  await change(
    destination,
    done.map(({ name, topicId, partitions }) => ({
      action,
      name,
      topicId,
      partitions: [...partitions.values()],
    })),
  )
  return { done, left: topics.length - done.length, failure }
}

function partitionsOf({ partitionCount, partitions }: LinkedTopic): PartitionLink[] {
  return Array.from(
    { length: partitionCount },
    (_, index) => partitions.get(index) ?? unreportedPartition(index),
  )
}

async function change(destination: Cluster, changes: readonly AskedChange[]): Promise<void> {
  const [refusal] = (await alterLinks(destination, changes)).values()
  if (refusal !== undefined) throw refusal
}

/** Fills `ends` as far as it gets. */
function findLogEnds(
  destination: Cluster,
  topics: readonly LinkedTopic[],
  seals: boolean,
  ends: LogEnds,
): Promise<void> {
  const at = seals ? 0 : WITHOUT_SEALING
  const all = topics.flatMap((link) =>
    partitionsOf(link).map(({ index: partition, end }) => {
      const { name: topic, topicId, generation } = link
      return { topic, topicId, generation, partition, end, at, logStart: 0, records: null }
    }),
  )
  const unanswered = () => all.filter((one) => !ends.has(keyOf(one)))
  return retrying(destination, { timeoutMs: destination.requestTimeoutMs }, async () => {
    await destination.refresh([...new Set(unanswered().map(({ topic }) => topic))])
    const led = unanswered().filter(
      ({ topic, partition }) => destination.leaderOf(topic, partition) !== undefined,
    )
    const errors = new Map<string, number>()
    const requests = Array.from(await byLeader(destination, led), async ([node, writes]) => {
      const connection = await destination.connectionTo(node)
      const { results } = await connection.request(writeLinked, () => ({ writes }))
      for (const [i, result] of results.entries()) {
        const write = writes[i]!
        if (result.errorCode === ErrorCode.NONE) ends.set(keyOf(write), result.end)
        // No generation follows this one, so another command has finished the promotion.
        else if (result.errorCode === ErrorCode.FENCED_STATE_EPOCH)
          ends.set(keyOf(write), write.end)
        else errors.set(keyOf(write), result.errorCode)
      }
    })
    await Promise.allSettled(requests)
    await Promise.all(requests)
    const [left] = unanswered()
    if (left === undefined) return
    throw new KafkaError(
      errors.get(keyOf(left)) ?? ErrorCode.LEADER_NOT_AVAILABLE,
      `${left.topic}-${left.partition}`,
    )
  })
}
