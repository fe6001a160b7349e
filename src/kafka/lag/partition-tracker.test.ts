// Sequences of samples after which a partition must not be `ok`.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { explainVerdict, type PartitionVerdict } from '#foundation/base/features/group-progress.ts'
import { CAUSES } from './causes.ts'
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
      hadClient: (clientId) => clientId === 'left',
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

test("nor does one end it after a new coordinator's first advance, which may be older than it looks", () => {
  const first = new PartitionTracker()
  const before = sampler({}, first)
  before(0)
  assert.equal(before(100).status, 'stuck')
  const sample = sampler({}, new PartitionTracker({ saved: structuredClone(first.state) }))
  const statuses = [2, 3, 4].map((offset) => sample(100 + 10 * offset, { offset }).status)
  assert.deepEqual(statuses, ['stuck', 'stuck', 'ok'])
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

const fetched = (offset: number, clientId: string, groupId?: string) => ({ offset, clientId, groupId })

test("an added partition's first records count as skipped if the group has started late, whoever else reads them", () => {
  const late = fetched(6, 'member')
  const cases: [Changes, [records: number, isUpperBound: boolean] | null][] = [
    [{ firstFetches: [late] }, [6, false]],
    [{ firstFetches: [fetched(0, 'backup'), late] }, [6, false]],
    [{ firstFetches: [fetched(0, 'backup', 'group'), late] }, [6, false]],
    [{ firstFetches: [fetched(0, 'member', 'another group'), late] }, [6, false]],
    [{ firstFetches: [fetched(3, 'other'), late] }, [6, false]],
    [{ firstFetches: [late, fetched(9, 'member')] }, [6, false]],
    [{ firstFetches: [late], inheritedMs: 0 }, [6, false]],
    [{ firstFetches: [fetched(3, 'member'), late] }, [6, true]],
    [{ firstFetches: [fetched(3, 'left'), late] }, [6, true]],
    [{ firstFetches: [fetched(3, 'other'), late], isStandalone: true }, [6, true]],
    [{ lowestFetched: 3 }, [8, true]],
    [{ lowestFetched: 0 }, null],
    [{ firstFetches: [fetched(6, 'other')] }, null],
    [{ firstFetches: [fetched(0, 'member'), late] }, null],
    [{ firstFetches: [fetched(0, 'left'), late] }, null],
    [{ firstFetches: [fetched(0, 'other'), late], inheritedMs: 0 }, null],
    [{ firstFetches: [late], inheritedMs: 0, leaderEpoch: 2 }, null],
    [{ firstFetches: [late], wasEmpty: true }, null],
  ]
  for (const [changes, expected] of cases) {
    const lowestFetched = Math.min(...(changes.firstFetches ?? []).map(({ offset }) => offset))
    const { skipped } = sampler({ offset: 8, lowestFetched, ...changes }, new PartitionTracker({ addedAtMs: 0 }))(0)
    assert.deepEqual(skipped && [skipped.records, skipped.isUpperBound], expected, JSON.stringify(changes))
  }
})

test('a new leader of an added partition does not know where the group started', () => {
  const sample = sampler({ firstFetches: [fetched(6, 'member')] }, new PartitionTracker({ addedAtMs: 0 }))
  sample(0, { offset: -1 })
  sample(10, { offset: -1, leaderEpoch: 2 })
  assert.equal(sample(20, { offset: 8, leaderEpoch: 2 }).skipped, null)
})

test('no member is said to have started in a partition that it may not have discovered', () => {
  const empty = { end: 0, next: 0 }
  const cases: [addedAtMs: number | undefined, Changes, second: number][] = [
    [0, { inheritedMs: 0 }, 300],
    [0, { inheritedMs: 0, leaderEpoch: 2 }, 300],
    [0, { readers: [['member', 1_000]] }, 300],
    [undefined, { inheritedMs: 0 }, 30],
  ]
  for (const [addedAtMs, changes, second] of cases) {
    const sample = sampler({ offset: -1, memberSinceMs: -1_000, ...changes }, new PartitionTracker({ addedAtMs }))
    for (const before of [0, 10]) sample(before, empty)
    const { status, cause } = sample(second)
    assert.deepEqual([status, cause], ['unknown', CAUSES.noFirstCommit], JSON.stringify(changes))
  }
})
