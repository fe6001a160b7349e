// Derives a node's listeners from KAFKA_ variables as Kafka's container images do: from the advertised listeners, from
// the older host and port variables, or from defaults. The draft holds the Kafka properties derived from the
// environment so far. Its `overrides` are Chronik's own flags and variables, which take precedence. One of them,
// `port.base`, chooses the ports of a node without listeners.

import { hostPort, isWildcardAddress } from '#foundation/base/hosts.ts'
import { type SecurityProtocol, securityProtocolOf } from '#foundation/security/security-protocol.ts'
import { commaSeparated } from '../kafka-file.ts'
import type { PropertiesDraft } from './draft.ts'
import { isKafkaBrokerConfig } from './variables.ts'

const ADVERTISED = 'advertised.listeners'
const CONTROLLERS = 'controller.listener.names'
const KAFKA_PORT = '9092'

export interface KafkaEndpoint {
  /** In upper case. */
  readonly name: string
  /** Empty for all interfaces, or in an advertised listener for the host name. */
  readonly host: string
  /** Undefined if the text has no valid port, which the parser of listeners reports. */
  readonly port: string | undefined
  readonly text: string
}

function endpointsIn(list: string | undefined): KafkaEndpoint[] {
  return commaSeparated(list).map((text) => {
    const [, name = 'PLAINTEXT', host = '', port] = /^(?:([^:/]*):\/\/)?\[?(.*?)\]?(?::(\d+))?$/.exec(text) ?? []
    return { name: name.toUpperCase(), host, port, text }
  })
}

const controllerNames = (draft: PropertiesDraft): string[] =>
  commaSeparated(draft.effective(CONTROLLERS)?.toUpperCase())

export const clientEndpoints = (draft: PropertiesDraft): KafkaEndpoint[] =>
  endpointsIn(draft.effective('listeners')).filter(({ name }) => !controllerNames(draft).includes(name))

export const controllerEndpoint = (draft: PropertiesDraft): KafkaEndpoint | undefined =>
  endpointsIn(draft.properties.get('listeners')?.text).find(({ name }) => controllerNames(draft).includes(name))

/** Undefined if the listener is neither in the protocol map nor named after a protocol. */
function declaredProtocolOf(draft: PropertiesDraft, listener: string): SecurityProtocol | undefined {
  const pairs = commaSeparated(draft.effective('listener.security.protocol.map')?.toUpperCase())
  const mapped = pairs.map((pair) => pair.split(':')).find(([name]) => name?.trim() === listener)?.[1]
  return securityProtocolOf(mapped ?? listener)
}

export const protocolOfListener = (draft: PropertiesDraft, listener: string): SecurityProtocol =>
  declaredProtocolOf(draft, listener) ?? 'PLAINTEXT'

/**
 * The protocols with which Kafka's controllers and brokers would reach each other, and the listener that the brokers
 * would use.
 */
export function internalListeners(draft: PropertiesDraft): {
  readonly interBroker: string
  readonly protocols: readonly SecurityProtocol[]
  /** A listener between nodes that has no protocol although others are secured, so PLAINTEXT is no safe guess. */
  readonly undeclared: string | undefined
} {
  const names = clientEndpoints(draft).map(({ name }) => name)
  const configured = draft.effective('inter.broker.listener.name') ?? draft.effective('security.inter.broker.protocol')
  // Kafka's default comes first, and then that of Bitnami's image.
  const interBroker =
    configured?.toUpperCase() ?? ['PLAINTEXT', 'INTERNAL'].find((name) => names.includes(name)) ?? names[0] ?? ''
  const used = [interBroker, controllerEndpoint(draft)?.name ?? interBroker]
  const isSecured = names.some((name) => protocolOfListener(draft, name) !== 'PLAINTEXT')
  return {
    interBroker,
    protocols: [interBroker, ...controllerNames(draft)].map((name) => protocolOfListener(draft, name)),
    undeclared: isSecured ? used.find((name) => declaredProtocolOf(draft, name) === undefined) : undefined,
  }
}

export function deriveListeners(draft: PropertiesDraft): void {
  const isDerived = draft.isFromVariable(ADVERTISED) && draft.effective('port.base') === undefined
  applyHostAndPort(draft)
  const advertised = endpointsIn(draft.effective(ADVERTISED))
  if (isDerived && (draft.properties.get('listeners')?.text.trim() ?? '') === '') {
    const bound = advertised.map(({ name, port = KAFKA_PORT }) => `${name}://:${port}`)
    draft.set('listeners', bound.join(), draft.placeOf(ADVERTISED))
  }
  if (draft.effective('listeners') === undefined && draft.effective('port.base') === undefined) {
    draft.setDefault('listeners', `PLAINTEXT://:${KAFKA_PORT}`)
    draft.setDefault(ADVERTISED, `PLAINTEXT://localhost:${KAFKA_PORT}`)
  }
  // Bitnami's image has this name as a default.
  if (!advertised.some(({ name }) => name === 'CONTROLLER')) draft.setDefault(CONTROLLERS, 'CONTROLLER')
  advertiseHostName(draft)
  for (const key of ['listeners', ADVERTISED]) capitalizeNames(draft, key)
  resolveListenerPrefixes(draft)
  refuseForbiddenPlaintext(draft)
}

/**
 * Applies `host.name`, `port` and their advertised forms, which Kafka had before listeners, and used only in their
 * absence.
 */
function applyHostAndPort(draft: PropertiesDraft): void {
  const find = (...words: string[]) => {
    const names = words.flatMap((word) => [`KAFKA_CFG_${word}`, `KAFKA_${word}`])
    const name = names.find((name) => draft.scriptVariables.has(name))
    return name === undefined ? undefined : { name, text: draft.scriptVariables.get(name) ?? '' }
  }
  const isSet = (key: string): boolean => draft.isFromVariable(key)
  const [host, port] = [find('HOST_NAME'), find('PORT', 'PORT_NUMBER')]
  const [toldHost, toldPort] = [find('ADVERTISED_HOST_NAME'), find('ADVERTISED_PORT')]
  const first = toldHost ?? toldPort ?? host ?? port
  // They replace only a plain address of a TOML file, such as the one in the production image.
  const configured = endpointsIn(draft.effective('listeners'))
  const isReplaceable = !draft.properties.has('listeners') && configured.every(({ name }) => name === 'PLAINTEXT')
  if (
    first !== undefined &&
    isReplaceable &&
    !isSet(ADVERTISED) &&
    ((host ?? port) !== undefined || configured.length === 0)
  ) {
    draft.set('listeners', `PLAINTEXT://${host?.text ?? ''}:${port?.text ?? KAFKA_PORT}`, (host ?? port ?? first).name)
  } else {
    for (const variable of [host, port]) if (variable) draft.ignored.add(variable.name, 'the listeners are given')
  }
  const told = toldHost ?? toldPort
  if (told === undefined) return
  const plain = clientEndpoints(draft).find(({ name }) => name === 'PLAINTEXT')
  if (isSet(ADVERTISED) || plain === undefined) {
    for (const variable of [toldHost, toldPort])
      if (variable) draft.ignored.add(variable.name, 'the listeners are given')
    return
  }
  draft.set(ADVERTISED, `PLAINTEXT://${toldHost?.text ?? plain.host}:${toldPort?.text ?? plain.port}`, told.name)
}

/** Like Kafka, advertises the host name for a listener on all interfaces that has no other advertised host. */
function advertiseHostName(draft: PropertiesDraft): void {
  const { overrides } = draft.sources.layers
  if (overrides.has(ADVERTISED)) return
  const bound = clientEndpoints(draft)
  // Without Kafka's own listeners, the default is that of Apache's image.
  const ownHost = draft.properties.has('listeners') ? draft.context.hostName : 'localhost'
  const addressOf = ({ name, port }: KafkaEndpoint): string =>
    `${name}://${hostPort({ host: ownHost, port: Number(port) })}`
  const advertised = endpointsIn(draft.effective(ADVERTISED)).filter(
    // Listeners that were replaced by Chronik's own setting take their advertised addresses with them.
    ({ name }) => !overrides.has('listeners') || bound.some((endpoint) => endpoint.name === name),
  )
  const missing = bound.filter(
    ({ name, host, port }) =>
      port !== undefined &&
      (host === '' || isWildcardAddress(host)) &&
      !advertised.some((endpoint) => endpoint.name === name),
  )
  const all = [
    ...advertised.map((endpoint) =>
      endpoint.host === '' && endpoint.port !== undefined ? addressOf(endpoint) : endpoint.text,
    ),
    ...missing.map(addressOf),
  ]
  const place = draft.placeOf(draft.properties.has(ADVERTISED) ? ADVERTISED : 'listeners')
  const wildcards = advertised.filter(({ host }) => host !== '' && isWildcardAddress(host))
  for (const { name, host } of wildcards.filter((wildcard) => !controllerNames(draft).includes(wildcard.name))) {
    draft.problems.add(
      `${place}: clients cannot connect to ${host}; give listener ${name} a host name, such as localhost`,
    )
  }
  draft.set(ADVERTISED, all.map((text) => text.replace(/:\/\/(0\.0\.0\.0|\[::\]):/, '://localhost:')).join(), place)
}

/** Kafka compares listener names in upper case, and the translator of properties does not. */
function capitalizeNames(draft: PropertiesDraft, key: string): void {
  const property = draft.properties.get(key)
  if (property === undefined) return
  const upper = (text: string): string => text.replace(/^[^:/]*(?=:\/\/)/, (name) => name.toUpperCase())
  draft.properties.set(key, { ...property, text: commaSeparated(property.text).map(upper).join() })
  const names = draft.properties.get(CONTROLLERS)
  if (names !== undefined) draft.properties.set(CONTROLLERS, { ...names, text: names.text.toUpperCase() })
}

/**
 * In a variable, a single underscore may also be part of the name of a listener (SASL_HOST) or of a mechanism
 * (SCRAM_SHA_256).
 */
function resolveListenerPrefixes(draft: PropertiesDraft): void {
  const prefix = 'listener.name.'
  const listeners = [...clientEndpoints(draft).map(({ name }) => name), ...controllerNames(draft)]
  const dotted = (text: string): string => text.toLowerCase().replaceAll(/[_-]/g, '.')
  for (const { name: key, text, variable } of Array.from(draft.properties.values())) {
    if (variable === undefined || !key.startsWith(prefix)) continue
    const rest = dotted(key.slice(prefix.length))
    const meant = listeners
      .filter((name) => rest.startsWith(`${dotted(name)}.`))
      .map(
        (name) => `${prefix}${name.toLowerCase()}${rest.slice(name.length).replace(/^\.scram\.sha\./, '.scram-sha-')}`,
      )
      .find(isKafkaBrokerConfig)
    if (meant === undefined || meant === key) continue
    draft.properties.delete(key)
    draft.set(meant, text, variable)
  }
}

function refuseForbiddenPlaintext(draft: PropertiesDraft): void {
  if (!/^(no|false|0)$/i.test(draft.sources.environment['ALLOW_PLAINTEXT_LISTENER'] ?? '')) return
  const open = clientEndpoints(draft).find(({ name }) => protocolOfListener(draft, name) === 'PLAINTEXT')
  if (open !== undefined)
    draft.problems.add(`ALLOW_PLAINTEXT_LISTENER forbids PLAINTEXT, which listener ${open.name} uses`)
}
