// Checks the options of a Queue and of a Worker, and fills in their defaults. Throws TypeError. No message repeats a
// secret.

import {
  configArgument,
  integerArgument,
  objectArgument,
  optionalIntegerArgument,
  refuseArgument,
} from '#foundation/base/arguments.ts'
import { SHARE_ORDERING_CONFIG } from '#foundation/base/config/topic/ordering-configs.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import { QUEUE_RESULTS_CONFIG } from '#foundation/base/features/job-events.ts'
import { parseAddresses } from '#foundation/base/parse-options.ts'
import type { RateLimit } from '#foundation/base/features/queue-limits.ts'
import {
  JOB_ATTEMPTS_MAX,
  JOB_BACKOFF_MS_MAX,
  JOB_PRIORITY_MAX,
  JOB_TIMEOUT_MS_MAX,
  type JobBackoff,
} from '#foundation/base/features/queue-terms.ts'
import { topicNameProblem } from '#foundation/base/topic-names.ts'
import type { BootstrapOptions } from '#clients/client/cluster.ts'
import { KERBEROS_SERVICE_DEFAULT, KerberosLogin } from '#clients/client/kerberos-login.ts'
import { type ClientLogin, LOGIN_MECHANISMS } from '#clients/client/login.ts'
import { certificatesIn } from '#foundation/env/certificates.ts'
import type { NetAddress } from '#foundation/env/network.ts'
import { nodeGssClient } from '#foundation/env/node/gssapi/client-process.ts'
import type { ConnectTls } from '#foundation/env/tls.ts'
import { limiterArgument } from './limits.ts'
import type { JobDeserializer, JobEncoding, JobLookupOptions, JobSerializer } from './types.ts'

export interface CommonQueueSettings {
  readonly topic: string
  readonly connection: Pick<BootstrapOptions, 'bootstrap' | 'clientId' | 'requestTimeoutMs' | 'tls' | 'login'>
  readonly encoding: JobEncoding
  readonly isEncodingGiven: boolean
  readonly serializer: JobSerializer | undefined
  readonly deserializer: JobDeserializer | undefined
  /** It includes the configs that the options `ordering` and `results` stand for. */
  readonly topicConfig: Readonly<Record<string, string>>
}

export interface QueueSettings extends CommonQueueSettings {
  readonly bufferBytes: number
  readonly group: string
  readonly isGroupGiven: boolean
  /** The defaults for jobs that don't set these options. */
  readonly defaults: AttemptSettings & { readonly group: string }
}

export interface AttemptSettings {
  readonly attempts?: number | undefined
  readonly backoff?: JobBackoff | undefined
  readonly timeoutMs?: number | undefined
  readonly priority?: number | undefined
}

/** An undefined field was not given, so that the group keeps its own value. */
export interface WorkerSettings extends CommonQueueSettings {
  readonly group: string
  readonly concurrency: number
  readonly limiter: RateLimit | undefined
  readonly attempts: number | undefined
  /** A number doubles up to the maximum of the group or the queue. */
  readonly backoff: number | JobBackoff | undefined
  readonly jobTimeoutMs: number | undefined
  readonly deadLetterTopic: string | false | null | undefined
}

const COMMON = [
  'bootstrap',
  'tls',
  'sasl',
  'clientId',
  'encoding',
  'serializer',
  'deserializer',
  'timeout',
  'topicConfig',
  'ordering',
  'results',
]
const REPLACEMENTS: ReadonlyMap<string, string> = new Map([
  ['connection', "use bootstrap, such as 'localhost:9092'"],
  ['brokers', 'use bootstrap'],
  ['compatibility', 'use BullMQ itself, with the backend chronik/bullmq'],
  ['ssl', 'use tls'],
  ['attempts', 'it is an option of add, of defaultJobOptions and of Worker'],
  ['backoff', 'it is an option of add, of defaultJobOptions and of Worker'],
  ['removeOnComplete', "the retention.ms of the queue's topic deletes finished jobs"],
  ['removeOnFail', 'failed jobs are in the dead-letter topic, which has its own retention.ms'],
  ['lockDuration', "set the group's share.record.lock.duration.ms"],
  ['priority', 'it is an option of add and of defaultJobOptions'],
  ['limiter', 'it is an option of Worker; a Queue has setGlobalRateLimit'],
  ['cron', 'use pattern'],
  ['schema', 'give a serializer, such as one of @confluentinc/schemaregistry'],
  ['debounce', 'use deduplication'],
])
const ENCODINGS: readonly JobEncoding[] = ['json', 'text', 'bytes']
const TIMEOUT_MS = 30_000
const BUFFER_BYTES = 128 * 1024 * 1024
const DAY_MS = 24 * 60 * 60 * 1000
export const ATTEMPT_OPTIONS = ['attempts', 'backoff', 'timeout', 'priority']

export function queueSettingsOf(name: unknown, options: unknown): QueueSettings {
  const fields = optionsArgument('the options of Queue', options, [
    ...COMMON,
    'bufferBytes',
    'defaultJobOptions',
    'group',
  ])
  const defaults = attemptSettingsOf(optionsArgument('defaultJobOptions', fields['defaultJobOptions'], ATTEMPT_OPTIONS))
  const bufferBytes = optionalIntegerArgument('bufferBytes', fields['bufferBytes'], 1, Number.MAX_SAFE_INTEGER)
  const common = commonSettingsOf(name, fields)
  const group = fields['group'] === undefined ? common.topic : textArgument('group', fields['group'])
  return {
    ...common,
    group,
    isGroupGiven: fields['group'] !== undefined,
    bufferBytes: bufferBytes ?? BUFFER_BYTES,
    defaults: { ...defaults, group },
  }
}

export function queueEventsSettingsOf(
  name: unknown,
  options: unknown,
): CommonQueueSettings & { readonly group: string } {
  const fields = optionsArgument('the options of QueueEvents', options, [...COMMON, 'group'])
  const common = commonSettingsOf(name, fields)
  return { ...common, group: textArgument('group', fields['group'] ?? common.topic) }
}

export function attemptSettingsOf({ attempts, backoff, timeout, priority }: Record<string, unknown>): AttemptSettings {
  return {
    attempts: optionalIntegerArgument('attempts', attempts, 1, JOB_ATTEMPTS_MAX),
    backoff: backoffOf(backoff),
    timeoutMs: optionalIntegerArgument('timeout', timeout, 1, JOB_TIMEOUT_MS_MAX),
    priority: optionalIntegerArgument('priority', priority, 0, JOB_PRIORITY_MAX),
  }
}

function backoffOf(value: unknown): JobBackoff | undefined {
  if (value === undefined) return undefined
  if (typeof value !== 'object')
    return { type: 'fixed', delayMs: integerArgument('backoff', value, 0, JOB_BACKOFF_MS_MAX), jitter: 0 }
  const { type, delay, jitter = 0 } = objectArgument('backoff', value, ['type', 'delay', 'jitter'])
  if (type !== 'fixed' && type !== 'exponential') refuseArgument('backoff.type', type, 'fixed or exponential')
  if (typeof jitter !== 'number' || !(jitter >= 0 && jitter <= 1))
    refuseArgument('backoff.jitter', jitter, 'a number from 0 to 1')
  return { type, delayMs: integerArgument('backoff.delay', delay, 0, JOB_BACKOFF_MS_MAX), jitter }
}

export function workerSettingsOf(name: unknown, options: unknown): WorkerSettings {
  const known = [...COMMON, 'group', 'concurrency', 'limiter', 'attempts', 'backoff', 'jobTimeout', 'deadLetterTopic']
  const fields = optionsArgument('the options of Worker', options, known)
  const common = commonSettingsOf(name, fields)
  const { group = common.topic, deadLetterTopic: letters, attempts, backoff } = fields
  if (letters === common.topic) throw new TypeError("deadLetterTopic must not be the queue's own topic")
  return {
    ...common,
    group: textArgument('group', group),
    concurrency: optionalIntegerArgument('concurrency', fields['concurrency'], 1) ?? 1,
    limiter: limiterArgument(fields['limiter']),
    attempts: optionalIntegerArgument('attempts', attempts, 1, JOB_ATTEMPTS_MAX),
    backoff: typeof backoff === 'number' ? integerArgument('backoff', backoff, 0, DAY_MS) : backoffOf(backoff),
    jobTimeoutMs: optionalIntegerArgument('jobTimeout', fields['jobTimeout'], 1, JOB_TIMEOUT_MS_MAX),
    deadLetterTopic:
      letters === undefined || letters === false || letters === null
        ? letters
        : topicArgument('deadLetterTopic', letters),
  }
}

/** A string that UTF-8 can carry. */
export function textArgument(name: string, value: unknown, { mayBeEmpty = false } = {}): string {
  if (typeof value !== 'string' || (value === '' && !mayBeEmpty)) {
    return refuseArgument(name, value, mayBeEmpty ? 'a string' : 'a string that is not empty')
  }
  return value.isWellFormed() ? value : refuseArgument(name, value, 'a string without lone surrogates')
}

function topicArgument(name: string, value: unknown): string {
  const topic = textArgument(name, value)
  if (topicNameProblem(topic) === undefined) return topic
  return refuseArgument(name, value, "a topic's name, with at most 249 ASCII letters, digits, '.', '_' and '-'")
}

/** Like `objectArgument`, but it names the replacement of an option of BullMQ or KafkaJS. */
export function optionsArgument(name: string, value: unknown, known: readonly string[]): Record<string, unknown> {
  const foreign = Object.keys(objectArgument(name, value)).find((key) => !known.includes(key) && REPLACEMENTS.has(key))
  if (foreign === undefined) return objectArgument(name, value, known)
  throw new TypeError(`unknown property "${foreign}" in ${name}; ${REPLACEMENTS.get(foreign)}`)
}

export function commonSettingsOf(
  name: unknown,
  fields: Record<string, unknown>,
  noun = "the queue's name",
): CommonQueueSettings {
  const { encoding = 'json', clientId = 'chronik-queue', ordering, results = false } = fields
  if (typeof results !== 'boolean') refuseArgument('results', results, 'true or false')
  if (ordering !== undefined && ordering !== 'key') refuseArgument('ordering', ordering, "'key'")
  const topicConfig = configArgument('topicConfig', fields['topicConfig'])
  if (ordering === 'key' && (topicConfig[SHARE_ORDERING_CONFIG] ?? 'key') !== 'key')
    throw new TypeError(`ordering contradicts ${SHARE_ORDERING_CONFIG} in topicConfig; leave one of them out`)
  if (results && (topicConfig[QUEUE_RESULTS_CONFIG] ?? 'true') !== 'true')
    throw new TypeError(`results contradicts ${QUEUE_RESULTS_CONFIG} in topicConfig; leave one of them out`)
  return {
    topic: topicArgument(noun, name),
    connection: {
      bootstrap: bootstrapOf(fields['bootstrap']),
      clientId: textArgument('clientId', clientId),
      requestTimeoutMs: optionalIntegerArgument('timeout', fields['timeout'], 1) ?? TIMEOUT_MS,
      tls: tlsOf(fields['tls']),
      login: loginOf(fields['sasl']),
    },
    encoding:
      ENCODINGS.find((known) => known === encoding) ?? refuseArgument('encoding', encoding, 'json, text or bytes'),
    isEncodingGiven: fields['encoding'] !== undefined,
    serializer: withMethod<JobSerializer>('serializer', fields['serializer'], 'serialize'),
    deserializer: withMethod<JobDeserializer>('deserializer', fields['deserializer'], 'deserialize'),
    topicConfig: {
      ...topicConfig,
      ...(ordering === 'key' && { [SHARE_ORDERING_CONFIG]: 'key' }),
      ...(results && { [QUEUE_RESULTS_CONFIG]: 'true' }),
    },
  }
}

/** The message leaves the value out, because it may hold a registry's credentials. */
export function withMethod<T>(name: string, value: unknown, method: keyof T & string): T | undefined {
  if (value === undefined || typeof (value as T | null)?.[method] === 'function') return value as T | undefined
  throw new TypeError(`${name} must be an object with the method ${method}(topic, value, headers)`)
}

function bootstrapOf(value: unknown): NetAddress[] {
  const parts = [value].flat()
  if (parts.length === 0 || !parts.every((part) => typeof part === 'string')) {
    refuseArgument('bootstrap', value, "a broker's address, such as 'localhost:9092', or an array of them")
  }
  try {
    return parseAddresses(parts.join(), 'bootstrap')
  } catch (error) {
    throw new TypeError(messageOfError(error))
  }
}

function tlsOf(value: unknown): ConnectTls | undefined {
  if (value === undefined || value === false) return undefined
  if (value === true) return {}
  const { ca, cert, key, servername } = secretObjectOf('tls', value, ['ca', 'cert', 'key', 'servername'])
  if ((cert === undefined) !== (key === undefined)) throw new TypeError('tls.cert and tls.key must be given together')
  return {
    ...(ca === undefined ? {} : { authorities: pemOf('ca', ca) }),
    ...(cert === undefined ? {} : { identity: { certificates: pemOf('cert', cert), key: pemOf('key', key) } }),
    ...(servername === undefined ? {} : { serverName: textArgument('tls.servername', servername) }),
  }
}

function pemOf(name: 'ca' | 'cert' | 'key', value: unknown): Uint8Array {
  const bytes = Buffer.from(typeof value === 'string' || ArrayBuffer.isView(value) ? (value as Uint8Array) : [])
  const isPem = name === 'key' ? bytes.includes('PRIVATE KEY-----') : certificatesIn(bytes).length > 0
  if (!isPem) throw new TypeError(`tls.${name} must be the contents of a PEM file, as a string or a Buffer`)
  if (name === 'key' && bytes.includes('ENCRYPTED')) throw new TypeError('tls.key must not be encrypted')
  return bytes
}

function loginOf(value: unknown): ClientLogin | undefined {
  if (value === undefined) return undefined
  if (/^gssapi$/i.test(String((value as { readonly mechanism?: unknown } | null)?.mechanism)))
    return kerberosLoginOf(value)
  const fields = secretObjectOf('sasl', value, ['mechanism', 'username', 'password', 'token'])
  const { username, password, token } = fields
  const name = textArgument('sasl.mechanism', fields['mechanism']).toUpperCase()
  if (name === 'OAUTHBEARER') {
    if (typeof token !== 'function') throw new TypeError('sasl.token must be a function that returns the token')
    return { mechanism: name, token: async () => String(await token()), extensions: [] }
  }
  const mechanism = LOGIN_MECHANISMS.find((known) => known === name)
  if (mechanism === undefined)
    refuseArgument('sasl.mechanism', name, `GSSAPI, ${LOGIN_MECHANISMS.join(', ')} or OAUTHBEARER`)
  if (typeof password !== 'string' || password === '')
    throw new TypeError('sasl.password must be a string that is not empty')
  return { mechanism, user: textArgument('sasl.username', username), password }
}

function kerberosLoginOf(value: unknown): KerberosLogin {
  const fields = secretObjectOf('sasl', value, ['mechanism', 'principal', 'keytab', 'ticketCache', 'serviceName'])
  const text = (name: string): string => (fields[name] === undefined ? '' : textArgument(`sasl.${name}`, fields[name]))
  const [principal, keytab, ticketCache] = [text('principal'), text('keytab'), text('ticketCache')]
  if (keytab !== '' && principal === '') throw new TypeError('sasl.keytab needs sasl.principal')
  const identity = { principal, keytab, ticketCache, usesTicketCache: keytab === '' || ticketCache !== '' }
  return new KerberosLogin(nodeGssClient(''), identity, text('serviceName') || KERBEROS_SERVICE_DEFAULT)
}

function secretObjectOf(name: string, value: unknown, known: readonly string[]): Record<string, unknown> {
  if (Object.prototype.toString.call(value) === '[object Object]') return objectArgument(name, value, known)
  throw new TypeError(`${name} must be an object with the properties ${known.join(', ')}`)
}

/** The option `by` of a lookup. A callback of `map` gets an index or an array instead of options. Throws TypeError. */
export function jobIdKindArgument(options: JobLookupOptions | undefined): JobLookupOptions['by'] {
  const by: unknown = typeof options === 'object' ? options?.by : undefined
  return by === undefined || by === 'id' || by === 'position' ? by : refuseArgument('by', by, "'id' or 'position'")
}
