// Tests chart curves derived from counters: uneven sampling is smoothed, and restarts and missing samples leave gaps.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { NodeStats, LiveNodeStats } from '../api/types.ts'
import { maxSeries, latestSample, rateSeries, statsByNode, appendStatsSamples } from './history.ts'

const none = { p50: null, p99: null, max: null }

function sample(second: number, producedBytes: number, p99: number | null = null): LiveNodeStats {
  return {
    nodeId: 1,
    atMs: second * 1000,
    up: true,
    producedBytes,
    producedRecords: 0,
    fetchedBytes: 0,
    requests: 0,
    requestErrors: 0,
    produceMs: { ...none, p99 },
    fetchMs: none,
    commitMs: none,
    syncMs: none,
    connections: 0,
    memoryBytes: 0,
    cpuSeconds: 0,
    eventLoopMs: 0,
    diskFreeBytes: null,
    diskSizeBytes: null,
    logBytes: 0,
    leaders: 0,
    uptimeSeconds: 0,
  }
}

const of = (...samples: NodeStats[]) => appendStatsSamples(new Map(), samples, 1000)
const produced = ({ producedBytes }: LiveNodeStats): number => producedBytes

test('a constant rate is a flat line, however it was sampled', () => {
  const uneven = [100, 103, 107, 108, 116, 120].map((second) => sample(second, second * 50))
  assert.deepEqual(rateSeries(of(...uneven), [1], produced), { times: [105, 110, 115, 120], lines: [[50, 50, 50, 50]] })
})

test('a restart or missing samples leave a gap', () => {
  const restarted = of(sample(100, 1000), sample(105, 2000), sample(110, 10), sample(115, 110))
  assert.deepEqual(rateSeries(restarted, [1], produced).lines, [[200, null, 20]])
  const down: NodeStats = { nodeId: 1, atMs: 105_000, up: false }
  const gone = of(sample(100, 0), down, sample(110, 100), sample(115, 200))
  assert.deepEqual(rateSeries(gone, [1], produced).lines, [[null, null, 20]])
  const silent = of(sample(100, 0), sample(130, 100), sample(135, 150))
  assert.deepEqual(rateSeries(silent, [1], produced).lines[0]?.at(-1), 10)
  assert.deepEqual(rateSeries(silent, [1], produced).lines[0]?.at(-3), null)
})

test('a latency curve shows the slowest node', () => {
  const history = statsByNode({
    intervalSeconds: 5,
    nodes: [
      { nodeId: 1, samples: [sample(100, 0, 3), sample(105, 0, 4)] },
      { nodeId: 2, samples: [sample(100, 0, 9), sample(105, 0)] },
    ],
  })
  assert.deepEqual(maxSeries(history, [(one) => one.produceMs.p99]).lines, [[4]])
})

test('samples are kept for the requested time, and a node that is down has no latest sample', () => {
  const before = of(sample(100, 0), sample(150, 0))
  const after = appendStatsSamples(before, [sample(200, 7)], 60)
  assert.deepEqual(
    after.get(1)?.map(({ atMs }) => atMs),
    [150_000, 200_000],
  )
  assert.equal(latestSample(after, 1)?.producedBytes, 7)
  assert.equal(latestSample(appendStatsSamples(after, [{ nodeId: 1, atMs: 202_000, up: false }], 60), 1), undefined)
  assert.deepEqual(rateSeries(new Map(), [1], produced), { times: [], lines: [[]] })
})
