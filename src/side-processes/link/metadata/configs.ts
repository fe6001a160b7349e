// Copies the configs that the operator of a cluster link's destination may also set: those of groups, and a topic's
// queue configs, deletion protection and former sources. The link records each value that both clusters have in its
// state topic, and follows the source until the operator sets another value.

import { groupConfigs } from '#foundation/base/config/group/group-configs.ts'
import { PROTECTION_CONFIG } from '#foundation/base/config/topic/deletion-protection.ts'
import { formerSourcesIn } from '#foundation/base/config/topic/former-sources.ts'
import type { LinkProblem, LinkProblemSeverity } from '#foundation/base/features/link-report.ts'
import { DEAD_LETTER_TOPICS_CONFIG, FORMER_SOURCES_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { alterConfig, configsOfResources, listConfiguredGroups } from '#clients/client/admin/configs.ts'
import { GROUP_DEAD_LETTER_TOPIC_CONFIG } from '#clients/client/admin/dead-letter-routes.ts'
import { listAllGroups } from '#clients/client/admin/groups.ts'
import { listTopics } from '#clients/client/admin/topics.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { readAllSourceGroupOffsets } from '../copy/source-groups.ts'
import { mapConcurrently } from '../inspect/map-concurrently.ts'
import { type LinkMetadataSyncOptions, type LinkMetadataSyncResult, type LinkScope, withAclHint } from './scope.ts'
import { readLinkState } from './state-topic.ts'

type ResourceType = 'group' | 'topic'
type Overrides = ReadonlyMap<string, string>
/** The overrides of each group or topic. */
type Configured = Map<string, Overrides>

const isQueueConfig = (name: string): boolean => name.startsWith('chronik.queue.')
/** The route copier merges this list entry by entry, because it may also name the destination's own topics. */
const isCopiedGroupConfig = (name: string): boolean => name !== DEAD_LETTER_TOPICS_CONFIG

const only = (overrides: Overrides, isWanted: (name: string) => boolean): Map<string, string> =>
  new Map([...overrides].filter(([name]) => isWanted(name)))

/** An entry of the state topic, so its format must not change. */
const itemOf = (resource: string, name: string, value: string): string => JSON.stringify([resource, name, value])

/** One round for the groups or the topics. */
class ConfigSync {
  readonly problems: LinkProblem[] = []
  readonly #scope: LinkScope
  readonly #options: LinkMetadataSyncOptions
  readonly #type: ResourceType

  constructor(scope: LinkScope, options: LinkMetadataSyncOptions, type: ResourceType) {
    this.#scope = scope
    this.#options = options
    this.#type = type
  }

  note(severity: LinkProblemSeverity, name: string, message: string): void {
    const kind = this.#type === 'group' ? 'group' : 'config'
    this.problems.push({ kind, severity, name, message: `not copied: ${message}` })
  }

  /** Leaves out the resources that the cluster refuses to describe, and reports those for which `matters` holds. */
  async read(cluster: Cluster, resources: readonly string[], matters = (_name: string) => true): Promise<Configured> {
    const where = cluster === this.#scope.source ? 'the source' : 'this cluster'
    const configured: Configured = new Map()
    for (const [resource, entries] of await configsOfResources(cluster, this.#type, resources)) {
      if (!(entries instanceof KafkaError)) {
        const set = entries.filter(({ isDefault, value }) => !isDefault && value !== null)
        configured.set(resource, new Map(set.map(({ name, value }) => [name, value!])))
      } else if (matters(resource)) {
        const isDenied = entries.error.endsWith('_AUTHORIZATION_FAILED')
        const reason = isDenied ? "the link's user needs DescribeConfigs on it" : entries.explanation
        this.note('error', resource, `its configs, which ${where} does not describe: ${reason}`)
      }
    }
    return configured
  }

  /**
   * Makes the `present` overrides equal to the `wanted` ones, except those that the operator has set. `present` must
   * have every resource that has an entry in the state topic, because other links of this source share those entries.
   */
  async follow(wanted: Configured, present: Configured): Promise<void> {
    const recorded = await readLinkState(this.#scope, `${this.#type}-config`)
    const followed: string[] = []
    const changes = new Map<string, Map<string, string | null>>()
    for (const [resource, overrides] of wanted) {
      const existing = present.get(resource)
      if (existing === undefined) continue
      const changed = new Map<string, string | null>()
      for (const name of new Set([...overrides.keys(), ...existing.keys()])) {
        const [value, current] = [overrides.get(name), existing.get(name)]
        if (current !== undefined && current !== value && !recorded.has(itemOf(resource, name, current))) {
          if (value !== undefined) this.note('warning', resource, `${name}=${value}: it was set to ${current} here`)
          continue
        }
        if (value !== undefined) followed.push(itemOf(resource, name, value))
        if (value !== current) changed.set(name, value ?? null)
      }
      if (changed.size > 0) changes.set(resource, changed)
    }
    if (this.#options.dryRun) return this.alter(changes)
    await this.#options.beforeChange?.()
    await recorded.add(followed)
    await this.alter(changes)
    // The entries of replaced values go in the next round, which sees whether the change was accepted.
    const kept = [...present].flatMap(([resource, all]) => Array.from(all, (entry) => itemOf(resource, ...entry)))
    await recorded.keepOnly([...followed, ...kept])
  }

  /** A refused config does not block the others of its resource. */
  async alter(changes: ReadonlyMap<string, ReadonlyMap<string, string | null>>): Promise<void> {
    const refusalOf = (name: string, some: Iterable<readonly [string, string | null]>): Promise<string | undefined> =>
      alterConfig(this.#scope.destination, { type: this.#type, name }, Object.fromEntries(some), {
        validateOnly: this.#options.dryRun,
      }).then(
        () => undefined,
        (error: unknown) => {
          if (!(error instanceof KafkaError) || error.retriable) throw error
          return error.explanation
        },
      )
    await mapConcurrently([...changes], async ([resource, changed]) => {
      if ((await refusalOf(resource, changed)) === undefined) return
      for (const [name, value] of changed) {
        const refusal = await refusalOf(resource, [[name, value]])
        if (refusal !== undefined) this.note('error', resource, `${name}=${value ?? '(default)'}: ${refusal}`)
      }
    })
  }
}

/**
 * Copies the configs of each group that reads a selected topic which is not promoted, or that has no offsets yet.
 * Throws LinkError and the client's errors.
 */
export async function syncGroupConfigs(
  scope: LinkScope,
  options: LinkMetadataSyncOptions,
): Promise<LinkMetadataSyncResult> {
  const { source, destination, includesTopic } = scope
  const sync = new ConfigSync(scope, options, 'group')
  const listed = await withAclHint('DescribeConfigs on the source cluster', listConfiguredGroups(source))
  // Kafka before 4.1 can't list the groups that have configs.
  const inSource = new Set(listed ?? (await listGroupsOfNewTypes(source)))
  const inDestination = (await withAclHint('DescribeConfigs on this cluster', listConfiguredGroups(destination))) ?? []
  if (inSource.size + inDestination.length === 0) return { count: 0, problems: [] }
  const promoted = new Set(options.promoted)
  const { committed } = await readAllSourceGroupOffsets(source)
  const readers = new Map(committed.map(({ group, topics }) => [group, topics.map(({ name }) => name)]))
  // A group whose last config the source has deleted is listed only here.
  const candidates = new Set([...inSource, ...(listed === undefined ? [] : inDestination)])
  const selected = [...candidates].filter((group) => {
    const topics = readers.get(group) ?? []
    // A group that is wholly gone from the source may have moved here, so it keeps its configs.
    if (topics.length === 0) return inSource.has(group)
    return topics.some((topic) => includesTopic(topic) && !promoted.has(topic))
  })
  const described = await sync.read(source, selected, (group) => inSource.has(group))
  // Another link of this source may copy a dead-letter topic, or an earlier promotion may have taken it.
  const copies = new Set([...promoted, ...(options.linked ?? [])])
  const unselected = new Set(
    (await listTopics(source)).map(({ name }) => name).filter((name) => !includesTopic(name) && !copies.has(name)),
  )
  const wanted: Configured = new Map()
  for (const [group, overrides] of described) {
    const copied = only(overrides, isCopiedGroupConfig)
    for (const [name, value] of copied) {
      if (Object.hasOwn(groupConfigs, name)) continue
      sync.note('warning', group, `${name}=${value}: Chronik has no such config`)
      copied.delete(name)
    }
    const letters = copied.get(GROUP_DEAD_LETTER_TOPIC_CONFIG)?.trim() ?? ''
    // Failed records would wait for a topic that does not exist, or go to an unrelated one.
    if (unselected.has(letters)) {
      copied.delete(GROUP_DEAD_LETTER_TOPIC_CONFIG)
      if (readers.has(group)) sync.note('error', group, `its dead-letter topic ${letters}; add --topic ${letters}`)
    }
    wanted.set(group, copied)
  }
  const names = [...new Set([...wanted.keys(), ...inDestination])]
  const present = await sync.read(destination, names, (group) => (wanted.get(group)?.size ?? 0) > 0)
  for (const [group, overrides] of present) present.set(group, only(overrides, isCopiedGroupConfig))
  await sync.follow(wanted, present)
  return { count: [...wanted.values()].reduce((sum, { size }) => sum + size, 0), problems: sync.problems }
}

/** Classic groups have no configs. */
async function listGroupsOfNewTypes(cluster: Cluster): Promise<string[]> {
  return (await listAllGroups(cluster)).filter(({ type }) => type !== 'classic').map(({ groupId }) => groupId)
}

/**
 * Follows the queue configs of the linked topics, which got the source's values when they were created. It also adds
 * deletion protection and former sources, but never removes them. Throws LinkError and the client's errors.
 */
export async function syncQueueConfigs(
  scope: LinkScope,
  options: LinkMetadataSyncOptions,
): Promise<LinkMetadataSyncResult> {
  const { source, destination, includesTopic, topicSelection } = scope
  const sync = new ConfigSync(scope, options, 'topic')
  if (!(await source.anyConnection()).isChronik) return { count: 0, problems: [] }
  const linked = options.linked ?? []
  // Topic discovery reports a topic whose configs the source does not describe.
  const described = await sync.read(source, linked.filter(includesTopic), () => false)
  const existing = await sync.read(destination, linked, includesTopic)
  const wanted: Configured = new Map()
  const guards: Configured = new Map()
  for (const [topic, overrides] of described) {
    wanted.set(topic, only(overrides, isQueueConfig))
    const configs = Object.fromEntries(overrides)
    const all = new Map(Object.entries(topicSelection?.withFormerSources(topic, configs) ?? configs))
    if (!existing.has(topic)) continue
    const missing = missingGuards(all, existing.get(topic)!)
    if (missing.size > 0) guards.set(topic, missing)
  }
  await sync.follow(wanted, new Map(Array.from(existing, ([topic, all]) => [topic, only(all, isQueueConfig)])))
  // Last, because a protected topic refuses some changes.
  await sync.alter(guards)
  return { count: [...wanted.values()].reduce((sum, { size }) => sum + size, 0), problems: sync.problems }
}

function missingGuards(inSource: Overrides, inDestination: Overrides): Overrides {
  const missing = only(inSource, (name) => name === PROTECTION_CONFIG && !inDestination.has(name))
  const listed = formerSourcesIn(inDestination)
  const sources = new Set([...listed, ...formerSourcesIn(inSource)])
  if (sources.size > new Set(listed).size) missing.set(FORMER_SOURCES_CONFIG, [...sources].join())
  return missing
}
