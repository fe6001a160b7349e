// Finds objects by listing the table's folder: leftovers of failed commits, superseded metadata files, and whatever an earlier
// process had no time to delete. Only objects that Chronik named before the table's latest commit qualify.

import type { TableObject } from '../table/layout.ts'
import type { IcebergTable } from '../table/table.ts'
import { forEachInParallel, objectsInFolder } from './bulk-reads.ts'
import { manifestsIn } from './expiry.ts'
import { readLiveFiles } from './file-index.ts'

/** The most objects that one search returns. The next search finds the rest. */
const FOUND_MAX = 100_000

export interface OrphanObject extends TableObject {
  readonly name: string
}

/** A metadata file can become current only through the commit that it is named for, so these never will. */
export async function findSupersededMetadata(table: IcebergTable): Promise<string[]> {
  const { warehouse } = table.context
  const { layout } = table.manifestStore
  const current = warehouse.nameOf(table.version.metadataUrl)
  const names: string[] = []
  for await (const { name } of objectsInFolder(warehouse.store, layout.folderOf('metadata'))) {
    if (name !== current && (layout.parse(name)?.commit ?? Infinity) <= table.commitCount) names.push(name)
    if (names.length === FOUND_MAX) break
  }
  return names
}

/** Returns the manifests, manifest lists and data files that were written before `beforeMs`, and that no snapshot refers to. */
export async function findOrphans(table: IcebergTable, beforeMs: number): Promise<OrphanObject[]> {
  const { warehouse, catalog } = table.context
  const { layout } = table.manifestStore
  const orphans: OrphanObject[] = []
  let referenced: ReadonlySet<string | undefined> | undefined
  for (const kind of catalog.isExclusive ? (['manifest', 'data'] as const) : (['manifest'] as const)) {
    for await (const { name, modifiedMs } of objectsInFolder(warehouse.store, layout.folderOf(kind))) {
      const object = layout.parse(name)
      if (object === undefined || object.commit > table.commitCount || !(modifiedMs < beforeMs)) continue
      referenced ??= await referencedNamesOf(table)
      if (!referenced.has(name)) orphans.push({ ...object, name })
      if (orphans.length === FOUND_MAX) return orphans
    }
  }
  return orphans
}

/** Fails if any manifest list or manifest cannot be read, because an incomplete set proves nothing. */
async function referencedNamesOf(table: IcebergTable): Promise<ReadonlySet<string | undefined>> {
  const { warehouse, catalog } = table.context
  const snapshots = table.version.metadata.snapshots ?? []
  const manifests = await manifestsIn(table, snapshots)
  const urls = [...snapshots.map((snapshot) => snapshot['manifest-list']), ...manifests.keys()]
  const names = new Set(urls.map((url) => warehouse.findName(url)))
  if (!catalog.isExclusive) return names
  await forEachInParallel([...manifests.values()], async (manifest) => {
    for (const { name } of await readLiveFiles(table, manifest)) names.add(name)
  })
  return names
}
