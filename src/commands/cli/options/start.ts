// Converts the merged settings into the options that a node starts with. A setting's `place` says where it was set, for
// error messages.

import { isKerberosConfig } from '#foundation/base/config/security/kerberos-configs.ts'
import { staticConfigDefinition } from '#foundation/base/config/security/listener-configs.ts'
import { SHARDS_MAX } from '#kafka/controller/members/member-image.ts'
import type { LogLevel } from '#foundation/env/env.ts'
import type { ListenAddress } from '#foundation/env/network.ts'
import type { ClusterOptions } from '#node/server/members/cluster-options.ts'
import type { ChronikOptions } from '#node/server/options.ts'
import { usageError } from '#foundation/base/failure.ts'
import type { MergedSettings, SettingValue } from './merge-settings.ts'
import { parseListenAddress } from '#foundation/base/parse-options.ts'
import { type Listener, parseListeners } from './listeners.ts'
import { parseClusterOptions } from './cluster.ts'
import { HTTP_DISABLED_VALUE, settingByKey } from './options.ts'
import { type ProblemSink, reportingTo } from './setting-problems.ts'

export interface StartOptions {
  /** If undefined, the node takes its id from its data directory or its options, or the cluster assigns one. */
  readonly nodeId: number | undefined
  /** An absolute path, or one relative to the working directory. */
  readonly dataDir: string
  readonly listeners: readonly Listener[]
  readonly http: ListenAddress | undefined
  /** Who may use the HTTP API: only callers on this machine, or anyone who can reach the port. */
  readonly httpApi: 'loopback' | 'all'
  /** With `offered`, the port accepts plain HTTP beside HTTPS. */
  readonly httpEncryption: 'offered' | 'required'
  /** With `rights`, reading /metrics needs the Describe ACL on the cluster. */
  readonly httpMetrics: 'auto' | 'all' | 'rights'
  /** An absolute path, or one relative to the working directory. */
  readonly httpTokenFile: string | undefined
  /** An absolute path, or one relative to the working directory. */
  readonly firstUserFile: string | undefined
  /** An absolute path, or one relative to the working directory. */
  readonly chaosReportsDir: string | undefined
  readonly cluster: ClusterOptionsWithSecretPath | undefined
  readonly rack: string | undefined
  /** The number of shards. Defaults to one. */
  readonly shards?: number | 'auto'
  /** Set with `shards` if `port.base` chose the HTTP port, which may then move to make room for the shards. */
  readonly isHttpDerived?: boolean
  /**
   * The explicitly set broker configs, keyed by Kafka config name. Excludes those that have their own field in this
   * interface.
   */
  readonly config: Readonly<Record<string, string>>
  readonly log: { readonly level: LogLevel; readonly json: boolean }
}

/** Like `ClusterOptions`, but with the path of the secret's file instead of the secret. */
export interface ClusterOptionsWithSecretPath extends Omit<ClusterOptions, 'secret' | 'lostDirectory'> {
  /** An absolute path, or one relative to the working directory. */
  readonly secretFile: string | undefined
  /** Comma-separated ids of permanently lost data directories that this node's empty directory replaces. */
  readonly lostDirectory: string | undefined
}

/** The options that a node starts with, after the secret files have been read. */
export type NodeOptions = Omit<StartOptions, 'cluster' | 'httpTokenFile' | 'firstUserFile'> &
  Pick<ChronikOptions, 'initialUsers' | 'initialTopics'> & {
    readonly httpToken: string | undefined
    readonly firstUser: ChronikOptions['firstUser']
    readonly cluster: ClusterOptions | undefined
    readonly machine?: string
  }

export function toChronikOptions({
  log: _log,
  shards: _shards,
  isHttpDerived: _isHttpDerived,
  ...options
}: NodeOptions): ChronikOptions {
  const { http, httpToken, firstUser, chaosReportsDir, cluster, rack, nodeId, ...rest } = options
  return {
    ...rest,
    ...(nodeId === undefined ? {} : { nodeId }),
    ...(http === undefined ? {} : { http }),
    ...(httpToken === undefined ? {} : { httpToken }),
    ...(firstUser === undefined ? {} : { firstUser }),
    ...(chaosReportsDir === undefined ? {} : { chaosReportsDir }),
    ...(cluster === undefined ? {} : { cluster }),
    ...(rack === undefined ? {} : { rack }),
  }
}

const heldElsewhere = [
  'node.id',
  'log.dirs',
  'listeners',
  'advertised.listeners',
  'listener.security.protocol.map',
  'broker.rack',
]

function settingOrDefault(gathered: MergedSettings, key: string): SettingValue {
  return gathered.get(key) ?? defaultOf(key)
}

/**
 * Returns the address in the setting `key`, or the one that is `offset` ports above port.base. That setting gives the
 * default Kafka port, and 0 means that it is unset.
 */
function basedAddress(gathered: MergedSettings, key: string, offset: number): SettingValue {
  const { text, place } = settingOrDefault(gathered, 'port.base')
  if (gathered.has(key) || !(Number(text) > 0)) return settingOrDefault(gathered, key)
  return { text: `127.0.0.1:${Number(text) + offset}`, place }
}

function listenersOf(gathered: MergedSettings, inContainer: boolean): Listener[] {
  return parseListeners(
    basedAddress(gathered, 'listeners', 0),
    gathered.get('advertised.listeners'),
    gathered.get('listener.security.protocol.map'),
    inContainer,
    [...gathered.keys()].some(isListenerSecurity),
  )
}

function httpOf(gathered: MergedSettings): ListenAddress | undefined {
  const { text, place } = basedAddress(gathered, 'http', 1)
  return text === HTTP_DISABLED_VALUE ? undefined : parseListenAddress(text, place)
}

/**
 * Reports each part of the settings that `startOptionsFromSettings` would refuse. Returns the listeners if they are
 * valid.
 */
export function checkStartSettings(
  gathered: MergedSettings,
  inContainer: boolean,
  problems: ProblemSink,
): Listener[] | undefined {
  const listeners = reportingTo(problems, () => listenersOf(gathered, inContainer))
  reportingTo(problems, () => httpOf(gathered))
  reportingTo(problems, () => parseShards(settingOrDefault(gathered, 'shards')))
  const nodeId = gathered.has('node.id') ? Number(gathered.get('node.id')?.text) : undefined
  if (!Number.isNaN(nodeId)) reportingTo(problems, () => parseClusterOptions({ nodeId, kafkaHost: '' }, gathered))
  return listeners
}

/**
 * Builds the start options from the merged settings. If `inContainer` is true, listener errors suggest container
 * options.
 */
export function startOptionsFromSettings(gathered: MergedSettings, inContainer = false): StartOptions {
  const of = (key: string): SettingValue => settingOrDefault(gathered, key)
  const dataDir = of('log.dirs')
  if (dataDir.text === '') throw usageError(`${dataDir.place}: the path is empty`)
  const configs = [...gathered]
    .filter(([key]) => staticConfigDefinition(key) !== undefined && !heldElsewhere.includes(key))
    .map(([key, { text }]) => [key, text])
  const listeners = listenersOf(gathered, inContainer)
  const givenId = gathered.has('node.id') ? Number(of('node.id').text) : undefined
  const kafkaHost = listeners[0]?.advertisedHost ?? listeners[0]?.host ?? '127.0.0.1'
  const cluster = parseClusterOptions({ nodeId: givenId, kafkaHost }, gathered)
  return {
    nodeId: cluster === undefined ? Number(of('node.id').text) : givenId,
    dataDir: dataDir.text,
    listeners,
    http: httpOf(gathered),
    httpApi: of('http.api').text === 'all' ? 'all' : 'loopback',
    httpEncryption: of('http.encryption').text === 'required' ? 'required' : 'offered',
    httpMetrics: (['all', 'rights'] as const).find((value) => value === of('http.metrics').text) ?? 'auto',
    chaosReportsDir: of('chaos.reports.dir').text === '' ? undefined : of('chaos.reports.dir').text,
    httpTokenFile: of('http.token.file').text === '' ? undefined : of('http.token.file').text,
    firstUserFile: of('first.user.file').text === '' ? undefined : of('first.user.file').text,
    cluster,
    ...(gathered.has('shards') ? { shards: parseShards(of('shards')) } : {}),
    ...(gathered.has('shards') && !gathered.has('http') && Number(of('port.base').text) > 0 && { isHttpDerived: true }),
    rack: of('broker.rack').text === '' ? undefined : of('broker.rack').text,
    config: Object.fromEntries(configs) as Record<string, string>,
    log: { level: of('logging.level').text as LogLevel, json: of('logging.format').text === 'json' },
  }
}

function parseShards({ text, place }: SettingValue): number | 'auto' {
  if (text === 'auto') return text
  if (/^[1-9]\d*$/.test(text) && Number(text) <= SHARDS_MAX) return Number(text)
  throw usageError(`${place}: give a number from 1 to ${SHARDS_MAX}, or auto`)
}

/**
 * Whether the key is a TLS or SASL setting of the Kafka listeners. The HTTP port's own TLS settings do not count. Nor
 * do those of Kerberos: they apply only with `sasl.enabled.mechanisms`, and version 0.6.0 ignored the name rules.
 */
const isListenerSecurity = (key: string): boolean =>
  /(^|\.)(ssl|sasl)\./.test(key) && !key.startsWith('listener.name.http.') && !isKerberosConfig(key)

function defaultOf(key: string): SettingValue {
  const setting = settingByKey.get(key)
  if (setting === undefined) throw new Error(`${key} is no setting`)
  return { text: setting.definition.defaultText, place: `the default of ${key}` }
}
