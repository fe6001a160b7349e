// Tests how a leader treats lagging followers: which are throttled, when a learner verifies tiered storage, and which learners are
// sent records.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asLogId, asNodeId, asOffset, type Offset } from '#foundation/base/brand.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { CallError } from '#log/peers/rpc.ts'
import { CatchUpThrottle, type ApplicableThrottles, UNTHROTTLED } from '../catch-up/catch-up-throttle.ts'
import { RateMeter } from '../catch-up/learner-progress.ts'
import { TieredRangeVerifier } from '../catch-up/remote-starts.ts'
import { at } from '../testing/fake-log.ts'
import { RaftGroupHarness } from '../testing/group-harness.ts'
import { fixedDistances } from '../testing/distances.ts'

const voters = (...ids: number[]) => ids.map((id) => ({ nodeId: asNodeId(id), directoryId: `d${id}` }))
const four = asNodeId(4)
const nextTurn = () => new Promise((resolve) => setImmediate(resolve))

/** Node 3 has been behind for 5 s. Returns how the next append to it is throttled. */
function throttlesOfLaggard(sides: ApplicableThrottles, isOtherCaughtUp: boolean): ApplicableThrottles[] {
  const lone = new RaftGroupHarness().established()
  const asked: ApplicableThrottles[] = []
  lone.throttle.config = { ...lone.throttle.config, sidesOf: () => sides }
  lone.throttle.acquire = (to, wanted) => {
    if (to === 3) asked.push(wanted)
    return undefined
  }
  lone.write()
  lone.sync()
  lone.ack(2)
  if (!isOtherCaughtUp) lone.goesDown(2)
  lone.nowMs += 5_000
  lone.group.pump()
  return asked
}

test('a lagging voter is throttled only if a throttle names it and commits do not need it', () => {
  const throttled = { leader: true, follower: false }
  assert.deepEqual(throttlesOfLaggard(throttled, true), [throttled])
  assert.deepEqual(throttlesOfLaggard(throttled, false), [])
  const receiving = { leader: false, follower: true }
  assert.deepEqual(throttlesOfLaggard(receiving, true), [receiving])
  assert.deepEqual(throttlesOfLaggard(UNTHROTTLED, true), [])
})

/** Node 4 is a learner of a tiered partition. `answers` has one entry for each request to verify the bucket. */
function withTieredLearner() {
  const lone = new RaftGroupHarness().established()
  const answers: ((start: Offset | undefined) => void)[] = []
  lone.remoteEnd = asOffset(4)
  lone.remoteStart = () => new Promise((resolve) => answers.push(resolve))
  lone.up.add(4)
  lone.group.peers.setStandingLearners(voters(4))
  lone.group.pump()
  return { lone, answers }
}

test('a learner whose replica is not open yet is asked again only after a pause', async () => {
  const { lone, answers } = withTieredLearner()
  answers[0]!(undefined)
  await nextTurn()
  lone.group.pump()
  assert.equal(answers.length, 1)
  lone.tick()
  lone.group.pump()
  assert.equal(answers.length, 2)
})

/** The learner answers the probe with an empty log. Returns the offset and the snapshot of the install that follows, if any. */
async function installOfEmptyLearner(lone: RaftGroupHarness) {
  await nextTurn()
  lone.group.pump()
  const empty = { end: at(-1, 0), epochs: [], logStart: asOffset(0) }
  lone.receive(4, { kind: 'mismatch', term: lone.raft.term, prev: lone.raft.end, ...empty })
  lone.group.pump()
  await nextTurn()
  lone.group.pump()
  const install = lone.takeSent().find(({ message }) => message.kind === 'install')?.message
  return install?.kind === 'install' ? { begin: install.begin, snapshotAt: install.snapshot?.at } : undefined
}

test('R10: a learner skips only records that are still in tiered storage', async () => {
  const { lone, answers } = withTieredLearner()
  lone.log.release(asOffset(1))
  lone.remoteEnd = asOffset(2)
  answers[0]!(asOffset(4))
  assert.equal((await installOfEmptyLearner(lone))?.begin, 1)
})

test("a learner that has verified less than the leader has released begins at the leader's local start", async () => {
  const { lone, answers } = withTieredLearner()
  lone.log.release(asOffset(3))
  answers[0]!(asOffset(2))
  assert.equal((await installOfEmptyLearner(lone))?.begin, 3)
})

test('R10: a learner that skips tiered records is sent only a committed snapshot', async () => {
  for (const [position, expected] of [
    [at(1, 5), { begin: 4, snapshotAt: at(1, 5) }],
    [at(2, 7), undefined],
  ] as const) {
    const { lone, answers } = withTieredLearner()
    lone.write()
    lone.snapshotComes = true
    lone.log.saved.push({ at: position, bytes: new Uint8Array(4) })
    answers[0]!(asOffset(4))
    assert.deepEqual(await installOfEmptyLearner(lone), expected)
  }
})

const RETURNS: Record<string, (lone: RaftGroupHarness) => void> = {
  'its node has restarted': (lone) => {
    lone.goesDown(4)
    lone.group.pump()
    lone.comesUp(4)
  },
  'it was removed and added again': (lone) => {
    lone.group.peers.setStandingLearners([])
    lone.group.peers.setStandingLearners(voters(4))
  },
}

for (const [name, comeBack] of Object.entries(RETURNS)) {
  test(`R10: a learner verifies tiered storage once, and again after ${name}`, async () => {
    const { lone, answers } = withTieredLearner()
    lone.group.pump()
    answers[0]!(asOffset(4))
    await nextTurn()
    comeBack(lone)
    assert.equal(answers.length, 1)
    lone.group.pump()
    assert.equal(answers.length, 2)
  })
}

const ENDS: Record<string, (lone: RaftGroupHarness) => void> = {
  'its group is closed': (lone) => lone.group.close(),
  'its leadership has ended': (lone) => lone.receive(2, { kind: 'higher-term', term: asLeaderEpoch(9) }),
}

for (const [name, end] of Object.entries(ENDS)) {
  test(`a leader ignores a learner's late response once ${name}`, async () => {
    const lone = new RaftGroupHarness().established()
    const { promise, resolve } = Promise.withResolvers<Offset>()
    lone.remoteEnd = asOffset(4)
    lone.remoteStart = () => promise
    lone.up.add(4)
    lone.group.peers.setStandingLearners(voters(4))
    lone.group.pump()
    end(lone)
    lone.takeTrace()
    resolve(asOffset(4))
    await nextTurn()
    assert.deepEqual(lone.takeTrace(), [])
  })
}

test('a learner whose node does not respond skips nothing', async () => {
  const starts = new TieredRangeVerifier({
    calls: { handle: () => {}, call: () => Promise.reject(new CallError('no answer')) },
    verify: () => undefined,
  })
  assert.equal(await starts.ask(four, asLogId('t-0'), { from: asOffset(2), to: asOffset(9) }), 2)
})

test('a learner is caught up at the commit position, although the log is longer', () => {
  const lone = new RaftGroupHarness().established()
  lone.up.add(4)
  lone.group.peers.setStandingLearners(voters(4))
  lone.group.pump()
  lone.ack(4)
  lone.write()
  lone.nowMs += 5_000
  assert.equal(lone.group.followers.caughtUpMs(four), lone.nowMs)
})

test('a step that only removes a voter begins a change', () => {
  const lone = new RaftGroupHarness().established()
  lone.group.peers.setStep({ id: 1, voters: voters(1, 2) })
  assert.ok(lone.raft.changingVoters)
})

test('the Raft core is notified of the learners only when they change', (t) => {
  const lone = new RaftGroupHarness().established()
  const step = t.mock.method(lone.raft, 'step')
  for (const ids of [[4], [4], [4, 5], [5], [6]]) lone.group.peers.setStandingLearners(voters(...ids))
  const told = step.mock.calls.flatMap(({ arguments: [event] }) => (event.kind === 'learners' ? [event.nodes] : []))
  assert.deepEqual(told, [[4], [4, 5], [5], [6]])
})

test('an append that is smaller than its permit occupies only its own size of the window', () => {
  const time = new FakeClock()
  const throttle = new CatchUpThrottle({
    env: { clock: time, timers: time },
    calls: { handle: () => {}, call: () => assert.fail('no credit is needed') },
    distances: fixedDistances(time),
    failed: (what) => assert.fail(what),
  })
  for (let i = 0; i < 100; i++) throttle.acquire(four, UNTHROTTLED, () => {})?.sent(1_000)
  throttle.close()
  assert.equal(throttle.sentBytes, 100_000)
})

test('a copy rate follows the last few seconds', () => {
  const meter = new RateMeter(0)
  for (let second = 1; second <= 10; second++) meter.add(1_000, second * 1_000 - 1)
  assert.ok(Math.abs(meter.bytesPerSecond(10_000) - 1_000) < 400)
  meter.bytesPerSecond(13_000)
  assert.equal(meter.bytesPerSecond(16_000), 0)
})
