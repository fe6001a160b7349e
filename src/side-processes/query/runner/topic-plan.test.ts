import assert from 'node:assert/strict'
import { test } from 'node:test'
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
