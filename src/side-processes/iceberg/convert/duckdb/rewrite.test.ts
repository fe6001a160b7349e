import assert from 'node:assert/strict'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { after, before, describe, test } from 'node:test'
import { NodeDisk } from '#foundation/env/node/disk/node-disk.ts'
import { temporaryFolder } from '#foundation/env/node/testing/temporary-folder.ts'
import { objectBody } from '#foundation/objects/object-body.ts'
import { skipWithoutDuckDb } from '#side-processes/query/testing/query-answer.ts'
import { frameWithSchemaId } from '#foundation/schemas/records/framing.ts'
import { avroRecord } from '#foundation/schemas/testing/avro-record.ts'
import { TABLE_DAY_MS } from '../../table/layout.ts'
import type { IcebergSchema } from '../../table/schema.ts'
import { testBatch, type TestRecord, TestRegistry } from '../../testing/test-records.ts'
import { BASE_SCHEMA } from '../base-schema.ts'
import type { Converter, RowRange, RowChange, ScratchFile } from '../converter.ts'
import type { openDatabase } from './database.ts'
import { writeParquet } from './parquet.ts'

const integers = (...names: string[]) => Object.fromEntries(names.map((name) => [name, { type: 'integer' }]))
const decoding = (registry: TestRegistry): RowChange => ({ kind: 'decode', topic: 't', mode: 'schema', registry })

describe('the DuckDB converter on stored rows', { skip: await skipWithoutDuckDb() }, () => {
  let converter: Converter
  let database: Awaited<ReturnType<typeof openDatabase>>
  after(async () => {
    await converter.close()
    database.close()
  })
  const folder = temporaryFolder('rewrite')
  before(async () => {
    const { openDuckDbConverter } = await import('./duckdb-converter.ts')
    converter = await openDuckDbConverter({ disk: new NodeDisk(), scratchDirectory: folder })
    database = await (await import('./database.ts')).openDatabase(folder)
  })
  let copies = 0

  async function select({ body }: ScratchFile, columns: string): Promise<string[]> {
    const path = `${folder}/copy-${++copies}`
    writeFileSync(path, Buffer.concat(await body.read({ from: 0, to: body.bytes })))
    const sql = `SELECT concat_ws(' | ', ${columns}) FROM read_parquet($1) ORDER BY _kafka_offset`
    return (await database.connection.runAndReadAll(sql, [path])).getRows().map(([text]) => text as string)
  }

  async function convert(registry: TestRegistry, records: readonly TestRecord[]) {
    const { schema, files, remarks } = await converter.convert(registry.request(testBatch(records)))
    return { schema, file: files[0]!, remarks }
  }

  const rewrite = (schema: IcebergSchema, file: Pick<ScratchFile, 'body' | 'day' | 'recordCount'>, change: RowChange) =>
    converter.rewrite({ schema, file: file.body, day: file.day, recordCount: file.recordCount, change })

  test('splits the scattered rows of several conversions into one file for each day', async () => {
    const registry = new TestRegistry()
    const scatter = async (days: readonly number[], baseOffset: number, schema: IcebergSchema) => {
      registry.add('JSON', { properties: integers('a', `b${baseOffset}`) })
      const records = days.map((day) => ({ value: Buffer.from('{"a":1,"b3":2}'), timestampMs: day * TABLE_DAY_MS - 1 }))
      return converter.convert(registry.request(testBatch(records, baseOffset), { schema, scatteredAbove: 2 }))
    }
    const first = await scatter([2, -1, 0], 0, BASE_SCHEMA)
    const second = await scatter([-1, 3, 2], 3, first.schema)
    const files = await converter.split({ schema: second.schema, files: [first.scattered!, second.scattered!] })
    const rows = await Promise.all(
      files.map(async (file) => [file.day, ...(await select(file, '_kafka_offset, a, b3'))]),
    )
    assert.deepEqual(rows, [
      [1, '0 | 1', '5 | 1 | 2'],
      [-2, '1 | 1', '3 | 1 | 2'],
      [null, '2 | 1'],
      [2, '4 | 1 | 2'],
    ])
  })

  test('erases the rows of exactly the given keys', async () => {
    const keys = [Buffer.of(), null, Buffer.of(0xff), Buffer.of(0xff, 0), Buffer.of(0xff)]
    const records = keys.map((key, i) => ({ key, value: i < 4 ? Buffer.from('x') : null }))
    const { schema, file } = await convert(new TestRegistry(), records)
    const erase = (from: ScratchFile, ...hex: string[]) => rewrite(schema, from, { kind: 'erase', keys: new Set(hex) })
    const { files, erased, addedErrors } = await erase(file, 'ff', '', 'aa')
    assert.deepEqual(await select(files![0]!, '_kafka_offset, hex(_kafka_key)'), ['1', '3 | FF00'])
    assert.deepEqual([erased.map(({ offset, key }) => `${offset} ${key}`), addedErrors], [['0 ', '2 ff', '4 ff'], -2])
    assert.equal((await erase(files![0]!, 'ff')).files, undefined)
    assert.deepEqual((await erase((await convert(new TestRegistry(), [records[0]!])).file, '')).files, [])
  })

  test('removes and moves the rows of exactly the given offsets, and can still erase and decode a moved one', async () => {
    const registry = new TestRegistry()
    const { schema, file } = await convert(registry, [
      '{"n":0}',
      '{"n":1}',
      '{"n":2}',
      { key: Buffer.of(7), value: Buffer.from('{"n":3}') },
    ])
    const range = (from: number, to: number, partition = 0) => ({ partition, from, to })
    const change = (removed: RowRange[], moved: RowRange[]) =>
      rewrite(schema, file, { kind: 'offsets', removed, moved, movedBy: 1_000_000 })
    const { files, addedErrors } = await change([range(1, 2), range(0, 9, 1)], [range(2, 9)])
    const moved = files![0]!
    assert.deepEqual(
      [await select(moved, '_kafka_partition, _kafka_offset'), addedErrors],
      [['0 | 0', '-1000000 | 2', '-1000000 | 3'], -1],
    )
    assert.deepEqual(
      [(await change([], [range(4, 9)])).files, (await change([range(0, 4)], [])).files],
      [undefined, []],
    )
    assert.equal(
      (await rewrite(schema, moved, { kind: 'erase', keys: new Set(['07']) })).erased[0]!.partition,
      -1_000_000,
    )
    registry.add('JSON', { properties: integers('n') })
    assert.deepEqual(await select((await rewrite(schema, moved, decoding(registry))).files![0]!, 'n'), ['0', '2', '3'])
  })

  test('decodes kept bytes again, loses no value, and then leaves the file alone', async () => {
    const registry = new TestRegistry()
    registry.add('JSON', { properties: { ...integers('n', 'gone'), o: { properties: integers('x') } } })
    registry.add('AVRO', avroRecord('Known', { k: 'int' }))
    const { schema, file, remarks } = await convert(registry, [
      '{"n":1,"gone":2,"o":{"x":3,"y":4}}',
      '{"n":1.5}',
      '{"gone":5,"late":"text"}',
      frameWithSchemaId(2, Buffer.of(14)),
      { value: frameWithSchemaId(3, Buffer.of(16)), headers: [{ key: Buffer.from('h'), value: null }] },
      'no JSON',
      {},
    ])
    assert.deepEqual(remarks.of('omitted-fields'), ['o.y', 'late'])
    registry.add('AVRO', avroRecord('Late', { k: 'long' }))
    registry.add('JSON', {
      properties: { n: { type: 'number' }, ...integers('late'), o: { properties: integers('y') } },
    })
    const again = await rewrite(schema, file, decoding(registry))
    const columns = "n_v1, 'v2', n_v2, gone, o, k, _kafka_error IS NULL, _kafka_value IS NULL, _kafka_schema_id"
    assert.deepEqual(await select(again.files![0]!, columns), [
      "1 | v2 | 1.0 | 2 | {'x': 3, 'y': 4} | true | false",
      'v2 | 1.5 | true | false',
      'v2 | 5 | true | false',
      'v2 | 7 | true | true | 2',
      'v2 | 8 | true | false | 3',
      'v2 | false | false',
      'v2 | true | true',
    ])
    assert.equal(again.addedErrors, -2)
    const scratch = readdirSync(`${folder}/convert`)
    for (const source of [registry, new TestRegistry()]) {
      const { files } = await rewrite(again.schema, again.files![0]!, decoding(source))
      // Only the text of the one error depends on the registry.
      if (source === registry) assert.deepEqual([files, readdirSync(`${folder}/convert`)], [undefined, scratch])
      else assert.deepEqual(await select(files![0]!, columns), await select(again.files![0]!, columns))
    }
  })

  test("keeps a key's fields when only the value's schema can be read", async () => {
    const registry = new TestRegistry()
    registry.add('AVRO', avroRecord('Key', { id: 'int' }))
    const record = { key: frameWithSchemaId(1, Buffer.of(2)), value: frameWithSchemaId(2, Buffer.of(4)) }
    const { schema, file } = await convert(registry, [record])
    registry.add('AVRO', avroRecord('Value', { n: 'int' }))
    const { byId } = registry
    registry.byId = (id, subject) => (subject === 't-key' ? Promise.resolve('denied') : byId(id, subject))
    const { files } = await rewrite(schema, file, decoding(registry))
    assert.deepEqual(await select(files![0]!, '_kafka_key_fields.id, n'), ['1 | 2'])
  })

  test('brings a file of Chronik 0.3 to the current format, and moves a timestamp beyond 9999 to the error', async () => {
    for (const [day, expected] of [
      [0, [0, '0']],
      [5_000_000, [null, 'the timestamp 432000000000000 does not fit _kafka_timestamp']],
    ] as const) {
      const path = `${folder}/copy-${++copies}`
      const from = `(SELECT 0 c1, 0::BIGINT c2, make_timestamp(${day * TABLE_DAY_MS}000)::TIMESTAMPTZ c3, NULL::BLOB c4,
        'v'::BLOB c5, []::STRUCT(key VARCHAR, value BLOB)[] c6, NULL::VARCHAR c7, NULL::INTEGER c8)`
      await writeParquet(database.connection, { from, fields: BASE_SCHEMA.fields, path })
      const raw: RowChange = { kind: 'decode', topic: 't', mode: 'raw', registry: new TestRegistry() }
      const [file] = (await rewrite(BASE_SCHEMA, { body: objectBody(readFileSync(path)), day, recordCount: 1 }, raw))
        .files!
      assert.deepEqual([file!.day, ...(await select(file!, 'epoch_ms(_kafka_timestamp), _kafka_error'))], expected)
      assert.equal((await rewrite(BASE_SCHEMA, file!, raw)).files, undefined)
    }
  })
})
