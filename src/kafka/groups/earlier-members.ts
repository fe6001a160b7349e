// Remembers which members of a group were running when a loss was accepted (law R17.5 in docs/laws.md). In a partition
// without a committed offset, only they can hold a position among the lost records, so only their first commit may be
// moved back. The record of them is in the log, because a new coordinator can't tell when a member began to read.

import { crc32c } from '#foundation/base/crc32c.ts'
import type { LossView } from '#log/replicated-log/position-mending.ts'
import type { CoordinatedGroups } from './coordinated-groups.ts'
import {
  type Cohort,
  type EarlierMembersRecord,
  type NotedEras,
  type StoredEarlierMembers,
  UNKNOWN_ERA,
} from './earlier-members-records.ts'
import type { Group } from './group.ts'

/** Beyond this, the oldest two cohorts of a group are merged. */
export const COHORTS_MAX = 8

/** A collision makes a member count as earlier, which costs a redelivery at most. */
const hashOf = (name: string): number => crc32c(Buffer.from(name)) | 0

export class EarlierMembers {
  readonly #host: CoordinatedGroups
  readonly #losses: Pick<LossView, 'clusterEra'>
  /** By group, oldest first. Includes pending writes. */
  #cohorts = new Map<string, readonly Cohort[]>()
  #noted: NotedEras = { clusterEra: 0, logEra: 0 }
  /** What the log lacks, because it has rejected the write. */
  readonly #unwritten = new Set<string>()
  #isNotedWritten = true

  constructor(host: CoordinatedGroups, losses: Pick<LossView, 'clusterEra'>) {
    this.#host = host
    this.#losses = losses
  }

  /** Called when this node becomes the coordinator. */
  start(stored: StoredEarlierMembers): void {
    this.#cohorts = new Map(stored.cohorts)
    this.#unwritten.clear()
    this.#noted = stored.noted ?? { clusterEra: 0, logEra: 0 }
    this.#isNotedWritten = true
    const { clusterEra } = this.#losses
    const { logEra } = this.#host
    const [isReserved, hasLogLostRecords] = [clusterEra > this.#noted.clusterEra, logEra !== this.#noted.logEra]
    if (!isReserved && !hasLogLostRecords) return
    // A single node reserves no eras. Without a record, the reserved era may be older than the members.
    const era = isReserved && stored.noted !== undefined ? this.#noted.clusterEra : UNKNOWN_ERA
    // If this log lost records too, the members may have subscribed to more than it says.
    this.#addCohorts(era, { isSubscriptionKnown: !hasLogLostRecords })
    this.#setNoted({ clusterEra: Math.max(clusterEra, this.#noted.clusterEra), logEra })
  }

  /** Notes the running members if an era has been reserved since the last call. */
  noteNewEra(): void {
    const { clusterEra } = this.#losses
    if (clusterEra <= this.#noted.clusterEra) return
    this.#addCohorts(this.#noted.clusterEra, { isSubscriptionKnown: true })
    this.#setNoted({ ...this.#noted, clusterEra })
  }

  /** The cohorts in which the member has read the topic. Without a member id, those of any running member. */
  cohortsOf(groupId: string, memberId: string, topic: string): readonly Cohort[] {
    const cohorts = this.#cohorts.get(groupId)
    if (cohorts === undefined) return []
    const members = new Set(memberId === '' ? this.#membersOf(groupId) : [hashOf(memberId)])
    const topicHash = hashOf(topic)
    return cohorts.filter(
      (cohort) => (cohort.topics?.includes(topicHash) ?? true) && cohort.members.some((hash) => members.has(hash)),
    )
  }

  /** Call it after the removal of the group's members is appended. A member may join again with the same id. */
  forget(groupId: string): void {
    this.#set(groupId, [])
    this.#write()
  }

  /** Drops the cohorts whose members have all left, and writes what the log lacks. */
  cleanUp(): void {
    for (const [groupId, cohorts] of this.#cohorts) {
      const running = this.#withRunningMembers(groupId)
      if (running.length < cohorts.length) this.#set(groupId, running)
    }
    this.#write()
  }

  #addCohorts(era: number, { isSubscriptionKnown }: { readonly isSubscriptionKnown: boolean }): void {
    const notedAtMs = Math.floor(this.#host.env.clock.nowMs())
    for (const group of this.#host.groups.values()) {
      if (group.memberCount === 0 || group.type === 'share') continue
      const topics = isSubscriptionKnown ? this.#uncommittedTopicsOf(group) : null
      if (topics?.length === 0) continue
      const cohort = { era, notedAtMs, members: this.#membersOf(group.groupId), topics }
      this.#set(group.groupId, withinLimit([...this.#withRunningMembers(group.groupId), cohort]))
    }
  }

  /** The subscribed topics with a partition that has no committed offset. Null if the subscriptions are not known. */
  #uncommittedTopicsOf(group: Group): readonly number[] | null {
    const { metadata, offsets } = this.#host
    const subscribed = [...group.subscribedTopics()]
    const isCommitted = (topic: string): boolean =>
      Array.from({ length: metadata.partitionCount(topic) ?? 1 }).every(
        (_, partition) => offsets.committed.get(group.groupId, topic, partition) !== undefined,
      )
    return subscribed.length === 0 ? null : subscribed.filter((topic) => !isCommitted(topic)).map(hashOf)
  }

  #membersOf(groupId: string): number[] {
    return Array.from(this.#host.groups.get(groupId)?.clients() ?? [], ({ memberId }) => hashOf(memberId))
  }

  #withRunningMembers(groupId: string): Cohort[] {
    const running = new Set(this.#membersOf(groupId))
    return (this.#cohorts.get(groupId) ?? []).filter(({ members }) => members.some((hash) => running.has(hash)))
  }

  #set(groupId: string, cohorts: readonly Cohort[]): void {
    if (cohorts.length > 0) this.#cohorts.set(groupId, cohorts)
    else if (!this.#cohorts.delete(groupId)) return
    this.#unwritten.add(groupId)
  }

  #setNoted(noted: NotedEras): void {
    this.#noted = noted
    this.#isNotedWritten = false
    this.#write()
  }

  /** The noted eras come last, so that the next coordinator notes the members again if it lacks any cohort. */
  #write(): void {
    const records = Array.from(this.#unwritten, (group): EarlierMembersRecord => ({
      type: 'cohorts',
      group,
      cohorts: this.#cohorts.get(group) ?? null,
    }))
    if (!this.#isNotedWritten) records.push({ type: 'noted-eras', noted: this.#noted })
    if (!this.#host.coordinatorPartition.appendInBatches(records)) return
    this.#unwritten.clear()
    this.#isNotedWritten = true
  }
}

function withinLimit(cohorts: readonly Cohort[]): readonly Cohort[] {
  if (cohorts.length <= COHORTS_MAX) return cohorts
  const [oldest, next] = [cohorts[0]!, cohorts[1]!]
  const union = (a: readonly number[], b: readonly number[]): number[] => [...new Set([...a, ...b])]
  const merged = {
    ...(oldest.era === UNKNOWN_ERA ? next : oldest),
    members: union(oldest.members, next.members),
    topics: oldest.topics && next.topics && union(oldest.topics, next.topics),
  }
  return [merged, ...cohorts.slice(2)]
}
