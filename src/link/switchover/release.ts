// Makes linked topics writable, in steps that can each be repeated: the controller fences every link and records where the copies end,
// the leaders seal their logs with abort markers, and the controller records where the sealed logs end.

import { assert } from '../../base/assert.ts'
import { messageOfError } from '../../base/error-text.ts'
import { LinkPhase, type PartitionLink, initialPartitionLink, LOG_END_QUERY_SENTINEL } from '../../base/topic-link.ts'
import { KafkaError } from '../../client/client-error.ts'
import type { Cluster } from '../../client/cluster.ts'
import { groupByLeader, clientPartitionKey } from '../../client/partition-offsets.ts'
import { retryKafkaRequest } from '../../client/retrying.ts'
import { ErrorCode, errorName, isRetriable } from '../../protocol/error-codes.ts'
import { LinkAction, writeLinkedApi } from '../../protocol/messages/link.ts'
import { alterLinks, type LinkChangeRequest, describeLinks } from '../link-state.ts'
import { isExpectedLinkError, type LinkedTopic, type PromotionResult } from '../link-types.ts'

export type TopicPromotionOutcomes = Pick<PromotionResult, 'promoted' | 'aborted' | 'unfinished'>

/** Log end offsets by `clientPartitionKey`. */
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
  // Cap `copiedEnd` at the log end, which is lower if the destination accepted data loss since the previous step.
  stateAt: (end, before) => ({ ...before, end, copiedEnd: Math.min(before.copiedEnd, end) }),
}

/**
 * Makes the topics writable. A topic that is rejected or has an unavailable partition does not block the others. Throws LinkError,
 * KafkaError, RequestError.
 */
export async function makeLinkedTopicsWritable(
  destination: Cluster,
  chosen: readonly LinkedTopic[],
): Promise<TopicPromotionOutcomes> {
  const unfinished = new Map<string, string>()
  if (chosen.length === 0) return { promoted: [], aborted: [], unfinished }
  const begun = await change(destination, chosen, unfinished, () => ({ action: LinkAction.beginPromotion }))
  const ended = await runStep(destination, begun, END_COPY, unfinished)
  const sealed = await runStep(destination, ended, SEAL, unfinished)
  return {
    unfinished,
    promoted: sealed.map((topic) => ({ ...topic, phase: LinkPhase.promoted })),
    aborted: sealed.flatMap((topic) =>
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
  unfinished: Map<string, string>,
): Promise<LinkedTopic[]> {
  // Reread the link state: a link may have added partitions before it was fenced, and an interrupted run may have stored end offsets.
  const ids = new Set(chosen.map(({ topicId }) => topicId))
  const topics = (await describeLinks(destination)).filter(({ topicId }) => ids.has(topicId))
  assert(
    topics.every(({ phase }) => phase !== LinkPhase.linked),
    'a log is sealed while a link may write to it',
  )
  const ends: LogEnds = new Map()
  const errors = new Map<string, number>()
  const failure = await findLogEnds(destination, topics, seals, { ends, errors }).catch((error: unknown) => {
    if (!isExpectedLinkError(error)) throw error
    return error
  })
  const done = topics.flatMap((topic) => {
    const partitions = new Map<number, PartitionLink>()
    const reasons: string[] = []
    for (const before of partitionsOf(topic)) {
      const key = clientPartitionKey({ topic: topic.name, partition: before.index })
      const [end, code] = [ends.get(key), errors.get(key)]
      if (end !== undefined) partitions.set(before.index, stateAt(end, before))
      else reasons.push(`partition ${before.index}: ${code === undefined ? messageOfError(failure) : errorName(code)}`)
    }
    if (reasons.length === 0) return { ...topic, partitions }
    unfinished.set(topic.name, reasons.join('; '))
    return []
  })
  return change(destination, done, unfinished, ({ partitions }) => ({ action, partitions: [...partitions.values()] }))
}

function partitionsOf({ partitionCount, partitions }: LinkedTopic): PartitionLink[] {
  return Array.from({ length: partitionCount }, (_, index) => partitions.get(index) ?? initialPartitionLink(index))
}

/** Returns the topics whose change was accepted, and adds the others to `unfinished`. */
async function change(
  destination: Cluster,
  topics: readonly LinkedTopic[],
  unfinished: Map<string, string>,
  changeOf: (topic: LinkedTopic) => Pick<LinkChangeRequest, 'action' | 'partitions'>,
): Promise<LinkedTopic[]> {
  const changes = topics.map((topic) => ({ ...changeOf(topic), name: topic.name, topicId: topic.topicId }))
  const refusals = await alterLinks(destination, changes)
  for (const [name, { message }] of refusals) unfinished.set(name, message)
  return topics.filter(({ name }) => !refusals.has(name))
}

/** Fills `ends` with the log end offsets that it can get, and `errors` with the last error code of the other partitions. */
function findLogEnds(
  destination: Cluster,
  topics: readonly LinkedTopic[],
  seals: boolean,
  { ends, errors }: { readonly ends: LogEnds; readonly errors: Map<string, number> },
): Promise<void> {
  const at = seals ? 0 : LOG_END_QUERY_SENTINEL
  const all = topics.flatMap((link) =>
    partitionsOf(link).map(({ index: partition, end }) => {
      const { name: topic, topicId, generation } = link
      return { topic, topicId, generation, partition, end, at, logStart: 0, records: null }
    }),
  )
  const unanswered = () => all.filter((one) => !ends.has(clientPartitionKey(one)))
  return retryKafkaRequest(destination, { timeoutMs: destination.requestTimeoutMs }, async (progressed) => {
    const known = ends.size
    await destination.refresh([...new Set(unanswered().map(({ topic }) => topic))])
    const led = unanswered().filter(({ topic, partition }) => destination.leaderOf(topic, partition) !== undefined)
    for (const one of unanswered()) errors.set(clientPartitionKey(one), ErrorCode.LEADER_NOT_AVAILABLE)
    for (const one of led) errors.delete(clientPartitionKey(one))
    const requests = Array.from(await groupByLeader(destination, led), async ([node, writes]) => {
      const connection = await destination.connectionTo(node)
      const { results } = await connection.request(writeLinkedApi, () => ({ writes }))
      for (const [i, result] of results.entries()) {
        const write = writes[i]!
        if (result.errorCode === ErrorCode.NONE) ends.set(clientPartitionKey(write), result.end)
        // Being fenced here means that another command has finished the promotion, so use the stored end offset.
        else if (result.errorCode === ErrorCode.FENCED_STATE_EPOCH) ends.set(clientPartitionKey(write), write.end)
        else errors.set(clientPartitionKey(write), result.errorCode)
      }
    })
    await Promise.allSettled(requests)
    if (ends.size > known) progressed()
    await Promise.all(requests)
    // Prefer a retriable error, so that one partition's permanent error does not end the wait for another's election.
    const codes = unanswered().map((one) => errors.get(clientPartitionKey(one)) ?? ErrorCode.UNKNOWN_SERVER_ERROR)
    const code = codes.find((one) => isRetriable(one)) ?? codes[0]
    if (code !== undefined) throw new KafkaError(code, 'log ends of linked partitions')
  })
}
