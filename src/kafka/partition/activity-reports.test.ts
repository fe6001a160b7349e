// Tests what a partition tells its activity observer, which explains consumer lag with it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { ReplicatedLogDouble } from '#log/replicated-log/testing/double.ts'
import { batchOf, createPartitionFixture } from './testing/fixture.ts'

/** A partition that is opened on a log with two uncommitted records. */
function observedPartition() {
  const log = new ReplicatedLogDouble()
  log.autoCommit = false
  const append = () => log.append(batchOf(['a']))
  for (let i = 0; i < 2; i++) append()
  const reports: string[] = []
  const { partition } = createPartitionFixture({
    log,
    activity: {
      onGrowth: (_, from) => reports.push(`grew from ${from}`),
      onSkipped: (_, from, to) => reports.push(`skipped ${from} to ${to}`),
      onRestored: () => {},
      onReadFromStart: () => {},
      onFetch: () => {},
      onGroupLookup: () => {},
      onClosed: () => {},
    },
  })
  const commitRecord = (): void => {
    append()
    log.commit()
  }
  return { log, partition, reports, append, commitRecord }
}

test('growth is reported for new records only, and once for each request', () => {
  const { log, partition, reports, commitRecord } = observedPartition()
  log.commit()
  assert.deepEqual(reports, [])
  for (let i = 0; i < 2; i++) commitRecord()
  partition.reportNextGrowth()
  commitRecord()
  assert.deepEqual(reports, ['grew from 2', 'grew from 4'])
})

test('records that replace truncated ones count as growth', () => {
  for (const [truncatedTo, report] of [
    [1, 'grew from 1'],
    [3, 'grew from 2'],
  ] as const) {
    const { log, reports, append, commitRecord } = observedPartition()
    for (let i = 0; i < 2; i++) append()
    log.loseLeadership()
    log.truncate({ epoch: asLeaderEpoch(1), offset: asOffset(truncatedTo) })
    log.lead()
    commitRecord()
    assert.deepEqual(reports, [report])
  }
})

test('an open partition reports the deleted offsets that a consumer asks for', async () => {
  const { log, partition, reports } = observedPartition()
  log.commit()
  await log.advanceLogStart(asOffset(2))
  for (const offset of [2, 1]) partition.noteWantedOffset(offset)
  partition.close()
  partition.noteWantedOffset(0)
  assert.deepEqual(reports, ['skipped 1 to 2'])
})
