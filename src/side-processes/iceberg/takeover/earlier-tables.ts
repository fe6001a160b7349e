// Finds the Iceberg tables of a topic name, and their latest versions, by listing the warehouse. A restored or
// failed-over topic needs that to continue its original's table, because the cluster that knew the table may be gone.
//
// A commit records the latest commits that erased rows by key and that expired snapshots, and its writer's generation.
// Data files are named for a commit number, and those below `chronik.oldest-pending-commit` can no longer be added to
// the table.

import { icebergTopicFolderOf } from '#foundation/base/features/iceberg-table.ts'
import { isObjectName } from '#foundation/base/object-name.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import { BuiltInCatalog } from '../catalog/built-in-catalog.ts'
import type { TableVersion } from '../catalog/catalog.ts'
import { objectsInFolder } from '../maintenance/bulk-reads.ts'
import { ERASED_COMMIT_PROPERTY } from '../maintenance/erasure.ts'
import { EXPIRY_COMMIT_PROPERTY } from '../maintenance/orphans.ts'
import { commitOfMetadataName } from '../table/layout.ts'
import type { Warehouse } from '../table/warehouse.ts'

/**
 * Several metadata files may have the highest commit number, and only the old controller knew which one was committed.
 * Each is a consistent version. We choose the one that is highest in these properties: if it was committed, files that
 * the others refer to may have been deleted.
 */
const PREFERENCE = [
  ERASED_COMMIT_PROPERTY,
  'chronik.oldest-pending-commit',
  EXPIRY_COMMIT_PROPERTY,
  'chronik.generation',
]

/** Returns the folders of all clusters' tables of this name. Fails with ObjectStoreError. */
export async function findTableFolders(store: ObjectStore, topic: string): Promise<string[]> {
  const found: string[] = []
  for (const cluster of await foldersIn(store, '')) {
    found.push(...(await foldersIn(store, `${cluster}/${icebergTopicFolderOf(topic)}/`)))
  }
  return found
}

/** A store lists no folders, so this skips the rest of a folder after each page. */
async function foldersIn(store: ObjectStore, prefix: string): Promise<string[]> {
  const folders = new Set<string>()
  const folderOf = (name: string): string => name.slice(0, Math.max(0, name.indexOf('/', prefix.length)))
  for (let after: string | undefined; ;) {
    const { objects, more } = await store.list(prefix, after)
    for (const { name } of objects) folders.add(folderOf(name))
    if (!more) return [...folders].filter(isObjectName)
    const { name } = objects.at(-1)!
    const beyond = `${folderOf(name)}/zzzz`
    after = folderOf(name) !== '' && beyond > name ? beyond : name
  }
}

/**
 * Returns undefined unless the built-in catalog has written to the folder. Fails with ObjectStoreError or
 * IcebergTableError.
 */
export async function loadLatestVersion(warehouse: Warehouse, folder: string): Promise<TableVersion | undefined> {
  let latest = { commit: -1, names: [] as string[] }
  for await (const { name } of objectsInFolder(warehouse.store, `${folder}/metadata/`)) {
    const commit = commitOfMetadataName(name.slice(folder.length + 1)) ?? -1
    if (commit > latest.commit) latest = { commit, names: [] }
    if (commit === latest.commit && commit >= 0) latest.names.push(name)
  }
  const versions: TableVersion[] = []
  for (const name of latest.names) versions.push(await BuiltInCatalog.readVersion(warehouse, name))
  const rank = ({ metadata }: TableVersion, property: string): number => Number(metadata.properties?.[property] ?? 0)
  return versions.toSorted((a, b) =>
    PREFERENCE.reduce((order, criterion) => order || rank(b, criterion) - rank(a, criterion), 0),
  )[0]
}
