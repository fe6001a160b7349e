import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RecopyPart } from '#side-processes/backup/chunk-index.ts'
import { CutBackup } from '#side-processes/backup/testing/cut-backup.ts'
import { testRecordRange, TOPIC_ID } from '#side-processes/cluster-reader/testing/ranges.ts'
import { SCHEDULE_TARGET_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { finishRestoredSchedules } from './restored-schedules.ts'

test('restored schedules get a warning until those of an earlier version are copied again', async () => {
  const topic = {
    name: 'orders',
    formerName: 'orders',
    formerId: TOPIC_ID,
    formerReplicationFactor: 1,
    partitions: 1,
    replicationFactor: 1,
    configs: { [SCHEDULE_TARGET_CONFIG]: 'jobs' },
  }
  const backup = new CutBackup()
  const anchor = { offset: 0, crc: 1 }
  for (const [piece, warns] of [
    [testRecordRange(0, 2), true],
    [{ ...testRecordRange(2, 3), anchor }, true],
    [{ ...testRecordRange(0, 3), anchor, recopyPart: RecopyPart.FIRST }, false],
  ] as const) {
    backup.take(piece)
    const view = await backup.write()
    const source = { backup: view, metadata: await view.metadata() }
    const { notes } = await finishRestoredSchedules({} as Cluster, source, [topic])
    assert.equal(notes.join().includes('check the overdue ones'), warns)
  }
})
