// One script's requests to one broker, and the responses in a form that can be compared with another broker's.

import { sleep } from '#commands/testbed/processes/process.ts'
import { BrokerConnection } from '#clients/client/connection.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import type { Api } from '#foundation/protocol/message.ts'
import { buildBatch, type BatchOptions } from '#foundation/records/build.ts'
import { dataRecordsIn } from '#foundation/records/read.ts'
import { CONNECTION_DEFAULTS } from '#clients/client/connection-options.ts'

/** The fields of a response by their paths, such as `topics.0.errorCode`. */
export type FlattenedResponse = Map<string, string>
export type BrokerRequestScript = (conversation: ScriptedBrokerSession) => Promise<void>

export interface Topic {
  readonly name: string
  readonly topicId: string
}

export const UNKNOWN_TOPIC: Topic = { name: 'unknown', topicId: 'AAAAAAAAAAAAAAAAAAAAQg' }
export const GROUP_RESOURCE_TYPE = 32

/** How long a script waits for a broker's background work. */
export const SETTLE_MS = 20_000
const ERROR_CODE = /[eE]rrorCode$/
/** Errors that depend on timing. The request is repeated. */
const TRANSIENT =
  /^(COORDINATOR_(LOAD_IN_PROGRESS|NOT_AVAILABLE)|NOT_COORDINATOR|CONCURRENT_TRANSACTIONS|NOT_LEADER_OR_FOLLOWER|NOT_ENOUGH_REPLICAS)$/
/** Fields whose wording is not compared. */
const FREE_TEXT = /^(.*[eE]rrorMessage|statusDetail|documentation)$/
/** Tagged fields that only Chronik sends. */
const CHRONIK_ONLY = /^(inFlight|redelivered|deadLetter(ed|Topic)|archived|retrying|\w+edBelow|failureDigest|logEnd)$/
/** Timestamp fields. The comparison checks only whether they are set, not their values. */
const TIMES = /^(transactionStartTimeMs|lastTimestamp)$/
/** Epoch fields whose values differ from Kafka's, because Chronik uses Raft terms, which start higher. */
const TERMS = /^(leaderEpoch|coordinatorEpoch)$/

export class ScriptedBrokerSession {
  /** The recorded responses, keyed by step label. */
  readonly responses = new Map<string, FlattenedResponse>()
  /** The script's name, which is also its group id or transactional id, and the prefix of its topics. */
  readonly id: string
  readonly #port: number
  /** Stable aliases for broker-generated ids, so that responses can be compared. */
  readonly #aliases = new Map<unknown, string>()
  readonly #connections = new Map<string, BrokerConnection>()
  #producers = 0
  #createdTopics = 0

  constructor(id: string, port: number) {
    this.id = id
    this.#port = port
  }

  /**
   * Sends the request and records its response, unless the label is empty. The request is repeated until `until` holds, to wait for
   * background work; if it never holds, the last response is recorded.
   */
  async ask<Input, Response>(
    label: string,
    api: Api<unknown, Input, Response>,
    body: NoInfer<Input>,
    options: { version?: number; connection?: string; until?: (response: Response) => boolean } = {},
  ): Promise<Response> {
    const { version = api.maxVersion, until = () => true } = options
    const connection = await this.#connection(options.connection ?? 'main')
    if (connection.versionOf(api, version) !== version)
      throw new Error(`${label}: the broker does not offer ${api.name} v${version}`)
    if (this.responses.has(label)) throw new Error(`two steps are labelled "${label}"`)
    const endMs = Date.now() + SETTLE_MS
    for (;;) {
      const response = await connection.request(api, () => body, { versionMax: version })
      const fields: FlattenedResponse = new Map()
      this.#flatten(response, [], fields)
      const isTransient = [...fields.values()].some((value) => TRANSIENT.test(value))
      if ((!isTransient && until(response)) || Date.now() > endMs) {
        if (label !== '') this.responses.set(label, fields)
        return response
      }
      await sleep(100)
    }
  }

  /** Records a part of a response, or a summary of several, where the rest depends on timing. */
  record(label: string, summary: object): void {
    if (this.responses.has(label)) throw new Error(`two steps are labelled "${label}"`)
    const fields: FlattenedResponse = new Map()
    this.#flatten(summary, [], fields)
    this.responses.set(label, fields)
  }

  alias(value: string, name: string): void {
    this.#aliases.set(value, name)
  }

  async createTopic(suffix: string, numPartitions: number, configs = {}): Promise<Topic> {
    const topic = await this.#createTopic(`${this.id}-${suffix}`, numPartitions, configs)
    // Kafka tells its group coordinator of a topic only after it serves the topic, but before it applies the next change.
    await this.#createTopic(`after-${this.id}-${this.#createdTopics++}`, 1, {})
    return topic
  }

  async #createTopic(name: string, numPartitions: number, configs: Record<string, string>): Promise<Topic> {
    const entries = Object.entries(configs).map(([key, value]) => ({ name: key, value }))
    const { topics } = await this.ask('', APIS.CreateTopics, {
      topics: [{ name, numPartitions, replicationFactor: 1, assignments: [], configs: entries }],
    })
    const { topicId, errorCode } = topics[0]!
    if (errorCode !== 0) throw new Error(`creating ${name}: ${errorName(errorCode)}`)
    this.alias(topicId, `id of ${name}`)
    const partitions = Array.from({ length: numPartitions }, (_, partitionIndex) => ({ partitionIndex, timestamp: -1 }))
    await this.ask(
      '',
      APIS.ListOffsets,
      { replicaId: -1, isolationLevel: 0, topics: [{ name, partitions }], timeoutMs: SETTLE_MS },
      { until: (listed) => listed.topics[0]!.partitions.every((one) => one.errorCode === 0) },
    )
    return { name, topicId }
  }

  /** Writes one batch of `count` records. */
  produce(
    label: string,
    { name }: Topic,
    count: number,
    options: BatchOptions & { index?: number; version?: number; transactionalId?: string | null } = {},
  ) {
    const { index = 0, version = 12, transactionalId = null } = options
    const record = { key: null, value: Buffer.from('value'), timestampMs: Date.now() }
    const records = buildBatch(Array(count).fill(record), options)
    const topicData = [{ name, partitionData: [{ index, records }] }]
    const request = { transactionalId, acks: -1, timeoutMs: SETTLE_MS, topicData }
    return this.ask(label, APIS.Produce, request, { version })
  }

  /** Sets group configs, and waits until the broker has applied them. */
  async configureGroup(configs: Readonly<Record<string, string>>): Promise<void> {
    const resource = { resourceType: GROUP_RESOURCE_TYPE, resourceName: this.id }
    const changes = Object.entries(configs).map(([name, value]) => ({ name, value, configOperation: 0 }))
    await this.ask(`configure ${Object.keys(configs).join()}`, APIS.IncrementalAlterConfigs, {
      resources: [{ ...resource, configs: changes }],
      validateOnly: false,
    })
    await this.ask(
      '',
      APIS.DescribeConfigs,
      { resources: [{ ...resource, configurationKeys: Object.keys(configs) }] },
      { until: ({ results }) => results[0]!.configs.every(({ name, value }) => configs[name] === value) },
    )
  }

  disconnect(name: string): void {
    this.#connections.get(name)?.close()
    this.#connections.delete(name)
  }

  close(): void {
    for (const name of this.#connections.keys()) this.disconnect(name)
  }

  async #connection(name: string): Promise<BrokerConnection> {
    const address = { host: '127.0.0.1', port: this.#port }
    const connection =
      this.#connections.get(name) ?? (await BrokerConnection.open(nodeEnv(), address, CONNECTION_DEFAULTS))
    this.#connections.set(name, connection)
    return connection
  }

  /** Flattens a response into `fields`, keyed by path. Arrays are sorted, because the protocol does not define their order. */
  #flatten(value: unknown, path: readonly string[], fields: FlattenedResponse): void {
    const key = path.at(-1) ?? ''
    if (FREE_TEXT.test(key) || CHRONIK_ONLY.test(key)) return
    if (typeof value !== 'object' || value === null || value instanceof Uint8Array) {
      fields.set(path.join('.'), this.#text(key, value))
    } else if (!Array.isArray(value)) {
      for (const [name, one] of Object.entries(value)) this.#flatten(one, [...path, name], fields)
    } else if (value.every((one) => typeof one !== 'object')) {
      fields.set(path.join('.'), `[${value.map(String).toSorted().join()}]`)
    } else {
      const items = value.map((one) => {
        const item: FlattenedResponse = new Map()
        this.#flatten(one, [], item)
        return item
      })
      const rank = (item: FlattenedResponse): string =>
        [...item].flatMap(([name, text]) => (ERROR_CODE.test(name) ? [] : [text])).join()
      items.sort((a, b) => rank(a).localeCompare(rank(b), 'en', { numeric: true }))
      fields.set(path.join('.'), `${items.length} items`)
      for (const [index, item] of items.entries())
        for (const [name, text] of item) fields.set([...path, index, name].join('.'), text)
    }
  }

  #text(key: string, value: unknown): string {
    if (value instanceof Uint8Array) {
      if (key !== 'records') return Buffer.from(value).toString('hex')
      return `offsets [${Array.from(dataRecordsIn(value), ({ offset }) => offset).join()}]`
    }
    if (typeof value === 'number' && ERROR_CODE.test(key)) return errorName(value)
    if (typeof value === 'number' && value >= 0) {
      if (TIMES.test(key) || TERMS.test(key)) return 'set'
      if (key !== 'producerId') return String(value)
      if (!this.#aliases.has(value)) this.#aliases.set(value, `producer ${++this.#producers}`)
    }
    return this.#aliases.get(value) ?? String(value)
  }
}

/** One line for each field that differs. Where an array or struct differs in shape, its contents are not compared. */
export function diffResponses(kafka: ScriptedBrokerSession, chronik: ScriptedBrokerSession): string[] {
  return [...kafka.responses].flatMap(([label, expected]) => {
    const actual = chronik.responses.get(label) ?? new Map<string, string>()
    const lines: string[] = []
    const differing: string[] = []
    const paths = [...new Set([...expected.keys(), ...actual.keys()])]
    for (const path of paths.toSorted()) {
      const [theirs, ours] = [expected.get(path) ?? 'present', actual.get(path) ?? 'present']
      if (theirs === ours || differing.some((parent) => path.startsWith(`${parent}.`))) continue
      differing.push(path)
      lines.push(`${label}: ${path} is ${ours}, in Kafka ${theirs}`)
    }
    return lines
  })
}
