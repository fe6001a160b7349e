// Plans the changes for the `topics` section of a cluster file, and has the cluster validate each.

import {
  asksForProtection,
  liftsProtection,
  PROTECTION_CONFIG,
} from '#foundation/base/config/topic/deletion-protection.ts'
import { topicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { isPrunableConfig, type TopicConfigTexts } from '#foundation/base/config/topic/topic-policy.ts'
import { DEAD_LETTER_PREFIX_CONFIG, DEAD_LETTER_PREFIX_DEFAULT } from '#foundation/base/features/queue-terms.ts'
import { unifyCollisionCharacters } from '#foundation/base/topic-names.ts'
import { RAISE_CONFIG, twoReplicasWarnings } from '#foundation/base/two-replicas.ts'
import { addedPartitionsRisks, type GrowingTopic } from '#clients/client/admin/added-partitions.ts'
import {
  addPartitionsInBulk,
  alterConfigsInBulk,
  createTopicsInBulk,
  deleteTopicsInBulk,
} from '#clients/client/admin/bulk-changes.ts'
import { type ConfigEntry, configsOfTopics } from '#clients/client/admin/configs.ts'
import type { EndangeredTopic } from '#clients/client/admin/deletion-preview.ts'
import { describeMachines } from '#clients/client/admin/machines.ts'
import { listReassignments, targetReplicasOf } from '#clients/client/admin/reassignments.ts'
import { listTopics, type NewTopic } from '#clients/client/admin/topics.ts'
import { tableGapProblem } from '#clients/client/admin/deletion-harms.ts'
import { ICEBERG_MODE_CONFIG } from '#foundation/base/config/topic/iceberg-configs.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster, TopicInfo } from '#clients/client/cluster.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { changeReplicationFactor } from '#commands/cli-common/topic-replication.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { configDifferenceLines, configDifferences, locatedRefusal, overridesIn } from './config-values.ts'
import { withSkippedDefaults } from './exported-defaults.ts'
import type { DefaultsPlan } from './plan-cluster.ts'
import { PlannedCompanions } from './plan-companions.ts'
import { brokerSetting, type PlanContext, requireClusterOperation, unlessClusterDenies } from './plan-context.ts'
import { type ApplyStep, refusalMessages } from './plan.ts'
import { riskBetweenSteps, topicRetentionRisks, valuesHeldByProtection, warnOfDeletedRecords } from './retention.ts'
import type { DeclaredTopic } from './spec.ts'
import type { TopicReferences } from './topic-references.ts'

export interface ExistingTopic extends TopicInfo {
  /** The distinct replication factors that its partitions have, or are being reassigned to. The highest is first. */
  readonly factors: readonly number[]
}

export const isReservedTopic = ({ name, internal }: TopicInfo): boolean => internal || name.startsWith('__')

export async function readExistingTopics(cluster: Cluster): Promise<Map<string, ExistingTopic>> {
  const moving = await unlessClusterDenies(listReassignments(cluster))
  const topics = (await listTopics(cluster)).map((topic) => {
    const factors = new Set(targetReplicasOf(topic, moving).map(({ replicas }) => replicas.length))
    return [topic.name, { ...topic, factors: [...factors].toSorted((a, b) => b - a) }] as const
  })
  return new Map(topics)
}

export class DeclaredTopicPlanner {
  readonly created: Required<NewTopic>[] = []
  readonly deleted: TopicInfo[] = []
  #altered: { name: string; changes: Map<string, string | null> }[] = []
  /** The topics whose protection waits for the defaults that delete more, because it would refuse them. */
  readonly #protectedLast: string[] = []
  /** The topics whose new configs will delete more records. */
  readonly #endangered: EndangeredTopic[] = []
  readonly #grown: (GrowingTopic & { count: number })[] = []
  readonly #replicated: { topic: string; factor: number }[] = []
  readonly #context: PlanContext
  readonly #references: TopicReferences
  readonly #defaults: DefaultsPlan
  #machineCount = 0

  constructor(context: PlanContext, references: TopicReferences, defaults: DefaultsPlan) {
    this.#defaults = defaults
    this.#context = context
    this.#references = references
  }

  async plan(): Promise<void> {
    const { cluster, spec, prune, plan } = this.#context
    const concernsAll = prune.has('schemas') || this.#defaults.inherited.length > 0
    if (!spec.sections.has('topics') && spec.groups.size === 0 && !concernsAll) return
    const existing = await readExistingTopics(cluster)
    this.#machineCount = await countMachines(this.#context)
    const undeclared = [...existing.values()].filter((topic) => !spec.topics.has(topic.name) && !isReservedTopic(topic))
    const candidates = undeclared.map(({ name }) => name).filter((name) => prune.covers('topics', name))
    // Any topic that stays may depend on one that goes, and any queue may own a declared dead-letter topic.
    const prefix = brokerSetting(this.#context, DEAD_LETTER_PREFIX_CONFIG) || DEAD_LETTER_PREFIX_DEFAULT
    const readsAll =
      concernsAll || candidates.length > 0 || [...spec.topics.keys()].some((name) => name.startsWith(prefix))
    const described = [...existing.keys()].filter((name) => readsAll || spec.topics.has(name))
    const configs = await configsOfTopics(cluster, described)
    const companions = new PlannedCompanions(this.#context, configs)
    const pruned = companions.pruned(candidates)
    for (const topic of existing.values()) {
      const entries = configs.get(topic.name)
      if (pruned.has(topic.name)) this.deleted.push(topic)
      else this.#references.addTopic(topic.name, Array.isArray(entries) ? overridesIn(entries) : undefined)
    }
    for (const { name } of undeclared) if (!pruned.has(name)) this.#checkInheritedRetention(name, configs.get(name))
    for (const [name, topicSpec] of spec.topics) {
      const [declared, topic, entries] = [this.#fitted(topicSpec), existing.get(name), configs.get(name)]
      if (topic?.internal === true) plan.problems.push(`${declared.at}: ${name} is an internal topic`)
      else if (entries instanceof KafkaError) plan.problems.push(`${declared.at}: ${entries.message}`)
      else if (topic === undefined || entries === undefined) {
        // Exported defaults that this cluster does not take over become overrides of the new topic.
        const config = withSkippedDefaults(this.#context, companions.configsOfNew(name, declared))
        this.#planCreation(name, { ...declared, config })
      } else this.#planUpdate(topic, entries, declared, companions)
    }
    for (const { name } of this.deleted) {
      const kept = companions.protectionOf(name)
      if (kept !== undefined) plan.problems.push(`--prune would delete a topic, but ${kept}`)
      const entries = configs.get(name)
      const hasTable =
        Array.isArray(entries) && entries.some((entry) => entry.name === ICEBERG_MODE_CONFIG && entry.value !== 'off')
      const gap = hasTable ? await tableGapProblem(cluster, name) : undefined
      if (gap !== undefined) plan.problems.push(gap)
      plan.add('delete', 'topic', name)
      plan.needs('topic-deletion', `topic ${name} is deleted with ${companions.contentsOf(name)}`)
    }
    await this.#validate()
    this.#postponeProtection(companions)
    const deleted = this.deleted.map(({ name }) => name)
    if (plan.problems.length === 0) await warnOfDeletedRecords(this.#context, deleted, this.#endangered)
  }

  get altersConfigs(): boolean {
    return this.#altered.length > 0
  }

  get deletion(): ApplyStep {
    const { cluster } = this.#context
    return async () =>
      refusalMessages(await deleteTopicsInBulk(cluster, this.deleted), 'UNKNOWN_TOPIC_ID', 'UNKNOWN_TOPIC_OR_PARTITION')
  }

  get steps(): ApplyStep[] {
    const { cluster } = this.#context
    const options = { validateOnly: false }
    const silent = { env: cluster.env, say: () => undefined, progress: undefined }
    return [
      async () => refusalMessages(await createTopicsInBulk(cluster, this.created, options), 'TOPIC_ALREADY_EXISTS'),
      async () => refusalMessages(await alterConfigsInBulk(cluster, 'topic', this.#altered, options)),
      async () => refusalMessages(await addPartitionsInBulk(cluster, this.#grown, options), 'INVALID_PARTITIONS'),
      ...this.#replicated.map((change) => () => changeReplicationFactor(silent, cluster, { ...change, wait: false })),
    ]
  }

  /** Must follow the change of the defaults. */
  get protection(): ApplyStep {
    const changes = new Map([[PROTECTION_CONFIG, 'true']])
    const topics = this.#protectedLast.map((name) => ({ name, changes }))
    return async () =>
      refusalMessages(await alterConfigsInBulk(this.#context.cluster, 'topic', topics, { validateOnly: false }))
  }

  #postponeProtection(companions: PlannedCompanions): void {
    const blocksDefaults = [...this.#references.topics].some(
      ([name, overrides]) =>
        this.#defaults.shortened.some((key) => (overrides?.get(key) ?? null) === null) &&
        companions.protectionChangeOf(name) === 'gains',
    )
    if (!blocksDefaults) return
    for (const { name, changes } of this.#altered.filter(({ changes }) => asksForProtection(changes))) {
      changes.delete(PROTECTION_CONFIG)
      this.#protectedLast.push(name)
    }
    this.#altered = this.#altered.filter(({ changes }) => changes.size > 0)
    // Otherwise the defaults change before any topic is created.
    if (!this.altersConfigs) return
    for (const [i, topic] of this.created.entries()) {
      const configs = new Map(Object.entries(topic.configs))
      if (!asksForProtection(configs)) continue
      configs.delete(PROTECTION_CONFIG)
      this.created[i] = { ...topic, configs: Object.fromEntries(configs) }
      this.#protectedLast.push(topic.name)
    }
  }

  /** Adapts a topic to this cluster, which may turn two replicas into three, or be a small development cluster. */
  #fitted(declared: DeclaredTopic): DeclaredTopic {
    const context = this.#context
    let { replicationFactor, config } = declared
    const raisesTwo = this.#machineCount >= 3 && brokerSetting(context, RAISE_CONFIG)?.toLowerCase() === 'true'
    if (replicationFactor === 2 && raisesTwo) replicationFactor = 3
    if (context.isDevelopment && replicationFactor !== undefined) {
      replicationFactor = Math.min(replicationFactor, this.#machineCount)
    }
    const isTiered = config.get('remote.storage.enable')?.value === 'true'
    if (context.isDevelopment && isTiered && brokerSetting(context, 'chronik.object.store') === '') {
      context.plan.warnings.add('remote.storage.enable is skipped, because this cluster has no object store')
      config = new Map([...config].filter(([name]) => name !== 'remote.storage.enable'))
    }
    return { ...declared, replicationFactor, config }
  }

  #planCreation(name: string, { partitions, replicationFactor, config }: DeclaredTopic): void {
    const configs = [...config].flatMap(([key, { value }]) => (value === null ? [] : [[key, value] as const]))
    const settings = [...Object.entries({ partitions, replicationFactor }), ...configs]
    const details = settings.flatMap(([key, value]) => (value === undefined ? [] : `${key}: ${value || "''"}`))
    this.#context.plan.add('create', 'topic', name, details)
    this.#references.addTopic(name, new Map(configs))
    const layout = { partitions: partitions ?? -1, replicationFactor: replicationFactor ?? -1 }
    this.created.push({ name, ...layout, configs: Object.fromEntries(configs) })
  }

  #planUpdate(
    topic: ExistingTopic,
    entries: readonly ConfigEntry[],
    declared: DeclaredTopic,
    companions: PlannedCompanions,
  ): void {
    const { plan, prune, brokers } = this.#context
    const { name } = topic
    const overrides = overridesIn(entries)
    const isPruned = (key: string): boolean =>
      prune.covers('topic-configs', name) &&
      isPrunableConfig(key) &&
      !companions.isImplied(name, key, overrides.get(key))
    const config = withSkippedDefaults(this.#context, declared.config, overrides)
    const changes = configDifferences(topicConfigs, overrides, config, isPruned)
    // An export lists the defaults that deletion protection has pinned as overrides. Count them as present, so that it
    // matches its own cluster. The override is still needed if the plan changes the default or ends the protection.
    for (const [key, value] of liftsProtection(changes) ? [] : valuesHeldByProtection(entries, brokers)) {
      if (changes.get(key) === value && !this.#defaults.inherited.some((name) => name === key)) changes.delete(key)
    }
    if (changes.size > 0) {
      this.#altered.push({ name, changes })
      this.#references.beforeChange.set(name, overrides)
    }
    this.#references.addTopic(name, new Map([...overrides, ...changes]))
    const after = this.#checkRetention(name, entries, changes)
    if (companions.protectionChangeOf(name) === 'keeps') this.#checkStepsUnderProtection(name, entries, changes)
    const details = [
      ...this.#planPartitions(topic, declared, after),
      ...this.#planReplicas(topic, declared),
      ...configDifferenceLines(entries, changes),
    ]
    if (details.length > 0) plan.add('update', 'topic', name, details)
  }

  /** The cluster has validated each step against its present state, and not against the steps before it. */
  #checkStepsUnderProtection(
    name: string,
    entries: readonly ConfigEntry[],
    own: ReadonlyMap<string, string | null>,
  ): void {
    if (own.size === 0 || this.#defaults.inherited.length === 0) return
    const risk = riskBetweenSteps(entries, { inherited: this.#inheritedChanges(entries), own }, this.#defaults)
    if (risk === undefined) return
    this.#context.plan.deadEnds.push(
      `topic ${name} is protected, and in one step of this plan ${risk}; ` +
        'use separate runs: add overrides before the section cluster changes, and remove them afterwards',
    )
  }

  #inheritedChanges(entries: readonly ConfigEntry[]): Map<string, null> {
    const overrides = overridesIn(entries)
    return new Map(this.#defaults.inherited.flatMap((key) => (overrides.has(key) ? [] : [[key, null] as const])))
  }

  /** For a topic that no file declares. */
  #checkInheritedRetention(name: string, entries: readonly ConfigEntry[] | KafkaError | undefined): void {
    if (entries === undefined || !this.#defaults.mayDelete) return
    if (!(entries instanceof KafkaError)) return void this.#checkRetention(name, entries, new Map())
    this.#context.plan.shortenedUndeclared.push(name)
    this.#context.plan.needs(
      'shorter-retention',
      `topic ${name} may inherit a default that deletes more; you may not read its configs`,
    )
  }

  /** Returns the topic's effective configs after the plan. */
  #checkRetention(
    name: string,
    entries: readonly ConfigEntry[],
    own: ReadonlyMap<string, string | null>,
  ): TopicConfigTexts {
    const { plan, brokers } = this.#context
    const { between, mayDelete } = this.#defaults
    const changes = new Map([...this.#inheritedChanges(entries), ...own])
    // A new protection may begin only after the defaults have changed, so it holds none of them back.
    if (mayDelete && asksForProtection(own)) changes.delete(PROTECTION_CONFIG)
    const { reasons, risks, after } = topicRetentionRisks(entries, changes, brokers)
    for (const reason of reasons) plan.needs('shorter-retention', `topic ${name}: ${reason}`)
    if (reasons.length > 0 && !this.#context.spec.topics.has(name)) plan.shortenedUndeclared.push(name)
    if (risks.length > 0) this.#endangered.push({ topic: name, risks, after })
    // The defaults that delete more change after the topic's own configs. `between` has the brokers' configs until
    // then.
    const isStaged = mayDelete && own.size > 0 && reasons.length === 0
    for (const passing of isStaged ? topicRetentionRisks(entries, changes, between).reasons : []) {
      plan.problems.push(
        `topic ${name}: until the default has changed, ${passing}; change the section cluster in a run of its own first`,
      )
    }
    return after
  }

  #planPartitions(
    { name, partitions: { length } }: ExistingTopic,
    { at, partitions: count = length }: DeclaredTopic,
    configs: TopicConfigTexts,
  ): string[] {
    if (count < length) {
      this.#context.plan.problems.push(
        `${at}: ${name} has ${length} partitions, and partitions can't be removed; write ${length}`,
      )
    }
    if (count <= length) return []
    this.#grown.push({ name, count, configs })
    return [`partitions: ${length} -> ${count} (keys will map to other partitions)`]
  }

  #planReplicas({ name, factors }: ExistingTopic, { at, replicationFactor: factor }: DeclaredTopic): string[] {
    const { plan, spec, isDevelopment } = this.#context
    const written = spec.topics.get(name)!.replicationFactor
    // In development, the factor depends on how many nodes happen to be up.
    if (
      isDevelopment ||
      factor === undefined ||
      factors.every((candidate) => candidate === factor || candidate === written)
    )
      return []
    if (factor > this.#machineCount) {
      plan.problems.push(
        `${at}: ${name} can't have ${factor} replicas with ${plural(this.#machineCount, 'live machine')}`,
      )
    }
    if (factor < factors[0]!)
      plan.needs('fewer-replicas', `topic ${name} keeps ${factor} of its ${factors[0]} replicas`)
    requireClusterOperation(this.#context, AclOperation.alter, 'a replication factor')
    this.#replicated.push({ topic: name, factor })
    return [`replicationFactor: ${factors.join(' or ')} -> ${factor} (replicas move in the background)`]
  }

  async #validate(): Promise<void> {
    const { cluster, spec, plan, requester } = this.#context
    // A broker could otherwise create a dead-letter topic by itself, with other settings.
    const isNamed = this.#references.namedTopics()
    this.created.sort((a, b) => Number(isNamed.has(b.name)) - Number(isNamed.has(a.name)))
    const options = { validateOnly: true }
    const refusals = [
      ...(await createTopicsInBulk(cluster, this.created, options)),
      ...(await alterConfigsInBulk(cluster, 'topic', this.#altered, options)),
      ...(await addPartitionsInBulk(cluster, this.#grown, options)),
    ]
    const colliding = new Set<string>()
    for (const [first, ...others] of Map.groupBy(this.created, ({ name }) => unifyCollisionCharacters(name)).values()) {
      for (const { name } of others) {
        colliding.add(name)
        plan.problems.push(`${spec.topics.get(name)!.at}: ${name} differs from ${first!.name} only in . and _`)
      }
    }
    for (const [name, { error, message }] of refusals) {
      const { at, config } = spec.topics.get(name)!
      // Another run has just made this change, or the responding broker lags.
      if (error === 'TOPIC_ALREADY_EXISTS' || (error === 'INVALID_PARTITIONS' && /already has/i.test(message))) continue
      // A refusal is excused if it is only due to a cluster default that the plan changes first.
      if (this.#defaults.excuses(message, config)) continue
      const advice = error === 'INVALID_REPLICATION_FACTOR' ? ' (on a development cluster, add --dev)' : ''
      if (!colliding.has(name)) plan.problems.push(locatedRefusal(topicConfigs, config, at, message) + advice)
    }
    for (const risk of await addedPartitionsRisks(cluster, this.#grown)) plan.needs('moved-keys', risk)
    const withTwo = [
      ...this.created.filter(({ replicationFactor }) => replicationFactor === 2).map(({ name }) => name),
      ...this.#replicated.filter(({ factor }) => factor === 2).map(({ topic }) => topic),
    ]
    if (requester.isChronik) for (const warning of twoReplicasWarnings(withTwo)) plan.warnings.add(warning)
  }
}

/** Several nodes may share a machine, which holds at most one replica of a partition. */
async function countMachines({ cluster, requester }: PlanContext): Promise<number> {
  const { nodes } = await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, () => cluster.refresh([]))
  const machines = requester.isChronik ? await describeMachines(cluster) : undefined
  return new Set(nodes.map(({ id }) => machines?.get(id)?.name ?? String(id))).size
}
