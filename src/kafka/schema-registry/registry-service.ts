// The entry point of the schema registry, and the only part that a node loads at startup. The rest is loaded by the
// first request, or when the node gets a replica of the registry's topic.

import type { PayloadScope } from '#foundation/base/features/payload-rules.ts'
import type { Counter, LabelledMetric, Metrics } from '#foundation/base/metrics/registry.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { RecordCodecs } from '#foundation/schemas/records/codecs.ts'
import type { SchemaWithReferences } from '#foundation/schemas/schema.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import { nodePrincipal } from '#foundation/security/identity/principal.ts'
import type { RegistryOptions } from './cluster.ts'
import { RegistryError, RegistryErrorCode } from './errors.ts'
import type { LoadedRegistry } from './load.ts'
import type { RecordAddress, RegisteredSchema, SchemaAddress } from './resolve.ts'
import type { RegistryHttpRequest, RegistryHttpResponse } from './rest/api.ts'
import { SCHEMA_REGISTRY_RPC } from './rpc.ts'
import { PayloadFindings } from './payloads/findings.ts'

/** Shorter than the timeouts of admin clients. */
const ADVICE_WAIT_MS = 4_000

export class RegistryService {
  readonly findings: PayloadFindings
  readonly #options: RegistryOptions
  readonly #requests: LabelledMetric<Counter>
  readonly #refusedBatches: Counter
  #loading: Promise<LoadedRegistry> | undefined
  #loaded: LoadedRegistry | undefined
  #log: ReplicatedLog | undefined
  #isClosed = false

  constructor(options: RegistryOptions, metrics: Metrics) {
    this.#options = options
    this.findings = new PayloadFindings(
      Math.floor(options.env.clock.nowMs()),
      (topicId) => options.cluster.validatesPayloads(topicId),
      metrics,
    )
    SCHEMA_REGISTRY_RPC.serve(
      options.calls,
      async (call) => (await this.load()).registry.serve(call),
      // Return failures as error replies, because the caller would retry a failed RPC and report an unknown outcome.
      (message) => ({ kind: 'error', code: RegistryErrorCode.storeError, message }),
    )
    this.#requests = metrics.counters({
      name: 'chronik_schema_requests_total',
      help: "Authenticated requests to this node's schema registry API, by result: the HTTP status",
      labels: ['result'],
    })
    this.#refusedBatches = metrics.counter({
      name: 'chronik_schema_validation_failures_total',
      help: 'Produced batches that were rejected because a record had no schema id that is registered for its topic',
    })
    const gauge = (name: 'subjects' | 'versions' | 'bytes', what: string): void =>
      metrics.read(
        'gauge',
        { name: `chronik_schema_${name}`, help: `${what}; 0 without a replica of it` },
        () => this.#loaded?.registry.counts?.[name] ?? 0,
      )
    gauge('subjects', 'Subjects in the schema registry, including soft-deleted ones')
    gauge('versions', 'Versions of all subjects in the schema registry, including soft-deleted ones')
    gauge('bytes', 'Size of the schema registry, which chronik.schema.registry.bytes.max limits')
  }

  /** The registry uses only its topic's first partition. */
  addPartition(index: number, log: ReplicatedLog): void {
    if (index !== 0 || this.#isClosed) return
    this.#log = log
    if (this.#loaded !== undefined) return this.#loaded.registry.setReplica(log)
    const { host } = this.#options.env
    this.load().catch((error: unknown) => host.fatal('the schema registry cannot be loaded', error))
  }

  removePartition(index: number): void {
    if (index !== 0) return
    this.#log = undefined
    this.#loaded?.registry.setReplica(undefined)
  }

  /** The size of this node's replica, or 0 if it has none. */
  get bytes(): number {
    return this.#loaded?.registry.counts?.bytes ?? 0
  }

  /** The used fraction of the size limit. */
  get fill(): number {
    return this.bytes / this.#options.bytesMax()
  }

  /** Undefined until `load` has resolved. */
  get loaded(): LoadedRegistry | undefined {
    return this.#loaded
  }

  load(): Promise<LoadedRegistry> {
    this.#loading ??= this.#load()
    return this.#loading
  }

  /** Answers a request of Confluent's REST API from an authenticated caller. */
  async answer(request: RegistryHttpRequest, requester: Requester): Promise<RegistryHttpResponse> {
    const response = await (await this.load()).api.answer(request, requester)
    this.#requests.of(String(response.status)).add()
    return response
  }

  /**
   * A schema with all its references, for decoding records; undefined if there is none. Throws RegistryError,
   * AmbiguousSchemaError.
   */
  async resolve(address: SchemaAddress | RecordAddress, requester: Requester): Promise<RegisteredSchema | undefined> {
    return (await this.load()).resolve(address, requester)
  }

  /** The numbers of a subject's live versions; none if there is no such subject. Throws RegistryError. */
  async versions(subject: string, requester: Requester): Promise<readonly number[]> {
    return (await this.load()).versions(subject, requester)
  }

  /** Why no payload can be checked against the subject's latest version. Undefined also if the registry is unavailable. */
  async whyUncheckable(subject: string): Promise<string | undefined> {
    const { env } = this.#options
    try {
      const { registry } = await this.load()
      return (await registry.run({ kind: 'whyUncheckable', subject }, this.#self(), ADVICE_WAIT_MS)) ?? undefined
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error
      env.log.warn('it is unknown whether payloads can be checked against a subject', { subject, cause: error.message })
      return undefined
    }
  }

  /** Why no payload without a schema id is valid, or null. Undefined if the registry is unavailable. */
  async plainJsonProblem(scope: PayloadScope, waitMs: number): Promise<string | null | undefined> {
    try {
      const { registry } = await this.load()
      return (await registry.run({ kind: 'payloadSchemas', ...scope }, this.#self(), waitMs)).problem
    } catch (error) {
      if (error instanceof RegistryError) return undefined
      throw error
    }
  }

  /** Those of `TOPIC-key` and `TOPIC-value` that exist. Undefined if the registry is unavailable. */
  async subjectsOf(topic: string): Promise<string[] | undefined> {
    if (this.#options.cluster.topic() === undefined) return []
    try {
      const { registry } = await this.load()
      const subjects = [`${topic}-key`, `${topic}-value`]
      const list = { kind: 'subjects', deleted: 'without', latestOnly: false, offset: 0, limit: 1 } as const
      const pages = await Promise.all(
        subjects.map((prefix) => registry.run({ ...list, prefix }, this.#self(), ADVICE_WAIT_MS)),
      )
      return subjects.filter((subject, i) => pages[i]!.items.includes(subject))
    } catch (error) {
      if (error instanceof RegistryError) return undefined
      throw error
    }
  }

  #self(): Requester {
    return { principal: nodePrincipal(this.#options.cluster.nodeId), clientHost: '', listener: '', via: 'node' }
  }

  /** Decodes records for the record browser, in a worker thread that registrations do not use. */
  async decode(schema: SchemaWithReferences, payloads: readonly Uint8Array[]): ReturnType<RecordCodecs['decode']> {
    return (await this.load()).codecs.decode(schema, payloads)
  }

  get isLoading(): boolean {
    return this.#loaded?.registry.isLoading ?? (this.#log?.bytes ?? 0) > 0
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#log = undefined
    if (this.#loaded !== undefined) await closeLoaded(this.#loaded)
  }

  async #load(): Promise<LoadedRegistry> {
    const { loadRegistry } = await this.#options.env.host.compute(() => import('./load.ts'))
    const loaded = loadRegistry(this.#options, this.#refusedBatches)
    this.#loaded = loaded
    if (this.#isClosed) await closeLoaded(loaded)
    else loaded.registry.setReplica(this.#log)
    return loaded
  }
}

const closeLoaded = ({ registry, codecs, payloads }: LoadedRegistry): Promise<unknown> =>
  Promise.all([registry.close(), codecs.close(), payloads.close()])
