// Event-level tests of one replica in a change of voters (law R7): the conditions of each step, and the floor that protects a
// configuration after a log reset. `voter-change.test.ts` tests whole groups.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId, asOffset } from '#foundation/base/brand.ts'
import { lossStateOf } from './accepted-loss.ts'
import type { RaftEffects } from './events.ts'
import type { AppendAck, BatchOffsetRange } from './messages.ts'
import { Cluster } from './testing/cluster.ts'
import { ACK, APPEND, at, INSTALL, NOW, sentMessageKinds, SingleReplicaHarness, term } from './testing/single.ts'
import { TIMING } from './testing/test-node.ts'
import { voterSetOf, votersOf } from './testing/voters.ts'

type Effects = RaftEffects<BatchOffsetRange>

/** Sends the follower what it is due, and lets it acknowledge all that it has been sent. */
function replicate(single: SingleReplicaHarness, node: number, fields: Partial<AppendAck> = {}): void {
  if (single.next(node) !== undefined) single.send(node)
  const { next } = single.raft.followers.get(asNodeId(node))!
  const { term: inTerm, logStart, round } = single.raft.appendFields
  single.receive(node, { ...ACK, term: inTerm, durable: next, accepted: next, logStart, round, ...fields })
}

function append(single: SingleReplicaHarness): void {
  const { epoch, offset } = single.raft.end
  single.step({ kind: 'appended', end: at(epoch, offset + 1) })
  single.sync()
}

function ask(single: SingleReplicaHarness, to: readonly number[], nowMs = NOW): void {
  single.step({ kind: 'change-voters', to: votersOf(to), nowMs })
}

/** Grants the candidate votes until it leads, and returns the effects of the last vote. */
function win(single: SingleReplicaHarness): Effects {
  single.sync()
  const { raft, candidacy } = single
  for (const voter of raft.voters.nodes.filter((node) => node !== raft.self)) {
    const effects = single.receive(voter, { kind: 'vote-grant', term: raft.term, candidacy, logStart: asOffset(0) })
    if (raft.role === 'leader') return effects
  }
  assert.fail('the candidate has not won')
}

/** Returns the leader of epoch 2. The voters 1 to 3 and the learners 4 and 5 hold its whole log. */
function leader(): SingleReplicaHarness {
  const single = new SingleReplicaHarness().lead()
  for (const node of [4, 5]) single.up(node)
  single.step({ kind: 'learners', nodes: [4, 5].map(asNodeId) })
  single.sync()
  for (const node of [2, 3, 4, 5]) replicate(single, node)
  return single
}

/** Returns the leader of the joint epoch 3, whose start is durable nowhere. */
function introducing(to: readonly number[]): SingleReplicaHarness {
  const single = leader()
  ask(single, to)
  single.tick()
  win(single)
  return single
}

/** Returns the leader of the joint epoch 3, whose start it and the `holders` have made durable. */
function joint(to: readonly number[], holders: readonly number[]): SingleReplicaHarness {
  const single = introducing(to)
  single.sync()
  for (const node of holders) replicate(single, node)
  assert.ok(single.raft.established)
  return single
}

/** Returns the new leader of epoch 3, which has inherited the committed joint configuration 1,2,3 -> 1,4,5. */
function heir(): SingleReplicaHarness {
  const single = new SingleReplicaHarness()
  for (const node of [4, 5]) single.up(node)
  const starts = [{ epoch: term(2), start: asOffset(6), voters: voterSetOf([1, 2, 3], [1, 4, 5]) }]
  single.receive(2, { ...APPEND, term: term(2), starts, commit: at(2, 6) })
  single.receive(2, { kind: 'timeout-now', term: term(2) })
  assert.deepEqual([single.raft.role, single.raft.changingVoters], ['candidate', false])
  win(single)
  single.sync()
  return single
}

/** The old followers to which the leader would now send the start of its epoch. */
const receivers = (single: SingleReplicaHarness): number[] =>
  [2, 3].filter((node) => {
    const plan = single.next(node)
    return plan?.kind === 'append' && plan.starts.length > 0
  })

// Beginning a change

const OBSTACLES: Readonly<Record<string, () => SingleReplicaHarness>> = {
  "before the start of the leader's epoch is committed": () => new SingleReplicaHarness().lead(),
  'while the leader drains for another change': () => {
    const single = leader()
    ask(single, [1, 2, 4])
    return single
  },
  'in a joint epoch': () => joint([1, 2, 4], [2]),
  'during a leadership transfer': () => {
    const single = leader()
    single.step({ kind: 'transfer', to: asNodeId(2), nowMs: NOW })
    return single
  },
}

for (const [when, prepare] of Object.entries(OBSTACLES)) {
  test(`no change begins ${when}`, () => {
    const single = prepare()
    const { raft } = single
    const before = [raft.changingVoters, raft.deadlineMs]
    assert.equal(raft.canChangeVoters(votersOf([1, 2])), false)
    ask(single, [1, 2])
    assert.deepEqual([raft.changingVoters, raft.deadlineMs], before)
  })
}

test('the leader campaigns only once a majority of the new set has its whole log, and tells the other voters', () => {
  const single = leader()
  append(single)
  ask(single, [1, 4, 5])
  replicate(single, 2)
  assert.deepEqual([single.raft.commit, single.raft.deadlineMs], [at(2, 7), NOW + TIMING.transferMs])
  replicate(single, 4)
  assert.deepEqual(sentMessageKinds(single.tick()), ['higher-term to 2', 'higher-term to 3'])
  assert.deepEqual([single.raft.role, single.raft.changingVoters], ['candidate', true])
})

test('R5: the drain continues if a voter reports a loss just before the leader would campaign', () => {
  const single = leader()
  append(single)
  ask(single, [1, 2, 4])
  for (const node of [2, 4]) replicate(single, node)
  assert.equal(single.raft.deadlineMs, NOW)
  replicate(single, 2, { suspect: true })
  single.tick()
  assert.deepEqual([single.raft.role, single.raft.deadlineMs], ['leader', NOW + TIMING.transferMs])
})

test('R8: an ineligible leader cancels the change instead of campaigning, and waits before the next attempt', () => {
  const single = leader()
  const { raft } = single
  ask(single, [1, 2, 4])
  single.step({ kind: 'fitness', fit: false })
  single.tick()
  assert.deepEqual([raft.role, raft.acceptsAppends, raft.deadlineMs], ['leader', true, Infinity])
  single.step({ kind: 'fitness', fit: true })
  ask(single, [1, 2, 4], NOW + TIMING.transferMs - 1)
  assert.equal(raft.changingVoters, false)
  ask(single, [1, 2, 4], NOW + TIMING.transferMs)
  assert.equal(raft.changingVoters, true)
})

// The joint epoch

test('an old voter gets the joint start only once a majority of the new set has it', () => {
  const single = introducing([1, 4, 5])
  assert.deepEqual(receivers(single), [])
  replicate(single, 4)
  assert.deepEqual(receivers(single), [2, 3])
})

test('voters of both sets get the joint start at once if they are reachable and complete a majority of the new set', () => {
  assert.deepEqual(receivers(introducing([1, 2, 4])), [2])
  const single = introducing([1, 2, 3, 4, 5])
  assert.deepEqual(receivers(single), [2, 3])
  single.step({ kind: 'peer-down', peer: asNodeId(3), nowMs: NOW })
  assert.deepEqual(receivers(single), [])
})

test('a leader that inherits a committed joint configuration neither withholds nor withdraws its epoch start', () => {
  const single = heir()
  assert.deepEqual([receivers(single), single.raft.acceptsAppends], [[2, 3], true])
  for (const peer of [4, 5]) single.step({ kind: 'peer-down', peer: asNodeId(peer), nowMs: NOW })
  assert.deepEqual([single.tick().log, single.raft.role], [[], 'follower'])
})

test('a leader that inherits a joint configuration leaves it only after committing its own epoch start', () => {
  const single = heir()
  for (const node of [2, 4]) replicate(single, node, { durable: at(2, 6) })
  assert.equal(single.raft.deadlineMs, Infinity)
  for (const node of [2, 4]) replicate(single, node)
  assert.equal(single.raft.deadlineMs, NOW)
})

test('a new configuration is reported once when it is appended, and counts as committed only later', () => {
  const single = leader()
  ask(single, [1, 2, 4])
  single.tick()
  assert.equal(win(single).votersChanged, true)
  assert.deepEqual(single.raft.committedVoters, { epoch: 2, voters: voterSetOf([1, 2, 3]) })
  single.sync()
  replicate(single, 2)
  assert.equal(single.raft.committedVoters?.voters.toString(), '1,2,3 -> 1,2,4')
  assert.equal(single.step({ kind: 'advance-log-start', offset: asOffset(3) }).votersChanged, false)
})

test('no configuration counts as committed while the log lacks the epoch of the commit', () => {
  assert.equal(new Cluster({ voters: 3 }).core(1).committedVoters, undefined)
  const single = new SingleReplicaHarness()
  const epochs = [{ epoch: term(3), start: asOffset(4), voters: voterSetOf([1, 2, 4]) }]
  single.receive(2, { ...INSTALL, term: term(3), epochs, keep: at(3, 4) })
  single.receive(2, { ...APPEND, term: term(3), prev: at(3, 4), commit: at(2, 4) })
  assert.deepEqual([single.raft.commit, single.raft.committedVoters], [at(2, 4), undefined])
})

// Finishing a change

test('R10: a log start that advances during the last drain must reach a majority of the new set too', () => {
  const single = joint([1, 2, 4], [2])
  append(single)
  single.tick()
  single.step({ kind: 'advance-log-start', offset: asOffset(3) })
  single.sync()
  replicate(single, 2, { logStart: asOffset(0) })
  single.step({ kind: 'tick', nowMs: NOW })
  assert.deepEqual([single.raft.role, single.raft.commit], ['leader', single.raft.end])
  replicate(single, 2)
  single.step({ kind: 'tick', nowMs: NOW })
  assert.equal(single.raft.role, 'candidate')
})

test('a leader does not campaign against the target of its own transfer', () => {
  const single = joint([1, 2, 4], [2])
  single.step({ kind: 'transfer', to: asNodeId(2), nowMs: NOW })
  single.tick()
  assert.deepEqual([single.raft.role, single.raft.term], ['leader', 3])
})

test('a leader outside the new set hands over only to a member that holds the joint start and may lead', () => {
  const handOver = (holders: readonly number[], ineligible: readonly number[]): unknown[] => {
    const single = joint([4, 2, 3], holders)
    for (const node of ineligible) single.ineligible.add(node)
    return [sentMessageKinds(single.tick()), single.raft.deadlineMs - NOW]
  }
  assert.deepEqual(handOver([2, 3], []), [['timeout-now to 2'], TIMING.transferMs])
  assert.deepEqual(handOver([2, 3, 4], [4, 2]), [['timeout-now to 3'], TIMING.transferMs])
  assert.deepEqual(handOver([2, 3], [2, 3]), [[], TIMING.retryMs])
})

test('after a failed handover, appends run for as long as they were paused, and the next member is tried', () => {
  const single = joint([4, 2, 3], [2, 3, 4])
  assert.deepEqual(sentMessageKinds(single.tick()), ['timeout-now to 4'])
  single.tick()
  replicate(single, 2)
  assert.deepEqual([single.raft.acceptsAppends, single.raft.deadlineMs], [true, NOW + 2 * TIMING.transferMs])
  assert.deepEqual(sentMessageKinds(single.tick()), ['timeout-now to 2'])
})

// The floor

test('the floor rises with a later log reset, and never falls', () => {
  const single = new SingleReplicaHarness()
  const floors = [20, 30, 25].map((offset) => {
    single.receive(2, { ...INSTALL, keep: at(1, offset), tombstonesRemovedBelow: asOffset(offset) })
    return single.raft.floor?.offset
  })
  assert.deepEqual(floors, [20, 30, 30])
})

test('R5: when loss is accepted, a log that ends below its floor is incomplete, unless the replica is a suspect', () => {
  const isIncomplete = (suspect: boolean, offset: number): boolean => {
    const end = at(1, offset)
    const core = { self: asNodeId(1), term: term(1), leader: undefined, logStart: asOffset(0), floor: at(1, 20) }
    return lossStateOf({ ...core, suspect, end }, { durable: end, tombstonesRemovedBelow: asOffset(0) }).isIncomplete
  }
  assert.deepEqual([isIncomplete(false, 19), isIncomplete(false, 20), isIncomplete(true, 19)], [true, false, false])
})
