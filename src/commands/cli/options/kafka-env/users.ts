// Finds the SASL users: in JAAS properties, in the JAAS file that KAFKA_OPTS names, in Bitnami's variables, and in the
// arguments of `kafka-storage format --add-scram`. The draft holds the Kafka properties derived from the environment so
// far. It also gets the Kerberos settings, which come from the same JAAS entries and JVM options.

import { parseJaas, parseJaasFile } from '#foundation/base/config/security/jaas.ts'
import { isKerberosJaas, KERBEROS_CONFIGS, listsGssapi } from '#foundation/base/config/security/kerberos-configs.ts'
import { findKafkaOnlyConfig } from '#foundation/base/config/kafka-configs.ts'
import type { PlainLogin } from '#foundation/security/sasl/plain.ts'
import { protocolUsesSasl } from '#foundation/security/security-protocol.ts'
import type { InitialUser } from '#node/server/options.ts'
import { nearestName } from '#foundation/base/text/nearest.ts'
import { kerberosConfigsOfJaas, reportMalformedJaas } from '../kerberos-jaas.ts'
import { reportingTo } from '../setting-problems.ts'
import type { PropertiesDraft } from './draft.ts'
import { clientEndpoints, internalListeners, protocolOfListener } from './listeners.ts'
import { FORMATTED_USERS_FILE, parseScramArgument } from './scram-arguments.ts'
import { NO_JVM } from './variables.ts'

const JAAS = 'sasl.jaas.config'
const MECHANISMS = 'sasl.enabled.mechanisms'
const JAAS_OPTION = '-Djava.security.auth.login.config'
const KRB5_CONF_PROPERTY = 'java.security.krb5.conf'
const PLAIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule'
/** The variables whose options reach a broker's JVM. */
const JAVA_OPTIONS = [
  'KAFKA_OPTS',
  'EXTRA_ARGS',
  'KAFKA_JVM_PERFORMANCE_OPTS',
  'KAFKA_HEAP_OPTS',
  'KAFKA_JMX_OPTS',
  'JAVA_TOOL_OPTIONS',
  'JDK_JAVA_OPTIONS',
  '_JAVA_OPTIONS',
]
const BITNAMI_JAAS_FILES = ['/opt/bitnami/kafka/config/kafka_jaas.conf', '/bitnami/kafka/config/kafka_jaas.conf']

export interface SaslUsers {
  readonly plainUsers: ReadonlyMap<string, readonly PlainLogin[]>
  readonly scramUsers: readonly InitialUser[]
  /** The password with which Kafka's brokers would authenticate to each other. */
  readonly brokerPassword: string | undefined
}

/** A login module's text, and where it was given. */
interface Module {
  readonly text: string
  readonly place: string
}

export async function deriveSaslUsers(draft: PropertiesDraft): Promise<SaslUsers> {
  const listeners = clientEndpoints(draft)
    .map(({ name }) => name)
    .filter((name) => protocolUsesSasl(protocolOfListener(draft, name)))
  checkJavaOptions(draft)
  const inProperties = takeJaasProperties(draft, listeners)
  const inFile = listeners.length === 0 ? new Map<string, Module[]>() : await readJaasFile(draft)
  const bitnami = bitnamiUsers(draft)
  const { interBroker } = internalListeners(draft)
  const plainUsers = new Map<string, readonly PlainLogin[]>()
  let brokerPassword = bitnami.broker[0]?.password
  for (const listener of listeners) {
    const lower = listener.toLowerCase()
    const ofFile = inFile.get(`${lower}.KafkaServer`) ?? inFile.get('KafkaServer')
    const modules = [...(inProperties.get(lower) ?? []), ...(ofFile ?? inProperties.get('') ?? [])]
    takeKerberosModule(draft, lower, modules)
    const entries = modules.map(({ text }) => parseJaas(text))
    if (listener === interBroker)
      brokerPassword ??= entries.map((entry) => entry?.options.get('password')).find(Boolean)
    const ofModules = modules.map((module) => usersOfModule(draft, module)).find((users) => users !== undefined)
    const ofBitnami = [...bitnami.clients, ...(listener === interBroker ? bitnami.broker : [])]
    if (ofModules === undefined) warnOfReplacedPassword(draft, listener, ofBitnami)
    const users = ofModules ?? (ofBitnami.length > 0 ? ofBitnami : undefined)
    if (users !== undefined) plainUsers.set(listener, users)
  }
  takeKerberosJavaOptions(draft, listeners)
  if (plainUsers.size > 0) draft.setDefault(MECHANISMS, 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512')
  const scramUsers = [
    ...bitnami.clients.map(({ user, password }) => ({ name: user, password })),
    ...(await formattedUsers(draft)),
  ]
  if (listeners.length === 0) noteUnusedSasl(draft)
  return { plainUsers, scramUsers: listeners.length === 0 ? [] : scramUsers, brokerPassword }
}

/**
 * As in Bitnami's image, the last entry of a name counts. The inter-broker user comes last, and is named "user" by
 * default.
 */
function warnOfReplacedPassword(draft: PropertiesDraft, listener: string, users: readonly PlainLogin[]): void {
  const replaced = users.find(
    ({ user, password }) => users.findLast((candidate) => candidate.user === user)?.password !== password,
  )
  if (replaced === undefined) return
  draft.context.say(
    `warning: ${replaced.user} has several passwords in KAFKA_CLIENT_USERS and KAFKA_INTER_BROKER_USER, ` +
      `and PLAIN on listener ${listener} accepts only the last one; give each user a name of its own`,
  )
}

function noteUnusedSasl(draft: PropertiesDraft): void {
  const names = [
    ...Array.from(draft.scriptVariables.keys()).filter((name) => /_(USERS?|(?<!CERTIFICATE_)PASSWORDS?)$/.test(name)),
    ...(draft.isFromVariable(MECHANISMS) ? [draft.placeOf(MECHANISMS)] : []),
    ...JAVA_OPTIONS.filter((name) => draft.sources.environment[name]?.includes(JAAS_OPTION)),
  ]
  for (const name of names) draft.ignored.add(name, 'no listener uses SASL')
}

/** `listener` is in lower case, and `modules` are its login modules in order of precedence. */
function takeKerberosModule(draft: PropertiesDraft, listener: string, modules: readonly Module[]): void {
  const module = modules.find(({ text }) => isKerberosJaas(text))
  if (module === undefined) return
  for (const [config, text] of kerberosConfigsOfJaas(module, draft.problems)) {
    draft.set(`listener.name.${listener}.${config}`, text, module.place)
  }
  // This is Kafka's default, on which a broker with a Kerberos entry may rely.
  draft.setDefault(MECHANISMS, 'GSSAPI')
}

function takeKerberosJavaOptions(draft: PropertiesDraft, listeners: readonly string[]): void {
  const usesKerberos = listeners.some((listener) =>
    listsGssapi(
      draft.effective(`listener.name.${listener.toLowerCase()}.${MECHANISMS}`) ?? draft.effective(MECHANISMS),
    ),
  )
  const option = /-D((?:java|sun|jdk)\.security\.krb5\.[\w.]+)=["']?([^\s"']*)/g
  for (const variable of JAVA_OPTIONS) {
    for (const [, property = '', value = ''] of (draft.sources.environment[variable] ?? '').matchAll(option)) {
      const place = `${property} in ${variable}`
      if (!usesKerberos) draft.ignored.add(place, 'no listener offers GSSAPI')
      else if (property === KRB5_CONF_PROPERTY) draft.setDefault(KERBEROS_CONFIGS.configFile, value, place)
      else if (/\.(debug|kdc|disableReferrals)$/.test(property)) draft.ignored.add(place, NO_JVM)
      else draft.problems.add(`${place} can not be enforced, because there is no JVM; use krb5.conf instead`)
    }
  }
}

function checkJavaOptions(draft: PropertiesDraft): void {
  for (const name of JAVA_OPTIONS) {
    const options = draft.sources.environment[name] ?? ''
    // The other KAFKA_ variables are reported by name.
    const isUnreported = name === 'KAFKA_OPTS' || !name.startsWith('KAFKA_')
    const isRead = options.includes(JAAS_OPTION) || options.includes(KRB5_CONF_PROPERTY)
    if (isUnreported && options !== '' && !isRead) draft.ignored.add(name, NO_JVM)
    const option = /-D(jdk\.tls\.[\w.]+|java\.security\.properties)/.exec(options)?.[1]
    if (option !== undefined)
      draft.problems.add(`${name}: ${option} can not be enforced, because there is no JVM; remove it`)
  }
}

/**
 * Removes the JAAS properties of client listeners, and returns them by listener. The one without a prefix has the empty
 * name.
 */
function takeJaasProperties(draft: PropertiesDraft, saslListeners: readonly string[]): Map<string, Module[]> {
  const found = new Map<string, Module[]>()
  const clients = clientEndpoints(draft).map(({ name }) => name.toLowerCase())
  for (const { name: key, text } of Array.from(draft.properties.values())) {
    if (!key.endsWith(JAAS) || text.trim() === '') continue
    const listener = key === JAAS ? '' : /^listener\.name\.([^.]+)\./.exec(key)?.[1]
    if (listener === undefined || (listener !== '' && !clients.includes(listener))) continue
    const module = { text, place: draft.placeOf(key) }
    draft.properties.delete(key)
    const isEnforced = listener === '' ? saslListeners.length > 0 : saslListeners.includes(listener.toUpperCase())
    if (isEnforced) found.set(listener, [...(found.get(listener) ?? []), module])
    else if (/\suser_/.test(text)) {
      draft.problems.add(
        `${module.place} would not be enforced, because ${listener === '' ? 'no listener uses' : 'its listener does not use'} SASL; ` +
          'map the listener to SASL_PLAINTEXT or SASL_SSL in KAFKA_LISTENER_SECURITY_PROTOCOL_MAP, or remove the setting',
      )
    } else draft.ignored.add(module.place, 'no listener uses SASL')
  }
  return found
}

async function readJaasFile(draft: PropertiesDraft): Promise<Map<string, Module[]>> {
  const named = JAVA_OPTIONS.flatMap((variable) => {
    const path = /-Djava\.security\.auth\.login\.config==?["']?([^\s"']+)/.exec(
      draft.sources.environment[variable] ?? '',
    )?.[1]
    return path === undefined ? [] : [{ variable, path }]
  })[0]
  // Bitnami's image writes its JAAS file from variables, unless one is mounted.
  const isGenerated = named === undefined || BITNAMI_JAAS_FILES.includes(named.path)
  const path = isGenerated ? await draft.firstExisting(BITNAMI_JAAS_FILES) : named.path
  const text = path === undefined ? undefined : await draft.readRequired(path, named?.variable ?? path)
  if (text === undefined) return new Map()
  const sections = parseJaasFile(text)
  if (sections === undefined)
    draft.problems.add(
      `${path} is not a valid JAAS file; look for a missing quote, semicolon or brace`,
      'malformed-jaas',
    )
  for (const name of sections?.keys() ?? []) {
    const withoutListener = name.slice(name.lastIndexOf('.') + 1)
    if (withoutListener === 'KafkaServer' || nearestName(withoutListener, ['KafkaServer']) === undefined) continue
    draft.context.say(`warning: ${path}: ignored the section ${name}; did you mean KafkaServer?`)
  }
  return new Map(
    [...(sections ?? [])].map(([name, texts]) => [name, texts.map((text) => ({ text, place: `${path}: ${name}` }))]),
  )
}

/**
 * Returns the users of a PLAIN login module, and undefined for another module. Reports a module that cannot be
 * enforced.
 */
function usersOfModule(draft: PropertiesDraft, { text, place }: Module): PlainLogin[] | undefined {
  const entry = parseJaas(text)
  if (entry === undefined) {
    reportMalformedJaas({ text, place }, draft.problems)
    return undefined
  }
  const users = [...entry.options].filter(([name]) => name.startsWith('user_'))
  if (entry.module === PLAIN_MODULE)
    return users.map(([name, password]) => ({ user: name.slice('user_'.length), password }))
  if (entry.module.endsWith('.ScramLoginModule') && users.length > 0) {
    draft.ignored.add(
      `the user_ options in ${place}`,
      'as in Kafka, SCRAM users are created with kafka-configs or chronik user',
    )
  } else if (!isKerberosJaas(text) && findKafkaOnlyConfig(JAAS)?.harmless?.test(text) !== true) {
    draft.problems.add(
      `${place} can not be enforced: ${entry.module} with these options is not supported; ` +
        'use PLAIN, SCRAM, Kerberos, or OAUTHBEARER with sasl.oauthbearer.jwks.endpoint.url',
    )
  }
  return undefined
}

function bitnamiUsers(draft: PropertiesDraft): { clients: PlainLogin[]; broker: PlainLogin[] } {
  // These are the environment variables that the scripts of Kafka's container images read.
  const { scriptVariables: variables } = draft
  const first = (...words: string[]) => words.map((word) => variables.get(`KAFKA_${word}`)).find(Boolean)
  const [names = [], passwords = []] = [
    first('CLIENT_USERS', 'CLIENT_USER'),
    first('CLIENT_PASSWORDS', 'CLIENT_PASSWORD'),
  ].map((list) => list?.split(/[,;\s]+/).filter(Boolean))
  if (names.length === 0 && passwords.length === 1) names.push('user')
  if (names.length !== passwords.length) {
    draft.problems.add(
      `KAFKA_CLIENT_USERS has ${names.length} entries and KAFKA_CLIENT_PASSWORDS ${passwords.length}; give each user a password`,
    )
  }
  const password = first('INTER_BROKER_PASSWORD', 'BROKER_PASSWORD')
  return {
    clients: names.slice(0, passwords.length).map((user, i) => ({ user, password: passwords[i]! })),
    broker: password === undefined ? [] : [{ user: first('INTER_BROKER_USER', 'BROKER_USER') ?? 'user', password }],
  }
}

async function formattedUsers(draft: PropertiesDraft): Promise<InitialUser[]> {
  const path = await draft.firstExisting([FORMATTED_USERS_FILE])
  const text = path && (await draft.readRequired(path, 'kafka-storage format'))
  const lines = text?.split('\n').filter((line) => line !== '') ?? []
  return lines.flatMap((line) => reportingTo(draft.problems, () => parseScramArgument(line)) ?? [])
}
