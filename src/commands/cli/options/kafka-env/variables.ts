// Classifies the KAFKA_ variables of Kafka's container images: broker properties, variables that an image's scripts
// read, and those that configure no broker.

import { findKafkaOnlyConfig } from '#foundation/base/config/kafka-configs.ts'
import { looksLikeSecurityConfig } from '#foundation/base/config/security/kafka-security-configs.ts'
import { staticConfigDefinition } from '#foundation/base/config/security/listener-configs.ts'
import type { SettingSources } from '../merge-settings.ts'

export type ProcessEnvironment = SettingSources['environment']

/** Kubernetes injects these for each service named kafka or kafka-…, and Docker does for links. */
const INJECTED_NAME = /_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)(_\w+)?)$/
/** The value alone does not tell, because a listener may be named tcp. */
const INJECTED_PORT = /^\w+_PORT=(tcp|udp|sctp):\/\//

export const isInjectedVariable = (name: string, text: string): boolean =>
  INJECTED_NAME.test(name) || INJECTED_PORT.test(`${name}=${text}`)

/** Variables that the images' scripts turn into something else than the property of the same name. */
const SCRIPT_VARIABLE = new RegExp(
  `^KAFKA_(${[
    'CREATE_TOPICS(_SEPARATOR)?',
    '(CFG_)?(ADVERTISED_)?(HOST_NAME|PORT)|PORT_NUMBER',
    'SSL_(KEYSTORE|TRUSTSTORE)_FILENAME|SSL_(KEY|KEYSTORE|TRUSTSTORE)_CREDENTIALS',
    'TLS_(TYPE|TRUSTSTORE_FILE|(\\w+_)?CLIENT_AUTH)|CERTIFICATE_PASSWORD(_FILE)?',
    '(CLIENT_(USERS?|PASSWORDS?)|(INTER_BROKER|BROKER|CONTROLLER)_(USER|PASSWORD))(_FILE)?',
    '(NODE_ID|BROKER_ID|CONTROLLER_QUORUM_VOTERS)_COMMAND',
    '(KRAFT_)?CLUSTER_ID|INITIAL_CONTROLLERS',
  ].join('|')})$`,
)

export const NO_JVM = 'there is no JVM; metrics are served at /metrics'
export const NO_CONFLUENT = "Confluent's components are not included"
export const NO_ZOOKEEPER = 'Chronik does not use ZooKeeper'

/**
 * Variables without effect, with the reason. An empty reason marks one that the image sets, or that is handled
 * elsewhere.
 */
const WITHOUT_EFFECT: readonly (readonly [names: RegExp, why: string])[] = [
  [/^KAFKA_(HOME|OPTS|MOUNTED_CONF_DIR)$/, ''],
  [/^KAFKA_(VERSION|ENABLE_KRAFT|KRAFT_MODE|KRAFT_VERSION)$/, 'the node has one version and one mode'],
  [
    /^KAFKA_(SKIP_KRAFT_STORAGE_INIT|KRAFT_BOOTSTRAP_SCRAM_USERS)$/,
    'the node formats its data directory, and creates its users, when it first starts',
  ],
  [/^KAFKA_CLIENT_(LISTENER_NAME|SASL_MECHANISM)$/, 'the image writes no properties for clients'],
  [/^KAFKA_(JMX_\w+|(HEAP|JVM_PERFORMANCE|GC_LOG)_OPTS|DEBUG)$/, NO_JVM],
  [/^KAFKA_(CONFLUENT_(METRICS_REPORTER|TELEMETRY|SUPPORT|LICENSE|BALANCER)|REST_)/, NO_CONFLUENT],
  [/^KAFKA_(TOOLS_)?LOG4J_/, 'the log level is CHRONIK_LOG_LEVEL'],
  [/^KAFKA_(CFG_)?ZOOKEEPER_(?!CONNECT$)/, NO_ZOOKEEPER],
]

/** Old names of Bitnami's image. */
const RENAMED: Readonly<Record<string, string>> = {
  KAFKA_LOGS_DIRS: 'log.dirs',
  KAFKA_MAX_MESSAGE_BYTES: 'message.max.bytes',
  KAFKA_SEGMENT_BYTES: 'log.segment.bytes',
}

export type KafkaVariable = { readonly name: string; readonly text: string } & (
  | { readonly kind: 'property'; readonly key: string }
  | { readonly kind: 'script' }
  | { readonly kind: 'ignored'; readonly why: string }
)

/** Returns the KAFKA_ variables sorted by name, and those that begin with KAFKA_CFG_ last, because they win. */
export function kafkaVariablesIn(environment: ProcessEnvironment): KafkaVariable[] {
  const names = Object.keys(environment).filter((name) => name.startsWith('KAFKA_'))
  const rank = (name: string): number => Number(name.startsWith('KAFKA_CFG_'))
  return names
    .toSorted((a, b) => rank(a) - rank(b) || (a < b ? -1 : 1))
    .flatMap((name): KafkaVariable[] => {
      const text = environment[name]
      if (text === undefined || isInjectedVariable(name, text)) return []
      if (SCRIPT_VARIABLE.test(name)) return [{ kind: 'script', name, text }]
      const why = WITHOUT_EFFECT.find(([pattern]) => pattern.test(name))?.[1]
      if (why !== undefined) return [{ kind: 'ignored', name, text, why }]
      return [{ kind: 'property', name, text, key: RENAMED[name] ?? propertyNameOf(name) }]
    })
}

/** Three underscores stand for a hyphen, two for an underscore, and one for a dot. */
function propertyNameOf(variable: string): string {
  const words = variable.replace(/^KAFKA_(CFG_)?/, '').toLowerCase()
  return words.replaceAll(/_{1,3}/g, (found) => '._-'.charAt(found.length - 1))
}

export const isKafkaBrokerConfig = (key: string): boolean =>
  staticConfigDefinition(key) !== undefined || findKafkaOnlyConfig(key) !== undefined

/** The properties that make a Kafka broker encrypt or turn clients away, and that no client has. */
const RESTRICTIONS: Readonly<Record<string, RegExp>> = {
  'authorizer.class.name': /\S/,
  'sasl.enabled.mechanisms': /\S/,
  'ssl.client.auth': /required/i,
  listeners: /SSL|SASL/i,
  'listener.security.protocol.map': /:(SSL|SASL)/i,
}

/** Returns the names of the variables that would make a Kafka broker use TLS, SASL or ACLs. */
export function restrictingVariablesIn(environment: ProcessEnvironment): string[] {
  return kafkaVariablesIn(environment).flatMap((variable) => {
    if (variable.kind !== 'property') return []
    const restricts = Object.entries(RESTRICTIONS).some(
      ([key, value]) => variable.key.endsWith(key) && value.test(variable.text),
    )
    return restricts ? variable.name : []
  })
}

/** Returns the names of the variables that would configure a Kafka broker. Applications have KAFKA_ variables too. */
export function brokerVariablesIn(environment: ProcessEnvironment): string[] {
  const configuresBroker = (variable: KafkaVariable): boolean => {
    if (variable.kind === 'ignored') return variable.text.includes('java.security.auth.login.config')
    if (variable.kind === 'script') return variable.name !== 'KAFKA_PORT'
    return (
      variable.name.startsWith('KAFKA_CFG_') ||
      isKafkaBrokerConfig(variable.key) ||
      looksLikeSecurityConfig(variable.key)
    )
  }
  return kafkaVariablesIn(environment)
    .filter(configuresBroker)
    .map(({ name }) => name)
}
