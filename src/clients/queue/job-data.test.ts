import assert from 'node:assert/strict'
import { test } from 'node:test'
import { UnrecoverableError } from './errors.ts'
import { decodeJobData, encodeJobData } from './job-data.ts'

test('JSON data arrives as it was added', () => {
  const arrived = (data: unknown): unknown => decodeJobData(encodeJobData(data, 'json'), 'json')
  for (const data of [null, false, 0, '', '\ud800 ü', [], { a: [1, { b: null }] }])
    assert.deepEqual(arrived(data), data)
  assert.deepEqual(arrived({ at: new Date(0), left: undefined }), { at: '1970-01-01T00:00:00.000Z' })
})

test("data that JSON can't carry is refused, with its place", () => {
  const cycle: Record<string, unknown> = {}
  cycle['self'] = cycle
  const refused: [unknown, RegExp][] = [
    [undefined, /is undefined/],
    [() => 1, /is a function/],
    [{ total: NaN }, /property "total", NaN/],
    [{ a: { id: 1n } }, /property "id", a bigint/],
    [[1, undefined], /property "1", undefined/],
    [{ tags: new Set([1]) }, /instance of Set/],
    [new Map(), /instance of Map/],
    [{ cause: new Error('x') }, /instance of Error/],
    [{ file: Buffer.from('x') }, /binary data/],
    [{ at: new Date(NaN) }, /invalid Date/],
    [cycle, /circular/],
  ]
  for (const [data, message] of refused)
    assert.throws(() => encodeJobData(data, 'json'), { name: 'TypeError', message })
})

test('text and bytes are stored as they are, and a value of another kind is unrecoverable', () => {
  assert.equal(decodeJobData(encodeJobData('{', 'text'), 'text'), '{')
  assert.deepEqual(decodeJobData(encodeJobData(Uint8Array.of(255), 'bytes'), 'bytes'), Buffer.of(255))
  assert.throws(() => encodeJobData({}, 'text'), /must be a string/)
  assert.throws(() => encodeJobData('x', 'bytes'), /must be a Uint8Array/)
  for (const value of [null, Buffer.from('{'), Buffer.of(34, 255, 34)]) {
    assert.throws(() => decodeJobData(value, 'json'), UnrecoverableError)
  }
})

test("JSON in the registry's encoding is read, and other formats are not taken for it", () => {
  const [id, guid] = [Buffer.of(0, 0, 0, 0, 200), Buffer.alloc(17, 1).fill(0xff, 1)]
  const read = (frame: Buffer, payload: string): unknown =>
    decodeJobData(Buffer.concat([frame, Buffer.from(payload)]), 'json')
  assert.deepEqual([read(id, '{"a":1}'), read(guid, ' [2]')], [{ a: 1 }, [2]])
  // The first is the Avro record of one int with the value 25.
  for (const payload of ['2', '{"a":', '\0\b\u0001', ''])
    assert.throws(() => read(id, payload), {
      name: 'UnrecoverableError',
      message: /schema id 200.*give the Worker a deserializer/,
    })
})
