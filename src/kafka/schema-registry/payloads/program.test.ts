// The limits of a real payload thread. The heap's test has a process of its own, because the size of the young generation
// applies to all threads, and that of the test runner alone would exceed the limit.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { NodeWorkers } from '#foundation/env/node/processes/node-workers.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { NO_ID } from './jobs.ts'
import * as program from './program.ts'
import { markedRecord, newCheckProgress } from './progress.ts'

const from = (module: string): string => JSON.stringify(import.meta.resolve(module))
const PROGRAM = `
  import { NodeWorkers } from ${from('#foundation/env/node/processes/node-workers.ts')}
  import { buildBatch } from ${from('#foundation/records/build.ts')}
  import { NO_ID } from ${from('./jobs.ts')}
  import * as program from ${from('./program.ts')}

  const thread = new NodeWorkers().start(program, { heapMegabytesMax: 64 })
  const schema = { type: 'JSON', text: '{"uniqueItems":true}', references: [] }
  await thread.run({ job: 'compile', key: 'k', schema, keep: new Set(), heapMegabytesMax: 64 })
  const value = Buffer.from(JSON.stringify(Array.from({ length: 40_000 }, (_, i) => ({ a: i, b: 'x' + i }))))
  const bytes = buildBatch(Array.from({ length: 12 }, () => ({ key: null, value, timestampMs: 0 })))
  const parts = [{ part: 'value', bindings: new Map([[NO_ID, { keys: ['k'] }]]) }]
  const outcome = await thread.run({ job: 'check', batches: [{ bytes, uncompressedBytesMax: bytes.length, parts, mayBeLarge: true }] })
  console.log(JSON.stringify(outcome))
  await thread.stop()`

test('the garbage of earlier records does not count against a batch', async () => {
  const flags = ['--max-semi-space-size=8', '--input-type=module']
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, '--eval', PROGRAM])
  assert.partialDeepStrictEqual(JSON.parse(stdout), {
    kind: 'done',
    response: { results: [{ kind: 'checked', records: 12, invalid: 0 }] },
  })
})

test('a thread that is stuck in a pattern shows the record', async (t) => {
  const thread = new NodeWorkers().start(program, { heapMegabytesMax: 512 })
  t.after(() => thread.stop())
  const schema = { type: 'JSON', text: '{"pattern":"^(?!b)(a+)*$"}', references: [] } as const
  await thread.run({ job: 'compile', key: 'k', schema, keep: new Set(), heapMegabytesMax: 512 })
  const values = ['a', 'aa', `${'a'.repeat(60)}!`, 'a'].map((text) => Buffer.from(JSON.stringify(text)))
  const bytes = buildBatch(values.map((value) => ({ key: null, value, timestampMs: 0 })))
  const parts = [{ part: 'value', bindings: new Map([[NO_ID, { keys: ['k'] }]]) }] as const
  const progress = newCheckProgress()
  const batch = { bytes, uncompressedBytesMax: bytes.length, parts, progress }
  assert.equal((await thread.run({ job: 'check', batches: [{ ...batch, onlyIndex: 3 }] })).kind, 'done')
  assert.equal(markedRecord(progress), undefined)
  void thread.run({ job: 'check', batches: [batch] })
  while (markedRecord(progress)?.index !== 2) await sleep(5, undefined, { signal: t.signal })
  assert.equal(markedRecord(progress)?.bytes, 63)
})
