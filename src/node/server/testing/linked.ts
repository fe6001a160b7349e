// Test support: two simulated clusters with a link between them, and dumps of their logs.

import { currentLinkProblems } from '#foundation/base/features/link-report.ts'
import { AbortedBatchFilter } from '#foundation/records/aborted-batch-filter.ts'
import { describeConfig } from '#clients/client/admin/configs.ts'
import { KafkaError, throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { BrokerConnection } from '#clients/client/connection.ts'
import { type Isolation, ISOLATION_CODES } from '#clients/client/consumer/consumer-options.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { commitOffsets, fetchCommitted, NON_MEMBER_COMMITTER } from '#clients/client/consumer/group-offsets.ts'
import { groupByLeader, findOffsets, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import type { Env } from '#foundation/env/env.ts'
import { RunningClusterLink } from '#side-processes/link/link-run.ts'
import { describeLinks, readLinkStates } from '#side-processes/link/link-state.ts'
import type { LinkedTopic, PromoteOptions, DestinationTopicSettings } from '#side-processes/link/link-types.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { AnyApi, RequestOf, ResponseOf } from '#foundation/protocol/message.ts'
import { fetch } from '#foundation/protocol/messages/fetch.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import * as header from '#foundation/records/batch-header.ts'
import { type BatchOptions, buildBatch } from '#foundation/records/build.ts'
import { type CommitStamp, stampAt } from '#foundation/records/markers.ts'
import { recordsOf } from '#foundation/records/read.ts'
import { SimCluster, type SimClusterOptions } from './sim-cluster.ts'
import { SMALL_INTERNAL_TOPICS } from './transaction-script.ts'

const TIMEOUT_MS = 20_000
/** Later versions of Fetch and Produce name topics by id. */
const BY_NAME = { versionMax: 12 }

/** Link options that replicate all topics and groups, and copy each topic's config overrides. */
export function linkOptions(env: Pick<Env, 'log'>, source: Cluster, destination: Cluster): PromoteOptions {
  return {
    source,
    destination,
    log: env.log,
    quietMs: 500,
    timeoutMs: 1_000,
    includesTopic: () => true,
    includesGroup: () => true,
    async planTopics(topics) {
      const plans = new Map<string, DestinationTopicSettings>()
      for (const { name } of topics) {
        const own = (await describeConfig(source, { type: 'topic', name })).filter(({ isDefault }) => !isDefault)
        plans.set(name, {
          replicationFactor: -1,
          configs: Object.fromEntries(own.map((config) => [config.name, config.value!])),
        })
      }
      return plans
    },
  }
}

export interface DumpedRecord {
  readonly offset: number
  readonly key: string | null
  /** `marker` for a control record. */
  readonly value: string | null
  /** The CRC of the record's batch. */
  readonly crc: number
  /** Present for a commit marker with a stamp. */
  readonly stamp?: CommitStamp
}

export interface LogDump {
  readonly start: number
  /** Under `read_committed`, the last stable offset. */
  readonly end: number
  readonly records: readonly DumpedRecord[]
}

const textOf = (bytes: Uint8Array | null): string | null => bytes && Buffer.from(bytes).toString().trimEnd()

async function leaderOf(client: Cluster, place: TopicPartition) {
  await client.refresh([place.topic])
  const [node] = (await groupByLeader(client, [place])).keys()
  return client.connectionTo(node!)
}

export function dumpLog(
  client: Cluster,
  { topic, partition }: TopicPartition,
  isolation: Isolation = 'read_uncommitted',
): Promise<LogDump> {
  const offsetAt = async (at: 'beginning' | 'end') =>
    (await findOffsets(client, [{ topic, partition, at }], TIMEOUT_MS, isolation))[0]!.offset
  return retryKafkaRequest(client, { timeoutMs: TIMEOUT_MS }, async () => {
    const leader = await leaderOf(client, { topic, partition })
    const [start, end] = [await offsetAt('beginning'), await offsetAt('end')]
    const records: DumpedRecord[] = []
    for (let next = start; next < end;) {
      const topics = [{ topic, partitions: [{ partition, fetchOffset: next, partitionMaxBytes: 1 << 20 }] }]
      const request = {
        maxWaitMs: 500,
        minBytes: 1,
        isolationLevel: ISOLATION_CODES[isolation],
        topics,
        forgottenTopicsData: [],
      }
      const fetched = (await leader.request(fetch, () => request, BY_NAME)).responses[0]?.partitions[0]
      // The log may be trimmed while it is read. This error is retriable, so the dump begins again at the new start.
      if (fetched?.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && (await offsetAt('beginning')) > next)
        throw new KafkaError(ErrorCode.OFFSET_NOT_AVAILABLE, `offset ${next} of ${topic}-${partition} was trimmed`)
      throwIfError(fetched?.errorCode ?? ErrorCode.NONE, `dump of ${topic}-${partition}`)
      const bytes = fetched?.records ?? new Uint8Array(0)
      if (fetched === undefined || bytes.length === 0)
        throw new KafkaError(ErrorCode.OFFSET_NOT_AVAILABLE, `offset ${next} of ${topic}-${partition}`)
      const filter = new AbortedBatchFilter(fetched.abortedTransactions ?? [])
      for (const at of header.batchPositionsIn(bytes)) {
        next = header.nextOffsetAt(bytes, at)
        if (filter.isAborted(bytes, at)) continue
        const [crc, isMarker] = [header.crcAt(bytes, at), header.isControlAt(bytes, at)]
        const stamp = stampAt(bytes, at)
        for (const { offset, key, value } of recordsOf(bytes, at)) {
          if (offset < start || offset >= end) continue
          const content = isMarker ? { key: null, value: 'marker' } : { key: textOf(key), value: textOf(value) }
          records.push({ offset, crc, ...content, ...(stamp && { stamp }) })
        }
      }
    }
    return { start, end, records }
  })
}

/** The stamp of each marker in partition 0 of the topic. */
export async function readStamps(client: Cluster, topic: string): Promise<(CommitStamp | undefined)[]> {
  const { records } = await dumpLog(client, { topic, partition: 0 })
  return records.filter(({ value }) => value === 'marker').map(({ stamp }) => stamp)
}

/**
 * Writes one batch and returns its offset. Each value's first character is its key. Throws KafkaError or RequestError.
 */
export function writeBatch(
  client: Cluster,
  place: TopicPartition,
  values: readonly string[],
  options: BatchOptions = {},
): Promise<number> {
  const timestampMs = Math.floor(client.env.clock.nowMs())
  const batch = values.map((value) => ({ key: Buffer.from(value[0]!), value: Buffer.from(value), timestampMs }))
  const topicData = [
    { name: place.topic, partitionData: [{ index: place.partition, records: buildBatch(batch, options) }] },
  ]
  return retryKafkaRequest(client, { timeoutMs: client.requestTimeoutMs }, async () => {
    const leader = await leaderOf(client, place)
    const { responses } = await leader.request(produce, () => ({ acks: -1, timeoutMs: 2_000, topicData }), BY_NAME)
    const { errorCode, errorMessage, baseOffset } = responses[0]!.partitionResponses[0]!
    throwIfError(errorCode, 'produce', errorMessage)
    return baseOffset
  })
}

export function commitGroupOffset(
  client: Cluster,
  group: string,
  place: TopicPartition,
  offset: number,
): Promise<void> {
  const offsets = [{ ...place, offset, metadata: `at ${offset}` }]
  return commitOffsets(new Coordinator(client, group), group, offsets, NON_MEMBER_COMMITTER, client.requestTimeoutMs)
}

export async function fetchGroupOffset(
  client: Cluster,
  group: string,
  place: TopicPartition,
): Promise<number | undefined> {
  return (await fetchCommitted(new Coordinator(client, group), group, [place], TIMEOUT_MS))[0]?.offset
}

/** Patches the client so that every response to `api` passes through `rewrite`. */
export function rewriteResponses<Api extends AnyApi>(
  client: Cluster,
  api: Api,
  rewrite: (response: ResponseOf<Api>, request: RequestOf<Api>) => ResponseOf<Api>,
): void {
  type Request = (asked: Api, build: (version: number) => RequestOf<Api>, options?: object) => Promise<ResponseOf<Api>>
  const connectionTo = client.connectionTo.bind(client)
  const wrapped = new WeakSet<BrokerConnection>()
  client.connectionTo = async (...args) => {
    const connection = await connectionTo(...args)
    if (wrapped.has(connection)) return connection
    wrapped.add(connection)
    const send = connection.request.bind(connection) as unknown as Request
    const request: Request = async (asked, build, options) => {
      let sent: RequestOf<Api> | undefined
      const response = await send(asked, (version) => (sent = build(version)), options)
      return asked === api ? rewrite(response, sent!) : response
    }
    return Object.assign(connection, { request })
  }
}

export class LinkedClusters {
  readonly source: SimCluster
  readonly destination: SimCluster
  /** Clients of the source and of the destination. */
  readonly from: Cluster
  readonly to: Cluster
  #processes = 0

  private constructor(source: SimCluster, destination: SimCluster) {
    const env = source.simulation.host('program').boot()
    this.source = source
    this.destination = destination
    this.from = source.client(env)
    this.to = destination.client(env)
  }

  /** Both clusters have a single node by default. */
  static async start(ofSource: SimClusterOptions = {}, ofDestination: SimClusterOptions = {}): Promise<LinkedClusters> {
    const start = (options: SimClusterOptions) =>
      SimCluster.start({ nodes: 1, ...options, config: { ...SMALL_INTERNAL_TOPICS, ...options.config } })
    const source = await start({ ...ofSource, hostPrefix: 'source' })
    const { simulation } = source
    return new LinkedClusters(source, await start({ ...ofDestination, hostPrefix: 'destination', simulation }))
  }

  readonly settle = <T>(promise: Promise<T>): Promise<T> => this.source.settle(promise, 90_000)

  /** Boots a new simulated link process and returns its options. */
  process(overrides: Partial<PromoteOptions> = {}) {
    const host = this.source.simulation.host(`link-${++this.#processes}`)
    const env = host.boot()
    return { ...linkOptions(env, this.source.client(env), this.destination.client(env)), ...overrides, host }
  }

  link(overrides: Partial<PromoteOptions> = {}) {
    const options = this.process(overrides)
    const run = new RunningClusterLink(options)
    return { run, ended: run.run(), host: options.host }
  }

  /** Runs a link for this long, and kills it. */
  async linkFor(ms: number): Promise<void> {
    const { host } = this.link()
    await this.source.pass(ms)
    host.kill()
  }

  /** Each current link problem, formatted as its severity, kind and affected names. */
  async problems(): Promise<string[]> {
    const { topics, reports } = await this.settle(readLinkStates(this.to))
    return currentLinkProblems(reports, topics, this.to.env.clock.nowMs()).map(({ severity, kind, names }) =>
      [severity, kind, ...names].join(' '),
    )
  }

  async stateOf(topic: string): Promise<LinkedTopic> {
    return (await this.settle(describeLinks(this.to))).find(({ name }) => name === topic)!
  }
}
