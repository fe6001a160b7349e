// Tests that tables written by every earlier version can still be opened and continued. A new value of the property `chronik.format`
// adds a fixture folder, and existing ones never change.
// `CHRONIK_WRITE_FIXTURE=iceberg-v<n> node --test src/iceberg/table/fixtures.test.ts` writes the folder for a format that has none yet.

import assert from 'node:assert/strict'
import { existsSync, globSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { MaintainedTable } from '../testing/maintained-table.ts'
import { checkpointAt, committed } from '../testing/memory-table.ts'

const FIXTURES = join(import.meta.dirname, 'fixtures')
const AMOUNT = { id: 3, name: 'amount', required: false, type: 'decimal(20,0)' } as const

/** The data files are the test double's, because this module never reads them. */
async function write(lake: MaintainedTable): Promise<void> {
  let table = await lake.create()
  for (const day of [null, lake.today, lake.today]) table = await lake.append(table, 2, day)
  table = await lake.maintain(table)
  const { files } = await lake.prepare(table)
  const columns = [{ fieldId: 1, nullCount: 0, lower: 6n, upper: 6n }]
  const schema = { fields: [...table.schema.fields, AMOUNT], lastColumnId: 3 }
  committed(await table.append({ files: [{ ...files[0]!, columns }], schema, checkpoint: checkpointAt(7, 2) }))
  for (const name of await lake.neededNames(await lake.load())) {
    const path = join(FIXTURES, requested!, name.slice(lake.folder.length))
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, await lake.store.get(name))
  }
}

const requested = process.env['CHRONIK_WRITE_FIXTURE']
if (requested?.startsWith('iceberg-v')) {
  assert.ok(!existsSync(join(FIXTURES, requested)), `${requested} exists, and fixtures never change`)
  await write(new MaintainedTable({ smallFilesMax: 2 }))
}

test("today's format has a fixture", async () => {
  const { properties } = await new MaintainedTable().create()
  assert.ok(existsSync(join(FIXTURES, `iceberg-v${properties['chronik.format']}`)))
})

for (const fixture of readdirSync(FIXTURES)) {
  test(`the table ${fixture} opens, takes commits, and is cleaned up by maintenance`, async () => {
    const lake = new MaintainedTable()
    // Other random names than those in the fixture.
    lake.env.random.bytes(10_000)
    for (const name of globSync('**/*.*', { cwd: join(FIXTURES, fixture) })) {
      const bytes = readFileSync(join(FIXTURES, fixture, name))
      lake.store.objects.set(`${lake.folder}/${name}`, { bytes, modifiedMs: lake.time.nowMs() })
    }
    lake.pointer.name = lake.storedNames.find((name) => name.endsWith('.metadata.json'))
    let table = await lake.load()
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
    assert.deepEqual(lake.storedNames, await lake.neededNames(table))
  })
}
