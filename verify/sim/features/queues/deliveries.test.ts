import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  checkShareGroupHistory,
  type Delivery,
  type QueuedRecord,
  type QueueSettings,
  type AcknowledgementKind,
} from './deliveries.ts'

function delivery(count: number, sentMs: number, verdict: AcknowledgementKind): Delivery {
  const acknowledgement = { verdict, sentMs: sentMs + 2, confirmedMs: sentMs + 3 }
  const record = { token: 'job', partition: 0, offset: 0 }
  return { ...record, count, member: 'm', sentMs, atMs: sentMs + 1, memory: '', acknowledgement }
}

function findings(
  deliveries: Delivery[],
  given: Partial<QueueSettings> & { isDead?: boolean; fate?: QueuedRecord['fate']; lost?: number } = {},
): string[] {
  const { isDead = false, fate = 'commit', lost = 0 } = given
  const settings = {
    isReadCommitted: true,
    isCompacted: false,
    deliveryLimit: 2,
    backoffMs: 50,
    hasDeadLetters: true,
    ...given,
  }
  const jobs = [{ token: 'job', key: 'k', partition: 0, offset: 0, fate }]
  const deadLetters = new Set(isDead ? ['job'] : [])
  const history = { settings, jobs, deliveries, deadLetters, lostFetches: [lost], trimmedBelow: [0] }
  return checkShareGroupHistory(history, true).map(({ name }) => name)
}

test('a record ends accepted, dead-lettered, or archived for a reason', () => {
  const failed = [delivery(1, 0, 'release'), delivery(2, 60, 'release')]
  assert.deepEqual(findings([delivery(1, 0, 'release'), delivery(2, 60, 'accept')]), [])
  assert.deepEqual(findings(failed, { isDead: true }), [])
  assert.deepEqual(findings(failed, { hasDeadLetters: false }), [])
  assert.deepEqual(findings([], { hasDeadLetters: false, lost: 2 }), [])
  assert.deepEqual(findings([], { fate: 'abort' }), [])
  assert.deepEqual(findings(failed), ['record-dropped'])
  assert.deepEqual(findings([], { hasDeadLetters: false, lost: 1 }), ['record-dropped'])
  assert.deepEqual(findings([delivery(1, 0, 'accept')], { isDead: true }), ['wrong-dead-letter'])
})

test('wrong deliveries are found', () => {
  assert.deepEqual(findings([delivery(1, 0, 'accept'), delivery(1, 60, 'release')]), ['redelivered'])
  assert.deepEqual(findings([delivery(1, 0, 'release'), delivery(2, 10, 'accept')]), ['delivered-early'])
  assert.deepEqual(findings([delivery(3, 0, 'accept')], { lost: 2 }), ['too-many-deliveries'])
  assert.deepEqual(findings([delivery(2, 0, 'accept')]), ['attempt-lost'])
  assert.deepEqual(findings([delivery(1, 0, 'accept')], { fate: 'abort' }), ['aborted-read'])
})
