// Makes linked topics writable, in three steps that can each be repeated: the controller fences every link, the leaders seal their logs,
// and the controller records where the copies end.

import { LinkPhase, type PartitionLink, unreportedPartition } from '../../base/topic-link.ts'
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
type Seals = Map<string, { readonly end: number; readonly aborted: number }>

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
  // A link may have added partitions until it was fenced.
  const ids = new Set(chosen.map(({ topicId }) => topicId))
  const topics = (await describeLinks(destination)).filter(({ topicId }) => ids.has(topicId))
  const seals: Seals = new Map()
  const failure = await sealAll(destination, topics, seals).catch((error: unknown) => error)
  const sealOf = ({ name: topic }: LinkedTopic, partition: number) =>
    seals.get(keyOf({ topic, partition }))
  const sealed = topics.filter((topic) =>
    partitionsOf(topic).every(({ index }) => sealOf(topic, index) !== undefined),
  )
  await change(
    destination,
    sealed.map((topic) => ({
      ...{ action: LinkAction.finishPromotion, name: topic.name, topicId: topic.topicId },
      partitions: partitionsOf(topic).map((one) => ({
        ...one,
        end: sealOf(topic, one.index)!.end,
        epochs: [],
        anchor: null,
      })),
    })),
  )
  if (sealed.length < topics.length) {
    const reason = failure instanceof Error ? failure.message : String(failure)
    throw new LinkError(
      `${topics.length - sealed.length} topic(s) are no longer copied, but not writable yet (${reason}): run the command again`,
      { cause: failure },
    )
  }
  const aborted: Released['aborted'][number][] = []
  const promoted = topics.map((topic) => {
    const partitions = partitionsOf(topic).map((one) => {
      const { end, aborted: transactions } = sealOf(topic, one.index)!
      if (transactions > 0) aborted.push({ topic: topic.name, partition: one.index, transactions })
      return [one.index, { ...one, end: end - transactions }] as const
    })
    return { ...topic, phase: LinkPhase.promoted, partitions: new Map(partitions) }
  })
  return { promoted, aborted }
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

/** Fills `seals` as far as it gets. */
function sealAll(
  destination: Cluster,
  topics: readonly LinkedTopic[],
  seals: Seals,
): Promise<void> {
  const all = topics.flatMap((link) =>
    partitionsOf(link).map(({ index: partition, end }) => {
      const { name: topic, topicId, generation } = link
      return { topic, topicId, generation, partition, end, at: 0, logStart: 0, records: null }
    }),
  )
  const unsealed = () => all.filter((one) => !seals.has(keyOf(one)))
  return retrying(destination, { timeoutMs: destination.requestTimeoutMs }, async () => {
    await destination.refresh([...new Set(unsealed().map(({ topic }) => topic))])
    const led = unsealed().filter(
      ({ topic, partition }) => destination.leaderOf(topic, partition) !== undefined,
    )
    const errors = new Map<string, number>()
    const requests = Array.from(await byLeader(destination, led), async ([node, writes]) => {
      const connection = await destination.connectionTo(node)
      const { results } = await connection.request(writeLinked, () => ({ writes }))
      for (const [i, result] of results.entries()) {
        const write = writes[i]!
        if (result.errorCode === ErrorCode.NONE) seals.set(keyOf(write), result)
        // No generation follows this one, so another command has finished the promotion.
        else if (result.errorCode === ErrorCode.FENCED_STATE_EPOCH)
          seals.set(keyOf(write), { end: write.end, aborted: 0 })
        else errors.set(keyOf(write), result.errorCode)
      }
    })
    await Promise.allSettled(requests)
    await Promise.all(requests)
    const [left] = unsealed()
    if (left === undefined) return
    throw new KafkaError(
      errors.get(keyOf(left)) ?? ErrorCode.LEADER_NOT_AVAILABLE,
      `${left.topic}-${left.partition}`,
    )
  })
}
