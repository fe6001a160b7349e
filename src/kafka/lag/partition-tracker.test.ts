// Sequences of samples after which a partition must not be `ok`.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { explainVerdict, type PartitionVerdict } from '#foundation/base/features/group-progress.ts'
import type { GroupFacts, TopicFacts } from './facts.ts'
import { PartitionTracker } from './partition-tracker.ts'
import type { ProbedBacklog } from './probe-rpc.ts'

type Changes = Partial<
  GroupFacts & TopicFacts & ProbedBacklog & { offset: number; leaderEpoch: number; fails: boolean }
>

/** By default, the group has a member and is at offset 1 of ten records, all since second 0. */
function sampler(
  lasting: Changes = {},
  tracker = new PartitionTracker(),
): (second: number, changes?: Changes) => PartitionVerdict {
  return (second, changes) => {
    const { offset = 1, leaderEpoch = 1, fails, ...rest } = { ...lasting, ...changes }
    const nowMs = second * 1000
    const group: GroupFacts = {
      nowMs,
      unixMs: nowMs,
      id: 'group',
      hasClient: (clientId) => clientId === 'member',
      wasEmpty: false,
      isStandalone: false,
      hasCommitter: true,
      hasOffsets: true,
      isInCrashLoop: false,
      notReadyMs: 0,
      inheritedMs: Infinity,
      assumedStallMs: 0,
      usualStallMs: 0,
      ...rest,
    }
    const topic = { memberSinceMs: 0, isUnsubscribed: false, pauseLeftMs: 0, isFailing: false, holdsRetention: false }
    const facts: TopicFacts = { group, ...topic, ...rest }
    const probed = tracker.probeFor('id', 0, { offset }).offset
    const backlog = { start: 0, end: 10, next: probed < 0 ? 10 : probed, waitMs: nowMs, ...rest }
    if (fails) tracker.fail({ offset }, 'no-response', facts)
    else tracker.update({ offset }, { backlog, leaderEpoch }, facts, () => null)
    return tracker.verdict
  }
}

const retention = { secondsLeft: 1_000, by: 'age' } as const

test('a crash loop is never ok, and stays stuck between restarts', () => {
  const sample = sampler({ memberSinceMs: undefined })
  const statuses = [0, 100, 200, 300, 400, 500].map(
    (second, index) => sample(second, index % 2 === 1 ? { memberSinceMs: second * 1000 } : {}).status,
  )
  assert.deepEqual(statuses, ['stopped', 'unknown', 'stopped', 'stuck', 'stuck', 'stuck'])
  assert.equal(sample(900).status, 'stopped')
  assert.equal(sample(910, { memberSinceMs: 910_000, offset: 2 }).status, 'ok')
})

test('an offset beyond the log end is unknown', () => {
  assert.partialDeepStrictEqual(sampler()(0, { offset: 11 }), { status: 'unknown', cause: { kind: 'beyond-end' } })
})

test('failed probes keep an alarm for a while and its warnings for longer, but never keep ok', () => {
  const sample = sampler({ retention })
  assert.equal(sample(0).status, 'ok')
  assert.equal(sample(10, { fails: true }).status, 'unknown')
  sample(70, { deleted: 3 })
  assert.partialDeepStrictEqual(sample(80, { fails: true }), { status: 'missed', retentionRisk: retention })
  assert.partialDeepStrictEqual(sample(280, { fails: true }), {
    status: 'unknown',
    missedRecords: 3,
    retentionRisk: { secondsLeft: 800 },
  })
})

test('a new coordinator warns of retention, and allows for the logged commit interval', () => {
  const sample = sampler({ retention, assumedStallMs: 40_000 })
  sample(0)
  assert.partialDeepStrictEqual(sample(110), { status: 'unknown', retentionRisk: retention })
  assert.equal(sample(120).status, 'stuck')
})

test('passing deleted records is unknown if the skip may have gone unnoticed', () => {
  const cases: [before: Changes, after: Changes, status: string][] = [
    [{}, {}, 'ok'],
    [{ deleted: 4 }, {}, 'unknown'],
    [{}, { leaderEpoch: 2 }, 'unknown'],
    [{}, { hasDroppedSkips: true }, 'unknown'],
  ]
  for (const [before, after, status] of cases) {
    const sample = sampler()
    sample(0, before)
    assert.equal(sample(10, { offset: 10, start: 5, skipped: 0, ...after }).status, status)
    assert.equal(sample(700, { offset: 10 }).status, 'ok')
  }
})

test('without an offset, only the first fetch of a member in a group that commits proves it stuck', () => {
  const cases: [Changes, status: string][] = [
    [{ readers: [['member', 0]] }, 'stuck'],
    [{ readers: [['other', 0]] }, 'unknown'],
    [{ readers: [['member', 300_000]] }, 'unknown'],
    [{ readers: [['member', 0]], hasOffsets: false }, 'unknown'],
  ]
  for (const [changes, status] of cases) {
    const sample = sampler({ offset: -1, ...changes })
    sample(0)
    assert.equal(sample(70).status, status)
  }
})

test('after a failover a late group is ok only once its lag falls', () => {
  const statusesAt = (readPerStep: number): string[] => {
    const sample = sampler({ assumedStallMs: 1, waitMs: 200_000 })
    return [0, 1, 2, 3].map((step) => sample(step * 15, { offset: step * readPerStep, end: 500 + step * 30 }).status)
  }
  assert.deepEqual(statusesAt(15), ['unknown', 'unknown', 'unknown', 'behind'])
  assert.deepEqual(statusesAt(60), ['unknown', 'ok', 'ok', 'ok'])
})

test('a long wait is explained although the group advances', () => {
  assert.match(explainVerdict(sampler()(0, { waitMs: 480_000 })), /has waited 8 min/)
})

test('one record that gets through neither ends an alarm nor makes the stall usual', () => {
  const sample = sampler()
  const statuses = [
    [0, 1],
    [100, 1],
    [110, 2],
    [170, 2],
    [180, 3],
    [190, 4],
  ].map(([second, offset]) => sample(second!, { offset: offset! }).status)
  assert.deepEqual(statuses, ['ok', 'stuck', 'stuck', 'stuck', 'stuck', 'ok'])
})

test('a jump is certain only if no other consumer may have made it', () => {
  const resume = (offset: number, clientId: string, groupId?: string) => ({ start: 5, offset, clientId, groupId })
  const cases: [NonNullable<ProbedBacklog['resumes']>, isUpperBound: boolean | undefined][] = [
    [[resume(9, 'member'), resume(5, 'other')], false],
    [[resume(9, 'member'), resume(5, 'member')], true],
    [[resume(9, 'member'), resume(5, 'member', 'another group')], false],
    [[resume(9, 'member'), resume(5, 'member', 'group')], undefined],
  ]
  for (const [resumes, isUpperBound] of cases) {
    const sample = sampler()
    sample(0, { deleted: 4 })
    assert.equal(sample(10, { offset: 10, start: 5, skipped: 4, resumes }).skipped?.isUpperBound, isUpperBound)
  }
})

test('a group that is missing records is warned of retention, however young its oldest stored record is', () => {
  assert.equal(sampler({ retention })(10).retentionRisk, null)
  assert.deepEqual(sampler({ retention })(10, { deleted: 3 }).retentionRisk, retention)
})

test("an added partition's first records count as skipped only if the coordinator has seen a consumer start late", () => {
  const cases: [Changes, [records: number, isUpperBound: boolean] | null][] = [
    [{}, [6, false]],
    [{ memberSinceMs: 1 }, [6, false]],
    [{ lowestFetched: 0 }, null],
    [{ inheritedMs: 0 }, null],
    [{ wasEmpty: true }, null],
  ]
  for (const [changes, expected] of cases) {
    const sample = sampler({ offset: 8, lowestFetched: 6, ...changes }, new PartitionTracker({ addedAtMs: 0 }))
    const { skipped } = sample(0)
    assert.deepEqual(skipped && [skipped.records, skipped.isUpperBound], expected)
  }
  const restarted = sampler({ lowestFetched: 6 }, new PartitionTracker({ addedAtMs: 0 }))
  restarted(0, { offset: -1, memberSinceMs: undefined })
  assert.partialDeepStrictEqual(restarted(10, { offset: 8 }).skipped, { records: 8, isUpperBound: true })
})
