// What a follower writes to its log when the Raft core accepts an append, and which truncations it reports.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { summarizeBatches } from '#foundation/records/batch-header.ts'
import { at, buildSingleRecordBatch, FakeLog } from '../testing/fake-log.ts'
import { RaftGroupHarness } from '../testing/group-harness.ts'
import { LogOpApplier, type LogOpApplierOptions } from './log-changes.ts'

test('of an append that overlaps the log, only the bytes of the new batches are stored', (t) => {
  const lone = new RaftGroupHarness()
  const [held, added] = [buildSingleRecordBatch(2, 6, 20), buildSingleRecordBatch(2, 7, 20)]
  lone.append({}, [held])
  const { mock } = t.mock.method(lone.log, 'append')
  lone.append({}, [held, added])
  const stored = mock.calls.map(({ arguments: [bytes] }) => Buffer.from(bytes))
  assert.deepEqual(stored, [Buffer.from(added)])
})

/** Returns an applier for a log that had ten records at startup, and the truncations that it reports. */
function afterRestart() {
  const stored = new FakeLog({ end: 10 }, () => {})
  const reported: string[] = []
  const applier = new LogOpApplier({
    node: {
      storedCommits: { reportTruncation: (_, { from, to }) => void reported.push(`${from} to ${to}`) },
    } as LogOpApplierOptions['node'],
    stored,
    listener: { onTruncated: () => {}, onLogStart: () => {} } as unknown as LogOpApplierOptions['listener'],
    logStarts: { moved: () => {} } as LogOpApplierOptions['logStarts'],
    raft: { commit: at(1, 0) },
    group: { isClosed: false },
  })
  const appendRecord = (): void => {
    const batch = buildSingleRecordBatch(1, stored.end.offset)
    stored.append(batch, summarizeBatches(batch))
  }
  const truncateTo = (offset: number): void => applier.apply({ kind: 'truncate', to: at(1, offset) })
  return { applier, reported, appendRecord, truncateTo }
}

test('R16: a truncation reports each record from before the restart once, and no later record', () => {
  const { reported, appendRecord, truncateTo } = afterRestart()
  for (const offset of [10, 8, 8, 5]) {
    appendRecord()
    truncateTo(offset)
  }
  assert.deepEqual(reported, ['8 to 10', '5 to 8'])
})

test('R16: after a snapshot install, no record is from before the restart', () => {
  const { applier, reported, appendRecord, truncateTo } = afterRestart()
  const epochs = [{ epoch: asLeaderEpoch(1), start: asOffset(0) }]
  applier.apply({
    kind: 'install',
    logStart: asOffset(4),
    begin: asOffset(4),
    epochs,
    tombstonesRemovedBelow: asOffset(0),
  })
  appendRecord()
  truncateTo(4)
  assert.deepEqual(reported, [])
})
