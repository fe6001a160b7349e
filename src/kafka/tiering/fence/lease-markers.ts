// The markers of the bucket lease: one small object for each renewal, `lease/<generation>-<id>`. Only their names
// matter, and no name is ever given other content, so the store needs no conditional writes.

import { assert } from '#foundation/base/assert.ts'
import type { ObjectStoreLease } from '#foundation/base/features/bucket-lease.ts'
import { objectBody } from '#foundation/objects/object-body.ts'
import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'

export const LEASE_FOLDER = 'lease/'
const GENERATION_DIGITS = 15
const NAME = /^lease\/(\d{15})-([0-9a-f]{16})$/
const CONTENT = new TextEncoder().encode('{"format":"chronik-bucket-lease","version":1}\n')

export type LeaseMarkerStore = Pick<ObjectStore, 'delete' | 'get' | 'list' | 'put'>

export interface LeaseMarker {
  readonly name: string
  readonly generation: number
  readonly id: string
}

export interface ListedLeaseMarker extends LeaseMarker {
  /** By the store's clock. */
  readonly modifiedMs: number
}

/** Sorts before every marker of this generation, and after those of earlier ones. */
const prefixOf = (generation: number): string => `${LEASE_FOLDER}${String(generation).padStart(GENERATION_DIGITS, '0')}`

/**
 * Lists the lease markers in the bucket, from `fromGeneration` on if it is set. Some stores list the earlier ones too.
 * Periodic checks use `RecentLeaseMarkers`. Fails with ObjectStoreError.
 */
export async function listLeaseMarkers(
  store: LeaseMarkerStore,
  fromGeneration?: number,
): Promise<readonly ListedLeaseMarker[]> {
  const markers: ListedLeaseMarker[] = []
  let after = fromGeneration === undefined ? undefined : prefixOf(fromGeneration)
  do {
    const { objects, more } = await store.list(LEASE_FOLDER, after)
    for (const { name, modifiedMs } of objects) {
      const [, generation, id] = NAME.exec(name) ?? []
      if (id !== undefined) markers.push({ name, generation: Number(generation), id, modifiedMs })
    }
    after = more ? objects.at(-1)?.name : undefined
  } while (after !== undefined)
  return markers
}

export const newestGeneration = (markers: readonly LeaseMarker[]): number =>
  markers.reduce((newest, { generation }) => Math.max(newest, generation), 0)

/**
 * Returns a marker of the newest generation that another cluster wrote, if there is one. Markers of older generations
 * are ignored.
 */
export function findForeignLeaseMarker(
  markers: readonly LeaseMarker[],
  lease: ObjectStoreLease | undefined,
): LeaseMarker | undefined {
  const newest = newestGeneration(markers)
  // `ids` holds the random ids of this cluster's latest renewals, newest first.
  const ownId = lease?.ids[lease.generation - newest]
  return markers.find(({ generation, id }) => generation === newest && id !== ownId)
}

/**
 * Writes the lease's marker unless `listed` has it, then deletes the older markers, so that the folder is never empty.
 * Returns the markers that remain. Fails with ObjectStoreError.
 */
export async function publishLeaseMarker(
  store: LeaseMarkerStore,
  { generation, ids: [id] }: ObjectStoreLease,
  listed: readonly LeaseMarker[],
): Promise<readonly LeaseMarker[]> {
  assert(id !== undefined, 'a bucket lease without an id')
  const name = `${prefixOf(generation)}-${id}`
  const others = listed.filter((marker) => marker.name !== name)
  assert(newestGeneration(others) < generation, 'a marker is deleted that is not superseded')
  if (others.length === listed.length) await store.put(name, objectBody(CONTENT))
  const own = { name, generation, id }
  try {
    if (others.length > 0) await store.delete(others.map((marker) => marker.name))
    return [own]
  } catch (error) {
    // Ignore a refused deletion, because old markers are harmless and the store check already reports missing
    // permissions.
    if (error instanceof ObjectStoreError && error.code === 'refused') return [...others, own]
    throw error
  }
}
