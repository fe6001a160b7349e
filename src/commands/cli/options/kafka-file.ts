// Converts Kafka's server.properties into node settings. Each line is accepted, translated, or reported with the reason
// why it is ignored. Startup is refused if ignoring a line would weaken protection.

import { describeLookalike, withoutInvisibleCharacters } from '#foundation/base/text/lookalikes.ts'
import { findKafkaOnlyConfig } from '#foundation/base/config/kafka-configs.ts'
import { parseJaas } from '#foundation/base/config/security/jaas.ts'
import { looksLikeSecurityConfig } from '#foundation/base/config/security/kafka-security-configs.ts'
import { isKerberosJaas, KERBEROS_CONFIGS } from '#foundation/base/config/security/kerberos-configs.ts'
import { parseListenerConfigName } from '#foundation/base/config/security/listener-configs.ts'
import { configNameHint } from '#foundation/base/config/name-hint.ts'
import { editDistance } from '#foundation/base/text/nearest.ts'
import { looksLikeConfigName } from '#foundation/base/text/redaction.ts'
import { findSetting, settingByKey } from './options.ts'
import type { Property } from '#commands/cli-common/properties.ts'
import { type ProblemSink, THROW_FIRST_PROBLEM } from './setting-problems.ts'
import { kerberosConfigsOfJaas, reportMalformedJaas } from './kerberos-jaas.ts'

export interface TranslatedServerProperties {
  /** The accepted values, keyed by setting name. */
  readonly content: Readonly<Record<string, string>>
  /** Where the user wrote each setting that was translated from a JAAS entry, for messages. */
  readonly places: ReadonlyMap<string, string>
  /** The ignored lines with their reasons, to be printed after the file's name. */
  readonly notes: readonly string[]
}

/** A line of a properties file, or a property from an environment variable. */
export interface KafkaProperty extends Property {
  /** The variable that set the property. Messages name it instead of the file and the key. */
  readonly variable?: string
}

/** The maximum edit distance at which an unknown name counts as a misspelling of a known one. */
const TYPOS_MAX = 2
/** Settings that decide where data is kept, for how long, and who can reach it. */
const PROTECTS_DATA = /retention|cleanup|log\.dirs|listeners/
const ANY_JAAS = /^(?:listener\.name\..+\.)?sasl\.jaas\.config$/
/** The properties that may hold a Kerberos entry. The group is the prefix of the listener. */
const KERBEROS_JAAS = /^(?:(listener\.name\.[^.]+\.)gssapi\.)?sasl\.jaas\.config$/
const BUILT_IN_ASSIGNOR = /^org\.apache\.kafka\.coordinator\.group\.assignor\.(Uniform|Range|Simple)Assignor$/
const NO_SUCH_SETTING = 'neither Kafka 4.4 nor this node has such a setting'

/** Reports each line that must not be ignored to `problems`. `name` is the file's name. */
export function translateServerProperties(
  properties: readonly KafkaProperty[],
  name: string,
  problems: ProblemSink = THROW_FIRST_PROBLEM,
): TranslatedServerProperties {
  const texts = new Map(properties.map((property) => [property.name, property.text.trim()]))
  const notes = new IgnoredSettings()
  const labelOf = (key: string): string => properties.findLast((property) => property.name === key)?.variable ?? key
  const content = new Map<string, string>()
  const places = new Map<string, string>()
  const controllers = commaSeparated(texts.get('controller.listener.names')?.toLowerCase())
  for (const property of properties) {
    const { name: key, line } = property
    const text = property.text.trim()
    const other = otherMeaning[key]
    const lookalike = describeLookalike(key)
    if (lookalike !== undefined) {
      const [place, meant] = [property.variable ?? `line ${line}`, withoutInvisibleCharacters(key)]
      if (looksLikeConfigName(meant) && looksLikeSecurityConfig(meant)) {
        problems.add(
          `${name}: ${place}: this security setting would not be enforced, because its name has ${lookalike}`,
        )
      } else notes.add(place, `its name has ${lookalike}`)
    } else if (!looksLikeConfigName(key)) {
      // Report only the line number, because the line may be a fragment of a multi-line password or key.
      notes.add(property.variable ?? `line ${line}`, 'it is not name=value; a value continues only after a backslash')
    } else if (properties.findLast((later) => later.name === key) !== property) {
      notes.add(`${key} (line ${line})`, 'it is set again below, and the last value is used')
    } else if (controllers.some((listener) => key.startsWith(`listener.name.${listener}.`))) {
      notes.add(labelOf(key), 'there is no controller listener; nodes authenticate with the cluster secret')
    } else if (text === '') {
      if (meansNone(key)) content.set(key, text)
    } else if (Object.hasOwn(otherMeaning, key) && other !== undefined) notes.add(labelOf(key), other)
    else if (findSetting(key) !== undefined) {
      content.set(key, translated(key, text))
      places.delete(key)
    } else if (ANY_JAAS.test(key) && parseJaas(text) === undefined) {
      reportMalformedJaas({ text, place: placeOf(property, name) }, problems)
    } else if (KERBEROS_JAAS.test(key) && isKerberosJaas(text)) {
      translateKerberos(property, { content, places }, name, problems)
    } else leaveOut(property, name, notes, problems)
  }
  translateNames(texts, content)
  translateListeners(texts, content)
  translateQuorum(texts, content, name, problems)
  translateEncryption(texts, content)
  return { content: Object.fromEntries(content), places, notes: notes.texts() }
}

/** Normalizes values that Kafka also accepts: the migration policy in any case, and assignors as Java class names. */
function translated(key: string, text: string): string {
  if (key === 'group.consumer.migration.policy') return text.toLowerCase()
  if (!key.endsWith('.assignors')) return text
  return commaSeparated(text)
    .map((name) => BUILT_IN_ASSIGNOR.exec(name)?.[1]?.toLowerCase() ?? name)
    .join(',')
}

const placeOf = ({ name, variable }: KafkaProperty, file: string): string => variable ?? `${file}: ${name}`

/**
 * Whether an empty value means "none" rather than the default, as for a listener's override, the enabled SASL
 * mechanisms or Kerberos's name rules. Any other empty override for GSSAPI counts as unset, as in version 0.6.0.
 */
const meansNone = (key: string): boolean =>
  key === 'sasl.enabled.mechanisms' ||
  (parseListenerConfigName(key)?.config ?? key) === KERBEROS_CONFIGS.rules ||
  (parseListenerConfigName(key) !== undefined && !key.includes('.gssapi.'))

/** Settings that exist in both Kafka and Chronik but with different meanings, so their values are not carried over. */
const otherMeaning: Readonly<Record<string, string>> = {
  'queued.max.requests': 'in Chronik this setting limits requests per connection, not per node',
}

/** Collects the ignored settings, grouped by reason. */
export class IgnoredSettings {
  readonly #names = new Map<string, string[]>()

  add(name: string, why: string): void {
    this.#names.set(why, [...(this.#names.get(why) ?? []), name])
  }

  texts(): string[] {
    return [...this.#names].map(([why, names]) => `${names.join(', ')}: ${why}`)
  }
}

/**
 * Kafka settings that are not reported as ignored, because they are translated below or every Chronik node behaves that
 * way.
 */
const handledElsewhere: ReadonlySet<string> = new Set([
  'broker.id',
  'log.dir',
  'process.roles',
  'controller.quorum.voters',
  'controller.quorum.bootstrap.servers',
  'controller.listener.names',
  'inter.broker.listener.name',
])

function leaveOut(property: KafkaProperty, file: string, notes: IgnoredSettings, problems: ProblemSink): void {
  const { name: key, variable } = property
  if (handledElsewhere.has(key)) return
  const text = property.text.trim()
  const [place, kind] = variable === undefined ? [`${file}: ${key}`, 'line'] : [variable, 'variable']
  const ignore = (why: string): void => notes.add(variable ?? key, why)
  const absent = findKafkaOnlyConfig(key)
  if (absent !== undefined) {
    // Chronik lacks this setting. `only` is the one value that matches its behavior, and `harmless` matches the values
    // that are safe to ignore.
    const { only, harmless, why } = absent
    if (only === undefined ? harmless?.test(text) === false : text !== only) {
      // Do not quote the value, which may contain passwords.
      return problems.add(`${place} can not be enforced: ${why}. Remove that ${kind} to start the node`)
    }
    if (only === undefined) ignore(why)
    return
  }
  const meant = [...settingByKey.keys()].find((known) => editDistance(known, key) <= TYPOS_MAX)
  if (meant !== undefined) {
    const hint = `there is no such setting; ${configNameHint(key, [meant], text) ?? `did you mean ${meant}?`}`
    // Many compose files have misspelled variables, which Kafka ignores.
    const isHarmless = variable !== undefined && !looksLikeSecurityConfig(meant) && !PROTECTS_DATA.test(meant)
    return isHarmless ? ignore(hint) : problems.add(`${place}: ${hint}`)
  }
  if (!looksLikeSecurityConfig(key)) return ignore(NO_SUCH_SETTING)
  problems.add(
    `${place} looks like a security setting, and this node does not know it, so it would not be enforced; ` +
      `correct the name (docs/reference/configuration.md lists all), or remove the ${kind}`,
  )
}

function translateKerberos(
  property: KafkaProperty,
  { content, places }: { readonly content: Map<string, string>; readonly places: Map<string, string> },
  file: string,
  problems: ProblemSink,
): void {
  const prefix = KERBEROS_JAAS.exec(property.name)?.[1] ?? ''
  const place = placeOf(property, file)
  for (const [config, value] of kerberosConfigsOfJaas({ text: property.text, place }, problems)) {
    content.set(prefix + config, value)
    places.set(prefix + config, place)
  }
  // This is Kafka's default, on which a file with a Kerberos entry may rely. A later line replaces it.
  if (!content.has('sasl.enabled.mechanisms')) content.set('sasl.enabled.mechanisms', 'GSSAPI')
}

type Flags = ReadonlyMap<string, string>

function translateNames(options: Flags, content: Map<string, string>): void {
  const renamed = { 'broker.id': 'node.id', 'log.dir': 'log.dirs' }
  for (const [old, name] of Object.entries(renamed)) {
    const text = options.get(old)
    if (text !== undefined && text !== '' && !content.has(name)) content.set(name, text)
  }
}

export const commaSeparated = (text: string | undefined): string[] =>
  (text ?? '')
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '')

/** Drops the controller listeners, which Chronik does not have. */
function translateListeners(options: Flags, content: Map<string, string>): void {
  const controllers = new Set(commaSeparated(options.get('controller.listener.names')))
  for (const key of ['listeners', 'advertised.listeners']) {
    const clients = commaSeparated(content.get(key)).filter((listener) => !controllers.has(nameOf(listener)))
    if (clients.length === 0) content.delete(key)
    else content.set(key, clients.map((client) => (key === 'listeners' ? client : withWildcard(client))).join(','))
  }
}

/** An advertised listener without a host then gets the advice for one that clients can't connect to. */
const withWildcard = (listener: string): string => listener.replace('://:', '://0.0.0.0:')

const nameOf = (listener: string): string => listener.split('://')[0] ?? ''

/** Requires TLS between nodes if the file configures it between Kafka's brokers or controllers. */
function translateEncryption(options: Flags, content: Map<string, string>): void {
  const protocols = new Map(
    commaSeparated(options.get('listener.security.protocol.map')?.toUpperCase()).map((pair) => {
      const [listener = '', protocol = ''] = pair.split(':')
      return [listener.trim(), protocol.trim()]
    }),
  )
  const usesTls = [
    ...commaSeparated(options.get('security.inter.broker.protocol')?.toUpperCase()),
    ...['inter.broker.listener.name', 'controller.listener.names']
      .flatMap((key) => commaSeparated(options.get(key)?.toUpperCase()))
      .map((listener) => protocols.get(listener) ?? listener),
  ].some((protocol) => protocol === 'SSL' || protocol === 'SASL_SSL')
  const key = 'chronik.cluster.encryption'
  if (usesTls && !content.has(key)) content.set(key, 'required')
}

/** Translates Kafka's controller quorum into `peers`. A single controller needs no peer list. */
function translateQuorum(options: Flags, content: Map<string, string>, file: string, problems: ProblemSink): void {
  if (content.has('peers')) return
  const voters = commaSeparated(options.get('controller.quorum.voters'))
  if (voters.length > 1) content.set('peers', voters.join(','))
  const servers = commaSeparated(options.get('controller.quorum.bootstrap.servers'))
  if (voters.length > 0 || servers.length < 2) return
  const example = servers.map((server, i) => `${i + 1}@${server}`).join(',')
  problems.add(
    `${file}: controller.quorum.bootstrap.servers has no node ids; ` +
      `add this line, with the id of each node, to the config file of every node: peers=${example}`,
  )
}
