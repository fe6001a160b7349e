import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { GroupVerdict } from '#foundation/base/features/group-progress.ts'
import { queueMarksOf } from './queue-marks.ts'

function marks(isPaused: boolean, blockedKeys: number | null, status: GroupVerdict['status']): string[] {
  const cause = isPaused ? { kind: 'paused', message: '' } : null
  const verdict = { status, cause, skipped: null, retentionRisk: null } as GroupVerdict
  const { troubles, shownVerdict } = queueMarksOf(isPaused, blockedKeys, verdict)
  return [...troubles, shownVerdict?.status, shownVerdict?.cause?.kind].filter((mark) => mark !== undefined)
}

test('a pause is named once, and is no alarm while the group has workers', () => {
  assert.deepEqual(marks(true, 1, 'stuck'), ['paused', '1 key blocked'])
  assert.deepEqual(marks(true, 0, 'stopped'), ['paused', 'stopped'])
  assert.deepEqual(marks(false, 0, 'stuck'), ['stuck'])
})

test('a queue is ok only if it is known to have no trouble', () => {
  assert.deepEqual(marks(true, 0, 'ok'), ['paused'])
  assert.deepEqual(marks(false, 0, 'ok'), ['ok'])
  assert.deepEqual(marks(false, 2, 'ok'), ['2 keys blocked'])
  assert.deepEqual(marks(false, null, 'ok'), [])
})
