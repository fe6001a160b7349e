// The `uniform` assignor: spreads partitions evenly over the members, whatever their topics, and moves as few as it
// can. With equal subscriptions, counts differ by at most one, and no balanced assignment keeps more partitions in
// place.
//
// Topics with the same subscribers form a *pool*. A *share* is one member's part of a pool, and its *quota* is the
// number of partitions that it should get.

import type { Assignment } from '../../heartbeat/assignment.ts'
import type { AssignableMember, AssignableTopic, AssignorInput } from './assignor.ts'
import { balancePartitionQuotas, type MemberPartitionQuota } from './quotas.ts'

interface Member {
  readonly input: AssignableMember
  readonly rank: number
  load: number
  /** The member's new partitions by topic id. Undefined as long as its previous target is unchanged. */
  changed: Map<string, number[]> | undefined
}

interface Share extends MemberPartitionQuota {
  readonly member: Member
  /** The number of partitions assigned to this share so far. */
  count: number
}

interface Pool {
  partitionCount: number
  readonly topics: Topic[]
  readonly shares: Share[]
  readonly shareOf: Map<Member, Share>
}

interface Topic {
  readonly topicId: string
  readonly pool: Pool
  /** The share that each partition is assigned to, indexed by partition. */
  readonly targets: (Share | undefined)[]
}

interface Slot {
  readonly topic: Topic
  readonly partition: number
}

export function assignUniformly(input: AssignorInput): Map<string, Assignment> {
  const members = input.members.map((member, rank): Member => ({ input: member, rank, load: 0, changed: undefined }))
  const pools = poolsOf(members)
  const topics = pools.flatMap((pool) => pool.topics)
  const byId = new Map(topics.map((topic) => [topic.topicId, topic]))
  for (const member of members) keepPrevious(member, byId, input)
  balancePartitionQuotas(pools)
  for (const pool of pools) {
    releaseExcess(pool, input)
    assignRoundRobin(pool)
  }
  for (const { topicId, targets } of topics) {
    targets.forEach((share, partition) => {
      const changed = share?.member.changed
      if (changed?.has(topicId) === false) changed.set(topicId, [])
      changed?.get(topicId)?.push(partition)
    })
  }
  return new Map(members.map((member) => [member.input.memberId, targetOf(member)]))
}

function targetOf({ input, changed }: Member): Assignment {
  if (changed === undefined) return input.target
  return Array.from(changed, ([topicId, partitions]) => ({ topicId, partitions }))
}

function poolsOf(members: readonly Member[]): Pool[] {
  const subscriptions = [...Map.groupBy(members, ({ input }) => input.topics)]
  /** For each topic, the indexes of the `subscriptions` that include it. */
  const subscribedBy = new Map<AssignableTopic, number[]>()
  for (const [index, [topics]] of subscriptions.entries()) {
    for (const topic of topics) {
      if (!subscribedBy.has(topic)) subscribedBy.set(topic, [])
      subscribedBy.get(topic)!.push(index)
    }
  }
  const pools = new Map<string, Pool>()
  for (const [{ topicId, partitionCount }, indexes] of subscribedBy) {
    const key = indexes.join()
    const pool = pools.getOrInsertComputed(key, () => newPool(indexes.flatMap((index) => subscriptions[index]![1])))
    pool.partitionCount += partitionCount
    pool.topics.push({ topicId, pool, targets: Array.from({ length: partitionCount }) })
  }
  return [...pools.values()]
}

function newPool(subscribers: readonly Member[]): Pool {
  const shares = subscribers
    .toSorted((a, b) => a.rank - b.rank)
    .map((member): Share => ({ member, quota: 0, owned: 0, count: 0 }))
  const shareOf = new Map(shares.map((share) => [share.member, share]))
  return { partitionCount: 0, topics: [], shares, shareOf }
}

function keepPrevious(member: Member, topics: ReadonlyMap<string, Topic>, { ownerOf }: AssignorInput): void {
  for (const { topicId, partitions } of member.input.target) {
    const topic = topics.get(topicId)
    const share = topic?.pool.shareOf.get(member)
    for (const partition of partitions) {
      const exists = topic !== undefined && partition in topic.targets
      if (!exists || share === undefined || topic.targets[partition] !== undefined) {
        member.changed ??= new Map()
        continue
      }
      topic.targets[partition] = share
      share.count++
      share.quota++
      member.load++
      if (ownerOf(topicId, partition) === member.input.memberId) share.owned++
    }
  }
}

/**
 * Trims each share to its quota. Partitions not yet owned go first, then the highest-numbered, which spreads the loss
 * over topics.
 */
function releaseExcess(pool: Pool, { ownerOf }: AssignorInput): void {
  const excess = new Map<Share, (Slot & { readonly isOwned: boolean })[]>()
  for (const share of pool.shares) if (share.count > share.quota) excess.set(share, [])
  if (excess.size === 0) return
  for (const topic of pool.topics) {
    topic.targets.forEach((share, partition) => {
      if (share === undefined || share.count <= share.quota) return
      const isOwned = ownerOf(topic.topicId, partition) === share.member.input.memberId
      excess.get(share)!.push({ topic, partition, isOwned })
    })
  }
  for (const [share, slots] of excess) {
    slots.sort((a, b) => Number(b.isOwned) - Number(a.isOwned) || a.partition - b.partition)
    for (const { topic, partition } of slots.slice(share.quota)) {
      topic.targets[partition] = undefined
    }
    share.count = share.quota
    share.member.changed ??= new Map()
  }
}

/** Assigns the remaining partitions round-robin, so that each topic is spread over the members. */
function assignRoundRobin(pool: Pool): void {
  const queue = pool.shares.filter(({ count, quota }) => count < quota)
  let next = 0
  for (const { targets } of pool.topics) {
    for (let partition = 0; partition < targets.length; partition++) {
      if (targets[partition] !== undefined) continue
      const share = queue[next++]!
      targets[partition] = share
      share.member.changed ??= new Map()
      if (++share.count < share.quota) queue.push(share)
    }
  }
}
