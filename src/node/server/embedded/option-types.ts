// Checks the names and types of the options of `Chronik.start`, for JavaScript callers. `checkOptions` checks their
// values.

import { nearestName } from '#foundation/base/text/nearest.ts'
import type { ClusterOptions } from '../members/cluster-options.ts'
import { SCRAM_MECHANISMS } from '#foundation/security/sasl/scram-credential.ts'
import { SECURITY_PROTOCOLS } from '#foundation/security/security-protocol.ts'
import { type ChronikOptions, type ListenerOptions, OptionsError } from '../options.ts'

/** Throws OptionsError for a value of the wrong type, and adds a warning for each unknown property. */
type Check = (value: unknown, path: string, warnings: string[]) => void

const where =
  (wanted: string, holds: (value: unknown) => boolean): Check =>
  (value, path) => {
    // The value is left out, because it may be a password.
    if (!holds(value)) throw new OptionsError(`${path || 'options'}: give ${wanted}`)
  }

const text = where('a non-empty string', (value) => typeof value === 'string' && value !== '')
const anyText = where('a string', (value) => typeof value === 'string')
const number = where('a number', (value) => typeof value === 'number')
const boolean = where('true or false', (value) => typeof value === 'boolean')
const port = where('an integer from 0 to 65535', (value) => Number.isInteger(value) && Number(value) >>> 16 === 0)
const anyObject = where('an object', (value) => typeof value === 'object' && value !== null && !Array.isArray(value))
const plainObject = where('a plain object', (value) => Object.prototype.toString.call(value) === '[object Object]')
const oneOf = (...names: readonly string[]): Check =>
  where(names.join(' or '), (value) => names.includes(value as string))
const scalar = where('a string, number or boolean', (value) => ['string', 'number', 'boolean'].includes(typeof value))

const arrayOf =
  (check: Check): Check =>
  (value, path, warnings) => {
    where('an array', Array.isArray)(value, path, warnings)
    for (const [i, item] of (value as unknown[]).entries()) check(item, `${path}[${i}]`, warnings)
  }

const configs: Check = (value, path, warnings) => {
  plainObject(value, path, warnings)
  for (const [name, entry] of Object.entries(value as object)) scalar(entry, `${path} ${name}`, warnings)
}

const textConfigs: Check = (value, path, warnings) => {
  plainObject(value, path, warnings)
  for (const [name, entry] of Object.entries(value as object)) anyText(entry, `${path} ${name}`, warnings)
}

/** What to use in place of options that other embedded brokers have. */
const INSTEAD: ReadonlyMap<string, string> = new Map([
  ['port', 'give the port in listeners'],
  ['host', 'give the host in listeners'],
  ['topics', 'startCluster of chronik/testing creates topics'],
  ['nodes', 'startCluster of chronik/testing starts several nodes'],
])

function objectOf<T>(checks: Record<keyof T & string, Check>, required: readonly (keyof T)[] = []): Check {
  return (value, path, warnings) => {
    plainObject(value, path, warnings)
    const fields = value as Record<string, unknown>
    const pathOf = (name: string): string => (path === '' ? name : `${path}.${name}`)
    for (const [name, check] of Object.entries<Check>(checks)) {
      if (fields[name] !== undefined || required.includes(name as keyof T)) check(fields[name], pathOf(name), warnings)
    }
    for (const name of Object.keys(fields).filter((name) => !Object.hasOwn(checks, name))) {
      const near = nearestName(name, Object.keys(checks))
      const hint = INSTEAD.get(pathOf(name)) ?? (near && `did you mean ${near}?`)
      warnings.push(`the unknown option ${pathOf(name)} is ignored${hint === undefined ? '' : `; ${hint}`}`)
    }
  }
}

/** An entry of `peers` may also serve as an address. */
const address = objectOf({ nodeId: number, host: text, port, dualStack: boolean }, ['host', 'port'])

const listener = objectOf<ListenerOptions>(
  {
    name: text,
    securityProtocol: oneOf(...SECURITY_PROTOCOLS),
    host: anyText,
    port,
    dualStack: boolean,
    advertisedHost: text,
    advertisedPort: port,
    plainUsers: arrayOf(objectOf({ user: text, password: anyText }, ['user', 'password'])),
  },
  ['name', 'host', 'port'],
)

const cluster = objectOf<ClusterOptions>(
  {
    raft: address,
    advertisedRaft: address,
    peers: arrayOf(objectOf({ nodeId: number, host: text, port }, ['nodeId', 'host', 'port'])),
    join: arrayOf(address),
    secret: anyText,
    admitsOnlyOwnUser: boolean,
    lostDirectory: anyText,
    foundingDelayMs: number,
  },
  ['raft'],
)

const options = objectOf<ChronikOptions>({
  nodeId: number,
  dataDir: text,
  listeners: arrayOf(listener),
  cluster,
  rack: anyText,
  machine: anyText,
  shard: anyObject,
  http: address,
  httpApi: oneOf('loopback', 'all'),
  httpToken: anyText,
  httpEncryption: oneOf('offered', 'required'),
  httpMetrics: oneOf('auto', 'all', 'rights'),
  firstUser: objectOf({ name: anyText, password: anyText }, ['name', 'password']),
  initialUsers: arrayOf(
    objectOf({ name: text, password: anyText, mechanism: oneOf(...Object.keys(SCRAM_MECHANISMS)) }, [
      'name',
      'password',
    ]),
  ),
  initialTopics: arrayOf(
    objectOf({ name: text, partitions: number, replicationFactor: number, configs: textConfigs }, [
      'name',
      'partitions',
      'replicationFactor',
      'configs',
    ]),
  ),
  chaosReportsDir: text,
  config: configs,
  onReadiness: where('a function', (value) => typeof value === 'function'),
  env: anyObject,
  storage: anyObject,
  tiering: anyObject,
  levels: anyObject,
  authorizer: anyObject,
  observer: anyObject,
})

/** Throws OptionsError, and returns a warning for each unknown option. */
export function checkOptionTypes(value: unknown): string[] {
  const warnings: string[] = []
  options(value, '', warnings)
  return warnings
}
