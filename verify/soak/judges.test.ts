// Shows that each of the soak's judges passes a sound run, and fails on each fault that it looks for.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SICKNESSES } from '#foundation/env/sickness.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import { Audit, type AuditScope } from './audit.ts'
import { planFaults } from './fault-plan.ts'
import { JobHistory } from './job-history.ts'
import { ProduceHistory } from './produce-history.ts'
import { judgeLevel } from './level.ts'
import { describeRest, judgeRest } from './quiet.ts'

/** Records 0 and 1 are a transaction that committed at 10, 2 is aborted, 3 was acknowledged at 30, and 4 has no outcome. */
function audit(reads: string, { upToMs, ...scope }: AuditScope & { upToMs?: number } = {}): string {
  const history = new ProduceHistory('p')
  for (const n of [0, 1, 2, 3, 4]) history.send(n, { topic: n === 1 ? 'b' : 'a', partition: 0 }, n === 1 ? 0 : n)
  for (const n of [0, 1]) history.settle(n, 'acknowledged', { offset: n, atMs: 10 })
  history.settle(2, 'aborted', { offset: 2, atMs: 20 })
  history.settle(3, 'acknowledged', { offset: 3, atMs: 30 })
  const audited = new Audit(history, scope)
  // Each word is a topic, an offset, and the record's number if that differs from the offset.
  for (const [topic, offset, n = offset] of reads.match(/\S+/g) ?? [])
    audited.read({ topic: topic!, partition: 0, offset: Number(offset) }, `p/${n}`)
  return audited.finish(upToMs).join('\n')
}

test('an audit accepts what was acknowledged, within its scope', () => {
  assert.equal(audit('a0 b1 a3'), '')
  assert.equal(audit('a0 b1 a3 a4'), '')
  assert.equal(audit('a0 b1', { upToMs: 29 }), '')
  assert.equal(audit('a0 a3', { topic: 'a' }), '')
  assert.equal(audit('a0 b1 a3 a0 a3', { mayReread: true }), '')
})

test('an audit finds lost, repeated, reordered, moved, aborted, torn and invented records', () => {
  assert.match(audit('a0 b1'), /p\/3 .* is missing/)
  assert.match(audit('a0 b1', { upToMs: 30 }), /p\/3 .* is missing/)
  assert.match(audit('a0', { topic: 'a' }), /p\/3 .* is missing/)
  assert.match(audit('a0 b1 a3 a3'), /p\/3 was read again/)
  assert.match(audit('a0 b1 a3 a43', { mayReread: true }), /p\/3 was read again/)
  assert.match(audit('a0 b1 a24 a3'), /p\/3 is out of order/)
  assert.match(audit('a0 b1 a53'), /p\/3 .* was read at a-0@5/)
  assert.match(audit('a0 b1 b3'), /p\/3 .* was read at b-0@3/)
  assert.match(audit('a0 b1 a2 a3'), /p\/2 .* was aborted, and is visible/)
  assert.match(audit('a0', { upToMs: 0 }), /is torn/)
  assert.match(audit('b1', { upToMs: 0 }), /is torn/)
  assert.match(audit('a0 b1 a3 a9'), /p\/9 was read, but never sent/)
  assert.match(audit('a0 b1 a3 a4x'), /"p\/x", which was never sent/)
  assert.match(audit('', { upToMs: 0 }), /no record of p was read/)
})

test('an acknowledged job must run, and not early', () => {
  const judge = (...runsMs: number[]): string[] => {
    const history = new JobHistory()
    history.add(100)
    history.acknowledge(0)
    for (const atMs of runsMs) history.ran(0, atMs)
    return history.finish()
  }
  assert.deepEqual(judge(100, 200), [])
  assert.deepEqual(judge(), ['job 0 was acknowledged, and never ran'])
  assert.deepEqual(judge(99), ['job 0 ran 1 ms early'])
  assert.deepEqual(new JobHistory().finish(), ['only 0 jobs were acknowledged'])
})

test('a leak is not level, but a warm-up and spikes are', () => {
  const isLevel = (value: (i: number) => number): boolean =>
    judgeLevel(
      Array.from({ length: 360 }, (_, i) => value(i)),
      16,
    ).isLevel
  assert.equal(
    isLevel((i) => Math.min(2 * i, 200) + (i > 240 && i % 2 === 0 ? 150 : 0)),
    true,
  )
  assert.equal(
    isLevel((i) => 200 + i / 2),
    false,
  )
  assert.equal(
    isLevel((i) => 200 + i / 2 + (i % 7) * 10),
    false,
  )
})

/** One observation a second. */
function rest(seconds: number, unrestAt: readonly number[], [from, to] = [0, -1]) {
  return judgeRest(
    Array.from({ length: seconds + 1 }, (_, second) => ({
      atMs: second * 1000,
      unrest: unrestAt.includes(second) ? ['an election'] : [],
      backingOff: second >= from && second <= to ? ['node 1, flapping'] : [],
    })),
  )
}

test('a cluster must be quiet after a minute, apart from a documented back-off', () => {
  assert.deepEqual(rest(90, [1, 60]), { quietMs: 60_000, problems: [] })
  assert.deepEqual(rest(90, [1, 61]).problems, ['61 s after the fault: an election'])
  assert.match(rest(70, [55]).problems.join(), /had not come to rest/)
  const backedOff = rest(400, [5, 320], [10, 310])
  assert.deepEqual(backedOff.problems, [])
  assert.match(describeRest(backedOff), /^quiet after 5 s, except for .* until 310 s \(node 1, flapping\)$/)
  assert.match(rest(400, [200], [10, 310]).problems.join(), /^200 s after/)
  assert.match(rest(400, [371], [10, 310]).problems.join(), /^371 s after/)
  assert.match(rest(400, [], [10, 361]).problems.join(), /a back-off lasted 361 s/)
  assert.match(rest(400, [], [61, 90]).problems.join(), /a back-off began 61 s after/)
})

test('eleven faults include every sickness and a kill of each node but the survivor', () => {
  for (const seed of ['1', '2', '3']) {
    const plan = planFaults(new Prng(seed), [1, 2, 3])
    const faults = Array.from({ length: 11 }, () => plan.next())
    assert.deepEqual(new Set(faults.map(({ kind }) => kind)), new Set([...SICKNESSES, 'kill']))
    const killed = new Set(faults.filter(({ kind }) => kind === 'kill').map(({ node }) => node))
    assert.deepEqual(killed, new Set([1, 2, 3].filter((id) => id !== plan.survivor)))
  }
})
