// Schema look-ups of the Iceberg writer for linked topics. A link copies records at once, but schemas only every 5 to
// 60 seconds, or not at all. A row is permanent, so the writer waits for a schema that may still arrive. It also
// refuses a local schema that has the same id but belongs to another topic. A link's process regularly stores a report
// of its problems, which also shows that it is running.

import { isLinkReportLive } from '#foundation/base/features/link-report.ts'
import { isLinked } from '#foundation/base/features/topic-link.ts'
import type { Clock } from '#foundation/env/env.ts'
import { SchemaOfLinkError } from '#side-processes/iceberg/writer/cached-schemas.ts'
import { type LinkStates, readLinkStates } from '#side-processes/link/link-state.ts'
import type { SchemaSource } from '#side-processes/query/query.ts'
import { type FramedSchemaId, schemaIdText } from '#foundation/schemas/records/framing.ts'
import type { RecordSchema } from '#foundation/schemas/records/record-schema.ts'
import { isRegistryDenial } from '../schema/registry-schemas.ts'
import type { TableAccess } from './table-access.ts'

/** Twice the longest interval at which a link copies schemas. */
export const LINKED_SCHEMA_WAIT_MS = 120_000
/**
 * The most waits per topic and hour that may time out. A binary value can look as if it began with a schema id, and
 * many such values would otherwise stall the table.
 */
export const VAIN_WAITS_MAX = 2
const HOUR_MS = 3_600_000
const LINKS_CACHED_MS = 2000

export interface LinkedSchemasOptions {
  readonly clock: Clock
  readonly readLinks: () => Promise<LinkStates>
  /** Whether the registry is in IMPORT mode, as it is while a link copies it. Undefined if the writer may not know. */
  readonly isImporting: () => Promise<boolean | undefined>
}

/** When the writer began to wait for each missing id of a topic, and when it gave up. */
type Waits = Map<string, { sinceMs: number; endedMs?: number }>

/**
 * Adds the waiting only to the cluster's own registry. Producers register directly in an external one, so it never
 * lags.
 */
export function withLinkedTopics({ cluster, registry, ownRegistry }: TableAccess): SchemaSource {
  if (ownRegistry === undefined) return registry
  const linked = new LinkedSchemas(registry, {
    clock: cluster.env.clock,
    readLinks: () => readLinkStates(cluster, { includePartitions: false }),
    isImporting: () =>
      ownRegistry.get<{ readonly mode: string }>('/mode').then(
        ({ mode }) => mode === 'IMPORT',
        (error: unknown) => (isRegistryDenial(error) ? undefined : Promise.reject(error as Error)),
      ),
  })
  return { ...registry, byId: (schemaId, subject) => linked.byId(schemaId, subject) }
}

export class LinkedSchemas {
  readonly #registry: SchemaSource
  readonly #options: LinkedSchemasOptions
  readonly #waits = new Map<string, Waits>()
  #links: { readonly states: LinkStates; readonly atMs: number } | undefined

  constructor(registry: SchemaSource, options: LinkedSchemasOptions) {
    this.#registry = registry
    this.#options = options
  }

  /** As `SchemaSource.byId`. Rejects with SchemaOfLinkError while the topic's table must wait. */
  async byId(schemaId: FramedSchemaId, subject: string): Promise<RecordSchema | string> {
    if (!subject.endsWith('-value')) return this.#registry.byId(schemaId, subject)
    const topic = subject.slice(0, -'-value'.length)
    const id = schemaIdText(schemaId)
    // The state is read first, because a promotion ends the link only after its last schemas have arrived.
    const { topics, reports } = await this.#linkStates()
    const found = await this.#registry.byId(schemaId, subject)
    const link = topics.find((candidate) => candidate.name === topic && isLinked(candidate))
    if (link === undefined) {
      this.#waits.delete(topic)
      return found
    }
    if (typeof found !== 'string') {
      this.#waits.get(topic)?.delete(id)
      if (found.warning === undefined || (await this.#options.isImporting()) !== false) return found
      throw new SchemaOfLinkError(
        `the topic is linked without its schemas, and the schema with ${id} here is that of ${found.subject}`,
        // Waiting will not resolve this error.
        { mayPass: false },
      )
    }
    const nowMs = this.#options.clock.nowMs()
    const live = reports.filter(
      (report) => report.sourceClusterId === link.sourceClusterId && isLinkReportLive(report, nowMs),
    )
    const isFailing = ({ kind, severity, count }: (typeof live)[number]['problems'][number]): boolean =>
      kind === 'schema' && severity === 'error' && count === 0
    const isCopying = live.length > 0 && !live.some(({ problems }) => problems.some(isFailing))
    if (!this.#mustWait(topic, id, isCopying)) return found
    throw new SchemaOfLinkError(`the link has not copied the schema with ${id} yet`, { mayPass: true })
  }

  /** Time counts only while the link runs and reaches the source's registry. */
  #mustWait(topic: string, id: string, isCopying: boolean): boolean {
    const nowMs = this.#options.clock.monotonicMs()
    const waits = this.#waits.getOrInsertComputed(topic, (): Waits => new Map())
    for (const [other, { endedMs = nowMs }] of waits) if (nowMs - endedMs >= HOUR_MS) waits.delete(other)
    const vain = [...waits.values()].filter(({ endedMs }) => endedMs !== undefined)
    if (vain.length >= VAIN_WAITS_MAX) return false
    const wait = waits.getOrInsertComputed(id, () => ({ sinceMs: nowMs }))
    if (!isCopying) wait.sinceMs = nowMs
    if (nowMs - wait.sinceMs >= LINKED_SCHEMA_WAIT_MS) wait.endedMs ??= nowMs
    return wait.endedMs === undefined
  }

  async #linkStates(): Promise<LinkStates> {
    const atMs = this.#options.clock.monotonicMs()
    if (this.#links === undefined || atMs - this.#links.atMs >= LINKS_CACHED_MS) {
      this.#links = { states: await this.#options.readLinks(), atMs }
    }
    return this.#links.states
  }
}
