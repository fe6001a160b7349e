// Tests that tables written by every earlier version can still be opened and continued. A new value of the property `chronik.format`
// adds a fixture folder, and existing ones never change.
// `CHRONIK_WRITE_FIXTURE=iceberg-v<n> node --test src/side-processes/iceberg/table/fixtures.test.ts` writes the folder
// for a format that has none yet. `erasure-v<n>` is a table with an erasure under way.

import assert from 'node:assert/strict'
import { existsSync, globSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { ERASED_COMMIT_PROPERTY, erasureOf } from '../maintenance/erasure.ts'
import { loadErasedOffsets, storeErasedOffsets } from '../rewrite/erased-offsets.ts'
import { MaintainedTable } from '../testing/maintained-table.ts'
import { checkpointAt, committed, type MemoryTable } from '../testing/memory-table.ts'
import { missedTombstoneProperties, missedTombstonesOf, remarksOf } from '../writer/table-gaps.ts'
import type { IcebergTable } from './table.ts'

const FIXTURES = join(import.meta.dirname, 'fixtures')
const AMOUNT = { id: 3, name: 'amount', required: false, type: 'decimal(20,0)' } as const

async function writeTableFixture(lake: MemoryTable, folder: string, names: readonly string[]): Promise<void> {
  assert.ok(!existsSync(folder), `${folder} exists, and fixtures never change`)
  for (const name of names) {
    const path = join(folder, name.slice(lake.folder.length))
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, await lake.store.get(name))
  }
}

function readTableFixture(lake: MemoryTable, folder: string): Promise<IcebergTable> {
  // Other random names than those in the fixture.
  lake.env.random.bytes(10_000)
  for (const name of globSync('**/*.*', { cwd: folder })) {
    lake.store.objects.set(`${lake.folder}/${name}`, {
      bytes: readFileSync(join(folder, name)),
      modifiedMs: lake.time.nowMs(),
    })
    if (name.endsWith('.metadata.json')) lake.pointer.name = `${lake.folder}/${name}`
  }
  return lake.load()
}

/** The data files are the test double's, because this module never reads them. */
async function write(lake: MaintainedTable): Promise<void> {
  let table = await lake.create()
  for (const day of [null, lake.today, lake.today]) table = await lake.append(table, 2, day)
  table = await lake.maintain(table)
  const { files } = await lake.prepare(table)
  const columns = [{ fieldId: 1, nullCount: 0, lower: 6n, upper: 6n }]
  const schema = { fields: [...table.schema.fields, AMOUNT], lastColumnId: 3 }
  committed(await table.append({ files: [{ ...files[0]!, columns }], schema, checkpoint: checkpointAt(7, 2) }))
  await writeTableFixture(lake, join(FIXTURES, requested!), await lake.neededNames(await lake.load()))
}

const requested = process.env['CHRONIK_WRITE_FIXTURE']
if (requested?.startsWith('iceberg-v')) {
  await write(new MaintainedTable({ smallFilesMax: 2 }))
}

test("today's format has a fixture", async () => {
  const { properties } = await new MaintainedTable().create()
  assert.ok(existsSync(join(FIXTURES, `iceberg-v${properties['chronik.format']}`)))
})

for (const fixture of readdirSync(FIXTURES).filter((name) => name.startsWith('iceberg-v'))) {
  test(`the table ${fixture} opens, takes commits, and is cleaned up by maintenance`, async () => {
    const lake = new MaintainedTable()
    let table = await readTableFixture(lake, join(FIXTURES, fixture))
    assert.deepEqual(table.checkpoint, checkpointAt(7, 2))
    assert.deepEqual(table.schema.fields.at(-1), AMOUNT)
    assert.deepEqual(
      table.snapshots.map(({ operation }) => operation),
      ['append', 'append', 'append', 'replace', 'append'],
    )
    assert.deepEqual(await lake.rows(table, table.snapshots[2]!.id), [0, 1, 2, 3, 4, 5])
    lake.settings = { generation: 2, snapshotRetentionMs: 0, retentionMs: -1 }
    table = await lake.idle(await lake.append(table), 3)
    assert.deepEqual(await lake.rows(table), [0, 1, 2, 3, 4, 5, 6, 7])
    const { files } = await table.dataFiles()
    const { summary } = table.ancestry.at(-1)!
    assert.deepEqual([summary['total-data-files'], summary['total-files-size']].map(Number), [
      files.length,
      files.reduce((sum, { bytes }) => sum + bytes, 0),
    ])
    assert.deepEqual(lake.storedNames, await lake.neededNames(table))
  })
}

if (requested?.startsWith('erasure-v')) {
  const lake = new MaintainedTable()
  const table = await lake.append(await lake.create(), 3)
  await storeErasedOffsets(table, [{ partition: 0, offset: 1 }])
  const erased = await table.commit({
    operation: 'overwrite',
    addedFiles: [await lake.upload(table, [0, 2])],
    removedFiles: new Set((await table.dataFiles()).files.map(({ name }) => name)),
    rewrittenManifests: new Set((await table.manifests()).map((manifest) => manifest.manifest_path)),
    expiredSnapshotIds: [],
    oldestPendingCommit: 0,
    schema: table.schema,
    checkpoint: table.checkpoint,
    properties: {
      [ERASED_COMMIT_PROPERTY]: '2',
      ...missedTombstoneProperties([3, 0]),
      'chronik.omitted-fields': '["a.b"]',
    },
  })
  const lists = lake.storedNames.filter((name) => name.includes('/erased/'))
  await writeTableFixture(lake, join(FIXTURES, requested), [...(await lake.neededNames(committed(erased))), ...lists])
}

for (const fixture of readdirSync(FIXTURES).filter((name) => name.startsWith('erasure-v'))) {
  test(`maintenance finishes the erasure of ${fixture}, and calls it complete only when the file is gone`, async () => {
    const lake = new MaintainedTable()
    let table = await readTableFixture(lake, join(FIXTURES, fixture))
    assert.deepEqual(
      [missedTombstonesOf(table.properties), remarksOf(table.properties).of('omitted-fields')],
      [[0, 3], ['a.b']],
    )
    const [dirty] = (await table.dataFiles(table.snapshots[0]!.id)).files
    const stages: string[] = []
    for (let hour = 0; hour < 30; hour++) {
      table = await lake.idle(table, 1)
      stages.push(`${erasureOf(table).stage} ${lake.store.objects.has(dirty!.name)}`)
      // The queue of deletions is lost with its process.
      if (stages.at(-1) === 'in-files true' && stages.at(-2) !== 'in-files true')
        lake.maintenance = lake.newMaintenance()
    }
    assert.deepEqual([...new Set(stages)], ['in-snapshots true', 'in-files true', 'purged false'])
    const isErased = await loadErasedOffsets(table)
    assert.deepEqual(
      await lake.rows(table),
      [0, 1, 2].filter((offset) => !isErased({ partition: 0, offset })),
    )
  })
}
