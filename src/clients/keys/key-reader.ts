// Looks up keys for a program: checks its arguments, decodes the value, and reports every failure with a stable code.

import { types } from 'node:util'
import { objectArgument, optionalIntegerArgument, refuseArgument } from '#foundation/base/arguments.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import type { ClientEnv } from '#clients/client/client-env.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { KEY_LOOKUP_TIMEOUT_MS, type KeyRecord, lookUpKey } from '#clients/client/key-lookup.ts'
import { toQueueError, withSecurityHint } from '#clients/queue/errors.ts'
import { decodeJobData, utf8TextOf } from '#clients/queue/job-data.ts'
import { type CommonQueueSettings, commonSettingsOf, withMethod } from '#clients/queue/options.ts'
import { deserializeJobData } from '#clients/queue/serializers.ts'
import type { JobSerializer } from '#clients/queue/types.ts'
import type { KeyGetOptions, KeyReaderErrorCode, KeyReaderOptions, LatestKeyRecord } from './types.ts'

const OPTIONS = [
  'bootstrap',
  'tls',
  'sasl',
  'clientId',
  'timeout',
  'encoding',
  'deserializer',
  'keySerializer',
  'partitioner',
]

export class KeyReaderError extends Error {
  override readonly name = 'KeyReaderError'
  readonly code: KeyReaderErrorCode
  constructor(code: KeyReaderErrorCode, message: string, options?: { readonly cause?: unknown }) {
    super(message, options)
    this.code = code
  }
}

export class TopicKeyReader<Value = unknown> {
  readonly #settings: CommonQueueSettings
  readonly #keySerializer: JobSerializer | undefined
  readonly #partitioner: 'murmur2' | undefined
  readonly #cluster: Cluster

  /** Throws TypeError. */
  constructor(env: ClientEnv, topic: string, options: KeyReaderOptions) {
    const fields = objectArgument('the options of KeyReader', options, OPTIONS)
    const { clientId = 'chronik-keys', timeout = KEY_LOOKUP_TIMEOUT_MS, partitioner } = fields
    if (partitioner !== undefined && partitioner !== 'murmur2') refuseArgument('partitioner', partitioner, "'murmur2'")
    this.#settings = commonSettingsOf(topic, { ...fields, clientId, timeout }, 'the topic')
    this.#keySerializer = withMethod<JobSerializer>('keySerializer', fields['keySerializer'], 'serialize')
    this.#partitioner = partitioner
    this.#cluster = new Cluster(env, this.#settings.connection)
  }

  /**
   * Resolves to the key's latest committed record, or to undefined if it has none or was deleted. Without a
   * `keySerializer`, the key is a string or bytes. Rejects with KeyReaderError, TypeError, or a serializer's own error.
   */
  async get(key: unknown, options?: KeyGetOptions): Promise<LatestKeyRecord<Value> | undefined> {
    const { partition, stale = false } = objectArgument('the options of get', options ?? {}, ['partition', 'stale'])
    if (typeof stale !== 'boolean') refuseArgument('stale', stale, 'true or false')
    const { topic, connection } = this.#settings
    const query = {
      topic,
      partition: optionalIntegerArgument('partition', partition) ?? this.#partitioner,
      key: keyBytesOf(this.#keySerializer === undefined ? key : await this.#keySerializer.serialize(topic, key, {})),
      allowsStale: stale,
      timeoutMs: connection.requestTimeoutMs,
    }
    const record = await lookUpKey(this.#cluster, query).catch((error: unknown) => {
      throw this.#errorOf(error)
    })
    if (record === undefined || record.value === null) return undefined
    return {
      value: (await this.#valueOf(record)) as Value,
      partition: record.partition,
      offset: record.offset,
      timestamp: record.timestampMs,
      headers: record.headers.map((header) => ({
        key: utf8TextOf(header.key),
        value: header.value && Buffer.from(header.value),
      })),
    }
  }

  /** Closes the connections. Lookups that are under way reject. */
  async close(): Promise<void> {
    this.#cluster.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #valueOf(record: KeyRecord): unknown {
    const { topic, deserializer, encoding } = this.#settings
    if (deserializer !== undefined) return deserializeJobData(deserializer, topic, record)
    try {
      return decodeJobData(record.value, encoding)
    } catch (error) {
      const place = `the value at offset ${record.offset} of ${topic}-${record.partition}`
      const message = `${place} is not ${encoding === 'json' ? 'JSON' : 'UTF-8'}; give the KeyReader another encoding, or a deserializer`
      throw new KeyReaderError('undecodable', message, { cause: error })
    }
  }

  #errorOf(cause: unknown): KeyReaderError {
    const { topic, connection } = this.#settings
    if (cause instanceof KafkaError && cause.error === 'UNKNOWN_TOPIC_OR_PARTITION')
      return new KeyReaderError('refused', messageOfError(cause), { cause })
    const { code, message } = withSecurityHint(toQueueError(cause, `Read on topic ${topic}`), connection)
    const isShared = code === 'unauthorized' || code === 'unsupported' || code === 'unavailable' || code === 'closed'
    return new KeyReaderError(isShared ? code : 'refused', message, { cause })
  }
}

/** The result is a copy, because the lookup may be repeated after the caller has reused its memory. */
function keyBytesOf(key: unknown): Uint8Array {
  if (types.isUint8Array(key)) return new Uint8Array(key)
  if (typeof key === 'string' && key.isWellFormed()) return Buffer.from(key)
  return refuseArgument('the key', key, 'a well-formed string or a Uint8Array')
}
