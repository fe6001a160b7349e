// Merges a node's settings from all sources: flags override the environment, which overrides the file. Unset settings
// keep their defaults. An unknown name, or a value that is invalid or would have no effect, is rejected with the reason
// and its source.

import { findKafkaOnlyConfig } from '#foundation/base/config/kafka-configs.ts'
import { parseConfig } from '#foundation/base/config/parse.ts'
import { usageError } from '#foundation/base/failure.ts'
import { configNameHint } from '#foundation/base/config/name-hint.ts'
import { looksLikeConfigName } from '#foundation/base/text/redaction.ts'
import {
  CONFIG_FILE_ENV_VAR,
  DEFAULT_DATA_DIR_ENV_VAR,
  DEFAULT_HTTP_ENV_VAR,
  ENV_VAR_PREFIX,
  envVarNameOfSetting,
  findSetting,
  APPLY_ALLOW_ENV_VAR,
  APPLY_ENV_VAR,
  KAFKA_ENV_SWITCH,
  findSettingByEnvVar,
  type Setting,
  settingByEnvVar,
  settingByKey,
  settings,
} from './options.ts'
import { type ProblemSink, reportingTo, THROW_FIRST_PROBLEM } from './setting-problems.ts'

export interface SettingValue {
  readonly text: string
  /** Where it was set, for messages: `--node-id`, `CHRONIK_NODE_ID`, `chronik.toml: node.id`. */
  readonly place: string
}

/** The explicitly set values, keyed by setting. */
export type MergedSettings = ReadonlyMap<string, SettingValue>

export interface SettingSources {
  /** The raw values of each flag, keyed by flag name (`--kafka`). */
  readonly flags: Readonly<Record<string, readonly string[]>>
  /** `--set key=value`, as given. */
  readonly sets: readonly string[]
  readonly environment: Readonly<Record<string, string | undefined>>
  /**
   * The parsed config file and its name. Undefined if there is none. `places` says where the user wrote the settings
   * that were translated from other names.
   */
  readonly file:
    | { readonly name: string; readonly content: unknown; readonly places?: ReadonlyMap<string, string> }
    | undefined
}

/** Merges and validates the settings. Throws a usage error (exit code 2) for the first invalid one. */
export function mergeSettings(sources: SettingSources): MergedSettings {
  const { file, overrides } = gatherSettings(sources, THROW_FIRST_PROBLEM)
  return withPlatformTokenFiles(new Map([...file, ...overrides]), sources.environment)
}

/**
 * For each kind of workload identity: the config that selects it, that of its token file, and the platform's variable.
 */
const TOKEN_FILES = [
  ['chronik.azure.client.id', 'chronik.azure.federated.token.file', 'AZURE_FEDERATED_TOKEN_FILE'],
  ['chronik.s3.role.arn', 'chronik.s3.web.identity.token.file', 'AWS_WEB_IDENTITY_TOKEN_FILE'],
] as const

/** Gives a configured workload identity the token file that AKS or EKS has mounted, unless a setting names another. */
export function withPlatformTokenFiles(
  merged: MergedSettings,
  environment: SettingSources['environment'],
): MergedSettings {
  const completed = new Map(merged)
  for (const [identityKey, fileKey, variable] of TOKEN_FILES) {
    if (!merged.get(identityKey)?.text.trim() || merged.has(fileKey)) continue
    const text = environment[variable] ?? ''
    // An unusable value must not stop the node, because the variable may be meant for another program.
    if (parseConfig(fileKey, definitionOf(fileKey), text).ok) completed.set(fileKey, { text, place: variable })
  }
  return completed
}

export interface SettingLayers {
  readonly file: MergedSettings
  /** The settings of CHRONIK_ variables and flags. */
  readonly overrides: MergedSettings
}

/**
 * Reports unknown names and invalid values to `problems`. Invalid values are kept, so that later checks see what the
 * user meant.
 */
export function gatherSettings(sources: SettingSources, problems: ProblemSink): SettingLayers {
  const fromFlags = gatherFlags(sources, problems)
  const file = sources.file === undefined ? new Map<string, SettingValue>() : gatherFile(sources.file, problems)
  const fromEnvironment = gatherEnvironment(sources.environment, problems)
  for (const layer of [file, fromEnvironment, fromFlags]) validateSettings(layer, problems)
  return { file, overrides: new Map([...fromEnvironment, ...fromFlags]) }
}

function gatherFlags({ flags, sets }: SettingSources, problems: ProblemSink): Map<string, SettingValue> {
  const found = new Map<string, SettingValue>()
  for (const { key, flag } of settings) {
    const values = flag === undefined ? undefined : flags[flag.name]
    if (flag === undefined || values === undefined || values.length === 0) continue
    if (values.length > 1 && !flag.repeatable) problems.add(`${flag.name} is given twice`)
    else found.set(key, { text: values.join(','), place: flag.name })
  }
  for (const pair of sets) {
    const at = pair.indexOf('=')
    const key = pair.slice(0, Math.max(0, at))
    const before = found.get(key)
    if (!looksLikeConfigName(key)) {
      // Quote only the name, because the rest may be a password.
      const [name = ''] = /^[\w.-]*/.exec(pair) ?? []
      problems.add(`--set${findSetting(name) ? ` ${name}` : ''}: give it as name=value`)
    } else if (findSetting(key) === undefined)
      problems.add(unknown(`--set ${key}`, key, [...settingByKey.keys()], pair.slice(at + 1)))
    else if (before !== undefined) problems.add(`${key} is given twice, by ${before.place} and --set`)
    else found.set(key, { text: pair.slice(at + 1), place: `--set ${key}` })
  }
  return found
}

/** Matches the variables that Kubernetes injects into every pod for a service named chronik or chronik-…. */
const KUBERNETES_SERVICE_VARIABLE = /_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT|PORT_\d+_(TCP|UDP|SCTP)(_\w+)?)$/

/**
 * CHRONIK_ variables that are not node settings: those that name sources of them, and those with which other commands
 * find a cluster.
 */
const notSettings = [
  CONFIG_FILE_ENV_VAR,
  KAFKA_ENV_SWITCH,
  APPLY_ENV_VAR,
  APPLY_ALLOW_ENV_VAR,
  DEFAULT_DATA_DIR_ENV_VAR,
  DEFAULT_HTTP_ENV_VAR,
  'CHRONIK_BOOTSTRAP',
  'CHRONIK_CLUSTER_HTTP',
  'CHRONIK_COMMAND_CONFIG',
  'CHRONIK_PROFILE',
  'CHRONIK_PROFILES',
  'CHRONIK_SQL_HISTORY',
]

function gatherEnvironment(
  environment: SettingSources['environment'],
  problems: ProblemSink,
): Map<string, SettingValue> {
  const found = new Map<string, SettingValue>()
  for (const [name, text] of Object.entries(environment)) {
    if (!name.startsWith(ENV_VAR_PREFIX) || text === undefined) continue
    if (notSettings.includes(name)) continue
    const setting = findSettingByEnvVar(name)
    if (setting !== undefined) {
      found.set(setting.key, { text, place: name })
      continue
    }
    if (KUBERNETES_SERVICE_VARIABLE.test(name)) continue
    const absent = findKafkaOnlyConfig(name.slice(ENV_VAR_PREFIX.length).toLowerCase().replaceAll('_', '.'))
    const meant = settings.find(({ key }) => envVarNameOfSetting(key) === name)
    if (meant === undefined && absent !== undefined) {
      problems.add(`environment variable ${name}: this setting is not supported: ${absent.why}`)
      continue
    }
    problems.add(
      meant === undefined
        ? unknown(
            `environment variable ${name}`,
            name,
            [...settingByEnvVar.keys(), CONFIG_FILE_ENV_VAR, KAFKA_ENV_SWITCH],
            text,
          )
        : `unknown environment variable ${name}: the variable for ${meant.key} is ${meant.environment}`,
    )
  }
  return found
}

function gatherFile(file: NonNullable<SettingSources['file']>, problems: ProblemSink): Map<string, SettingValue> {
  const found = new Map<string, SettingValue>()
  for (const [key, value] of flatten(file.name, file.content)) {
    const place = file.places?.get(key) ?? `${file.name}: ${key}`
    if (findSetting(key) === undefined)
      problems.add(unknown(place, key, [...settingByKey.keys()], JSON.stringify(value)?.replaceAll('"', '')))
    else reportingTo(problems, () => found.set(key, { text: textOf(value, place), place }))
  }
  return found
}

/** Nested tables become dotted names: `[log.retention]` with `ms` is `log.retention.ms`. */
function* flatten(fileName: string, value: unknown, prefix = ''): Generator<readonly [key: string, value: unknown]> {
  if (typeof value !== 'object' || value === null) throw usageError(`${fileName}: not a table`)
  for (const [name, inner] of Object.entries(value)) {
    const key = `${prefix}${name}`
    const isTable = Object.prototype.toString.call(inner) === '[object Object]'
    if (isTable) yield* flatten(fileName, inner, `${key}.`)
    else yield [key, inner]
  }
}

function textOf(value: unknown, place: string): string {
  if (typeof value === 'string') return value
  if (typeof value === 'number' || typeof value === 'bigint' || typeof value === 'boolean') {
    return String(value)
  }
  if (Array.isArray(value)) return value.map((item: unknown) => textOf(item, place)).join(',')
  throw usageError(`${place}: give it as text, a number, true or false, or a list`)
}

export function validateSettings(layer: MergedSettings, problems: ProblemSink): void {
  for (const [key, { text, place }] of layer) {
    const parsed = parseConfig(key, definitionOf(key), text)
    if (parsed.ok) continue
    // Avoid naming the key twice: remove it from the message if `place` already ends with it.
    const named = place.endsWith(key) ? parsed.message.replace(` for configuration ${key}`, '') : parsed.message
    problems.add(`${place}: ${named}`)
  }
}

function definitionOf(key: string): Setting['definition'] {
  const setting = findSetting(key)
  if (setting === undefined) throw new Error(`internal error: ${key} was accepted, but is not a known setting`)
  return setting.definition
}

function unknown(place: string, name: string, known: readonly string[], value?: string): string {
  const absent = findKafkaOnlyConfig(name)
  if (absent !== undefined) return `${place}: this setting is not supported: ${absent.why}`
  const hint = configNameHint(name, known, value) ?? 'docs/reference/configuration.md lists all'
  return `${place}: there is no such setting; ${hint}`
}
