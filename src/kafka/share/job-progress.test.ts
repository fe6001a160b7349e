import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '#foundation/base/brand.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { furthestProgress, JobProgressReader } from './job-progress.ts'

test('the first group to finish a job ends it, but not one that has skipped it', () => {
  assert.equal(furthestProgress([]), 'waiting')
  assert.equal(furthestProgress(['waiting', 'failed']), 'failed')
  assert.equal(furthestProgress(['gone', 'active']), 'active')
  assert.equal(furthestProgress(['gone', 'gone']), 'gone')
})

test('a finish is reported only by a confirmed leader, once it is durable', async () => {
  const ask = (isDurable: boolean, leadership: ErrorCode) => {
    const unused = () => assert.fail('a loaded partition needs no read or listing')
    const nodeId = asNodeId(1)
    const source = { logStartOffset: 1, endOffset: () => 2, confirmLeadership: async () => leadership, read: unused }
    const loaded = { isLoaded: true, progressAt: () => 'finished' as const, verify: async () => isDurable }
    const reader = new JobProgressReader({
      env: { timers: new FakeClock() },
      cluster: { nodeId, calls: undefined, leaderOf: () => nodeId, source: () => source },
      partitions: { get: () => loaded, withState: (_id, use) => use(loaded) },
      state: { list: unused, listReaders: unused },
    })
    const jobs = [0, 1, 2].map((offset) => ({ offset, id: new Uint8Array(0), dueMs: -1 }))
    return reader.ask({ topicId: 't', partition: 0, groupId: 'g', orAnyGroup: true, jobs })
  }
  assert.deepEqual(await ask(true, ErrorCode.NONE), ['gone', 'finished', 'gone'])
  assert.equal(await ask(false, ErrorCode.NONE), undefined)
  assert.equal(await ask(true, ErrorCode.NOT_LEADER_OR_FOLLOWER), undefined)
})
