// A table in an external Iceberg REST catalog (Iceberg's REST Catalog OpenAPI specification). The catalog applies a
// commit's updates only if its requirements hold, and writes the metadata file itself.

import { NetError } from '#foundation/env/network.ts'
import type { OutgoingAnswer } from '#foundation/env/outgoing-http.ts'
import { checkIcebergMetadata, currentSnapshotIdOf, parseIcebergJson } from '../../table/metadata.ts'
import { IcebergTableError } from '../../table/table-error.ts'
import type { Warehouse } from '../../table/warehouse.ts'
import type { CatalogOutcome, TableCatalog, TableDefinition, TableUpdate, TableVersion } from '../catalog.ts'
import type { RestCatalogClient } from './rest-client.ts'

export interface RestCatalogOptions {
  readonly client: RestCatalogClient
  readonly warehouse: Warehouse
  /** The folder in the warehouse that is proposed for a new table. The catalog may choose another. */
  readonly folder: string
  readonly topic: string
}

const LEVEL_SEPARATOR = '%1F'

export class RestCatalog implements TableCatalog {
  /** Other engines may change the table too, so maintenance neither rewrites nor deletes its data files. */
  readonly isExclusive = false
  readonly #options: RestCatalogOptions
  readonly #tablesPath: string
  readonly #path: string
  /** The table's name in messages. */
  readonly #name: string

  constructor(options: RestCatalogOptions) {
    const { namespace } = options.client
    this.#options = options
    this.#tablesPath = `${namespacePathOf(namespace)}/tables`
    this.#path = `${this.#tablesPath}/${encodeURIComponent(options.topic)}`
    this.#name = [...namespace, options.topic].join('.')
  }

  async load(): Promise<TableVersion | undefined> {
    const { client } = this.#options
    const answer = await client.request(this.#path)
    if (hasStatus(answer, 404)) return undefined
    if (answer instanceof NetError || answer.status !== 200) throw client.errorOf(answer, `load ${this.#name}`)
    return this.#versionIn(answer)
  }

  async create({ schema, spec, properties }: TableDefinition): Promise<CatalogOutcome> {
    const { client, warehouse, folder, topic } = this.#options
    await this.#ensureNamespace(client.namespace)
    const answer = await client.request(this.#tablesPath, {
      name: topic,
      location: warehouse.urlOf(folder),
      schema,
      'partition-spec': spec,
      // By default, a catalog keeps the metadata file of every commit for ever.
      properties: { 'format-version': '2', 'write.metadata.delete-after-commit.enabled': 'true', ...properties },
    })
    // A creation that keeps failing must show its reason. If it has succeeded after all, the next load finds the table.
    if (answer instanceof NetError || (answer.status !== 200 && answer.status !== 409)) {
      throw client.errorOf(answer, `create ${this.#name}`)
    }
    return answer.status === 409 ? { kind: 'conflict' } : { kind: 'committed', version: this.#versionIn(answer) }
  }

  async commit({ metadata }: TableVersion, update: TableUpdate): Promise<CatalogOutcome> {
    const { client } = this.#options
    const { snapshot, schema, expiredSnapshotIds, properties } = update
    const snapshotId = snapshot['snapshot-id']
    const requirements = [
      { type: 'assert-table-uuid', uuid: metadata['table-uuid'] },
      { type: 'assert-ref-snapshot-id', ref: 'main', 'snapshot-id': currentSnapshotIdOf(metadata) ?? null },
      { type: 'assert-current-schema-id', 'current-schema-id': metadata['current-schema-id'] },
      { type: 'assert-last-assigned-field-id', 'last-assigned-field-id': metadata['last-column-id'] },
    ]
    const updates: object[] = []
    if (schema !== undefined) {
      // The id -1 stands for the schema that was just added.
      updates.push({ action: 'add-schema', schema, 'last-column-id': update.lastColumnId })
      updates.push({ action: 'set-current-schema', 'schema-id': -1 })
    }
    // The update replaces the whole ref, so it repeats the retention that somebody may have set on the branch.
    const main = { ...metadata.refs?.['main'], type: 'branch', 'snapshot-id': snapshotId }
    updates.push({ action: 'add-snapshot', snapshot }, { action: 'set-snapshot-ref', 'ref-name': 'main', ...main })
    updates.push({ action: 'set-properties', updates: properties })
    // Older versions of Iceberg's Java library accept only one id in each update.
    for (const id of expiredSnapshotIds) updates.push({ action: 'remove-snapshots', 'snapshot-ids': [id] })
    const answer = await client.request(this.#path, { requirements, updates })
    if (answer instanceof NetError || answer.status >= 500 || answer.status === 408) {
      return { kind: 'unknown', reason: client.errorOf(answer, `confirm a commit to ${this.#name}`).message }
    }
    if (answer.status === 409 || answer.status === 404) return { kind: 'conflict' }
    // A commit to another branch meets every requirement, but takes the sequence number. Some catalogs call that a bad
    // request.
    const current = answer.status === 400 ? await this.load() : undefined
    if ((current?.metadata['last-sequence-number'] ?? 0) >= snapshot['sequence-number']) return { kind: 'conflict' }
    if (answer.status >= 300) throw client.errorOf(answer, `commit to ${this.#name}`)
    return this.#outcomeOf(answer, snapshotId)
  }

  /**
   * The catalog has accepted the commit, so nothing may throw. The caller reloads unless the response shows exactly
   * that commit.
   */
  #outcomeOf(answer: OutgoingAnswer, snapshotId: bigint): CatalogOutcome {
    try {
      const version = this.#versionIn(answer)
      if (currentSnapshotIdOf(version.metadata) === snapshotId) return { kind: 'committed', version }
      return { kind: 'unknown', reason: 'The response to a commit shows another snapshot.' }
    } catch (error) {
      if (!(error instanceof IcebergTableError)) throw error
      return { kind: 'unknown', reason: error.message }
    }
  }

  #versionIn({ body }: OutgoingAnswer): TableVersion {
    const source = `${this.#name} in the catalog ${this.#options.client.url}`
    let response: { readonly metadata?: unknown; readonly 'metadata-location'?: unknown } | null
    try {
      response = parseIcebergJson(body, source) as typeof response
    } catch (error) {
      // A proxy's error page says nothing about the table, so it must not stop it.
      throw error instanceof IcebergTableError ? new IcebergTableError('unavailable', error.message) : error
    }
    if (response?.metadata === undefined) throw new IcebergTableError('unavailable', `${source} came without metadata.`)
    const url = response['metadata-location']
    return {
      metadata: checkIcebergMetadata(response.metadata, source),
      metadataUrl: typeof url === 'string' ? url : '',
    }
  }

  /**
   * Checks for the namespace before creating it, because a principal may be allowed to create tables but not
   * namespaces.
   */
  async #ensureNamespace(levels: readonly string[]): Promise<void> {
    const { client } = this.#options
    if (levels.length === 0 || !hasStatus(await client.request(namespacePathOf(levels)), 404)) return
    await this.#ensureNamespace(levels.slice(0, -1))
    const answer = await client.request('namespaces', { namespace: levels, properties: {} })
    if (!hasStatus(answer, 200, 409)) throw client.errorOf(answer, `create the namespace ${levels.join('.')}`)
  }
}

const namespacePathOf = (levels: readonly string[]): string =>
  `namespaces/${levels.map(encodeURIComponent).join(LEVEL_SEPARATOR)}`

const hasStatus = (answer: OutgoingAnswer | NetError, ...statuses: readonly number[]): boolean =>
  !(answer instanceof NetError) && statuses.includes(answer.status)
