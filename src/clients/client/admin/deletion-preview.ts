// Says what a change will delete, in the same words for the command line, cluster files, the HTTP API and the console.
// A topic with deletion protection records the defaults that it inherits, so that a later change of them can't delete
// its records.
//
// `briefly` makes a request optional: it resolves with undefined if the request fails or is slow.

import {
  DELETION_DEFAULTS,
  DELETION_RULES,
  type DeletionRisk,
  deletionRisks,
  deletionRiskText,
} from '#foundation/base/config/topic/deletion-risks.ts'
import { asksForProtection, isProtected, liftsProtection } from '#foundation/base/config/topic/deletion-protection.ts'
import { type ConfigLayers, topicConfigTextsIn, withChanges } from '#foundation/base/config/resolve.ts'
import type { TopicConfigName } from '#foundation/base/config/topic/topic-configs.ts'
import { cleanupPoliciesOf, type TopicConfigTexts } from '#foundation/base/config/topic/topic-policy.ts'
import { TAKES_DEAD_LETTERS_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { isLinked } from '#foundation/base/features/topic-link.ts'
import { bytesText, durationText, plural } from '#foundation/base/text/amounts.ts'
import { describeLinksApi } from '#foundation/protocol/messages/link.ts'
import { KafkaError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { retryKafkaRequest } from '../retrying.ts'
import { readFamilyOf } from './companions.ts'
import {
  alterConfig,
  type ConfigOrigin,
  type ConfigResource,
  configsOfTopics,
  type ConfigWithSynonyms,
  describeConfig,
  describeConfigWithSynonyms,
} from './configs.ts'
import { DeadLetterRisks, GROUP_DEAD_LETTER_CONFIGS } from './dead-letter-risks.ts'
import { briefly, type DeletionAmount, type DeletionLimits, measureDeletions } from './deletion-amounts.ts'
import { callController, listTopics } from './topics.ts'
import { aclReachChangeWarnings } from './acl-reach-notes.ts'

export interface DeletionPreview {
  readonly warnings: readonly string[]
  /**
   * Whether the user should confirm. False if there is proof that the topics hold nothing that the change could delete.
   */
  readonly needsConsent: boolean
  /** True if existing records become due for deletion at once, or if they could not be counted. */
  readonly deletesNow?: boolean
}

/** A topic whose configs will delete more. */
export interface EndangeredTopic {
  readonly topic: string
  readonly risks: readonly DeletionRisk[]
  readonly after: TopicConfigTexts
}

/** Null removes an override. */
type Changes = ReadonlyMap<string, string | null>

/** A change of a default names this many topics, and sums up the others. */
export const PREVIEWED_TOPICS_MAX = 10

/** Records that expire within this time count as deleted now. It is the default interval of the retention checks. */
const IMMINENT_MS = 300_000

const FOLLOWS_ITS_SOURCE =
  'is the copy of a cluster link, and loses the records that its source deletes: protect the source too'

/**
 * Previews a change of the configs of a topic, a group or a node, or of the cluster's defaults. If it may delete
 * something, it is validated first, through `validator`, which must be authorized for it. `isVisible` keeps the names and
 * sizes of topics from the caller. Throws KafkaError, RequestError.
 */
export async function previewConfigChange(
  cluster: Cluster,
  resource: ConfigResource,
  changed: Readonly<Record<string, string | null>>,
  isVisible: (topic: string) => boolean = () => true,
  validator = cluster,
): Promise<DeletionPreview> {
  const changes: Changes = new Map(Object.entries(changed))
  if (resource.type === 'group') return previewGroupChange(cluster, resource.name, changes)
  if (resource.type !== 'topic' && resource.type !== 'broker') return { warnings: [], needsConsent: false }
  const isTopic = resource.type === 'topic'
  const matters = (name: string) =>
    isTopic
      ? DELETION_RULES.has(name as TopicConfigName) || name === TAKES_DEAD_LETTERS_CONFIG
      : DELETION_DEFAULTS.has(name)
  // A linked topic is one that `chronik link` copies from another cluster.
  const isCopy = isTopic && asksForProtection(changes) && (await isLinkedTopic(cluster, resource.name))
  const notes = isCopy ? [`topic ${resource.name} ${FOLLOWS_ITS_SOURCE}`] : []
  const mayDelete = [...changes.keys()].some(matters) || (isTopic && liftsProtection(changes))
  // The reach of ACLs is what they deny beyond what they name, such as the copies of a denied topic.
  const ofReach = isTopic ? [] : await aclReachChangeWarnings(cluster, changes)
  notes.push(...ofReach)
  if (mayDelete || ofReach.length > 0) await alterConfig(validator, resource, changed, { validateOnly: true })
  if (!mayDelete) return { warnings: notes, needsConsent: false }
  const { topics, unknown } = isTopic
    ? await endangeredByOverrides(cluster, resource.name, changes)
    : await endangeredByDefaults(cluster, resource.name, changes)
  const visible = topics.filter(({ topic }) => isVisible(topic))
  const hidden = topics.find(({ topic }) => !isVisible(topic))
  if (hidden !== undefined) {
    const what = isTopic ? `topic ${hidden.topic}: ${risksText(hidden.risks)}` : 'further topics will lose more records'
    unknown.push(`${what}; counting the records needs the Describe ACL`)
  }
  const measured = (await measureEndangered(cluster, visible)).toSorted(
    (a, b) =>
      (b.amount.records ?? 0) - (a.amount.records ?? 0) || (b.amount.totalRecords ?? 0) - (a.amount.totalRecords ?? 0),
  )
  const warnings = measured
    .slice(0, PREVIEWED_TOPICS_MAX)
    .map(({ topic, risks, text }) => `topic ${topic}: ${risksText(risks)}; ${text}`)
  const others = measured.slice(PREVIEWED_TOPICS_MAX).map(({ amount }) => amount.totalRecords)
  if (others.length > 0) {
    const records = others.reduce<number>((sum, count) => sum + (count ?? 0), 0)
    const least = others.includes(null) ? 'at least ' : ''
    warnings.push(`the same goes for ${plural(others.length, 'more topic')} with ${least}${plural(records, 'record')}`)
  }
  const holdsData = measured.some(({ amount, risks }) => amount.totalRecords !== 0 || takes(risks, 'table'))
  return {
    warnings: [...warnings, ...unknown, ...notes],
    needsConsent: holdsData || unknown.length > 0,
    deletesNow: measured.some(({ risks, amount }) => losesNow(risks, amount)) || unknown.length > 0,
  }
}

/**
 * A risk takes `table` if it deletes data of the topic's Iceberg table, and `superseded` if compaction will delete a
 * key's older records.
 */
function losesNow(risks: readonly DeletionRisk[], { totalRecords, records, bytes }: DeletionAmount): boolean {
  if (takes(risks, 'table')) return true
  return totalRecords !== 0 && (records !== 0 || bytes !== 0 || takes(risks, 'superseded'))
}

async function previewGroupChange(cluster: Cluster, groupId: string, changes: Changes): Promise<DeletionPreview> {
  if (!GROUP_DEAD_LETTER_CONFIGS.some((name) => changes.has(name))) return { warnings: [], needsConsent: false }
  const entries = await briefly(cluster, describeConfig(cluster, { type: 'group', name: groupId }))
  const reasons =
    entries === undefined
      ? ['its configs could not be read, so this change may turn dead letters off']
      : await new DeadLetterRisks(cluster).of({ groupId, overrides: valuesFrom('group', entries), changes })
  return { warnings: reasons.map((reason) => `group ${groupId}: ${reason}`), needsConsent: reasons.length > 0 }
}

/** Adds the amount that each topic loses, and a clause that states it. */
export async function measureEndangered(
  cluster: Cluster,
  topics: readonly EndangeredTopic[],
): Promise<(EndangeredTopic & { readonly amount: DeletionAmount; readonly text: string })[]> {
  const nowMs = cluster.env.clock.nowMs()
  const amounts = await measureDeletions(
    cluster,
    topics.map((topic) => limitsOf(topic, nowMs)),
  )
  return topics.map((topic, i) => ({ ...topic, amount: amounts[i]!, text: lossText(topic, amounts[i]!) }))
}

/** What each topic holds, such as "about 100 records (4.2 kB)". Undefined for an empty topic, or if that is unknown. */
export async function describeTopicContents(
  cluster: Cluster,
  topics: readonly string[],
): Promise<(string | undefined)[]> {
  const amounts = await measureDeletions(
    cluster,
    topics.map((topic) => ({ topic })),
  )
  return amounts.map(({ totalRecords, totalBytes }) => {
    if (totalRecords === null || totalRecords === 0) return undefined
    return `about ${plural(totalRecords, 'record')}${totalBytes === null ? '' : ` (${bytesText(totalBytes)})`}`
  })
}

/**
 * Lets a command refuse before it asks for consent. Undefined unless the topic is known to be protected; the cluster
 * decides anyway.
 */
export async function whyTopicIsKept(cluster: Cluster, topic: string): Promise<string | undefined> {
  // Deletion protection extends from a topic to its dead letters and scheduled records.
  return (await briefly(cluster, readFamilyOf(cluster, topic)))?.protectionOf(topic)
}

export async function isLinkedTopic(cluster: Cluster, topic: string): Promise<boolean> {
  const asked = callController(cluster, true, async (connection) => {
    if (connection.versionOf(describeLinksApi) === undefined) return false
    const { topics } = await connection.request(describeLinksApi, () => ({ includePartitions: false }))
    return isLinked(topics.find(({ name }) => name === topic))
  })
  return (await briefly(cluster, asked)) === true
}

const takes = (risks: readonly DeletionRisk[], what: DeletionRisk['takes']): boolean =>
  risks.some((risk) => risk.takes === what)

function limitsOf({ topic, risks, after }: EndangeredTopic, nowMs: number): DeletionLimits {
  const isPolicyChanged = risks.some(({ name }) => name === 'cleanup.policy')
  const expires = (takes(risks, 'expired') || isPolicyChanged) && cleanupPoliciesOf(after).includes('delete')
  const [ms, bytes] = [Number(after('retention.ms')), Number(after('retention.bytes'))]
  return {
    topic,
    beforeMs: expires && ms >= 0 ? Math.floor(nowMs + IMMINENT_MS - ms) : undefined,
    partitionBytesMax: expires && bytes >= 0 ? bytes : undefined,
    isTierDropped: takes(risks, 'tiered'),
  }
}

/** Spells out a duration, because the usual mistake is one of units. */
function risksText(risks: readonly DeletionRisk[]): string {
  const texts = risks.map((risk) => {
    const after = risk.name.endsWith('.ms') ? `${risk.after} (${durationText(Number(risk.after))})` : risk.after
    return deletionRiskText({ ...risk, after })
  })
  return texts.join(', and ')
}

function lossText(
  { risks, after }: EndangeredTopic,
  { totalRecords, totalBytes, records, bytes }: DeletionAmount,
): string {
  if (totalRecords === null || records === null)
    return 'its records could not be counted, so all of them may be deleted'
  const table = takes(risks, 'table') && 'what the table loses was not counted'
  if (totalRecords === 0) return table || 'the topic has no records now'
  const policy = risks.find(({ name }) => name === 'cleanup.policy')?.before ?? after('cleanup.policy')
  const all = `its ${plural(totalRecords, 'record')}`
  // A queue keeps its records, called jobs, until every share group has finished them.
  const deleted =
    after('chronik.queue.enable') === 'true' && !takes(risks, 'tiered')
      ? 'will be deleted now, except unfinished jobs, which the queue keeps'
      : 'will be deleted now'
  const losses = [
    records > 0 && `up to ${records} of ${all} ${deleted}`,
    bytes === null && `any of ${all} beyond retention.bytes ${deleted}`,
    bytes !== null && bytes > 0 && `up to ${bytesText(bytes)} of its ${bytesText(totalBytes ?? bytes)} ${deleted}`,
    takes(risks, 'superseded') && `compaction will keep only the newest of each key among ${all}`,
    table,
  ].filter((loss) => loss !== false)
  const text = losses.length > 0 ? losses.join(', and ') : `none of ${all} is due for deletion yet`
  return policy.includes('compact') ? `${text} (counted by offsets; compaction may have left fewer)` : text
}

interface Endangered {
  readonly topics: readonly EndangeredTopic[]
  /** Warnings about what could not be checked. */
  readonly unknown: string[]
}

function endangered(topic: string, before: ConfigLayers, changed: ConfigLayers): EndangeredTopic[] {
  const after = topicConfigTextsIn(changed)
  const risks = deletionRisks(topicConfigTextsIn(before), after)
  return risks.length === 0 ? [] : [{ topic, risks, after }]
}

async function endangeredByOverrides(cluster: Cluster, name: string, changes: Changes): Promise<Endangered> {
  const described = await briefly(cluster, describeConfigWithSynonyms(cluster, { type: 'topic', name }))
  if (described === undefined) {
    return {
      topics: [],
      unknown: [`the configs of topic ${name} could not be read, so this change may delete records`],
    }
  }
  const layers = layersOf(described)
  const topic = withChanges(layers.topic, changes)
  if (!isProtected(layers.topic) || isProtected(topic)) {
    return { topics: endangered(name, layers, { ...layers, topic }), unknown: [] }
  }
  // The recorded defaults end with the protection, and they hide the nodes' static configs in the topic's description.
  const { views, unknown } = await layersOfNodes(cluster, '')
  const topics = views.flatMap((view) => endangered(name, { ...view, topic: layers.topic }, { ...view, topic }))
  return { topics: topics.slice(0, 1), unknown }
}

/** The broker configs of one node, or of each node if `node` is empty. */
async function layersOfNodes(cluster: Cluster, node: string) {
  const { nodes } = await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, () => cluster.refresh([]))
  const unknown: string[] = []
  const asked = (node === '' ? nodes.map(({ id }) => String(id)) : [node]).map(async (name) => {
    const described = await briefly(cluster, describeConfigWithSynonyms(cluster, { type: 'broker', name }))
    if (described === undefined) unknown.push(`the configs of node ${name} could not be read, so it may delete more`)
    return described === undefined ? [] : [layersOf(described)]
  })
  return { views: (await Promise.all(asked)).flat(), unknown }
}

/** `node` is empty for the cluster's defaults. Each node has defaults of its own, so each is asked. */
async function endangeredByDefaults(cluster: Cluster, node: string, changes: Changes): Promise<Endangered> {
  const layer = node === '' ? 'dynamicDefaultBroker' : 'dynamicBroker'
  const { views: current, unknown } = await layersOfNodes(cluster, node)
  const views = current.map((before) => ({
    before,
    after: { ...before, [layer]: withChanges(before[layer], changes) },
  }))
  const names = (await listTopics(cluster)).map(({ name }) => name)
  const configs = [...(await configsOfTopics(cluster, names))]
  const unread = configs.filter(([, entries]) => entries instanceof KafkaError).length
  if (unread > 0) unknown.push(`the configs of ${plural(unread, 'topic')} could not be read, so they may lose records`)
  const topics = configs.flatMap(([name, entries]) => {
    if (entries instanceof KafkaError) return []
    const topic = valuesFrom('topic', entries)
    return views.flatMap(({ before, after }) => endangered(name, { ...before, topic }, { ...after, topic })).slice(0, 1)
  })
  return { topics, unknown }
}

function valuesFrom(origin: ConfigOrigin, entries: ConfigWithSynonyms['synonyms']): Map<string, string> {
  return new Map(
    entries.flatMap(({ name, value, source }) => (source === origin && value !== null ? [[name, value]] : [])),
  )
}

function layersOf(described: readonly ConfigWithSynonyms[]) {
  const entries = described.flatMap(({ synonyms }) => synonyms)
  return {
    topic: valuesFrom('topic', entries),
    dynamicBroker: valuesFrom('node', entries),
    dynamicDefaultBroker: valuesFrom('default of all nodes', entries),
    staticBroker: valuesFrom('file or flags', entries),
  }
}
