// The heap limit of a real payload thread.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NodeWorkers } from '#foundation/env/node/processes/node-workers.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { NO_ID } from './jobs.ts'
import * as program from './program.ts'

test('the garbage of earlier records does not count against a batch', async (t) => {
  const thread = new NodeWorkers().start(program, { heapMegabytesMax: 64 })
  t.after(() => thread.stop())
  const schema = { type: 'JSON', text: '{"uniqueItems":true}', references: [] } as const
  await thread.run({ job: 'compile', key: 'k', schema, keep: new Set() })
  const value = Buffer.from(JSON.stringify(Array.from({ length: 40_000 }, (_, i) => ({ a: i, b: `x${i}` }))))
  const bytes = buildBatch(Array.from({ length: 12 }, () => ({ key: null, value, timestampMs: 0 })))
  const parts = [{ part: 'value', bindings: new Map([[NO_ID, { keys: ['k'] }]]) } as const]
  const outcome = await thread.run({ job: 'check', batches: [{ bytes, uncompressedBytesMax: bytes.length, parts }] })
  assert.ok(outcome.kind === 'done' && outcome.response.kind === 'results', outcome.kind)
  assert.partialDeepStrictEqual(outcome.response.results, [{ kind: 'checked', records: 12, invalid: 0 }])
})
