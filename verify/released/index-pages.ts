// Gives a fixture's backup index pages of version 2. A backup process writes them only after days, so the build's own writer appends
// empty chunks here, with lower limits.

import assert from 'node:assert/strict'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { listBackupBases } from '#side-processes/backup/bases.ts'
import type * as written from '#side-processes/backup/testing/written-backup.ts'
import { openChainTail } from '#side-processes/backup/chain.ts'
import type { Env } from '#foundation/env/env.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'

const LISTED_PAGES_MAX = 2

/** `checkout` has the sources of the build that writes the fixture. */
export async function appendIndexPages(checkout: string, env: Env, store: ObjectStore, backup: string): Promise<void> {
  const url = pathToFileURL(path.join(checkout, 'src/side-processes/backup/testing/written-backup.ts'))
  const { openWriter, writeChunk } = (await import(url.href)) as typeof written
  const [folder] = await listBackupBases(store, backup)
  assert.ok(folder !== undefined)
  const { clusterId, upToMs, coverage } = (await openChainTail(store, folder))!.head.index
  const writer = await openWriter(store, { env, folder, clusterId, pageChunks: 1, listedPagesMax: LISTED_PAGES_MAX })
  for (let i = 0; i < 2 * LISTED_PAGES_MAX; i++) await writeChunk(writer, [], { upToMs, coverage })
}
