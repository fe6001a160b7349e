// What a topic's configs ask of its payloads (decision 0225).

import { payloadValidationConfigOf, SUBJECT_NAME_STRATEGIES } from '../config/broker/schema-registry-configs.ts'
import { parseConfig } from '../config/parse.ts'
import { type TopicConfigs, topicConfigs } from '../config/topic/topic-configs.ts'

/** The keys or the values of one topic, and where the registry has their schemas. */
export interface PayloadScope {
  /** The schema context, which begins with a dot. */
  readonly context: string
  readonly topic: string
  readonly field: 'key' | 'value'
  readonly strategy: 'topic' | 'record' | 'topic-record'
  /** Has the schemas of payloads without an id. Empty if they need one. */
  readonly plainSubject: string
}

export type PayloadMode = 'warn' | 'reject'

export interface PayloadRules {
  /** The parts of a record that are checked in this mode. */
  readonly scopes: readonly PayloadScope[]
  /** Equal for equal rules. A verdict counts only under the rules that it was made under. */
  readonly key: string
}

export const PAYLOAD_CONFIGS = [
  'chronik.key.payload.validation',
  'chronik.value.payload.validation',
  'chronik.value.schema.subject',
  'confluent.key.subject.name.strategy',
  'confluent.value.subject.name.strategy',
  'confluent.schema.validation.context.name',
] as const
export type PayloadConfigs = Pick<TopicConfigs, (typeof PAYLOAD_CONFIGS)[number]>

const FIELDS = ['key', 'value'] as const

export const validatesPayloads = (config: PayloadConfigs, mode: PayloadMode): boolean =>
  config['chronik.value.payload.validation'] === mode || config['chronik.key.payload.validation'] === mode

export const validatesValues = (config: PayloadConfigs): boolean => config['chronik.value.payload.validation'] !== 'off'

/** Whether the changed configs include the mode for values, or the subject of plain JSON. */
export const changesValueValidation = (changes: Readonly<Record<string, unknown>>): boolean =>
  PAYLOAD_CONFIGS.some((config) => config.startsWith('chronik.value.') && config in changes)

export function payloadScopeOf(topic: string, config: PayloadConfigs, field: PayloadScope['field']): PayloadScope {
  const contextName = config['confluent.schema.validation.context.name']
  return {
    context: contextName === 'default' ? '.' : contextName.replace(/^\.?/, '.'),
    topic,
    field,
    strategy: SUBJECT_NAME_STRATEGIES[config[`confluent.${field}.subject.name.strategy`]],
    plainSubject: field === 'value' ? config['chronik.value.schema.subject'] : '',
  }
}

export function payloadRulesOf(topic: string, config: PayloadConfigs, mode: PayloadMode): PayloadRules {
  const fields = FIELDS.filter((field) => config[payloadValidationConfigOf(field)] === mode)
  const scopes = fields.map((field) => payloadScopeOf(topic, config, field))
  return { scopes, key: JSON.stringify(scopes) }
}

/** What a topic with these overrides rejects. Empty if a value is invalid, which the controller refuses. */
export function rejectingScopesOf(
  topic: string,
  overrides: ReadonlyMap<string, string | null>,
): readonly PayloadScope[] {
  const config = payloadConfigsOf(overrides)
  return config === undefined ? [] : payloadRulesOf(topic, config, 'reject').scopes
}

/** The configs of a topic with these overrides. Undefined if a value is invalid. */
export function payloadConfigsOf(overrides: ReadonlyMap<string, string | null>): PayloadConfigs | undefined {
  const config: Record<string, unknown> = {}
  for (const name of PAYLOAD_CONFIGS) {
    const text = overrides.get(name) ?? null
    const parsed = text === null ? undefined : parseConfig(name, topicConfigs[name], text)
    if (parsed?.ok === false) return undefined
    config[name] = parsed?.value ?? topicConfigs[name].default
  }
  return config as PayloadConfigs
}
