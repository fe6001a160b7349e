// `chronik link check`, a dry run of a cluster link: reports what it would copy and what would not work in the
// destination. It writes to neither cluster.

import { payloadValidationConfigOf } from '#foundation/base/config/broker/schema-registry-configs.ts'
import { isLinked, isLinkStoppedPermanently } from '#foundation/base/features/topic-link.ts'
import { readAcls } from '#clients/client/admin/acls.ts'
import { createTopic, listTopics } from '#clients/client/admin/topics.ts'
import { listUsers } from '#clients/client/admin/users.ts'
import { ClientError, KafkaError, RequestError, throwIfError } from '#clients/client/client-error.ts'
import type { Cluster, TopicInfo } from '#clients/client/cluster.ts'
import { describePartitionSizes } from '#clients/client/admin/log-dirs.ts'
import { findOffsets, clientPartitionKey, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { OFFSETS_TOPIC } from '#kafka/controller/metadata/metadata-image.ts'
import { ErrorCode, errorName } from '#foundation/protocol/error-codes.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { BadBatchError } from '#foundation/records/read.ts'
import { readAllSourceGroupOffsets } from '../copy/source-groups.ts'
import { listTopicsAwaitingLeaders } from '../copy/source-topics.ts'
import { LINK_COMPLETE_ADVICE, LinkCompletionDetector } from '../link-completion.ts'
import { readLinkStates } from '../link-state.ts'
import { LinkError, type DestinationTopicSettings } from '../link-types.ts'
import type { LinkClusters, LinkScope } from '../metadata/scope.ts'
import { TopicPlanner } from '../metadata/topic-planner.ts'
import { readStoredBatches } from '#clients/client/consumer/stored-batches.ts'
import { findFailBack } from '../metadata/fail-back.ts'
import { mapConcurrently } from './map-concurrently.ts'
import { checkCapacity } from './capacity.ts'
import { findGroupsLackingReadAcl, findTopicsLackingWriteAcl } from './permissions.ts'
import { findUnselectedStreamsTopics } from './streams-topics.ts'

export interface LinkCheckFinding {
  /** A problem prevents something from being linked. A warning names what will differ in the destination. */
  readonly severity: 'problem' | 'warning'
  readonly topic: string | null
  readonly message: string
}

export interface LinkCheckTopicResult {
  readonly topic: string
  readonly partitions: number
  /** Counted in offsets, so transaction markers and compacted records are included. */
  readonly records: number
  /** The size of one replica in the source, or null if the source does not report it. */
  readonly bytes: number | null
  /** The config overrides that the topic gets in the destination. */
  readonly configs: DestinationTopicSettings['configs']
}

/** Runs a step, and reports a rejection as a finding instead of ending the check. */
async function refusalOr<T>(step: Promise<T>, onRefusal: (message: string) => void): Promise<T | undefined> {
  try {
    return await step
  } catch (error) {
    const isUnsupported = error instanceof RequestError && error.fault === 'unsupported'
    if (!(
      isUnsupported ||
      error instanceof LinkError ||
      error instanceof KafkaError ||
      error instanceof ClientError ||
      error instanceof BadBatchError
    ))
      throw error
    onRefusal(error.message)
    return undefined
  }
}

/** The methods add to `findings`, and throw LinkError and the client's errors. */
export class LinkCheck {
  readonly findings: LinkCheckFinding[] = []
  readonly #scope: LinkScope

  constructor(scope: LinkScope) {
    this.#scope = scope
  }

  async topics(): Promise<LinkCheckTopicResult[]> {
    const { source, destination, includesTopic } = this.#scope
    const topics = await listTopicsAwaitingLeaders(source, includesTopic)
    const existing = await this.#existing(topics)
    if ((await destination.anyConnection()).isChronik) await this.#permissions(topics)
    else this.problem('this cluster is not Chronik, so it cannot be the destination of a link')
    if (topics.length === 0) this.warn("the source has no matching topic that the link's user may describe")
    for (const { topic, message } of this.#scope.topicSelection?.hidden ?? []) this.problem(message, topic)
    const plans = await new TopicPlanner(this.#scope).plan(topics)
    const sizes = await refusalOr(describePartitionSizes(source, topics.flatMap(availablePartitions)), (why) =>
      this.warn(`the sizes are not known: ${why}`),
    )
    const checked = await mapConcurrently(topics, async (info): Promise<LinkCheckTopicResult> => {
      const { name: topic, partitions } = info
      const plan =
        info.errorCode === ErrorCode.NONE
          ? (plans.get(topic) ?? 'it was deleted just now')
          : `the source does not describe it (${errorName(info.errorCode)})`
      const fail = (why: string): void => this.problem(why, topic)
      const { configs, dropped } = typeof plan === 'string' ? { configs: {}, dropped: [] } : plan
      if (typeof plan === 'string') fail(plan)
      for (const config of dropped) this.warn(`not copied: ${config}`, topic)
      if (info.topicId === ZERO_UUID)
        this.warn(
          'no topic id (inter.broker.protocol.version is below 2.8): do not recreate it while it is linked',
          topic,
        )
      const available = availablePartitions(info)
      if (available.length < partitions.length) fail('some partitions have no leader in the source')
      if (!existing.has(topic) && partitions.length > 0) {
        const trial = this.#tryCreating(topic, partitions.length, configs)
        await refusalOr(trial, (why) => fail(`this cluster refuses it: ${why}`))
      }
      const records = await this.#countRecords(topic, available)
      const bytes = available
        .map((partition) => sizes?.get(clientPartitionKey(partition))?.diskBytes ?? NaN)
        .reduce((a, b) => a + b, 0)
      return { topic, partitions: partitions.length, records, bytes: Number.isNaN(bytes) ? null : bytes, configs }
    })
    this.findings.sort((a, b) => (a.topic ?? '').localeCompare(b.topic ?? ''))
    await this.#capacity(checked.filter(({ topic }) => !existing.has(topic)))
    return checked
  }

  /** How many groups have offsets in the chosen topics. */
  async groups(): Promise<number> {
    const { source, destination, includesGroup, includesTopic } = this.#scope
    const all = await refusalOr(readAllSourceGroupOffsets(source), (why) =>
      this.problem(`the source's groups can't be read: ${why}`),
    )
    for (const [group, why] of all?.unreadable ?? []) this.problem(`group ${group}: ${why}`)
    const groups = (all?.committed ?? [])
      .filter(({ group, topics }) => includesGroup(group) && topics.some(({ name }) => includesTopic(name)))
      .map(({ group }) => group)
    const denied = await refusalOr(findGroupsLackingReadAcl(destination, groups), (why) =>
      this.problem(`this cluster refuses the groups' offsets: ${why}`),
    )
    for (const group of denied ?? [])
      this.problem(`group ${group}: the link's user lacks the Read ACL on it in this cluster`)
    for (const { topic, message } of all === undefined ? [] : await findUnselectedStreamsTopics(this.#scope))
      this.problem(message, topic)
    return groups.length
  }

  /**
   * Warns if the link could not take cuts, the consistent sets of committed transactions that let a failover keep each
   * transaction whole. Only a Chronik source offers cuts, so others get no warning.
   */
  async cuts(): Promise<void> {
    const { source } = this.#scope
    if (!(await source.anyConnection()).isChronik) return
    await refusalOr(readOffsetsTopic(source), (why) =>
      this.warn(
        `a failover may tear transactions: the link's user must be able to read topic ${OFFSETS_TOPIC} in the source (${why})`,
      ),
    )
  }

  problem(message: string, topic: string | null = null): void {
    this.findings.push({ severity: 'problem', topic, message })
  }

  warn(message: string, topic: string | null = null): void {
    this.findings.push({ severity: 'warning', topic, message })
  }

  /** CreateTopics refuses `reject` for a schema that can't be checked. A link does not, so that is only a warning. */
  async #tryCreating(name: string, partitions: number, configs: DestinationTopicSettings['configs']): Promise<void> {
    const tryWith = (changed: typeof configs) =>
      createTopic(
        this.#scope.destination,
        { name, partitions, configs: { ...configs, ...changed } },
        { validateOnly: true },
      )
    try {
      await tryWith({})
    } catch (error) {
      const modes = (['key', 'value'] as const).map(payloadValidationConfigOf)
      const rejecting = modes.filter((mode) => configs[mode]?.toLowerCase() === 'reject')
      if (!(error instanceof KafkaError) || error.error !== 'INVALID_CONFIG' || rejecting.length === 0) throw error
      await tryWith(Object.fromEntries(rejecting.map((mode) => [mode, 'warn'])))
      this.warn(`it is copied, but producers may be refused after its promotion: ${error.message}`, name)
    }
  }

  async #permissions(topics: readonly TopicInfo[]): Promise<void> {
    const asked = findTopicsLackingWriteAcl(
      this.#scope.destination,
      topics.map(({ name }) => name),
    )
    for (const topic of (await refusalOr(asked, (why) => this.problem(why))) ?? [])
      this.problem("the link's user lacks the Write ACL on it in this cluster", topic)
  }

  async #capacity(topics: readonly LinkCheckTopicResult[]): Promise<void> {
    const warnings = await refusalOr(checkCapacity(this.#scope.destination, topics), (why) =>
      this.problem(`this cluster can't take all topics together: ${why}`),
    )
    for (const warning of warnings ?? []) this.warn(warning)
  }

  /** Returns the destination's topic names, and reports those that conflict with the link. */
  async #existing(topics: readonly TopicInfo[]): Promise<ReadonlySet<string>> {
    const { destination, sourceClusterId } = this.#scope
    const states = await readLinkStates(destination)
    const links = new Map(states.topics.map((link) => [link.name, link]))
    const existing = new Set((await listTopics(destination)).map(({ name }) => name))
    if (new LinkCompletionDetector(this.#scope).note(states, sourceClusterId)) {
      for (const { name } of topics) if (!existing.has(name)) this.problem(LINK_COMPLETE_ADVICE, name)
    }
    for (const { name, topicId } of topics.filter((topic) => existing.has(topic.name))) {
      const link = links.get(name)
      if (link?.sourceClusterId !== sourceClusterId || ![topicId, ZERO_UUID].includes(link.sourceTopicId)) {
        this.problem(
          'this cluster has another topic of that name; add --exclude, or delete it here and lose its records',
          name,
        )
      } else if (!isLinked(link)) {
        this.warn('already promoted, and no longer copied', name)
      } else {
        for (const state of link.partitions.values())
          if (isLinkStoppedPermanently(state))
            this.problem(`partition ${state.index} has stopped: ${state.stopped}`, name)
      }
    }
    return existing
  }

  /**
   * Counts the topic's records. Also reads each partition's oldest batch, to detect an old record format or a missing
   * Read ACL.
   */
  async #countRecords(topic: string, partitions: readonly TopicPartition[]): Promise<number> {
    const { source } = this.#scope
    const fail = (why: string): void => this.problem(`it can't be copied from the source: ${why}`, topic)
    const ranges = (await refusalOr(rangesOf(source, partitions), fail)) ?? []
    const filled = ranges.filter(({ start, end }) => start < end)
    await refusalOr(
      mapConcurrently(
        filled,
        async (partition) => void (await readStoredBatches(source, partition, partition.start, 1).next()),
      ),
      fail,
    )
    return filled.reduce((sum, { start, end }) => sum + end - start, 0)
  }
}

const availablePartitions = ({ name: topic, partitions }: TopicInfo): TopicPartition[] =>
  partitions.filter(({ leader }) => leader >= 0).map(({ partition }) => ({ topic, partition }))

async function rangesOf(cluster: Cluster, partitions: readonly TopicPartition[]) {
  const find = (at: 'beginning' | 'end') =>
    findOffsets(
      cluster,
      partitions.map((partition) => ({ ...partition, at })),
    )
  const [starts, ends] = await Promise.all([find('beginning'), find('end')])
  return partitions.map((partition, i) => ({ ...partition, start: starts[i]!.offset, end: ends[i]!.offset }))
}

/** Tests the Read ACL on `__consumer_offsets`, from which cuts take their group offsets, by reading one batch. */
async function readOffsetsTopic(source: Cluster): Promise<void> {
  const info = (await source.refresh([OFFSETS_TOPIC])).topics.find(({ name }) => name === OFFSETS_TOPIC)
  if (info === undefined || info.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return
  throwIfError(info.errorCode, `topic ${OFFSETS_TOPIC}`)
  const filled = (await rangesOf(source, availablePartitions(info))).find(({ start, end }) => start < end)
  if (filled !== undefined) await readStoredBatches(source, filled, filled.start, 1).next()
}

const FAIL_BACK =
  'the source once took over from this cluster; repeat here what was changed there since: passwords, delegation tokens, super.users, ' +
  'and broker and group configs'

/**
 * Returns warnings about users that could authenticate in only one of the clusters. No Kafka API returns passwords, so
 * they are not copied.
 */
export async function findUserMismatchWarnings({ source, destination }: LinkClusters): Promise<string[]> {
  const warnings: string[] = []
  const unknown = (which: string) => (why: string) =>
    void warnings.push(`the users of ${which} are not all known: ${why}`)
  const present = await refusalOr(listUsers(destination), unknown('this cluster'))
  if (present === undefined) return warnings
  const known = new Set(['*', 'ANONYMOUS', ...present.map(({ name }) => name)])
  const listed = await refusalOr(listUsers(source), unknown('the source'))
  const scram = listed ?? []
  if ((await refusalOr(findFailBack({ source, destination }), unknown('the source'))) !== undefined) {
    warnings.push(FAIL_BACK)
    const there = new Set(scram.map(({ name }) => name))
    const extra = present.map(({ name }) => name).filter((name) => !there.has(name))
    if (listed !== undefined && extra.length > 0)
      warnings.push(`these SCRAM users exist only here; delete those that the source has deleted: ${extra.join(', ')}`)
  }
  const missing = scram.map(({ name }) => name).filter((name) => !known.has(name))
  if (missing.length > 0) {
    warnings.push(
      `passwords can't be read from the source; create these SCRAM users here with "chronik user add": ${missing.join(', ')}`,
    )
  }
  const acls = (await refusalOr(readAcls(source), unknown('the source'))) ?? []
  const named = new Set(acls.flatMap(({ principal }) => /^User:(.*)/s.exec(principal)?.[1] ?? []))
  const others = [...named].filter((name) => !known.has(name) && !missing.includes(name))
  if (others.length > 0) {
    warnings.push(
      `ACLs name these principals, who need a password, a trusted certificate or an OAuth token here: ${others.toSorted().join('; ')}`,
    )
  }
  return warnings
}
