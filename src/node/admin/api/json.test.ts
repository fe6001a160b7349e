import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NodeTimers } from '#foundation/env/node/node-clock.ts'
import { Turns } from '#foundation/env/turns.ts'
import { chunkedJsonResponse, EncodedJson, jsonChunks } from './json.ts'

const VALUES: readonly unknown[] = [
  { a: 1, b: undefined, list: [1, undefined, { c: undefined, d: 'ü"\n' }], none: [], empty: {} },
  { page: { rows: [{ x: [1, 2] }], next: null }, deep: { a: { b: { c: [1, { d: 2 }] } } } },
  [],
  [[1], []],
  'text',
  null,
  { only: undefined },
]

test('the concatenated chunks equal the output of JSON.stringify', () => {
  for (const value of VALUES) assert.equal([...jsonChunks(value)].join(''), JSON.stringify(value))
})

test('a short response is sent in one piece, and a long one in chunks without loss', async () => {
  const turns = new Turns(new NodeTimers())
  const short = await chunkedJsonResponse(200, { a: [1] }, turns)
  assert.equal(short.body, '{"a":[1]}\n')
  const rows = Array.from({ length: 20_000 }, (_, i) => ({ i, text: 'a row of some length' }))
  const { body } = await chunkedJsonResponse(200, { rows }, turns)
  assert.ok(typeof body !== 'string' && !(body instanceof Uint8Array))
  const pieces: string[] = []
  for await (const piece of body) pieces.push(piece as string)
  assert.ok(pieces.length > 10)
  assert.deepEqual(JSON.parse(pieces.join('')), { rows })
})

test('a response that its handler encodes is done with its source before the client reads', async () => {
  const source = ['[1', ',2', ',3']
  function* chunks(): Generator<Uint8Array, Uint8Array> {
    while (source.length > 0) yield Buffer.from(source.shift()!)
    return Buffer.from(']')
  }
  const { body } = await chunkedJsonResponse(200, new EncodedJson(chunks()), new Turns(new NodeTimers()))
  assert.deepEqual(source, [])
  assert.equal((await Array.fromAsync(body as AsyncIterable<Uint8Array>)).join(''), '[1,2,3]')
})
