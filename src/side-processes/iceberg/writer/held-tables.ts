// The Iceberg tables that one writer process holds. At each discovery, a periodic read of the cluster's metadata, the
// writer claims free tables and gives up others. A table that is given up first retires: it finishes its running turn,
// and starts no other.

import type { IcebergTableState } from '#foundation/base/features/iceberg-table.ts'
import {
  claimIcebergTable,
  type IcebergDescription,
  type IcebergTopic,
  releaseIcebergTable,
} from '#clients/client/admin/iceberg.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import { TableSharing } from './table-sharing.ts'
import { GENERATION_MAX } from './table/table-committer.ts'
import type { TableServices } from './table/table-services.ts'
import { TableWriter } from './table/table-writer.ts'
import type { WriterTableProgress } from './writer-types.ts'

/** Bounds one reconciliation, so that the tables that are already held notice their changes in time. */
const CLAIMS_AT_ONCE = 50
/** A free table is left to the other writers for this many of their discoveries. */
const PATIENCE_DISCOVERIES = 4

interface Refusal {
  readonly topic: string
  readonly reason: string
  readonly untilMs: number
}

export class HeldTables {
  readonly #services: TableServices
  readonly #writerId: string
  readonly #catalog: string | null
  readonly #sharing: TableSharing
  /** By topic id, like the following maps. */
  readonly #tables = new Map<string, TableWriter>()
  readonly #refusals = new Map<string, Refusal>()
  /**
   * Generations that tables in an external catalog have shown, and which the controller may have forgotten, as after a
   * drop.
   */
  readonly #generationsSeen = new Map<string, number>()
  #isClosed = false

  constructor(services: TableServices, writerId: string, catalog: string | null) {
    this.#services = services
    this.#writerId = writerId
    this.#catalog = catalog
    this.#sharing = new TableSharing(writerId, PATIENCE_DISCOVERIES * services.limits.discoveryMs)
  }

  get all(): Iterable<TableWriter> {
    return this.#tables.values()
  }

  get progress(): WriterTableProgress[] {
    const held = [...this.all].map(({ topic, problem }): WriterTableProgress => {
      const state = problem === null ? 'running' : problem.isStopped ? 'stopped' : 'blocked'
      return { topic: topic.name, state, problem: problem?.message }
    })
    const refused = [...this.#refusals.values()].map(({ topic, reason }): WriterTableProgress => ({
      topic,
      state: 'blocked',
      problem: reason,
    }))
    return [...held, ...refused]
  }

  /** The description must have been read after the previous call returned. Throws the client's errors. */
  async reconcile(description: IcebergDescription, onClaimed: () => void): Promise<void> {
    const nowMs = this.#services.cluster.env.clock.monotonicMs()
    const topics = new Map(description.topics.map((topic) => [topic.topicId, topic]))
    const records = new Map(description.tables.map((table) => [table.topicId, table]))
    for (const [topicId, table] of this.#tables) await this.#update(table, topics.get(topicId), records.get(topicId))
    for (const topicId of [...this.#refusals.keys(), ...this.#generationsSeen.keys()]) {
      const holder = records.get(topicId)?.writerId ?? this.#writerId
      if (topics.has(topicId) && (holder === this.#writerId || !description.writers.includes(holder))) continue
      this.#refusals.delete(topicId)
      this.#generationsSeen.delete(topicId)
    }
    const own = {
      held: keysOf(this.#tables, ({ isRetiring }) => !isRetiring),
      retiring: keysOf(this.#tables, ({ isRetiring }) => isRetiring),
      refused: keysOf(this.#refusals, ({ untilMs }) => untilMs > nowMs),
    }
    const { claims, releases } = this.#sharing.plan(description, own, nowMs)
    for (const topicId of releases) this.#tables.get(topicId)!.retire()
    for (const topic of claims.slice(0, CLAIMS_AT_ONCE)) {
      if (this.#isClosed) return
      await this.#claim(topic, records.get(topic.topicId), description.clusterId)
      onClaimed()
    }
  }

  /** Lets the running turns commit what they have read. */
  close(): void {
    this.#isClosed = true
    for (const table of this.all) table.retire()
  }

  async #update(
    table: TableWriter,
    topic: IcebergTopic | undefined,
    record: IcebergTableState | undefined,
  ): Promise<void> {
    const { log, limits } = this.#services
    // `lostTo` is set once the claim is known to be fenced. The table's next claim must be above that generation.
    const { claim, lostTo } = table
    const isClaimed =
      record?.tableId === claim.tableId && record.generation === claim.generation && record.writerId === this.#writerId
    if (topic !== undefined) table.topic = topic
    table.noteMetadata(record?.metadata)
    if (isClaimed) table.noteStoredReport(record.report)
    table.limitCache(limits.cachedSnapshotsMax / this.#tables.size)
    if (!isClaimed || topic === undefined || lostTo !== undefined) table.retire()
    if (!table.isRetiring || table.isBusy) return
    // A table is also missing from the description if this writer may no longer describe its topic. Another writer may.
    if (isClaimed || record === undefined) await this.#release(claim)
    if (lostTo !== undefined && lostTo > claim.generation) this.#generationsSeen.set(claim.topicId, lostTo)
    this.#tables.delete(claim.topicId)
    log.info('no longer writing an Iceberg table', { topic: claim.topic })
  }

  /** A refusal concerns this table alone, so it must not end the reconciliation of the others. */
  async #release(claim: IcebergTableState): Promise<void> {
    try {
      await releaseIcebergTable(this.#services.cluster, claim)
    } catch (error) {
      if (!isRefusalOfTable(error)) throw error
      this.#services.log.warn('an Iceberg table could not be released', { topic: claim.topic, reason: error.message })
    }
  }

  async #claim(topic: IcebergTopic, record: IcebergTableState | undefined, clusterId: string): Promise<void> {
    const { cluster, log, limits } = this.#services
    const { topicId, name } = topic
    const highest = Math.max(record?.generation ?? 0, this.#generationsSeen.get(topicId) ?? 0)
    const generation = Math.min(highest + 1, GENERATION_MAX)
    try {
      const claim = await claimIcebergTable(cluster, {
        writerId: this.#writerId,
        topicId,
        generation,
        catalog: this.#catalog,
      })
      this.#refusals.delete(topicId)
      if (claim === undefined || this.#isClosed) return
      this.#generationsSeen.delete(topicId)
      this.#tables.set(topicId, new TableWriter(this.#services, { claim, topic, clusterId }))
      log.info('writing an Iceberg table', { topic: name, generation })
    } catch (error) {
      if (!isRefusalOfTable(error)) throw error
      const grant = `; run "chronik acl add --user WRITER --allow read --topic ${name}"`
      const reason = error.message + (error.error === 'TOPIC_AUTHORIZATION_FAILED' ? grant : '')
      if (this.#refusals.get(topicId)?.reason !== reason)
        log.warn('the cluster refuses this writer a table', { topic: name, reason })
      this.#refusals.set(topicId, { topic: name, reason, untilMs: cluster.env.clock.monotonicMs() + limits.retryMsMax })
    }
  }
}

const isRefusalOfTable = (error: unknown): error is KafkaError =>
  error instanceof KafkaError && !error.retriable && error.error !== 'CLUSTER_AUTHORIZATION_FAILED'

const keysOf = <T>(map: ReadonlyMap<string, T>, includes: (value: T) => boolean): Set<string> =>
  new Set([...map].filter(([, value]) => includes(value)).map(([key]) => key))
