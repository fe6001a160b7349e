// Records which cluster owns a table of the built-in Iceberg catalog. In a takeover, the old and the new cluster's
// controllers each have their own pointer to the table's metadata, so neither can fence the other. The takeover
// therefore writes a marker, a small numbered object, into the table's folder. The marker that sorts last names the
// owner. No marker is ever deleted or changed.

import { objectBody } from '#foundation/objects/object-body.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import { objectsInFolder } from '../maintenance/bulk-reads.ts'
import { IcebergTableError } from '../table/table-error.ts'

/** The number of the latest commit whose writer looked for markers. Earlier versions of Chronik don't. */
export const OWNER_CHECK_PROPERTY = 'chronik.owner-checked-commit'

const SEQUENCE_DIGITS = 6
const MARKER = /\/(\d{6})\.([^/]+)\.([\w-]+)$/
const CONTENT = new TextEncoder().encode('{"format":"chronik-table-owner","version":1}\n')

interface TableOwner {
  readonly clusterId: string
  /** The id of the table's record in that cluster. */
  readonly tableId: string
}

/** Its methods fail with ObjectStoreError. */
export class TableOwnership {
  readonly #store: ObjectStore
  readonly #prefix: string
  readonly #tableId: string

  constructor(store: ObjectStore, { folder, tableId }: { readonly folder: string; readonly tableId: string }) {
    this.#store = store
    this.#prefix = `${folder}/owners/`
    this.#tableId = tableId
  }

  async isHeld(): Promise<boolean> {
    return ((await this.#latest())?.tableId ?? this.#tableId) === this.#tableId
  }

  /** Throws IcebergTableError if the table has been taken over from this record. */
  async check(): Promise<void> {
    const owner = await this.#latest()
    if (owner === undefined || owner.tableId === this.#tableId) return
    throw new IcebergTableError('taken-over', takenOverText(owner.clusterId))
  }

  /** Of two concurrent calls, at most one passes `check` once both have returned. */
  async take(clusterId: string): Promise<void> {
    const sequence = String(((await this.#latest())?.sequence ?? 0) + 1).padStart(SEQUENCE_DIGITS, '0')
    await this.#store.put(`${this.#prefix}${sequence}.${clusterId}.${this.#tableId}`, objectBody(CONTENT))
  }

  async #latest(): Promise<(TableOwner & { readonly sequence: number }) | undefined> {
    let last = ''
    for await (const { name } of objectsInFolder(this.#store, this.#prefix)) {
      if (MARKER.test(name) && name > last) last = name
    }
    const [, sequence, clusterId, tableId] = MARKER.exec(last) ?? []
    return tableId === undefined ? undefined : { sequence: Number(sequence), clusterId: clusterId!, tableId }
  }
}

export const takenOverText = (clusterId: string): string =>
  `the cluster ${clusterId} has taken the table over, or has begun to`
