// Decides AlterLinks. A topic can be linked only at creation, and its phase only advances: linked, promoting, promoted.
//
// A link process claims the topic, and numbers its requests by `sequence`. Promotion makes the topic writable once each
// partition is sealed. A report's `selection` identifies the topics that its process copies. `leaseMs` is the time
// within which the process must report again, and is 0 while no process holds the topic.

import { isDestinationOwnedConfig } from '#foundation/base/config/topic/topic-policy.ts'
import {
  isLinkReportLive,
  LINK_REPORTS_MAX,
  type LinkReport,
  LINK_REPORT_LENGTH_MAX,
  linkReportKey,
  linkReportTextLength,
} from '#foundation/base/features/link-report.ts'
import {
  isLinked,
  LinkPhase,
  type PartitionLink,
  SOURCE_EPOCHS_MAX,
  STOP_REASON_LENGTH_MAX,
  type TopicLink,
} from '#foundation/base/features/topic-link.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { json } from '#foundation/protocol/json.ts'
import { LinkAction, linkChange } from '#foundation/protocol/messages/link.ts'
import type { DecodedValue, TypeNode } from '#foundation/protocol/schema.ts'
import type { CommandDecision } from '#log/replicated-log/state-machine.ts'
import { decideAlterConfigs } from './alter-configs.ts'
import { type CommandResult, commandResult, COMMAND_OK, commandError, ResourceType } from './commands.ts'
import { decideCreateTopics } from './create-topics.ts'
import { decideCreatePartitions } from './delete-topics.ts'
import { type BatchCommandContext, defineBatchCommand, topicChunkWeight } from './batch-command.ts'
import { internalTopicSpec } from './internal-topics.ts'
import type { TopicImage } from './metadata/metadata-image.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'
import { applyRecord, type MetadataState } from './metadata/metadata-state.ts'
import { splitIntoLinkRecords } from './records/topic-link.ts'

/** Only `LinkAction.reportProblems` needs `report`. */
export type LinkChange = Omit<DecodedValue<typeof linkChange>, 'report'> &
  Partial<Pick<DecodedValue<typeof linkChange>, 'report'>>
type Decided = CommandDecision<MetadataRecord, CommandResult>

const CLUSTER_ID_LENGTH_MAX = 255
const SELECTION_LENGTH_MAX = 255
const UNCHANGED: Decided = { changes: [], response: COMMAND_OK }

export const linkCommands = {
  /** Fails with FENCED_STATE_EPOCH if the topic was deleted or promoted, or another link process took it over. */
  alterLinks: defineBatchCommand({
    args: json.tuple(json.array(jsonTypeOf(linkChange) as json.Type<LinkChange>)),
    result: commandResult,
    refuse: (error) => error,
    weightOf: ({ partitionCount, partitions, configs }) =>
      topicChunkWeight(partitionCount + partitions.length) + configs.length,
    decide: decideAlterLinks,
  }),
}

/**
 * Derives the JSON validator for a protocol type. Nullable tagged fields are optional, because older senders do not
 * know them.
 */
function jsonTypeOf(node: TypeNode): json.Type {
  switch (node.kind) {
    case 'struct': {
      const fields = node.fields.map(({ name, type, options }) => {
        const mayBeAbsent = options.tag !== undefined && type.kind === 'nullable'
        return [name, mayBeAbsent ? json.optional(jsonTypeOf(type)) : jsonTypeOf(type)] as const
      })
      return json.object(Object.fromEntries(fields))
    }
    case 'array':
      return json.array(jsonTypeOf(node.element))
    case 'nullable':
      return json.nullable(jsonTypeOf(node.inner))
    case 'string':
    case 'uuid':
      return json.string
    default:
      return node.kind === 'bool' ? json.boolean : json.number
  }
}

export function decideAlterLinks(
  state: MetadataState,
  asked: readonly LinkChange[],
  context: BatchCommandContext,
): CommandDecision<MetadataRecord, CommandResult[]> {
  const changes: MetadataRecord[] = []
  let after = state
  const response = asked.map((change) => {
    const decided = decideOne(after, change, context)
    changes.push(...decided.changes)
    after = decided.changes.reduce(applyRecord, after)
    const { errorCode, errorMessage } = decided.response
    return { errorCode, errorMessage }
  })
  return { changes, response }
}

function decideOne(state: MetadataState, change: LinkChange, context: BatchCommandContext): Decided {
  const { action, name, topicId, partitions } = change
  if (action === LinkAction.create) return create(state, change, context)
  if (action === LinkAction.reportProblems) return reportProblems(state, change, context)
  const topic = state.topics.get(name)
  const link = state.links.get(topicId)
  if (topic?.id !== topicId || link === undefined) {
    return refused('FENCED_STATE_EPOCH', `Topic '${name}' was deleted, or is not linked.`)
  }
  if (!partitions.every((partition) => isValid(partition, topic))) {
    return refused('INVALID_REQUEST', `The state of a partition of '${name}' is out of bounds.`)
  }
  if (action === LinkAction.finishPromotion) return finishPromotion(topic, link, partitions)
  if (action === LinkAction.endCopy) return endCopy(topic, link, partitions)
  const generation = link.generation + 1
  if (action === LinkAction.beginPromotion) {
    if (link.phase !== LinkPhase.linked) return UNCHANGED
    return stored(topicId, { ...link, generation, phase: LinkPhase.promoting, leaseMs: 0 })
  }
  if (link.phase !== LinkPhase.linked || change.generation !== link.generation) {
    return refused('FENCED_STATE_EPOCH', `Topic '${name}' was promoted, or another link took it over.`)
  }
  const { sequence, leaseMs, lagMs } = change
  const reportedAtMs = Math.floor(context.nowMs)
  if (action === LinkAction.claim) {
    return stored(topicId, { ...link, generation, sequence: 0, reportedAtMs, leaseMs })
  }
  // Reject stale requests: one that timed out may arrive after its successor.
  if (sequence < link.sequence) return refused('REQUEST_TIMED_OUT', 'A later request was applied.')
  if (action === LinkAction.update) {
    const { changes, response } = update(state, topic, change, context)
    return { changes: [...changes, ...stored(topicId, { ...link, sequence }).changes], response }
  }
  if (action !== LinkAction.report) return refused('INVALID_REQUEST', `Unknown action ${action}.`)
  const caughtUpAtMs = lagMs < 0 ? link.caughtUpAtMs : Math.max(0, reportedAtMs - lagMs)
  return stored(topicId, { ...link, sequence, reportedAtMs, leaseMs, caughtUpAtMs }, partitions)
}

function create(state: MetadataState, change: LinkChange, context: BatchCommandContext): Decided {
  const { name, replicationFactor, configs, sourceClusterId, sourceTopicId } = change
  if (internalTopicSpec(name) !== undefined) {
    return refused('INVALID_TOPIC_EXCEPTION', `Topic '${name}' is internal and can't be linked.`)
  }
  if (configs.some((config) => config.name === 'chronik.restoring')) {
    return refused('INVALID_CONFIG', `Topic '${name}' can't be linked while it is being restored.`)
  }
  if (sourceClusterId === state.clusterId || sourceClusterId.length > CLUSTER_ID_LENGTH_MAX) {
    return refused('INVALID_REQUEST', "The source's cluster id is too long, or is this cluster's.")
  }
  const topic = { name, numPartitions: change.partitionCount, replicationFactor, assignments: [], configs }
  const created = decideCreateTopics(state, [topic], context)
  const response = created.response[0]!
  if (response.errorCode !== ErrorCode.NONE) return { changes: [], response }
  const { changes } = stored(response.topicId, {
    sourceClusterId,
    sourceTopicId,
    generation: 0,
    sequence: 0,
    phase: LinkPhase.linked,
    reportedAtMs: Math.floor(context.nowMs),
    leaseMs: 0,
    caughtUpAtMs: -1,
    createdAtMs: Math.floor(context.nowMs),
  })
  return { changes: [...created.changes, ...changes], response }
}

/**
 * Stores a link process's problem report. Retires superseded reports of the same source, and removes the oldest if
 * there are too many.
 */
function reportProblems(state: MetadataState, change: LinkChange, { nowMs }: BatchCommandContext): Decided {
  const { sourceClusterId, leaseMs, report = null } = change
  if (
    report === null ||
    sourceClusterId.length > CLUSTER_ID_LENGTH_MAX ||
    report.selection.length > SELECTION_LENGTH_MAX ||
    linkReportTextLength(report.problems) > LINK_REPORT_LENGTH_MAX ||
    report.problems.some(({ names, count }) => count < names.length)
  ) {
    return refused('INVALID_REQUEST', "The link's report is missing or out of bounds.")
  }
  const added = { ...report, sourceClusterId, leaseMs, reportedAtMs: Math.floor(nowMs) }
  const others = [...state.linkReports.values()].filter((report) => linkReportKey(report) !== linkReportKey(added))
  const links = [...state.links.values()].filter((link) => link.sourceClusterId === sourceClusterId)
  const superseded = others.filter(
    (other) => other.sourceClusterId === sourceClusterId && isSuperseded(other, links, nowMs),
  )
  // A restarted link knows from its report that it is complete, so while a promoted topic exists, only the problems are
  // dropped.
  const hasPromoted = links.some((link) => !isLinked(link))
  const kept = others
    .filter((other) => hasPromoted || !superseded.includes(other))
    .toSorted((a, b) => b.reportedAtMs - a.reportedAtMs)
    .slice(0, LINK_REPORTS_MAX - 1)
  const recordOf = (report: LinkReport, isRemoved: boolean): MetadataRecord => ({
    ...report,
    type: 'linkReport',
    isRemoved,
  })
  const changes = others
    .filter((other) => !kept.includes(other) || (superseded.includes(other) && other.problems.length > 0))
    .map((report) => recordOf({ ...report, problems: [] }, !kept.includes(report)))
  return { changes: [...changes, recordOf(added, false)], response: COMMAND_OK }
}

/**
 * Whether the report has expired and describes no linked topic any more. A report does not list its topics, so that is
 * certain only once a process has held each of the source's linked topics after the expiry.
 */
function isSuperseded(report: LinkReport, links: readonly TopicLink[], nowMs: number): boolean {
  const expiredAtMs = report.reportedAtMs + report.leaseMs
  return (
    !isLinkReportLive(report, nowMs) &&
    links.every((link) => !isLinked(link) || (link.leaseMs > 0 && link.reportedAtMs > expiredAtMs))
  )
}

/**
 * Updates a linked topic's partition count and configs. Partitions are added even if a config is rejected, so that
 * copying continues.
 */
function update(
  state: MetadataState,
  { id, name, ...topic }: TopicImage,
  change: LinkChange,
  context: BatchCommandContext,
): Decided {
  // Apply the normal rules, except the rule that a linked topic cannot be changed.
  const unlinked = { ...state, links: state.links.without(id) }
  const count = change.partitionCount
  const growth = count > topic.partitions.length ? [{ name, count, assignments: null }] : []
  // The source can remove its order by key, add partitions and set it again between two updates.
  const grown = decideCreatePartitions(unlinked, growth, { ...context, mayMoveKeys: true })
  const current = Array.from(topic.configs, ([key, value]) => ({ name: key, value }))
  // This cluster's operator may set the destination-owned configs, so the source's values don't replace them.
  const configs = [
    ...current.filter((config) => isDestinationOwnedConfig(config.name)),
    ...change.configs.filter((config) => !isDestinationOwnedConfig(config.name)),
  ]
  const resource = { resourceType: ResourceType.topic, resourceName: name, configs }
  const altered = decideAlterConfigs(unlinked, [resource], context)
  const results = [...grown.response, ...altered.response]
  return {
    changes: [...grown.changes, ...altered.changes],
    response: results.find(({ errorCode }) => errorCode !== ErrorCode.NONE) ?? COMMAND_OK,
  }
}

/**
 * Records the offset at which copying ended in each partition. Only the first value counts, because a retried promotion
 * may report an end that includes abort markers.
 */
function endCopy(topic: TopicImage, link: TopicLink, ends: readonly PartitionLink[]): Decided {
  if (link.phase === LinkPhase.linked) {
    return refused('INVALID_REQUEST', `Topic '${topic.name}' is not being promoted.`)
  }
  const first = ends.filter(({ index }) => (link.partitions.get(index)?.copiedEnd ?? -1) < 0)
  return link.phase === LinkPhase.promoted || first.length === 0 ? UNCHANGED : stored(topic.id, link, first)
}

function finishPromotion(topic: TopicImage, link: TopicLink, ends: readonly PartitionLink[]): Decided {
  if (link.phase === LinkPhase.promoted) return UNCHANGED
  const isSealed =
    link.phase === LinkPhase.promoting && topic.partitions.every(({ index }) => ends[index]?.index === index)
  return isSealed
    ? stored(topic.id, { ...link, phase: LinkPhase.promoted }, ends)
    : refused('INVALID_REQUEST', `Not every partition of '${topic.name}' is sealed.`)
}

function isValid({ index, end, epochs, stopped }: PartitionLink, topic: TopicImage): boolean {
  return (
    topic.partitions[index] !== undefined &&
    end >= 0 &&
    epochs.length <= SOURCE_EPOCHS_MAX &&
    (stopped?.length ?? 0) <= STOP_REASON_LENGTH_MAX
  )
}

function stored(topicId: string, link: Omit<TopicLink, 'partitions'>, changed: readonly PartitionLink[] = []): Decided {
  const changes = splitIntoLinkRecords(changed).map(
    (partitions) => ({ ...link, type: 'topicLink', topicId, partitions }) as const,
  )
  return { changes, response: COMMAND_OK }
}

function refused(...error: Parameters<typeof commandError>): Decided {
  return { changes: [], response: commandError(...error) }
}
