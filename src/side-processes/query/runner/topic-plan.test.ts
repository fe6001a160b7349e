import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ScanBounds } from '../engine-messages.ts'
import type { RangeCursor } from './committed-batches.ts'
import type { QueryTopics } from './query-topics.ts'
import type { RangeFetcher } from './range-fetcher.ts'
import { RangeScan } from './range-scan.ts'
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
  const { ranges } = await planTopic(topics as unknown as QueryTopics, 't', { timestampMsMin: 5000 }, true)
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

test('the offsets behind an open transaction are read for markers only when a scan reaches them', async () => {
  const planned = async (end: number, bounds: ScanBounds) => {
    const offsets: QueryTopics['offsets'] = (topic, partitions, at, isolation) => {
      const offset = at === 'beginning' ? 0 : isolation === 'read_uncommitted' ? end : 100
      return Promise.resolve(partitions.map((partition) => ({ topic, partition, timestampMs: -1, lag: -1, offset })))
    }
    const topics = { authorized: () => ({ partitions: [{ partition: 0 }] }), pause: () => Promise.resolve(), offsets }
    const { ranges, sample } = await planTopic(topics as unknown as QueryTopics, 't', bounds, true)
    return { ranges, sampleEnd: Math.max(...sample.map((range) => range.end)) }
  }
  assert.equal((await planned(9000, { offsetMax: 99 })).sampleEnd, 100)
  assert.equal((await planned(9000, { offsetMax: 100 })).sampleEnd, 9000)
  const { ranges, sampleEnd } = await planned(90_000, {})
  assert.equal(sampleEnd, 100)
  const fetches: string[] = []
  const fetch = (_: string, [cursor]: readonly RangeCursor[]) => {
    fetches.push(`${cursor!.fillsTail === true ? 'markers' : 'records'} from ${cursor!.next}`)
    cursor!.next = cursor!.next < 100 ? 100 : cursor!.end
    return Promise.resolve([{}])
  }
  const fetcher = { leaderId: () => 1, outstanding: 0, fetch } as unknown as RangeFetcher
  const scans = [new RangeScan(fetcher, 't', ranges), new RangeScan(fetcher, 't', ranges)]
  for (const scan of scans) await scan.next()
  assert.deepEqual(fetches.splice(0), ['records from 0', 'records from 0'])
  await Promise.all(scans.map((scan) => scan.next()))
  assert.deepEqual(fetches, ['markers from 100', 'records from 100', 'records from 100'])
})
