import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '#foundation/records/build.ts'
import { PayloadChecker } from './checker.ts'
import { NO_ID } from './jobs.ts'

const MIB = 1024 * 1024

/** Checks values as `PayloadThreads` does. A schema's key is its text. */
function open(heapMegabytesMax: number) {
  const forced = { collections: 0 }
  const checker = new PayloadChecker((isForced) => void (forced.collections += isForced ? 1 : 0))
  const compiled: string[] = []
  const errorsOf = async (schemas: readonly object[], values: readonly string[]) => {
    const bytes = buildBatch(values.map((value) => ({ key: null, value: Buffer.from(value), timestampMs: 0 })))
    const bindings = new Map([[NO_ID, { keys: schemas.map((schema) => JSON.stringify(schema)) }]])
    const parts = [{ part: 'value', bindings }] as const
    for (let mayBeLarge = false; ;) {
      const response = checker.check([{ bytes, uncompressedBytesMax: 64 * MIB, parts, mayBeLarge }])
      if (response.kind === 'large' && !mayBeLarge) {
        mayBeLarge = true
        continue
      }
      if (response.kind === 'results') {
        const [result] = response.results
        assert.ok(result?.kind === 'checked')
        return result.errors
      }
      assert.ok(response.kind === 'uncompiled')
      for (const key of response.keys) {
        compiled.push(key)
        const schema = { type: 'JSON', text: key, references: [] } as const
        await checker.compile({ key, schema, keep: response.used, heapMegabytesMax })
      }
    }
  }
  return { errorsOf, compiled, forced }
}

test('a JSON value that would not fit the heap is named, and never parsed', async (t) => {
  const { errorsOf } = open(1)
  const parse = t.mock.method(JSON, 'parse')
  const tooLarge = [
    `[${'{},'.repeat(20_000)}{}]`,
    '['.repeat(20_000),
    `["\\\\",${'0,'.repeat(50_000)}0]`,
    `{${'"a":0,'.repeat(20_000)}"a":0}`,
    JSON.stringify('x'.repeat(600_000)),
    JSON.stringify(`€${'x'.repeat(300_000)}`),
  ]
  const errors = await errorsOf([{}], ['1', ...tooLarge, JSON.stringify('"{[,:'.repeat(60_000))])
  const message = 'invalid value: parsing it would take more than 1 MB of memory; send smaller records'
  assert.deepEqual(
    errors,
    tooLarge.map((_, i) => ({ index: i + 1, message })),
  )
  assert.ok(!parse.mock.calls.some(({ arguments: [text] }) => tooLarge.includes(text)))
})

test('the densest JSON of 1 MiB fits the smallest heap', async () => {
  const filled = (item: string): string => `[${`${item},`.repeat(MIB / (item.length + 1))}0]`
  assert.deepEqual(await open(64).errorsOf([{}], ['{}', '[[[[]]]]', '0', '{"":{}}'].map(filled)), [])
})

test('only a large batch forces a collection', async () => {
  const { errorsOf, forced } = open(64)
  await errorsOf([{}], [JSON.stringify('x'.repeat(MIB))])
  assert.equal(forced.collections, 0)
  await errorsOf([{}], [JSON.stringify('x'.repeat(8 * MIB))])
  assert.equal(forced.collections, 1)
})

const versionsOf = (title: string, characters = 0): object[] =>
  Array.from({ length: 10 }, (_, age) => ({ title, description: 'x'.repeat(characters), const: age }))

test('older versions are compiled only for a value that needs them, and before any refusal', async () => {
  const { errorsOf, compiled } = open(64)
  assert.deepEqual([await errorsOf(versionsOf('a'), ['0', '0']), compiled.length], [[], 1])
  assert.deepEqual([await errorsOf(versionsOf('a'), ['0', '9', '3', '0']), compiled.length], [[], 10])
  const errors = await errorsOf([{ type: 'string' }, ...versionsOf('b')], ['10', '9', '10'])
  assert.deepEqual(
    errors,
    [0, 2].map((index) => ({ index, message: 'invalid value: must be string' })),
  )
})

test('topics whose versions exceed the cache together keep those that match', async () => {
  const { errorsOf, compiled } = open(1)
  const writeAll = async () => {
    for (const [title, value] of Object.entries({ a: '0', b: '4', c: '9' })) {
      assert.deepEqual(await errorsOf(versionsOf(title, 4000), [value]), [])
    }
    return compiled.length
  }
  await writeAll()
  assert.equal(await writeAll(), await writeAll())
})

test('the cache of compiled schemas grows with the heap', async () => {
  const compilations = async (heapMegabytesMax: number) => {
    const { errorsOf, compiled } = open(heapMegabytesMax)
    for (const title of 'abab') await errorsOf(versionsOf(title, 4000), ['10'])
    return compiled.length
  }
  assert.ok((await compilations(1)) > 20)
  assert.equal(await compilations(2), 20)
})
