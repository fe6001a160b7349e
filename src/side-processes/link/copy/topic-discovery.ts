// Keeps the topics in a cluster link's destination in line with the source's. Each round creates and claims new topics,
// copies partition counts and configs, and detects deleted or re-created source topics. It never deletes anything.

import { assert } from '#foundation/base/assert.ts'
import type { LinkProblem } from '#foundation/base/features/link-report.ts'
import { LinkPhase } from '#foundation/base/features/topic-link.ts'
import { hasTwoReplicas, threeReplicasAdvice, TWO_REPLICAS_RISK } from '#foundation/base/two-replicas.ts'
import type { TopicInfo } from '#clients/client/cluster.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { LinkAction } from '#foundation/protocol/messages/link.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import type { LinkCompletionDetector } from '../link-completion.ts'
import { alterLinks, readLinkStates } from '../link-state.ts'
import { type LinkedTopic, LinkError, type LinkOptions, type DestinationTopicSettings } from '../link-types.ts'
import type { AclGate } from './acl-gate.ts'
import type { RecordCopier } from './record-copier.ts'
import {
  isSameTopic,
  readSourceTopics,
  type SourceTopics,
  SOURCE_PARTITION_MISSING_MESSAGE,
  SOURCE_TOPIC_MISSING_MESSAGE,
  SOURCE_TOPIC_RECREATED_MESSAGE,
} from './source-topics.ts'
import type { LinkStateWriter } from './state-writer.ts'
import { TopicTakeoverPolicy } from './topic-takeover-policy.ts'
import { TopicCopyState } from './topic-copy.ts'

const PLAN_INTERVAL_MS = 10_000
/**
 * One broker's metadata may be stale, so a topic counts as deleted only after it is missing this many rounds in a row.
 */
const GONE_ROUNDS = 3
const EXISTS =
  'a topic with this name exists in the destination and is not linked: exclude it, or delete it there and lose its records'
const STANDING_BY = 'another link or a promotion has taken it over; this link stands by'

export interface DiscoveryOptions extends LinkOptions {
  /** Set during a promotion: no topic is created, and a topic that another process claims is claimed back. */
  readonly isDraining?: boolean
  /** Set if the link copies ACLs. The gate admits a new topic only once its ACLs are copied. */
  readonly aclGate?: AclGate | undefined
}

interface LinkParts {
  readonly copier: RecordCopier
  readonly writer: LinkStateWriter
  readonly completion: LinkCompletionDetector
}

type Planned = readonly (readonly [TopicInfo, DestinationTopicSettings])[]

export class TopicDiscovery {
  /** By topic name: why it is not copied, or why its partitions or configs are not. */
  readonly problems = new Map<string, string>()
  /** The names of promoted topics. This process does not link one again if it is deleted in the destination. */
  readonly promoted = new Set<string>()
  readonly #options: DiscoveryOptions
  readonly #copier: RecordCopier
  readonly #writer: LinkStateWriter
  readonly #completion: LinkCompletionDetector
  /** The source configs that were not copied, by topic name. */
  readonly #dropped = new Map<string, readonly string[]>()
  readonly #claims: TopicTakeoverPolicy
  readonly #goneRounds = new WeakMap<TopicCopyState, number>()
  /** The destination's topic ids by name, as last read. */
  #linkedIds: ReadonlyMap<string, string> = new Map()
  #clusterId: string | undefined
  #plannedMs = -Infinity

  constructor(options: DiscoveryOptions, { copier, writer, completion }: LinkParts) {
    this.#options = options
    this.#copier = copier
    this.#writer = writer
    this.#completion = completion
    this.#claims = new TopicTakeoverPolicy(options.source.env.clock)
  }

  /** The source's cluster id, or undefined before its first response. */
  get clusterId(): string | undefined {
    return this.#clusterId
  }

  /** When the configs of all topics were last read, on the monotonic clock. */
  get plannedMs(): number {
    return this.#plannedMs
  }

  /** True if another process has taken over all of this link's topics. */
  get isStandingBy(): boolean {
    return this.#copier.topics.size === 0 && [...this.problems.values()].includes(STANDING_BY)
  }

  get errors(): LinkProblem[] {
    return [...this.problems].flatMap(([name, message]): LinkProblem[] => {
      const kind = this.#copier.topics.has(name) ? 'config' : 'topic'
      return message === STANDING_BY ? [] : [{ kind, severity: 'error', name, message }]
    })
  }

  get droppedConfigs(): LinkProblem[] {
    return [...this.#copier.topics.keys()].flatMap((name) =>
      (this.#dropped.get(name) ?? []).map((config): LinkProblem => ({
        kind: 'config',
        severity: 'warning',
        name,
        message: `not copied: ${config}`,
      })),
    )
  }

  get replicationWarnings(): LinkProblem[] {
    const message = `${TWO_REPLICAS_RISK}; ${threeReplicasAdvice()}`
    return this.#withTwoReplicas().map((name) => ({ kind: 'topic', severity: 'warning', name, message }))
  }

  #withTwoReplicas(): string[] {
    const { destination } = this.#options
    return [...this.#copier.topics.keys()].filter((name) => destination.topic(name)?.partitions.some(hasTwoReplicas))
  }

  /** Runs one round of discovery. Throws LinkError, KafkaError, RequestError. */
  async reconcile(): Promise<void> {
    let links = await this.#readLinks()
    if (this.#completion.isComplete) return
    const isFirst = this.#clusterId === undefined
    const source = await this.#readSource()
    if (isFirst) links = await this.#readLinks()
    if (this.#completion.isComplete) return
    for (const known of [this.problems, this.#dropped]) {
      for (const name of known.keys()) if (!source.topics.has(name) && !source.unreadable.has(name)) known.delete(name)
    }
    for (const [name, reason] of source.unreadable) this.#report(name, reason)
    for (const topic of this.#copier.topics.values()) this.#checkIdentity(topic, source.topics.get(topic.link.name))
    this.#reportNameConflicts(source, links)
    await this.#options.aclGate?.note(
      [...source.topics.values()].filter(({ name }) => !links.has(name) && !this.promoted.has(name)),
    )
    const planned = await this.#plan(source, links)
    const added = planned.filter(([{ name }]) => !links.has(name))
    if (added.length > 0) {
      // Read the link state again before creating topics, because a failover may have happened while the source was
      // responding.
      await this.#readLinks()
      if (this.#completion.isComplete) return
      await this.#create(added, source.clusterId)
      links = await this.#readLinks()
    }
    await this.#claim(source, links)
    for (const [{ name }, plan] of planned) this.#copier.topics.get(name)?.learn(plan)
    await this.#update(planned)
    // The copier refreshes its metadata only after an error, so it may not see that a replication factor was raised.
    const warned = this.#withTwoReplicas()
    if (warned.length > 0) await this.#options.destination.refresh(warned)
  }

  #checkIdentity(topic: TopicCopyState, info: TopicInfo | undefined): void {
    const isSame = info?.topicId === topic.sourceTopicId
    const rounds = isSame ? 0 : 1 + (this.#goneRounds.get(topic) ?? 0)
    this.#goneRounds.set(topic, rounds)
    topic.lacksPartitions = isSame && info.partitions.length > topic.partitions.length
    // It only waits, because the metadata may be stale. If the partition is added again, its records are compared.
    for (const partition of isSame ? topic.partitions.slice(info.partitions.length) : [])
      partition.waitingFor = SOURCE_PARTITION_MISSING_MESSAGE
    if (rounds < GONE_ROUNDS) return
    const hasId = topic.sourceTopicId !== ZERO_UUID
    if (info === undefined && hasId) return this.#copier.waitFor(topic.link.name, SOURCE_TOPIC_MISSING_MESSAGE)
    // The source was upgraded and now has topic ids. Drop the topic, so that it is picked up again with its id.
    if (info !== undefined && !hasId) return this.#copier.drop(topic)
    for (const partition of topic.partitions)
      this.#copier.stop(partition, hasId ? SOURCE_TOPIC_RECREATED_MESSAGE : SOURCE_TOPIC_MISSING_MESSAGE)
  }

  async #readSource(): Promise<SourceTopics> {
    const source = await readSourceTopics(this.#options, this.#clusterId)
    if (this.#clusterId === undefined && (await this.#options.destination.refresh([])).clusterId === source.clusterId) {
      throw new LinkError(`the source and the destination are the same cluster (${source.clusterId})`)
    }
    this.#clusterId = source.clusterId
    return source
  }

  /** Reads the link states. Also drops the topics that this process has lost, and starts to copy added partitions. */
  async #readLinks(includePartitions = false): Promise<ReadonlyMap<string, LinkedTopic>> {
    const { destination, includesTopic } = this.#options
    const states = await readLinkStates(destination, { includePartitions })
    if (this.#clusterId !== undefined) this.#completion.note(states, this.#clusterId)
    const links = new Map(states.topics.filter(({ name }) => includesTopic(name)).map((link) => [link.name, link]))
    for (const [name, topic] of this.#copier.topics) {
      const link = links.get(name)
      const isHeld = link?.topicId === topic.link.topicId && link.generation === topic.link.generation
      if (isHeld) this.#copier.copy(topic, link.partitionCount)
      else this.#copier.drop(topic)
    }
    // A refused write may have dropped a deleted topic from the copier already.
    for (const [name, topicId] of this.#linkedIds) if (!links.has(name)) destination.forgetTopic(name, topicId)
    this.#linkedIds = new Map(Array.from(links, ([name, { topicId }]) => [name, topicId]))
    this.#claims.keepOnly(states.topics)
    this.#notePromoted(links)
    return links
  }

  #notePromoted(links: ReadonlyMap<string, LinkedTopic>): void {
    for (const { name, phase, sourceClusterId } of links.values()) {
      if (phase === LinkPhase.linked || sourceClusterId !== this.#clusterId) continue
      this.promoted.add(name)
      this.problems.delete(name)
    }
  }

  /** Reports name conflicts with topics promoted from another source, which now belong to the destination. */
  #reportNameConflicts(source: SourceTopics, links: ReadonlyMap<string, LinkedTopic>): void {
    for (const { name, phase, sourceClusterId } of links.values()) {
      const isOwn = phase !== LinkPhase.linked && sourceClusterId !== source.clusterId
      if (isOwn && source.topics.has(name)) this.#report(name, EXISTS)
    }
  }

  async #plan(source: SourceTopics, links: ReadonlyMap<string, LinkedTopic>): Promise<Planned> {
    const nowMs = this.#options.source.env.clock.monotonicMs()
    const isDue = nowMs - this.#plannedMs >= PLAN_INTERVAL_MS
    const wanted = [...source.topics.values()].filter((info) => {
      const { name } = info
      const link = links.get(name)
      const isEligible =
        link === undefined
          ? this.#options.isDraining !== true &&
            !this.promoted.has(name) &&
            (this.#options.aclGate?.admits(name) ?? true)
          : link.phase === LinkPhase.linked && isSameTopic(link.sourceTopicId, info)
      const topic = this.#copier.topics.get(name)
      const isNews = topic?.plan === undefined || topic.lacksPartitions
      const isAboutToClaim =
        topic === undefined && link?.sourceClusterId === source.clusterId && this.#claims.isDue(link)
      return isEligible && (isDue || isAboutToClaim || (isNews && !this.problems.has(name)))
    })
    if (wanted.length === 0) {
      if (isDue) this.#plannedMs = nowMs
      return []
    }
    const plans = await this.#options.planTopics(wanted)
    // Read the topic ids again. Configs are read by name, so they must be discarded if the topic was re-created
    // meanwhile.
    const after = await this.#readSource()
    if (isDue) this.#plannedMs = nowMs
    return wanted.flatMap((info) => {
      const plan = plans.get(info.name)
      if (typeof plan === 'string') this.#report(info.name, plan)
      else if (plan !== undefined) this.#dropped.set(info.name, plan.dropped ?? [])
      const isSame = after.topics.get(info.name)?.topicId === info.topicId
      return typeof plan === 'object' && isSame ? [[info, plan] as const] : []
    })
  }

  async #create(planned: Planned, sourceClusterId: string): Promise<void> {
    assert(this.#options.isDraining !== true, 'a promotion creates a topic')
    const changes = planned.map(([info, plan]) => ({
      action: LinkAction.create,
      name: info.name,
      sourceClusterId,
      sourceTopicId: info.topicId,
      ...layoutOf(info, plan),
      replicationFactor: plan.replicationFactor,
    }))
    for (const [name, error] of await alterLinks(this.#options.destination, changes)) {
      this.#report(name, error.code === ErrorCode.TOPIC_ALREADY_EXISTS ? EXISTS : error.message)
    }
  }

  async #claim(source: SourceTopics, links: ReadonlyMap<string, LinkedTopic>): Promise<void> {
    const { destination, isDraining = false } = this.#options
    const due = [...links.values()].filter((link) => {
      const { name, sourceClusterId } = link
      if (link.phase !== LinkPhase.linked || this.#copier.topics.has(name)) return false
      if (sourceClusterId === source.clusterId) {
        if (isDraining || this.#claims.isDue(link)) return true
        this.#report(name, STANDING_BY)
      } else if (source.topics.has(name)) {
        this.#report(name, `it is linked to another cluster (${sourceClusterId})`)
      }
      return false
    })
    if (due.length === 0) return
    const claim = { action: LinkAction.claim, leaseMs: this.#writer.leaseMs }
    const refusals = await alterLinks(
      destination,
      due.map(({ name, topicId, generation }) => ({ ...claim, name, topicId, generation })),
    )
    // Read the state again, because the previous link process could still change it until the claim fenced that
    // process.
    const claimed = await this.#readLinks(true)
    for (const { name, topicId, generation } of due) {
      const [link, info, refusal] = [claimed.get(name), source.topics.get(name), refusals.get(name)]
      if (refusal !== undefined && refusal.code !== ErrorCode.FENCED_STATE_EPOCH) this.#report(name, refusal.message)
      if (refusal !== undefined || link?.topicId !== topicId || link.generation !== generation + 1) continue
      const sourceId = info !== undefined && isSameTopic(link.sourceTopicId, info) ? info.topicId : link.sourceTopicId
      assert(link.sourceClusterId === source.clusterId, 'a link claims a topic of another source')
      this.#claims.note(link)
      this.problems.delete(name)
      this.#copier.copy(new TopicCopyState(link, sourceId, destination.env.clock), link.partitionCount)
    }
  }

  async #update(planned: Planned): Promise<void> {
    const changed = planned.flatMap(([info, plan]) => {
      const topic = this.#copier.topics.get(info.name)
      if (topic?.sourceTopicId !== info.topicId || !isRecognized(topic)) return []
      const isSame = JSON.stringify(topic.plan) === JSON.stringify(plan) && !topic.lacksPartitions
      if (isSame) this.problems.delete(info.name)
      return isSame ? [] : [{ topic, plan, layout: layoutOf(info, plan) }]
    })
    if (changed.length === 0) return
    for (const { topic } of changed) topic.plan = undefined
    const refusals = await this.#writer.update(new Map(changed.map(({ topic, layout }) => [topic, layout])))
    for (const { topic, plan, layout } of changed) {
      const { name } = topic.link
      const refusal = refusals.get(name)
      if (refusal === undefined) {
        topic.plan = plan
        this.problems.delete(name)
        this.#copier.copy(topic, layout.partitionCount)
      } else this.#report(name, `its partitions or configs were refused: ${refusal.message}`)
    }
  }

  #report(topic: string, reason: string): void {
    if (this.problems.get(topic) !== reason) this.#options.log.warn("the link can't follow a topic", { topic, reason })
    this.problems.set(topic, reason)
  }
}

/** Whether the source's topic is known to be the linked one. Without a topic id, only its records can confirm that. */
function isRecognized({ link, partitions }: TopicCopyState): boolean {
  return (
    link.sourceTopicId !== ZERO_UUID ||
    partitions.every(({ isStopped, confirmedMs }) => !isStopped && confirmedMs > -Infinity)
  )
}

function layoutOf({ partitions }: TopicInfo, { configs }: DestinationTopicSettings) {
  return {
    partitionCount: partitions.length,
    configs: Object.entries(configs).map(([name, value]) => ({ name, value })),
  }
}
