// Tests a leader with a learner: what it sends, when it changes the voters, how the copy is throttled, and who counts after a move.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asNodeId, asOffset } from '#foundation/base/brand.ts'
import { VoterSet } from '#foundation/base/voter-set.ts'
import { FakeClock, flushPromises } from '#foundation/env/testing/fake-clock.ts'
import { CatchUpThrottle, type CatchUpPermit, UNTHROTTLED } from './catch-up-throttle.ts'
import { inSyncCountOf } from '../leader/in-sync.ts'
import { judgeGroupLoss, type ReplicaDataLossReport } from '#log/raft/loss-verdicts.ts'
import { tombstoneRetentionOffset } from '../loss/spare.ts'
import { at } from '../testing/fake-log.ts'
import { APPEND, RaftGroupHarness } from '../testing/group-harness.ts'
import { fixedDistances } from '../testing/distances.ts'

const nodes = (...ids: number[]) => ids.map(asNodeId)
const voters = (...ids: number[]) => nodes(...ids).map((nodeId) => ({ nodeId, directoryId: `d${nodeId}` }))
const four = asNodeId(4)

/** Node 4 is to replace node 3, and has been probed. */
function withLearner(prepare: (lone: RaftGroupHarness) => void = () => {}): RaftGroupHarness {
  const lone = new RaftGroupHarness().established()
  prepare(lone)
  lone.up.add(4)
  lone.group.peers.setStep({ id: 10, voters: voters(1, 2, 4) })
  lone.group.pump()
  return lone
}

/** Keeps node 4 a learner, even after it has caught up. */
const holdVoterChange = (lone: RaftGroupHarness): void => {
  lone.group.peers.changeIfReady = () => {}
}

test('R7: a learner at the same position as the voters does not share their uncommitted append', () => {
  const lone = withLearner(holdVoterChange)
  lone.ack(4)
  lone.write()
  lone.sync()
  lone.ack(2)
  lone.write()
  lone.takeSent()
  lone.group.pump()
  const batches = lone.takeSent().map(({ to, message }) => [to, message.kind === 'append' && message.batches.length])
  assert.deepEqual(batches, [
    [2, 1],
    [3, 2],
    [4, 1],
  ])
})

test('R7: a learner does not share the probe that carries an uncommitted epoch start', () => {
  const lone = new RaftGroupHarness()
  lone.up.add(4)
  lone.group.peers.setStandingLearners(voters(4))
  lone.lead()
  lone.takeSent()
  lone.group.pump()
  const starts = lone
    .takeSent()
    .map(({ to, message }) => `${to}: ${message.kind === 'append' && message.starts.length}`)
  assert.deepEqual(starts, ['2: 1', '3: 1', '4: 0'])
})

test('R5: a damaged leader still resets a learner, and a voter that is below the log start', async () => {
  const installs = async (lone: RaftGroupHarness): Promise<string[]> => {
    lone.log.damaged(7, 8)
    lone.group.pump()
    await flushPromises()
    lone.group.pump()
    return lone.takeKinds().filter((kind) => kind.startsWith('install'))
  }
  const commitTwo = (lone: RaftGroupHarness): void => {
    for (let i = 0; i < 2; i++) lone.write()
    lone.sync()
    lone.ack(2)
  }
  const compacted = withLearner(holdVoterChange)
  compacted.ack(4)
  commitTwo(compacted)
  compacted.log.tombstonesRemovedBelow = asOffset(7)
  assert.deepEqual(await installs(compacted), ['install to 4'])
  const trimmed = new RaftGroupHarness().established()
  commitTwo(trimmed)
  void trimmed.group.advanceLogStart(asOffset(7))
  assert.deepEqual(await installs(trimmed), ['install to 3'])
})

test('a throttled learner resumes at its turn, unless the leadership that asked for it has ended', () => {
  for (const isReelected of [false, true]) {
    const lone = withLearner(holdVoterChange)
    const { acquire } = lone.throttle
    const turns: (() => void)[] = []
    lone.throttle.acquire = (_node, _sides, resume) => void turns.push(resume)
    lone.ack(4)
    lone.write()
    lone.sync()
    lone.ack(2)
    lone.nowMs += 2_000
    lone.group.pump()
    lone.throttle.acquire = acquire
    if (isReelected) {
      lone.receive(2, { kind: 'higher-term', term: asLeaderEpoch(3) })
      lone.lead().group.peers.setStandingLearners(voters(4))
    }
    lone.takeSent()
    turns[0]!()
    assert.deepEqual(lone.takeKinds(), isReelected ? [] : ['append to 4'])
  }
})

test("a learner's copy rate counts the throttled bytes, from their first acknowledgement on", () => {
  const lone = withLearner(holdVoterChange)
  lone.ack(4)
  lone.write()
  lone.sync()
  lone.ack(2)
  lone.nowMs += 2_000
  lone.group.pump()
  const { bytes } = lone.takeSent().findLast(({ to }) => to === 4)!
  assert.ok(bytes.length > 0)
  lone.ack(4)
  lone.nowMs += 1_000
  assert.equal(lone.group.catchUps()[0]?.bytesPerSecond, bytes.length)
})

test('a suspect learner lags even before the first commit, when it has nothing to copy', () => {
  const lone = new RaftGroupHarness().lead()
  lone.up.add(4)
  lone.group.peers.setStandingLearners(voters(4))
  assert.deepEqual(lone.group.followers.lagging(30_000), [])
  lone.ack(4, { suspect: true })
  assert.deepEqual(lone.group.followers.lagging(30_000), [4])
  for (const voter of [2, 3]) lone.up.delete(voter)
  assert.ok(lone.group.followers.mayLag)
})

test('the change waits for the learner, and an older step is ignored', () => {
  const lone = withLearner()
  const { peers } = lone.group
  peers.setStep({ id: 9, voters: voters(1, 2, 5) })
  assert.deepEqual(peers.learners, voters(4))
  assert.deepEqual(
    [peers.admits(four, 'd4'), peers.admits(four, 'other'), peers.admits(asNodeId(9), 'any')],
    [true, false, true],
  )
  peers.changeIfReady()
  assert.equal(lone.raft.changingVoters, false)
  lone.ack(4)
  assert.deepEqual([lone.raft.changingVoters, peers.committed], [true, undefined])
})

test('a change that the new set could not commit does not pause appends', () => {
  const lone = new RaftGroupHarness().established()
  lone.goesDown(2)
  lone.group.peers.setStep({ id: 1, voters: voters(1, 2) })
  assert.ok(lone.raft.acceptsAppends)
})

test('R7: a configuration is reported only once it is committed, and never in the middle of a change', () => {
  const lone = withLearner()
  const { peers } = lone.group
  assert.deepEqual(peers.committed, { epoch: 2, startOffset: 6, voters: voters(1, 2, 3) })
  lone.ack(4)
  lone.established()
  assert.deepEqual([String(lone.raft.voters), lone.raft.changingVoters], ['1,2,3 -> 1,2,4', false])
  assert.equal(peers.committed, undefined)
  lone.lead()
  assert.deepEqual([String(lone.raft.voters), lone.raft.changingVoters], ['1,2,4', false])
  assert.equal(peers.committed, undefined)
  lone.sync()
  lone.group.pump()
  lone.ack(4)
  assert.deepEqual(peers.committed, { epoch: 4, startOffset: 6, voters: voters(1, 2, 4) })
})

test('R8.17: the partners of a replica are its voters and the targets of its move, and a removed replica has none', () => {
  const partnersOf = ({ group }: RaftGroupHarness) => new Set(group.peers.partners)
  assert.deepEqual(partnersOf(withLearner()), new Set([1, 2, 3, 4]))
  const lone = new RaftGroupHarness()
  assert.deepEqual(partnersOf(lone), new Set([1, 2, 3]))
  lone.append({ starts: [{ epoch: asLeaderEpoch(2), start: asOffset(6), voters: new VoterSet(voters(2, 3)) }] })
  assert.deepEqual([String(lone.raft.voters), partnersOf(lone)], ['2,3', new Set()])
})

test('a step that only reorders the voters begins no change', () => {
  const lone = new RaftGroupHarness().established()
  lone.group.peers.setStep({ id: 1, voters: voters(3, 2, 1) })
  assert.equal(lone.raft.changingVoters, false)
})

test('a change does not wait for a voter that is down', () => {
  const lone = withLearner()
  lone.goesDown(3)
  lone.ack(4)
  assert.equal(lone.raft.changingVoters, true)
})

test('a change waits for a lagging new member, even if the others are a majority without it', () => {
  const lone = withLearner()
  lone.write()
  lone.sync()
  lone.ack(2)
  lone.nowMs += 5_000
  lone.group.pump()
  lone.ack(4, { durable: at(2, 6) })
  assert.equal(lone.raft.changingVoters, false)
  lone.ack(4)
  assert.equal(lone.raft.changingVoters, true)
})

test('a step lasts as long as the leadership in which it was set', () => {
  const lone = new RaftGroupHarness().lead()
  const { peers } = lone.group
  peers.setStep({ id: 1, voters: voters(1, 2, 4) })
  lone.sync()
  lone.group.pump()
  lone.ack(2)
  assert.deepEqual([lone.raft.established, peers.learners], [true, voters(4)])
  lone.receive(2, { kind: 'higher-term', term: asLeaderEpoch(9) })
  assert.deepEqual(peers.learners, [])
})

test('the voters of a step stay in sync when the step is withdrawn', () => {
  const lone = withLearner()
  lone.write()
  lone.group.peers.setStep(undefined)
  assert.deepEqual(lone.group.followers.lagging(30_000), [])
})

test('a node that opened its replica before it became a learner is not presumed to be up', () => {
  const lone = new RaftGroupHarness().established()
  lone.group.peerOpened(four)
  lone.group.peers.setStandingLearners(voters(4))
  assert.equal(lone.raft.followers.get(four)?.state, 'down')
})

test('R10: tombstones stay for a learner that is catching up', () => {
  const lone = withLearner()
  lone.ack(4, { durable: at(1, 2) })
  assert.equal(tombstoneRetentionOffset(lone.group), 2)
})

test('a learner whose node cannot read the bucket is not told to skip it', async () => {
  for (const [verified, state] of [
    [0, 'probe'],
    [4, 'deferred'],
  ] as const) {
    const lone = withLearner((one) => {
      one.remoteEnd = asOffset(4)
      one.remoteStart = () => Promise.resolve(asOffset(verified))
      one.snapshotComes = true
    })
    assert.deepEqual(lone.takeKinds(), [])
    await new Promise((resolve) => setImmediate(resolve))
    lone.group.pump()
    const empty = { end: at(-1, 0), epochs: [], logStart: asOffset(0) }
    lone.receive(4, { kind: 'mismatch', term: lone.raft.term, prev: lone.raft.end, ...empty })
    lone.group.pump()
    await new Promise((resolve) => setImmediate(resolve))
    // The learner is deferred while the leader has no committed producer snapshot for the offset at which the learner would start.
    assert.equal(lone.raft.followers.get(four)?.state, state)
  }
})

test('a follower that receives a new configuration tracks the liveness of its new voters', () => {
  const lone = new RaftGroupHarness({ up: [2, 4, 5] })
  lone.append({ starts: [{ ...APPEND.starts[0]!, voters: new VoterSet(voters(1, 4, 5)) }] })
  assert.equal(String(lone.raft.voters), '1,4,5')
  assert.ok(nodes(4, 5).every((node) => lone.group.peers.isTracked(node)))
})

test('min.insync.replicas counts in each set, and a complete set satisfies any minimum', () => {
  const count = (joint: VoterSet, ...inSync: number[]) => inSyncCountOf(joint, (node) => inSync.includes(node))
  assert.equal(count(new VoterSet(voters(1, 2, 3), voters(1, 2, 4)), 1, 3), 1)
  assert.equal(count(new VoterSet(voters(1, 2, 3), voters(1, 4, 5)), 1, 4), 1)
  assert.equal(count(new VoterSet(voters(1), voters(1, 2, 3)), 1, 2), 2)
})

test('partitions take turns within the window, which shrinks while producers write', async () => {
  const time = new FakeClock()
  const throttle = new CatchUpThrottle({
    env: { clock: time, timers: time },
    calls: { handle: () => {}, call: () => assert.fail('no credit is needed') },
    distances: fixedDistances(time),
    failed: (what) => assert.fail(what),
  })
  const inFlight: CatchUpPermit[] = []
  const served: string[] = []
  const sender = (name: string) => {
    const pump = (): void => {
      for (let permit; (permit = throttle.acquire(four, UNTHROTTLED, pump));) {
        permit.sent(permit.maxBytes)
        inFlight.push(permit)
        served.push(name)
      }
    }
    return pump
  }
  const [large, small] = [sender('large'), sender('small')]
  throttle.hasProduced = true
  large()
  small()
  assert.deepEqual([throttle.sentBytes, served.splice(0).length], [1 << 20, 4])
  for (const permit of inFlight.splice(0)) permit.release()
  await time.advance(0)
  assert.deepEqual(served, ['large', 'small', 'large', 'small'])
  await time.advance(1_000)
  assert.equal(throttle.sentBytes, (1 << 20) + (16 << 20))
  throttle.close()
})

test('accepted loss takes the voters from the longest log', () => {
  const state = (epoch: number, offset: number, more: Partial<ReplicaDataLossReport> = {}): ReplicaDataLossReport => ({
    term: asLeaderEpoch(9),
    suspect: false,
    led: false,
    end: at(epoch, offset),
    isIncomplete: false,
    ...more,
  })
  const lost = state(-1, 0, { suspect: true })
  const recorded = { epoch: asLeaderEpoch(5), voters: voters(4, 5, 6) }
  const judged = (holders: number[], states: Record<number, ReplicaDataLossReport>) => {
    const map = new Map(Object.entries(states).map(([id, one]) => [asNodeId(Number(id)), one]))
    const { verdict, reconfigure } = judgeGroupLoss(map, {
      initial: nodes(1, 2, 3),
      recorded,
      holders: nodes(...holders),
    })
    return [verdict.kind, 'clear' in verdict ? verdict.clear : [], reconfigure]
  }
  const moved = { sets: [nodes(4, 5, 7)] }
  assert.deepEqual(judged([4, 5, 6], { 4: lost, 5: lost, 6: lost, 7: state(8, 3, moved) }), ['lost', [4], undefined])
  assert.deepEqual(judged([4, 5, 6], { 4: lost, 5: lost, 6: state(2, 3) }), [
    'lost',
    [4, 6],
    { node: 6, voters: recorded.voters },
  ])
  const learner = state(6, 3, { sets: [nodes(4, 5, 6)] })
  assert.deepEqual(judged([4, 5, 6, 7], { 4: lost, 5: lost, 6: lost, 7: learner }), [
    'lost',
    [7],
    { node: 7, voters: [] },
  ])
  assert.equal(judged([4, 5, 6, 7], { 4: lost, 5: lost, 6: learner })[0], 'unheard')
  const joint = state(7, 3, { sets: [nodes(4, 5, 6), nodes(4, 5, 7)] })
  assert.equal(judged([4, 5, 6, 7], { 4: lost, 5: lost, 6: joint, 7: joint })[0], 'lost')
})
