import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ScanBounds } from '../engine-messages.ts'
import type { RangeCursor } from './committed-batches.ts'
import type { QueryTopics } from './query-topics.ts'
import type { RangeFetcher } from './range-fetcher.ts'
import { planTopic } from './topic-plan.ts'

interface Broker {
  /** The record with the highest timestamp. An old broker can't find it. */
  readonly newest?: { readonly offset: number; readonly timestampMs: number }
  /** What the look-up by time finds under `read_uncommitted`. It finds nothing under `read_committed`. */
  readonly uncommittedMatch?: number
}

/** Where a scan from time 5000 begins in a partition with the offsets 10 to 99. */
async function startOn({ newest, uncommittedMatch = -1 }: Broker): Promise<number | undefined> {
  const offsets: QueryTopics['offsets'] = (topic, partitions, at, isolation) => {
    const isUncommitted = isolation === 'read_uncommitted'
    const answer = (): { offset: number; timestampMs?: number } => {
      if (typeof at === 'string') return { offset: at === 'end' ? 100 : 10 }
      if (at.timestampMs >= 0) return { offset: isUncommitted ? uncommittedMatch : -1 }
      if (newest === undefined) return { offset: 10, timestampMs: 1 }
      return isUncommitted || newest.offset < 100 ? newest : { offset: -1 }
    }
    return Promise.resolve(partitions.map((partition) => ({ topic, partition, timestampMs: -1, lag: -1, ...answer() })))
  }
  const topics = {
    authorized: () => ({ partitions: [{ partition: 0 }] }),
    canFindMaxTimestamp: () => Promise.resolve(newest !== undefined),
    offsets,
  }
  const { ranges } = await planTopic(
    topics as unknown as QueryTopics,
    {} as RangeFetcher,
    't',
    { timestampMsMin: 5000 },
    true,
  )
  return ranges[0]?.start
}

test('a look-up by time that finds nothing skips a trimmed partition only with proof', async () => {
  assert.equal(await startOn({ newest: { offset: 99, timestampMs: 4999 } }), 100)
  assert.equal(await startOn({ newest: { offset: 120, timestampMs: 9000 }, uncommittedMatch: 110 }), 100)

  assert.equal(await startOn({ newest: { offset: 99, timestampMs: 5000 } }), 10)
  assert.equal(await startOn({ newest: { offset: 100, timestampMs: 9000 } }), 10)
  assert.equal(await startOn({ newest: { offset: -1, timestampMs: -1 } }), 10)
  assert.equal(await startOn({}), 10)
})

test('the offsets behind an open transaction are read for markers only if a scan reaches them', async () => {
  const offsets: QueryTopics['offsets'] = (topic, partitions, at, isolation) => {
    const offset = at === 'beginning' ? 0 : isolation === 'read_uncommitted' ? 9000 : 100
    return Promise.resolve(partitions.map((partition) => ({ topic, partition, timestampMs: -1, lag: -1, offset })))
  }
  const topics = { authorized: () => ({ partitions: [{ partition: 0 }] }), pause: () => Promise.resolve(), offsets }
  const plan = async (bounds: ScanBounds, pushdown = true) => {
    const read: number[] = []
    const fetch = (_: string, [cursor]: readonly RangeCursor[]) => {
      read.push(cursor!.next, cursor!.end)
      cursor!.next = cursor!.end
      return Promise.resolve([])
    }
    const fetcher = { leaderId: () => 1, outstanding: 0, fetch } as unknown as RangeFetcher
    const { sample } = await planTopic(topics as unknown as QueryTopics, fetcher, 't', bounds, pushdown)
    return { read, sampleEnd: Math.max(...sample.map(({ end }) => end)) }
  }
  assert.deepEqual(await plan({ offsetMax: 99 }), { read: [], sampleEnd: 100 })
  assert.deepEqual(await plan({ offsetMax: 99 }, false), { read: [100, 9000], sampleEnd: 100 })
  assert.deepEqual(await plan({ offsetMax: 100 }), { read: [100, 9000], sampleEnd: 9000 })
})
