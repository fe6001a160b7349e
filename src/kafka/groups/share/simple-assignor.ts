// The `simple` assignor of share groups (KIP-932). Unlike in a consumer group, several members may read one partition.
// Every partition gets the same number of members, just enough that no member is idle, and the members' partition
// counts differ by at most one. Members keep their partitions where possible, because each change makes a client open
// or close a share session.

import { assert } from '#foundation/base/assert.ts'
import type { Assignment } from '../heartbeat/assignment.ts'
import type { NamedTopicPartitions } from './state-partitions.ts'

export const SHARE_ASSIGNOR_NAME = 'simple'

export interface AssignableShareMember {
  readonly memberId: string
  readonly subscribedTopicNames: readonly string[]
  /** The member gets every partition of its topics, and the others are balanced as if it did not exist. */
  readonly readsAll?: boolean
  /** The member's previous target assignment. */
  readonly previous: Assignment
}

interface Slot {
  readonly topicId: string
  readonly partition: number
  /** How many more members the partition needs. */
  vacancies: number
}

/** Topics with the same subscribers, whose partitions are balanced together. */
interface Pool {
  readonly members: readonly AssignableShareMember[]
  readonly topics: NamedTopicPartitions[]
}

/** Computes the target assignment. The result has an entry for every member. */
export function assignSharePartitions(
  members: readonly AssignableShareMember[],
  topics: readonly NamedTopicPartitions[],
): Map<string, Assignment> {
  const assigned = new Map(members.map((member) => [member, new Array<Slot>()]))
  const balanced = members.filter(({ readsAll }) => readsAll !== true)
  const alone = members.filter(({ readsAll }) => readsAll === true).map((member) => [member])
  for (const pool of [balanced, ...alone].flatMap((some) => [...poolsOf(some, topics)])) {
    for (const [member, slots] of balance(pool)) {
      for (const slot of slots) assigned.get(member)!.push(slot)
    }
  }
  return new Map(Array.from(assigned, ([{ memberId }, slots]) => [memberId, byTopic(slots)]))
}

function poolsOf(members: readonly AssignableShareMember[], topics: readonly NamedTopicPartitions[]): Iterable<Pool> {
  const subscribers = new Map(topics.map(({ topicName }) => [topicName, new Array<number>()]))
  for (const [index, { subscribedTopicNames }] of members.entries()) {
    for (const name of new Set(subscribedTopicNames)) subscribers.get(name)?.push(index)
  }
  const pools = new Map<string, Pool>()
  for (const topic of topics) {
    const indexes = subscribers.get(topic.topicName) ?? []
    if (indexes.length === 0 || topic.partitions.length === 0) continue
    const key = indexes.join()
    pools.getOrInsertComputed(key, () => ({ members: indexes.map((i) => members[i]!), topics: [] })).topics.push(topic)
  }
  return pools.values()
}

function balance({ members, topics }: Pool): Map<AssignableShareMember, Set<Slot>> {
  const count = topics.reduce((sum, { partitions }) => sum + partitions.length, 0)
  const sharing = Math.ceil(members.length / count)
  const slotsOf = ({ topicId, partitions }: NamedTopicPartitions) =>
    new Map(partitions.map((partition) => [partition, { topicId, partition, vacancies: sharing }]))
  const slots = new Map(topics.map((topic) => [topic.topicId, slotsOf(topic)]))
  const quota = Math.floor((sharing * count) / members.length)
  // This many members get one partition more than the quota.
  let extras = (sharing * count) % members.length
  const held = new Map(members.map((member) => [member, new Set<Slot>()]))
  const give = (own: Set<Slot>, slot: Slot): void => {
    if (own.size === quota) extras--
    own.add(slot)
    slot.vacancies--
  }
  const mayTake = (own: Set<Slot>, slot: Slot, limit: number): boolean =>
    own.size < limit && (own.size < quota || extras > 0) && slot.vacancies > 0 && !own.has(slot)
  // Reuse the previous assignment in two passes: first up to the quota for every member, then one extra partition.
  for (const limit of [quota, quota + 1]) {
    for (const [{ previous }, own] of held) {
      for (const { topicId, partitions } of previous) {
        const ofTopic = slots.get(topicId)
        if (ofTopic === undefined) continue
        for (const partition of partitions) {
          const slot = ofTopic.get(partition)
          if (slot !== undefined && mayTake(own, slot, limit)) give(own, slot)
        }
      }
    }
  }
  const vacant = new Set([...slots.values()].flatMap((ofTopic) => [...ofTopic.values()]))
  for (const limit of [quota, quota + 1]) {
    for (const own of held.values()) {
      for (const slot of vacant) {
        if (own.size >= limit || (own.size >= quota && extras === 0)) break
        if (mayTake(own, slot, limit)) give(own, slot)
        if (slot.vacancies === 0) vacant.delete(slot)
      }
    }
  }
  assert(
    [...vacant].every(({ vacancies }) => vacancies === 0),
    'a partition lacks members',
  )
  return held
}

function byTopic(slots: readonly Slot[]): Assignment {
  return Array.from(
    Map.groupBy(slots, ({ topicId }) => topicId),
    ([topicId, ofTopic]) => ({
      topicId,
      partitions: ofTopic.map(({ partition }) => partition).toSorted((a, b) => a - b),
    }),
  )
}
