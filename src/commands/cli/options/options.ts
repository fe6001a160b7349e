// The single table of a node's startup settings: every broker config under Kafka's name, and a few settings of the
// process itself. The config file, environment variables, flags, help and docs/reference/configuration.md are all
// derived from it.

import { allBrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { parseListenerConfigName } from '#foundation/base/config/security/listener-configs.ts'
import {
  type AnyConfigDefinition,
  type ConfigTable,
  enumConfig,
  intConfig,
  listConfig,
  stringConfig,
} from '#foundation/base/config/definition.ts'

export interface Setting {
  /** The setting's name in the file and for `--set`. It is Kafka's name if Kafka has the setting. */
  readonly key: string
  /** The name of the setting's environment variable. */
  readonly environment: string
  readonly flag: SettingFlag | undefined
  readonly definition: AnyConfigDefinition
}

export interface SettingFlag {
  /** The flag's name, including the two dashes. */
  readonly name: string
  /** The placeholder for the flag's value in the help. */
  readonly value: string
  /** Whether the flag may be repeated, in which case its values form a list. */
  readonly repeatable: boolean
  readonly help: string
}

export const HTTP_DISABLED_VALUE = 'off'

/** Settings of the process itself, as opposed to broker configs. */
export const processSettings = {
  http: stringConfig({
    default: '127.0.0.1:6092',
    importance: 'high',
    documentation: `The HTTP address (host:port) that serves /livez, /readyz, /metrics and /api/v1; ${HTTP_DISABLED_VALUE} disables HTTP.`,
  }),
  'http.api': enumConfig({
    default: 'loopback',
    values: ['loopback', 'all'],
    documentation: 'Who may use the HTTP API: callers on the same machine, or anyone who can reach the port.',
  }),
  'http.encryption': enumConfig({
    default: 'offered',
    values: ['offered', 'required'],
    documentation:
      'Whether the HTTP port offers HTTPS beside plain HTTP, if the node has a certificate, or requires it. Its ' +
      'own TLS settings are named listener.name.http.ssl.…',
  }),
  'http.metrics': enumConfig({
    default: 'auto',
    values: ['auto', 'all', 'rights'],
    documentation:
      'Who may read /metrics. With all, anyone who can reach the port. With rights, only callers with Describe on ' +
      'the cluster. `auto` means rights if the node authenticates or authorizes any caller.',
  }),
  'http.token.file': stringConfig({
    default: '',
    documentation: 'A file with a bearer token that callers of /api/v1 must send, unless they authenticate as a user.',
  }),
  'first.user.file': stringConfig({ default: '', documentation: 'A file with the first user, as name:password.' }),
  'chaos.reports.dir': stringConfig({
    default: '',
    documentation: 'The directory from which the console reads the reports of `chronik chaos`.',
  }),
  raft: stringConfig({
    default: '',
    importance: 'high',
    documentation:
      'The address (host:port) on which this node listens for the other nodes; by default, advertised.raft. A ' +
      'standalone node that is started with this setting can be joined. The node waits up to a minute for a host ' +
      'name to resolve to this machine.',
  }),
  'advertised.raft': stringConfig({
    default: '',
    documentation:
      'The address (host:port) at which the other nodes reach this node. The default is its entry in peers, or else ' +
      "raft. If join is set and neither is, it is port 9192 on the node's first advertised Kafka host.",
  }),
  join: listConfig({
    default: [],
    importance: 'high',
    documentation:
      'The Raft addresses (host:port) of one or more members of a running cluster. A node with an empty data ' +
      'directory joins that cluster, which assigns its id unless node.id is set. Later starts do not need these ' +
      'members.',
  }),
  peers: listConfig({
    default: [],
    importance: 'high',
    documentation:
      'The nodes that found the cluster, as id@host:port, including this one; the same on each, even after nodes ' +
      'join or leave. With join, a node that is not listed joins instead. A host name is resolved for each ' +
      'connection.',
  }),
  'cluster.secret.file': stringConfig({
    default: '',
    importance: 'high',
    documentation: 'A file with the secret that all nodes share. It is required unless all nodes run on this machine.',
  }),
  'lost.directory': stringConfig({
    default: '',
    documentation:
      "The id, from the startup error, of a lost data directory that this node's empty one replaces. Commas " +
      'separate several ids, so that all nodes can use one value.',
  }),
  shards: stringConfig({
    default: '1',
    importance: 'high',
    documentation: 'The number of nodes that run on this machine under one supervisor, or auto for one per core.',
  }),
  'port.base': intConfig({
    default: 0,
    min: 0,
    max: 65_000,
    documentation:
      "The Kafka port, unless listeners is set. HTTP uses the port after the last shard's, unless http is set. " +
      'With 0, they are 9092 and 6092.',
  }),
  'logging.level': enumConfig({
    default: 'info',
    values: ['debug', 'info', 'warn', 'error'],
    documentation: 'The minimum level of messages that are logged.',
  }),
  'logging.format': enumConfig({ default: 'text', values: ['text', 'json'], documentation: 'The log format.' }),
} satisfies ConfigTable

const flags: Readonly<Record<string, SettingFlag>> = {
  'node.id': singleFlag('--node-id', '<id>', 'id of this node; with --join, the cluster assigns one'),
  'log.dirs': singleFlag('--data-dir', '<path>', 'directory that holds all data of the node'),
  listeners: many(
    '--kafka',
    '<[name://]host:port>',
    'listener for Kafka clients; repeat with different names for several',
  ),
  'advertised.listeners': many(
    '--advertised-kafka',
    '<[name://]host[:port]>',
    'advertised address of a listener, by listener name',
  ),
  http: singleFlag(
    '--http',
    '<host:port>',
    `address of the HTTP API (health checks, "chronik cluster" commands), or ${HTTP_DISABLED_VALUE}`,
  ),
  raft: singleFlag('--raft', '<host:port>', 'address on which this node listens for the other nodes (Raft)'),
  'advertised.raft': singleFlag('--advertised-raft', '<host:port>', 'address at which the other nodes reach this node'),
  peers: singleFlag('--peers', '<id@host:port,...>', 'the nodes that found a new cluster, including this one'),
  join: singleFlag('--join', '<host:port,...>', 'join a running cluster through the Raft address of any member'),
  'cluster.secret.file': singleFlag(
    '--cluster-secret-file',
    '<path>',
    'file with the secret that all nodes of the cluster share',
  ),
  'first.user.file': singleFlag(
    '--first-user-file',
    '<path>',
    'file with name:password of the first SASL user; ignored once a user has been created',
  ),
  'lost.directory': singleFlag(
    '--lost-directory',
    '<id>',
    "replace a permanently lost data directory with this node's empty one; takes the directory id from the node's error message",
  ),
  shards: singleFlag(
    '--shards',
    '<count|auto>',
    'run this many nodes on consecutive ports, to use several cores; auto: one per core',
  ),
  'broker.rack': singleFlag('--rack', '<name>', 'rack (failure domain) of this node'),
  'port.base': singleFlag('--port-base', '<port>', 'use this port for Kafka and the next port for HTTP'),
  'logging.level': singleFlag('--log-level', '<level>', 'minimum log level'),
  'logging.format': singleFlag('--log-format', '<format>', 'text or json'),
}

export const settings: readonly Setting[] = Object.entries({ ...processSettings, ...allBrokerConfigs }).map(
  ([key, definition]) => {
    const flag = flags[key]
    return { key, definition, flag, environment: envVarNameOfSetting(flag?.name.slice(2) ?? key) }
  },
)

export const settingByKey: ReadonlyMap<string, Setting> = new Map(settings.map((setting) => [setting.key, setting]))

/** Looks up a setting by key, including per-listener keys such as `listener.name.lan.ssl.client.auth`. */
export function findSetting(key: string): Setting | undefined {
  const ofListener = parseListenerConfigName(key)
  if (ofListener === undefined) return settingByKey.get(key)
  const common = settingByKey.get(ofListener.config)
  return common && { ...common, key, flag: undefined, environment: envVarNameOfSetting(key) }
}

const MECHANISM_ENDING = /^(.+)_(plain|scram_sha_256|scram_sha_512|oauthbearer|gssapi)$/

/** Like `findSetting`, but by environment variable. A listener name in a variable cannot contain dots or hyphens. */
export function findSettingByEnvVar(name: string): Setting | undefined {
  const own = settingByEnvVar.get(name)
  if (own !== undefined || !name.startsWith(LISTENER_ENVIRONMENT)) return own
  const rest = name.slice(LISTENER_ENVIRONMENT.length)
  for (const { key, environment } of settings) {
    const ending = environment.slice(ENV_VAR_PREFIX.length - 1)
    if (!rest.endsWith(ending)) continue
    const scope = rest.slice(0, -ending.length).toLowerCase()
    const [, listener, mechanism = ''] = MECHANISM_ENDING.exec(scope) ?? []
    const found =
      (listener && findSetting(`listener.name.${listener}.${mechanism.replaceAll('_', '-')}.${key}`)) ||
      (scope && findSetting(`listener.name.${scope}.${key}`))
    if (found) return found
  }
  return undefined
}

export const settingByEnvVar: ReadonlyMap<string, Setting> = new Map(
  settings.map((setting) => [setting.environment, setting]),
)

export const ENV_VAR_PREFIX = 'CHRONIK_'
const LISTENER_ENVIRONMENT = 'CHRONIK_LISTENER_NAME_'
/** The environment variable that holds the config file's path. */
export const CONFIG_FILE_ENV_VAR = 'CHRONIK_CONFIG'
/** The environment variable that makes a node read the KAFKA_ variables of Kafka's container images. */
export const KAFKA_ENV_SWITCH = 'CHRONIK_KAFKA_ENV'

/** The HTTP address of a node that is given none. The development image sets it. */
export const DEFAULT_HTTP_ENV_VAR = 'CHRONIK_DEFAULT_HTTP'

/** The data directory of a node that is given none, whatever its working directory. The production image sets it. */
export const DEFAULT_DATA_DIR_ENV_VAR = 'CHRONIK_DEFAULT_DATA_DIR'

/**
 * The files that a node applies at startup like `chronik apply`, and the `--allow` values for them. Both are separated
 * by commas.
 */
export const APPLY_ENV_VAR = 'CHRONIK_APPLY'
export const APPLY_ALLOW_ENV_VAR = 'CHRONIK_APPLY_ALLOW'

/** Maps `log.retention.ms` to CHRONIK_LOG_RETENTION_MS, and `chronik.tail.cache.bytes` to CHRONIK_TAIL_CACHE_BYTES. */
export function envVarNameOfSetting(key: string): string {
  const words = key.replace(/^chronik\./, '').replaceAll(/[.-]/g, '_')
  return `CHRONIK_${words.toUpperCase()}`
}

function singleFlag(name: string, value: string, help: string): SettingFlag {
  return { name, value, help, repeatable: false }
}

function many(name: string, value: string, help: string): SettingFlag {
  return { name, value, help, repeatable: true }
}
