// Gathers the settings of `chronik start` from all sources, and reports all of their problems at once. From lowest to
// highest precedence, the sources are the config file, KAFKA_ variables, CHRONIK_ variables and flags.
//
// The KAFKA_ variables are those of Kafka's container images, and apply only with CHRONIK_KAFKA_ENV=true. The setting
// `http` is the address of the node's HTTP port, and `port.base` is a number from which the node derives its ports.

import { isKerberosConfig } from '#foundation/base/config/security/kerberos-configs.ts'
import { kerberosConfigProblems } from '#node/server/security/kerberos-problems.ts'
import { isSecurityFilePathConfig, securityConfigProblems } from '#node/server/security/security-problems.ts'
import { type ParsedConfigFile, translateConfigFile } from './file.ts'
import type { KafkaEnvContext } from './kafka-env/draft.ts'
import type { KafkaEnvSettings } from './kafka-env/translate.ts'
import { gatherSettings, withPlatformTokenFiles, type MergedSettings, type SettingSources } from './merge-settings.ts'
import { DEFAULT_HTTP_ENV_VAR, KAFKA_ENV_SWITCH } from './options.ts'
import { type ProblemSink, SettingProblems } from './setting-problems.ts'
import { checkStartSettings } from './start.ts'

export interface StartSettingsContext extends KafkaEnvContext {
  readonly inContainer: boolean
}

export interface StartSettings {
  readonly merged: MergedSettings
  /** Undefined unless the node reads KAFKA_ variables. */
  readonly kafka: KafkaEnvSettings | undefined
}

export interface StartSettingsWithDefaults extends StartSettings {
  /**
   * Whether the node stands in for Kafka and nobody chose its HTTP address. Another node may then have taken the port.
   */
  readonly isHttpPortOptional: boolean
}

type Sources = Omit<SettingSources, 'file'> & { readonly file: ParsedConfigFile | undefined }

/** Prints what is ignored, and throws one usage error (exit code 2) with everything that is invalid. */
export async function gatherStartSettings(
  sources: Sources,
  context: StartSettingsContext,
): Promise<StartSettingsWithDefaults> {
  const problems = new SettingProblems()
  const gather = readsKafkaEnv(sources.environment, problems) ? withKafkaEnv : withoutKafkaEnv
  const gathered = withDefaultHttp(await gather(sources, context, problems), sources.environment)
  const listeners = checkStartSettings(gathered.merged, context.inContainer, problems)
  const texts = [...gathered.merged].map(([key, { text }]): [string, string] => [key, withRootedPath(key, text)])
  // A Kerberos config may come from a JAAS entry, and then the user has never written its name.
  const placeOf = (key: string): string =>
    (isKerberosConfig(key) ? gathered.merged.get(key)?.place : undefined) ?? `config ${key}`
  const ofKerberos = listeners === undefined ? [] : kerberosConfigProblems(listeners, new Map(texts), placeOf)
  const ofSecurity = (listeners === undefined ? [] : securityConfigProblems(listeners, new Map(texts), placeOf)).filter(
    (text) => !(problems.has('malformed-jaas') && ofKerberos.includes(text)),
  )
  // The node itself refuses a single such problem, with exit code 1. One about Kerberos is a usage error.
  if (ofKerberos.length > 0 || problems.count + ofSecurity.length > 1) for (const text of ofSecurity) problems.add(text)
  problems.throwIfAny()
  return gathered
}

function withDefaultHttp(
  { merged, kafka }: StartSettings,
  environment: Sources['environment'],
): StartSettingsWithDefaults {
  if (merged.has('http')) return { merged, kafka, isHttpPortOptional: false }
  const text = environment[DEFAULT_HTTP_ENV_VAR]
  if (!text) return { merged, kafka, isHttpPortOptional: kafka !== undefined && !merged.has('port.base') }
  return { merged: new Map(merged).set('http', { text, place: DEFAULT_HTTP_ENV_VAR }), kafka, isHttpPortOptional: true }
}

/** Paths are made absolute later, so a relative one is no problem here. */
const withRootedPath = (key: string, text: string): string =>
  isSecurityFilePathConfig(key) && text !== '' ? `/${text}` : text

function readsKafkaEnv(environment: Sources['environment'], problems: ProblemSink): boolean {
  const text = environment[KAFKA_ENV_SWITCH]?.trim().toLowerCase() ?? ''
  if (!['', 'true', 'false'].includes(text)) problems.add(`${KAFKA_ENV_SWITCH}: give true or false`)
  return text === 'true'
}

async function withoutKafkaEnv(
  sources: Sources,
  context: StartSettingsContext,
  problems: ProblemSink,
): Promise<StartSettings> {
  const translated = sources.file && translateConfigFile(sources.file, problems)
  for (const note of translated?.notes ?? []) context.say(`${translated?.name}: ignored ${note}`)
  if (Object.keys(sources.environment).some((name) => name.startsWith('KAFKA_'))) {
    const { brokerVariablesIn, restrictingVariablesIn } = await import('./kafka-env/variables.ts')
    const restricting = restrictingVariablesIn(sources.environment).join(', ')
    if (restricting !== '' && !sources.environment[KAFKA_ENV_SWITCH]) {
      problems.add(
        `${restricting} would not be enforced; set ${KAFKA_ENV_SWITCH}=true to apply Kafka's variables, or false to ignore them`,
      )
    }
    const names = brokerVariablesIn(sources.environment).join(', ')
    if (names !== '') context.say(`warning: ignored ${names}; to apply Kafka's variables, set ${KAFKA_ENV_SWITCH}=true`)
  }
  const { file, overrides } = gatherSettings({ ...sources, file: translated }, problems)
  return { merged: withPlatformTokenFiles(new Map([...file, ...overrides]), sources.environment), kafka: undefined }
}

async function withKafkaEnv(
  { file, ...sources }: Sources,
  context: StartSettingsContext,
  problems: ProblemSink,
): Promise<StartSettings> {
  const { translateKafkaEnv } = await import('./kafka-env/translate.ts')
  // A server.properties is translated together with the variables, because each may refer to listeners of the other.
  const [toml, properties] = file !== undefined && 'content' in file ? [file, undefined] : [undefined, file]
  const layers = gatherSettings({ ...sources, file: toml }, problems)
  const kafka = await translateKafkaEnv({ environment: sources.environment, properties, layers }, context, problems)
  const merged = new Map([...layers.file, ...kafka.settings, ...layers.overrides])
  return { merged: withPlatformTokenFiles(merged, sources.environment), kafka }
}
