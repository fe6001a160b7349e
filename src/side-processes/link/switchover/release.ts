// Promotes a cluster link's topics. Each step can be repeated:
// - The controller fences all link processes, and records where the copied records end.
// - The leaders seal their logs.
// - The controller records where the sealed logs end, and clients may write.
//
// Sealing aborts a transaction unless it is in the failover's cut.

import { assert } from '#foundation/base/assert.ts'
import { LinkPhase, type PartitionLink } from '#foundation/base/features/topic-link.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { clientPartitionKey } from '#clients/client/partition-offsets.ts'
import { LinkAction } from '#foundation/protocol/messages/link.ts'
import { alterLinks, type LinkChangeRequest, describeLinks } from '../link-state.ts'
import type { LinkedTopic, PromotionResult } from '../link-types.ts'
import { partitionsOf, queryLogEnds, type SealPlan } from './log-ends.ts'
import type { TopicCut } from './staged-cuts.ts'

export interface TopicPromotionOutcomes extends Pick<PromotionResult, 'promoted' | 'aborted' | 'unfinished'> {
  /** The cuts at which topics were sealed, by topic id. */
  readonly cuts: ReadonlyMap<string, TopicCut>
}

/** Returns the cuts at which to seal these topics, by topic id. Their copies have ended. */
type CutFinder = (promoting: readonly LinkedTopic[]) => Promise<ReadonlyMap<string, TopicCut>>

interface Step {
  readonly action: number
  /** Set if the step seals the logs. */
  readonly planSeal?: (topics: readonly LinkedTopic[]) => Promise<SealPlan>
  readonly stateAt: (logEnd: number, before: PartitionLink) => PartitionLink
}

const END_COPY: Step = {
  action: LinkAction.endCopy,
  // The link needed `epochs` and `anchor` (a copied batch's fingerprint) only to recognize the source's log.
  stateAt: (end, before) => ({ ...before, end, copiedEnd: end, epochs: [], anchor: null }),
}

const SEAL: Step = {
  action: LinkAction.finishPromotion,
  // Cap `copiedEnd` at the log end, which is lower if the destination accepted data loss since the previous step.
  stateAt: (end, before) => ({ ...before, end, copiedEnd: Math.min(before.copiedEnd, end) }),
}

/**
 * Makes the topics writable. A topic that is rejected or has an unavailable partition does not block the others. Throws
 * LinkError, KafkaError, RequestError.
 */
export async function makeLinkedTopicsWritable(
  destination: Cluster,
  chosen: readonly LinkedTopic[],
  findCuts?: CutFinder,
): Promise<TopicPromotionOutcomes> {
  const unfinished = new Map<string, string>()
  let cuts: ReadonlyMap<string, TopicCut> = new Map()
  if (chosen.length === 0) return { promoted: [], aborted: [], unfinished, cuts }
  const begun = await change(destination, chosen, unfinished, () => ({ action: LinkAction.beginPromotion }))
  const ended = await runStep(destination, begun, END_COPY, unfinished)
  const planSeal = async (topics: readonly LinkedTopic[]): Promise<SealPlan> => {
    cuts = (await findCuts?.(topics)) ?? cuts
    return new Map(
      topics.flatMap(({ name: topic, topicId }) =>
        (cuts.get(topicId)?.staged.partitions ?? []).map(
          (partition) => [clientPartitionKey({ topic, partition: partition.index }), partition.commits] as const,
        ),
      ),
    )
  }
  const sealed = await runStep(destination, ended, { ...SEAL, planSeal }, unfinished)
  return {
    cuts,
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
  { action, planSeal, stateAt }: Step,
  unfinished: Map<string, string>,
): Promise<LinkedTopic[]> {
  // Reread the link state: a link may have added partitions before it was fenced, and an interrupted run may have
  // stored end offsets.
  const ids = new Set(chosen.map(({ topicId }) => topicId))
  const topics = (await describeLinks(destination)).filter(({ topicId }) => ids.has(topicId))
  assert(
    topics.every(({ phase }) => phase !== LinkPhase.linked),
    'a log is sealed while a link may write to it',
  )
  const { ends, failures } = await queryLogEnds(destination, topics, await planSeal?.(topics))
  for (const [name, reason] of failures) unfinished.set(name, reason)
  const done = topics
    .filter(({ name }) => !failures.has(name))
    .map((topic) => {
      const endOf = (partition: number): number => ends.get(clientPartitionKey({ topic: topic.name, partition }))!
      const partitions = partitionsOf(topic).map((before) => stateAt(endOf(before.index), before))
      return { ...topic, partitions: new Map(partitions.map((partition) => [partition.index, partition])) }
    })
  return change(destination, done, unfinished, ({ partitions }) => ({ action, partitions: [...partitions.values()] }))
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
