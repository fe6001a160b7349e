// Controller commands that set, rotate and remove a topic's webhook secrets (decision 0222). Each may be repeated after
// an unknown outcome.

import { type ConfigLayers, resolveTopicConfigs } from '#foundation/base/config/resolve.ts'
import { scheduleTargetOf } from '#foundation/base/config/topic/schedule-configs.ts'
import {
  SIGNATURE_REQUIRED_CONFIG,
  WEBHOOK_PARAMETERS_CONFIG,
  webhookParametersProblem,
} from '#foundation/base/config/topic/webhook-configs.ts'
import { isLinkOrRestoreStateTopic, isLinkStagingTopic } from '#foundation/base/features/link-status.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { json } from '#foundation/protocol/json.ts'
import {
  GITHUB_BODY_BYTES_MAX,
  livePreviousSecretOf,
  type Webhook,
  WEBHOOK_OVERLAP_MS,
  WEBHOOK_SCHEMES,
  webhookSecretProblem,
} from '#foundation/security/webhooks/webhook.ts'
import {
  COMMAND_OK,
  commandError,
  type CommandResult,
  commandResult,
  defineCommand,
  type MetadataDecision,
} from './commands.ts'
import { activeFeatureLevelOf, type TopicImage } from './metadata/metadata-image.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'
import type { MetadataState } from './metadata/metadata-state.ts'
import { webhookRecordFields } from './records/webhook.ts'

const SECRET_ARGS = { topic: json.string, secret: json.string, by: json.string }
const COMMON = { result: commandResult, refuse: (error: CommandResult) => error, waitsForAllNodes: () => true }

export const webhookCommands = {
  /** The earlier secrets end at once. */
  setWebhook: defineCommand({
    ...COMMON,
    args: json.tuple(json.object({ ...SECRET_ARGS, scheme: json.oneOf(...WEBHOOK_SCHEMES) })),
    decide: (state, [{ topic, scheme, secret, by }], { nowMs, brokerLayers }) => {
      const decision = decideWebhook(state, topic, (_before, image) => {
        const problem = topicProblem(image) ?? webhookSecretProblem(scheme, secret)
        if (problem !== undefined) return commandError('INVALID_REQUEST', problem)
        return { scheme, current: { text: secret, createdMs: Math.floor(nowMs), by }, previous: null }
      })
      if (scheme !== 'github' || decision.changes.length === 0) return decision
      return { ...decision, changes: [...decision.changes, ...roomForGitHub(state.topics.get(topic)!, brokerLayers)] }
    },
  }),
  rotateWebhook: defineCommand({
    ...COMMON,
    args: json.tuple(json.object({ ...SECRET_ARGS, overlapMs: json.integerIn(0, WEBHOOK_OVERLAP_MS.max) })),
    decide: (state, [{ topic, secret, by, overlapMs }], context) =>
      decideWebhook(state, topic, (before) => {
        if (before === undefined) return noWebhook(topic)
        const { scheme, current } = before
        if (secret === current.text) return before
        const problem = webhookSecretProblem(scheme, secret)
        if (problem !== undefined) return commandError('INVALID_REQUEST', problem)
        const nowMs = Math.floor(context.nowMs)
        // Dropping the oldest secret unasked would lock out a sender that still uses it.
        if (livePreviousSecretOf(before, nowMs) !== null) {
          return commandError('INVALID_REQUEST', `Topic ${topic} has two live secrets; remove the previous one first.`)
        }
        const previous = overlapMs === 0 ? null : { ...current, expiresMs: nowMs + overlapMs }
        return { scheme, current: { text: secret, createdMs: nowMs, by }, previous }
      }),
  }),
  removeWebhook: defineCommand({
    ...COMMON,
    args: json.tuple(json.object({ topic: json.string, onlyPrevious: json.boolean })),
    decide: (state, [{ topic, onlyPrevious }]) =>
      decideWebhook(state, topic, (before) => {
        if (before === undefined) return noWebhook(topic)
        return onlyPrevious ? { ...before, previous: null } : null
      }),
  }),
  /** Stores the parameters of a signed post, unless the topic has some. So of two first posts, one decides. */
  pinWebhookParameters: defineCommand({
    ...COMMON,
    since: FeatureLevel.SAFE_DEFAULTS,
    // A node that lacks the parameters runs this command itself.
    waitsForAllNodes: () => false,
    args: json.tuple(json.object({ topic: json.string, parameters: json.string })),
    decide: (state, [{ topic: name, parameters: value }]) => {
      const topic = state.topics.get(name)
      if (topic === undefined || !state.webhooks.has(topic.id)) return { changes: [], response: noWebhook(name) }
      const problem = webhookParametersProblem(value)
      if (problem !== undefined) return { changes: [], response: commandError('INVALID_REQUEST', problem) }
      const pin: MetadataRecord = { type: 'topicConfig', topicId: topic.id, name: WEBHOOK_PARAMETERS_CONFIG, value }
      const isPinned = (topic.configs.get(WEBHOOK_PARAMETERS_CONFIG) ?? '').trim() !== ''
      return { changes: [...(isPinned ? [] : [pin]), ...marksOf(state, topic)], response: COMMAND_OK }
    },
  }),
}

export const signatureRequiredRecord = (topicId: string): MetadataRecord => ({
  type: 'topicConfig',
  topicId,
  name: SIGNATURE_REQUIRED_CONFIG,
  value: 'true',
})

/** A topic that has had a secret goes on refusing unsigned posts without it. */
function marksOf(state: MetadataState, { id, configs }: TopicImage): MetadataRecord[] {
  const isMarked = configs.get(SIGNATURE_REQUIRED_CONFIG) === 'true'
  return isMarked || activeFeatureLevelOf(state) < FeatureLevel.SAFE_DEFAULTS ? [] : [signatureRequiredRecord(id)]
}

/** With room for a record's key and headers. */
const GITHUB_BATCH_BYTES = GITHUB_BODY_BYTES_MAX + 1024 * 1024

/** GitHub never sends a refused delivery again. A limit that the topic has set itself stays. */
function roomForGitHub({ id, configs }: TopicImage, brokerLayers: ConfigLayers): MetadataRecord[] {
  const name = 'max.message.bytes'
  if (configs.has(name) || resolveTopicConfigs(brokerLayers)[name] >= GITHUB_BATCH_BYTES) return []
  return [{ type: 'topicConfig', topicId: id, name, value: String(GITHUB_BATCH_BYTES) }]
}

/** `change` returns the topic's new webhook, null to remove it, or an error. */
function decideWebhook(
  state: MetadataState,
  name: string,
  change: (before: Webhook | undefined, topic: TopicImage) => Webhook | null | CommandResult,
): MetadataDecision<CommandResult> {
  const refuse = (response: CommandResult): MetadataDecision<CommandResult> => ({ changes: [], response })
  const topic = state.topics.get(name)
  if (topic === undefined) return refuse(commandError('UNKNOWN_TOPIC_OR_PARTITION', `There is no topic ${name}.`))
  const after = change(state.webhooks.get(topic.id), topic)
  if (after !== null && 'errorCode' in after) return refuse(after)
  return {
    changes: [
      { type: 'webhook', topicId: topic.id, webhook: after && webhookRecordFields(after) },
      ...marksOf(state, topic),
    ],
    response: COMMAND_OK,
  }
}

function topicProblem({ name, isInternal, configs }: TopicImage): string | undefined {
  if (isInternal || isLinkOrRestoreStateTopic(name) || isLinkStagingTopic(name))
    return `Only Chronik writes to ${name}.`
  return scheduleTargetOf(configs) === ''
    ? undefined
    : `${name} is a schedule topic, which writes to another topic. A webhook secret permits only one topic.`
}

const noWebhook = (topic: string): CommandResult =>
  commandError('RESOURCE_NOT_FOUND', `Topic ${topic} has no webhook secret.`)
