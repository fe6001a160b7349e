// One application: a topic, its producer, and a group with one consumer that has a real client's habits. The model
// decides what the consumer does, and knows what it has really read.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { Group } from '#kafka/groups/group.ts'
import { RebalanceLog } from '#kafka/groups/rebalance-log.ts'
import { ShareGroup } from '#kafka/groups/share/share-group.ts'
import { UnseenResets } from '#kafka/groups/unseen-resets.ts'
import type { ModelCluster } from './model-cluster.ts'
import { ModelLog } from './model-log.ts'
import { type ApplicationPlan, GROWTH, type Incident, MINUTE, RECORD_BYTES, STEP, type TopicEvent } from './plan.ts'

const MAX_POLL_INTERVAL = 5 * MINUTE
const METADATA_MAX_AGE = 5 * MINUTE
/** Reads every partition from its first record, and belongs to no group. */
const BACKUP = { clientId: 'backup', connection: {} }
const TRICKLE_INTERVAL = 7 * MINUTE
const CRASH = { life: 2 * STEP, backoffMax: 5 * MINUTE }
const PARTITIONS_MAX = 3

export interface Cursor {
  /** The next record that the consumer will process, or -1 before it has looked for one. */
  position: number
  committed: number
  /** The record that a hung consumer is in. */
  blocker: number | undefined
  addedAt: number
  archived: number
}

/** Records that the consumer will never read. */
export interface Omission {
  readonly at: number
  readonly partition: number
  readonly deleted: number
  readonly skipped: number
  readonly by: 'reset' | 'auto.offset.reset'
  /** When the group's offset passed them. Infinity if the consumer was restarted first, and so went back. */
  committedAt: number | undefined
}

export class Application {
  readonly plan: ApplicationPlan
  topicId = ''
  logs: ModelLog[] = []
  cursors: Cursor[] = []
  group!: Group
  readonly omissions: Omission[] = []
  /** The times at which batches began. */
  readonly batches: number[] = []
  /** A periodic job's runs since its schedule was last disturbed. */
  runs = 0
  incident: Incident | undefined
  /** The last jobs have failed. */
  hasOnlyFailed = false
  readonly #cluster: ModelCluster
  readonly #connection = {}
  #rebalances = new RebalanceLog()
  #shareResets = new UnseenResets()
  #memberId: string | undefined
  #epoch = 0
  #isRunning = false
  #startsAt = 0
  #startedAt = 0
  #backoff = STEP
  #committedAt = 0
  #blockedAt: number | undefined
  #produced = 0
  #credit = 0
  #isSubscribed = true

  constructor(plan: ApplicationPlan, cluster: ModelCluster) {
    this.plan = plan
    this.#cluster = cluster
    this.#createTopic(0)
  }

  /** As `chronik_group_lag_records` has it. */
  get lag(): number | undefined {
    if (this.plan.client === 'share' || this.cursors.every(({ committed }) => committed < 0)) return undefined
    return this.cursors.reduce(
      (sum, { committed }, index) => sum + (committed < 0 ? 0 : this.logs[index]!.end - committed),
      0,
    )
  }

  onStart(keepsLogs: boolean, isInherited: boolean): void {
    if (!keepsLogs) for (const log of this.logs) log.open(this.topicId, this.#cluster.time.monotonicMs())
    this.#rebalances = Object.assign(new RebalanceLog(), { isInherited })
    this.#shareResets = new UnseenResets()
    const { name, client } = this.plan
    const topics = (): string[] => (this.#memberId === undefined ? [] : [this.#isSubscribed ? name : 'another'])
    const fields: Partial<Record<keyof ShareGroup, () => unknown>> = {
      groupId: () => name,
      type: () => (client === 'share' ? 'share' : 'classic'),
      state: () => (this.#memberId === undefined ? 'Empty' : 'Stable'),
      protocolType: () => (client === 'assign' ? null : 'consumer'),
      memberCount: () => Number(this.#memberId !== undefined),
      isEmpty: () => this.#memberId === undefined,
      epoch: () => this.#epoch,
      rebalances: () => this.#rebalances,
      resets: () => this.#shareResets,
      subscribedTopics: () => topics,
      isSubscribedTo: () => (topic: string) => topics().includes(topic),
      clients: () => () => (this.#memberId === undefined ? [] : [{ memberId: this.#memberId, clientId: name }]),
      statePartitions: () => ({
        initializedTopics: [{ topicId: this.topicId, topicName: name, partitions: [...this.logs.keys()] }],
      }),
    }
    const properties = Object.fromEntries(Object.entries(fields).map(([field, get]) => [field, { get }]))
    this.group = Object.create(client === 'share' ? ShareGroup.prototype : null, properties) as Group
  }

  describeShare(): Promise<unknown> {
    const partitions = this.cursors.map(({ committed, archived }, partition) => {
      const { start, end } = this.logs[partition]!
      const startOffset = committed < 0 ? -1 : Math.max(start, committed)
      const counts = {
        lag: end - startOffset,
        waiting: end - startOffset,
        retrying: 0,
        skippedBelow: 0,
        deleted: startOffset - committed,
      }
      return { topicId: this.topicId, partition, startOffset, endOffset: end, archived, ...counts }
    })
    return Promise.resolve({ errorCode: ErrorCode.NONE, partitions })
  }

  /** The producer holds its records back while the nodes are down. */
  produce(now: number): void {
    const { rate, period, writeSeconds, firstAt, growsAt } = this.plan.producer
    const elapsed = now + STEP - firstAt
    if (elapsed <= 0) return
    const phase = period === 0 ? 0 : (elapsed - STEP) % period
    const written =
      period === 0 ? elapsed : elapsed - STEP - phase + period * Math.min(1, (phase + STEP) / writeSeconds)
    const count = Math.floor(written * rate) - this.#produced
    if (count <= 0) return
    if (period > 0 && now - (this.batches.at(-1) ?? -Infinity) > period / 2) this.batches.push(now)
    this.#produced += count
    const { activity, time } = this.#cluster
    for (const log of this.logs) {
      const from = log.end
      log.append(count, RECORD_BYTES * (now >= growsAt ? GROWTH : 1), now, time.nowMs())
      for (const replica of log.replicas.filter(({ wantsReport }) => wantsReport)) {
        replica.wantsReport = false
        activity.onGrowth(replica, from)
      }
    }
  }

  consume(now: number): void {
    const { client, incidents, interval, unsubscribesAt } = this.plan
    const incident = incidents.find(({ from, to }) => from <= now && now < to)
    if (incident !== this.incident) this.#changeIncident(incident, now)
    const trouble = incident?.trouble
    if (now >= unsubscribesAt && this.#isSubscribed) {
      this.#stop(now, true)
      this.#isSubscribed = false
    }
    if (trouble === 'die') return
    if (!this.#isRunning && now >= this.#startsAt) this.#start(now)
    if (!this.#isRunning || !this.#isSubscribed) return
    for (const index of this.cursors.keys()) this.#fetch(index, now)
    if (trouble === 'crash-loop') return this.#crashIfDue(now)
    this.#process(now)
    const isHung = trouble === 'hang' && this.#blockedAt !== undefined
    if (isHung && now - this.#blockedAt! >= MAX_POLL_INTERVAL) return this.#leave()
    // The Java consumer commits in `poll`, and librdkafka in a thread of its own.
    const commitInterval = client === 'periodic' ? STEP : interval
    if (now - this.#committedAt >= commitInterval && !(isHung && client === 'java')) this.#commit(now)
    if (client === 'periodic' && this.cursors.every(({ position }, index) => position >= this.logs[index]!.end)) {
      this.#stop(now, true)
      this.#startsAt = now - (now % interval) + interval
      this.runs++
    }
  }

  /** Returns whether the event has taken place. */
  apply(event: TopicEvent, now: number): boolean {
    const { client } = this.plan
    const isHealthy = this.incident === undefined && this.#isSubscribed
    if (event === 'move-leader') for (const log of this.logs) log.moveLeader()
    else if (event === 'trim') for (const log of this.logs) log.trim(Math.floor((log.start + 3 * log.end) / 4))
    else if (event === 'accept-loss') this.loseSince(now - 5 * MINUTE)
    else if (event === 'add-partition' && this.logs.length < PARTITIONS_MAX && client !== 'assign')
      this.#addPartition(now)
    else if (event === 'deploy' && isHealthy && client !== 'periodic') {
      this.#stop(now, true)
      this.#startsAt = now + 4 * STEP
    } else if (event === 'reset' && isHealthy && client !== 'periodic') this.#resetToLatest(now)
    else if (event === 'recreate' && isHealthy) {
      this.#stop(now, false)
      for (const partition of this.cursors.keys())
        this.#cluster.offsets.apply({
          type: 'offset',
          group: this.plan.name,
          topic: this.plan.name,
          partition,
          entry: null,
        })
      this.#createTopic(now)
      this.logs[0]!.open(this.topicId, this.#cluster.time.monotonicMs())
      this.#startsAt = this.runs = 0
    } else return false
    return true
  }

  /** The logs lose their later records, and the coordinator moves the offsets back. */
  loseSince(since: number): void {
    for (const [index, log] of this.logs.entries()) {
      let end = log.end
      for (let stride = log.end; stride >= 1; stride = Math.floor(stride / 2))
        while (end - stride >= log.start && (log.appendedAt(end - stride) ?? 0) > since) end -= stride
      log.truncate(end)
      log.moveLeader()
      const cursor = this.cursors[index]!
      const { name, client } = this.plan
      const stored =
        client === 'share' ? cursor.committed : (this.#cluster.offsets.get(name, name, index)?.offset ?? -1)
      cursor.committed = stored
      if (stored > log.end) this.#store(index, log.end)
      cursor.position = cursor.committed
      cursor.blocker = undefined
    }
  }

  #createTopic(now: number): void {
    this.topicId = `${this.plan.name}@${now}`
    this.logs = []
    this.cursors = []
    this.#addPartition(0)
  }

  #addPartition(addedAt: number): void {
    const log = new ModelLog(this.plan)
    if (this.logs.push(log) > 1) log.open(this.topicId, this.#cluster.time.monotonicMs())
    this.cursors.push({ position: -1, committed: -1, blocker: undefined, addedAt, archived: 0 })
    const partitions = this.logs.map((_, index) => ({ index }))
    this.#cluster.topics.set(this.plan.name, { id: this.topicId, name: this.plan.name, partitions, configs: new Map() })
  }

  /** An operator restarts the consumer to end an incident. */
  #changeIncident(incident: Incident | undefined, now: number): void {
    if (incident?.trouble === 'die' || (this.incident !== undefined && this.incident.trouble !== 'slow')) {
      this.#stop(now, false)
      this.#startsAt = now + STEP
    }
    this.incident = incident
    this.#backoff = STEP
    this.runs = Math.min(this.runs, incident === undefined ? 0 : Infinity)
  }

  #start(now: number): void {
    this.#isRunning = true
    this.#startedAt = this.#committedAt = now
    this.#blockedAt = undefined
    for (const omission of this.omissions) omission.committedAt ??= Infinity
    for (const cursor of this.cursors) Object.assign(cursor, { position: cursor.committed, blocker: undefined })
    if (this.plan.client === 'assign') return
    this.#memberId = `member-${++this.#epoch}`
  }

  #stop(now: number, commits: boolean): void {
    if (commits && this.#isRunning && this.#isSubscribed) this.#commit(now)
    this.#isRunning = false
    this.#leave()
  }

  #leave(): void {
    if (this.#memberId === undefined) return
    const member = { memberId: this.#memberId, clientId: this.plan.name }
    this.#rebalances.add(this.#cluster.time.monotonicMs(), member, 'it left', this.group.subscribedTopics())
    this.#memberId = undefined
    this.#epoch++
  }

  #crashIfDue(now: number): void {
    if (now - this.#startedAt < CRASH.life) return
    this.#stop(now, false)
    this.#startsAt = now + this.#backoff
    this.#backoff = Math.min(CRASH.backoffMax, 2 * this.#backoff)
  }

  #fetch(index: number, now: number): void {
    const [cursor, log] = [this.cursors[index]!, this.logs[index]!]
    const { activity } = this.#cluster
    const leader = log.replicas[0]!
    activity.onFetch(leader, log.start, BACKUP)
    const discoveredAt = index === 0 || this.plan.client === 'share' ? 0 : cursor.addedAt + METADATA_MAX_AGE
    if ((now < discoveredAt && this.#startedAt < cursor.addedAt) || this.#blockedAt !== undefined) return
    const fetcher = { clientId: this.plan.name, connection: this.#connection }
    if (cursor.position < log.start) {
      const isPlaced = cursor.position >= 0
      if (isPlaced && this.plan.client !== 'share') activity.onFetch(leader, cursor.position, fetcher)
      if (isPlaced) activity.onSkipped(leader, cursor.position, log.start)
      const resumed = this.plan.autoOffsetReset === 'latest' ? log.end : log.start
      const counts = { deleted: isPlaced ? log.start - cursor.position : 0, skipped: resumed - log.start }
      const committedAt = this.plan.client === 'share' ? now : undefined
      // Where a new group starts is its own choice.
      if ((isPlaced || index > 0) && counts.deleted + counts.skipped > 0)
        this.omissions.push({ at: now, partition: index, ...counts, by: 'auto.offset.reset', committedAt })
      cursor.position = resumed
      if (this.plan.client === 'share') cursor.committed = resumed
    }
    activity.onFetch(leader, cursor.position, fetcher)
    if (cursor.position === log.start && log.end > log.start) activity.onReadFromStart(leader, this.plan.name)
  }

  #process(now: number): void {
    const { producer, speed, client } = this.plan
    const trouble = this.incident?.trouble
    const unread = this.cursors.filter(({ position }, index) => position >= 0 && position < this.logs[index]!.end)
    if (trouble === 'hang' || trouble === 'retry' || trouble === 'trickle') {
      const [cursor] = unread
      if (cursor === undefined) return
      if (this.#blockedAt === undefined) {
        this.#blockedAt = now
        // librdkafka stores a record's offset for the next commit as soon as it hands the record over.
        cursor.blocker = trouble === 'hang' && client === 'librdkafka' ? cursor.position++ : cursor.position
      } else if (trouble === 'trickle' && now - this.#blockedAt >= TRICKLE_INTERVAL) {
        this.#blockedAt = now
        cursor.blocker = ++cursor.position
      }
      return
    }
    this.#credit += producer.rate * STEP * (trouble === 'slow' ? 0.5 : speed)
    const count = Math.floor(this.#credit)
    this.#credit -= count
    for (const cursor of unread) {
      const done = Math.min(count, this.logs[this.cursors.indexOf(cursor)]!.end - cursor.position)
      cursor.position += done
      if (trouble === 'fail') cursor.archived += done
      if (done > 0) this.hasOnlyFailed = trouble === 'fail'
    }
  }

  #commit(now: number): void {
    this.#committedAt = now
    if (this.#memberId === undefined && this.plan.client !== 'assign') return
    for (const omission of this.omissions) omission.committedAt ??= now
    // Only the Java consumer repeats an offset.
    const repeats = this.plan.client === 'java' || this.plan.client === 'assign'
    for (const [index, { position, committed }] of this.cursors.entries())
      if (position >= 0 && (repeats || position !== committed)) this.#store(index, position)
  }

  #store(partition: number, offset: number, leaderEpoch = 0): void {
    this.cursors[partition]!.committed = offset
    const { name, client } = this.plan
    if (client === 'share') return
    const { offsets, time } = this.#cluster
    const times = { commitTimestampMs: time.nowMs(), expireTimestampMs: -1 }
    const committed = { topic: name, partition, entry: { offset, leaderEpoch, metadata: '', topicId: '', ...times } }
    const resets = leaderEpoch < 0 ? offsets.resetsBy(name, [committed], true) : []
    offsets.apply({ type: 'offset', group: name, ...committed })
    offsets.noteResets(name, resets)
  }

  #resetToLatest(now: number): void {
    this.#stop(now, false)
    this.#startsAt = now + 2 * STEP
    for (const [partition, { start, end }] of this.logs.entries()) {
      const { committed } = this.cursors[partition]!
      if (committed < start) continue
      if (committed < end)
        this.omissions.push({ at: now, partition, deleted: 0, skipped: end - committed, by: 'reset', committedAt: now })
      if (this.plan.client === 'share')
        this.#shareResets.add({ topic: this.plan.name, partition, from: committed, to: end, isOfTool: true })
      this.#store(partition, end, -1)
    }
  }
}
