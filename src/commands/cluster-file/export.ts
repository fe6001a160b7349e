// `chronik export`: writes a cluster's state as a cluster file. The file has no secrets, and the same state always
// gives the same text. A protected topic has deletion protection, which pins the retention defaults that it inherits.

import { topicsWithWebhook } from '#clients/client/admin/webhook-warnings.ts'
import { Document, isScalar, visit } from 'yaml'
import type { ConfigTable } from '#foundation/base/config/definition.ts'
import { isProtected } from '#foundation/base/config/topic/deletion-protection.ts'
import { groupConfigs } from '#foundation/base/config/group/group-configs.ts'
import { canonicalConfigText } from '#foundation/base/config/parse.ts'
import { isTransientConfig } from '#foundation/base/config/topic/topic-policy.ts'
import { topicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { configDefinitionOf } from '#foundation/base/config/validate.ts'
import { Failure } from '#foundation/base/failure.ts'
import { ACL_REACH, storedAclReachOf } from '#foundation/base/features/acl-reach.ts'
import { DEAD_LETTER_PREFIX_CONFIG, QUEUE_DEAD_LETTER_TOPIC_CONFIGS } from '#foundation/base/features/queue-terms.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { readAcls } from '#clients/client/admin/acls.ts'
import { type ConfigEntry, configsOfResources, listConfiguredGroups } from '#clients/client/admin/configs.ts'
import { fetchClusterFeatures } from '#clients/client/admin/feature-level.ts'
import { listQuotas } from '#clients/client/admin/quotas.ts'
import { listUsers } from '#clients/client/admin/users.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { formatAclBinding } from '#foundation/security/acls/acl-binding.ts'
import { isUserGroupAllow } from '#foundation/security/acls/user-group-acls.ts'
import type { RegistryClient } from '#commands/cli-common/schema/registry-client.ts'
import {
  contextPrefixOf,
  readRegistryContents,
  type RegistryContents,
} from '#commands/cli-common/schema/registry-contents.ts'
import { describeRequester } from '#clients/client/admin/requester.ts'
import { isSubnetAllow } from '#foundation/security/acls/subnet-acls.ts'
import { aclEntriesOf } from './acl-entries.ts'
import { clusterConfigs, isClusterConfig, readChosenDefaults, unexportedNodeSettings } from './cluster-configs.ts'
import { overridesIn } from './config-values.ts'
import { queueDeadLetterTopics } from './plan-companions.ts'
import { type BrokerConfigEntries, readBrokerConfigs } from './plan-context.ts'
import { isReservedTopic, readExistingTopics } from './plan-topics.ts'
import { quotaEntryOf } from './quota-entries.ts'
import { registrySettingEntries } from './registry-settings.ts'
import { valuesHeldByProtection } from './retention.ts'
import { subjectEntriesOf } from './schema-entries.ts'
import { type ClusterFileSection, indentedList, EXPORTED_DEFAULTS_MARK } from './spec.ts'

export interface ExportSource {
  readonly cluster: Cluster
  /** Resolves with undefined if the cluster has no registry. */
  readonly findRegistry: () => Promise<RegistryClient | undefined>
  readonly warn: (text: string) => void
}

interface ExportContext extends ExportSource {
  readonly brokers: () => Promise<readonly BrokerConfigEntries[]>
  /** Resolves with undefined if the cluster has no registry. `settings` are by scope. */
  readonly registry: () => Promise<{ contents: RegistryContents; settings: ReadonlyMap<string, object> } | undefined>
}

/** Each returns its section, or undefined if the cluster has no such thing. */
const EXPORTERS: Readonly<Record<ClusterFileSection, (source: ExportContext) => Promise<unknown>>> = {
  topics: async ({ cluster, warn, brokers }) => {
    const existing = [...(await readExistingTopics(cluster)).values()]
    const topics = existing.filter((topic) => !isReservedTopic(topic))
    const foreign = existing.filter(
      (topic) => isReservedTopic(topic) && !topic.internal && !topic.name.startsWith('__chronik_'),
    )
    if (foreign.length > 0)
      warn(`topics that begin with __ are not exported:${indentedList(foreign.map(({ name }) => name))}`)
    const configs = await configsOfResources(
      cluster,
      'topic',
      topics.map(({ name }) => name),
    )
    const withWebhook = await topicsWithWebhook(cluster, [...configs.keys()])
    if (withWebhook.length > 0)
      warn(
        `webhook secrets are not exported; on another cluster, run "chronik webhook set" for:${indentedList(withWebhook)}`,
      )
    const overrides = Array.from(configs, ([name, entries]) => [name, { configs: exportedOverrides(entries) }] as const)
    const needsBrokers =
      queueDeadLetterTopics(overrides, undefined).size > 0 || overrides.some(([, topic]) => isProtected(topic.configs))
    const nodes = needsBrokers ? await brokers() : []
    const [broker] = nodes
    const deadLetterTopics = queueDeadLetterTopics(overrides, broker?.get(DEAD_LETTER_PREFIX_CONFIG)?.value?.trim())
    const entries = topics
      .filter(({ name }) => configs.has(name))
      .map(({ name, partitions, factors }) => {
        if (factors.length > 1)
          warn(`the partitions of ${name} have different replication factors, so none is exported`)
        const layout = { partitions: partitions.length, replicationFactor: factors.length > 1 ? undefined : factors[0] }
        const described = entriesOf(configs.get(name)!)
        const own = new Map([...exportedOverrides(described), ...valuesHeldByProtection(described, nodes)])
        // `apply` would give a queue's dead-letter topic the configs that the file leaves out.
        const implied = deadLetterTopics.has(name) ? Object.keys(QUEUE_DEAD_LETTER_TOPIC_CONFIGS) : []
        const config = configEntryOf(topicConfigs, [
          ...own,
          ...implied.filter((key) => !own.has(key)).map((key) => [key, null] as const),
        ])
        return [name, { ...layout, config }] as const
      })
    return new Map(entries)
  },
  users: async ({ cluster }) =>
    new Map(
      (await listUsers(cluster)).map(({ name, mechanisms }) => [name, mechanisms.length === 1 ? { mechanisms } : {}]),
    ),
  acls: async ({ cluster, warn }) => {
    const acls = (await readAcls(cluster)) ?? []
    const { isChronik } = await describeRequester(cluster)
    // Apache Kafka may store these without enforcing them.
    const dormant = isChronik ? [] : acls.filter((acl) => isSubnetAllow(acl) || isUserGroupAllow(acl))
    if (dormant.length > 0) {
      warn(
        `these ACLs may match no client here, but would grant access on Chronik:${indentedList(dormant.map(formatAclBinding))}`,
      )
    }
    return aclEntriesOf(acls)
  },
  quotas: async ({ cluster }) => (await listQuotas(cluster)).map(quotaEntryOf),
  groups: async ({ cluster, warn }) => {
    const names = await listConfiguredGroups(cluster)
    if (names === undefined) return warn("groups are not exported, because Kafka before 4.1 can't list their configs")
    const configs = await configsOfResources(cluster, 'group', names)
    const entries = names
      .toSorted()
      .map((name) => [name, { config: configEntryOf(groupConfigs, exportedOverrides(configs.get(name)!)) }] as const)
    return new Map(entries.filter(([, { config }]) => config !== undefined))
  },
  schemas: async ({ registry, warn }) => {
    const { contents, settings } = (await registry()) ?? {}
    if (contents === undefined) return warn('schemas are not exported; give the URL of their registry with --registry')
    const unreadable = contents.unreadable.filter(({ subject }) => subject !== '')
    if (unreadable.length > 0)
      warn(`some schemas are not exported:${indentedList(unreadable.map(({ reason }) => reason))}`)
    // A subject without versions is left alone, and is safe from pruning.
    const subjects = unreadable.map(({ subject }) => subject).filter((subject) => subject !== contextPrefixOf(subject))
    const entries = [...subjects.map((subject) => [subject, {}] as const), ...subjectEntriesOf(contents)]
    return new Map(entries.map(([subject, entry]) => [subject, { ...settings!.get(subject), ...entry }]))
  },
  cluster: async ({ cluster, warn, brokers: readBrokers }) => {
    const brokers = await readBrokers()
    if (brokers.length === 0)
      throw new Failure('the defaults, on which the retention of topics may rely, need describeConfigs on the cluster')
    const defaults = await readChosenDefaults(cluster, brokers)
    const hasAuthorizer = brokers.some((broker) => broker.get('authorizer.class.name')?.value)
    const reach = hasAuthorizer ? storedAclReachOf(await fetchClusterFeatures(cluster)) : undefined
    const exported = new Map(
      defaults.flatMap(([name, value]) => (isClusterConfig(name, value) ? [[name, value!]] : [])),
    )
    const omitted = [
      ...defaults.filter(([name]) => !exported.has(name)).map(([name, value]) => `${name}=${value ?? '(secret)'}`),
      ...unexportedNodeSettings(brokers, exported),
      ...(reach === undefined || reach === 'strict' ? [] : [`${ACL_REACH}=${reach}`]),
    ]
    if (omitted.length > 0) {
      warn(
        `these settings of the nodes are not exported, so set them in a new cluster yourself:${indentedList([...new Set(omitted)])}`,
      )
    }
    const config = configEntryOf(
      clusterConfigs,
      [...exported].toSorted(([a], [b]) => (a < b ? -1 : 1)),
    )
    return config && { config }
  },
  registry: async ({ registry, warn }) => {
    const { contents, settings = new Map<string, object>() } = (await registry()) ?? {}
    for (const { subject, reason } of contents?.unreadable ?? []) if (subject === '') warn(`not exported: ${reason}`)
    const contexts = [...settings].flatMap(([scope, entry]) =>
      scope !== '' && scope === contextPrefixOf(scope) ? [[scope.slice(2, -1), entry] as const] : [],
    )
    const section = { ...settings.get(''), ...(contexts.length > 0 && { contexts: new Map(contexts) }) }
    return Object.keys(section).length === 0 ? undefined : section
  },
}

export async function exportCluster(source: ExportSource, sections: readonly ClusterFileSection[]): Promise<string> {
  const context: ExportContext = {
    ...source,
    brokers: once(() => readBrokerConfigs(source.cluster)),
    registry: once(async () => {
      const registry = await source.findRegistry()
      const contents = registry && (await readRegistryContents(registry))
      return contents && { contents, settings: await registrySettingEntries(registry, contents, source.warn) }
    }),
  }
  const contents: Record<string, unknown> = {}
  for (const section of sections) {
    contents[section] = await EXPORTERS[section](context).catch((error: unknown) => {
      if (!(error instanceof KafkaError || error instanceof Failure)) throw error
      throw new Failure(`can't export ${section}: ${error.message} (--only selects other sections)`, { cause: error })
    })
  }
  const text = clusterFileText(contents)
  // The mark is a YAML comment above the defaults, which lets a cluster that is in use keep its own.
  // Whoever exports only the defaults means to copy them.
  return sections.includes('topics') ? text.replace(/^(?=cluster:|registry:)/m, `${EXPORTED_DEFAULTS_MARK}\n`) : text
}

export function clusterFileText(contents: object): string {
  // Helm reads YAML 1.1, in which a plain `off` or `no` is a boolean.
  const document = new Document(contents, { compat: 'yaml-1.1', aliasDuplicateObjects: false })
  visit(document, {
    Seq: (_, node) => void (node.flow = node.items.every((item) => isScalar(item))),
    Scalar: (_, node) => {
      if (typeof node.value === 'string' && /[^\n -~]|^<<$/.test(node.value)) node.type = 'QUOTE_DOUBLE'
    },
  })
  // Control characters are within double quotes, where YAML reads these escapes.
  return document
    .toString({ lineWidth: 0, flowCollectionPadding: false })
    .replaceAll(/[^\n]+/g, escapeControlCharacters)
}

function once<T>(read: () => Promise<T>): () => Promise<T> {
  let result: Promise<T> | undefined
  return () => (result ??= read())
}

function entriesOf(described: ConfigEntry[] | KafkaError): ConfigEntry[] {
  if (described instanceof KafkaError) throw described
  return described
}

/** Leaves out the transient configs, which belong to an operation in progress, such as a restore. */
function exportedOverrides(described: ConfigEntry[] | KafkaError): Map<string, string> {
  return new Map([...overridesIn(entriesOf(described))].filter(([name]) => !isTransientConfig(name)))
}

function configEntryOf(
  table: ConfigTable,
  overrides: Iterable<readonly [string, string | null]>,
): Map<string, unknown> | undefined {
  const values = [...overrides].map(([name, override]) => {
    if (override === null) return [name, null] as const
    const definition = configDefinitionOf(table, name)
    const text = canonicalConfigText(definition, override)
    if (definition?.type === 'boolean') return [name, text === 'true'] as const
    // Larger numbers stay in quotes, because most other readers of YAML would round them.
    const isNumber = String(Number(text)) === text && Math.abs(Number(text)) <= Number.MAX_SAFE_INTEGER
    return [name, isNumber ? Number(text) : text] as const
  })
  return values.length === 0 ? undefined : new Map<string, unknown>(values)
}
