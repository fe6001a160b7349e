// Changes of voters (law R7): scripts for each rule, then random schedules. A longer run:
// RAFT_SEEDS=20000 RAFT_FIRST_SEED=1000 node --test src/log/raft/voter-change.test.ts

import { test } from 'node:test'
import assert from 'node:assert/strict'
import { asNodeId, asOffset } from '#foundation/base/brand.ts'
import { buildDataLossAcceptEvents } from './accepted-loss.ts'
import { judgeGroupLoss, losesNothing } from './loss-verdicts.ts'
import { mayDeleteReplica, hardStateAfterRemoval } from './removal.ts'
import { Cluster } from './testing/cluster.ts'
import { reportOf } from './testing/random-loss-acceptance.ts'
import { runSchedule } from './testing/schedule.ts'
import { ACK, at, INSTALL, sentMessageKinds, NOW, SingleReplicaHarness, term } from './testing/single.ts'
import { NO_VOTE, TIMING } from './testing/test-node.ts'
import { voterSetOf, votersOf } from './testing/voters.ts'

/** Node 1 leads, and all replicas hold some records. */
function started(voters: number, spares: number): Cluster {
  const cluster = new Cluster({ voters, spares })
  cluster.connectAll()
  cluster.elect(1)
  cluster.append(1, 3)
  cluster.settle()
  return cluster
}

function ask(cluster: Cluster, to: readonly number[]): void {
  cluster.step(cluster.node(1), { kind: 'change-voters', to: votersOf(to), nowMs: cluster.nowMs })
}

/** Runs the cluster until node 1 has been re-elected and has appended, but not yet sent, the joint configuration. */
function beginJoint(cluster: Cluster, to: readonly number[]): void {
  ask(cluster, to)
  cluster.tick(1)
  cluster.sync(1)
  cluster.inFlight().forEach((envelope) => cluster.deliver(envelope))
  cluster.settle({ except: [1] })
  cluster.inFlight({ to: 1 }).forEach((envelope) => cluster.deliver(envelope))
  assert.ok(cluster.core(1).role === 'leader' && cluster.core(1).voters.isJoint)
}

/** Runs the cluster until the change of voters has finished and a leader accepts appends. */
function finish(cluster: Cluster): { leader: number; voters: string } {
  for (let round = 0; round < 50; round++) {
    cluster.settle()
    cluster.heartbeats()
    const running = cluster.nodes.flatMap(({ core }) => (core === undefined ? [] : [core]))
    const leader = running.find((core) => core.established && core.acceptsAppends && !core.voters.isJoint)
    if (leader !== undefined) return { leader: leader.self, voters: leader.voters.toString() }
    cluster.tick(running.toSorted((a, b) => a.deadlineMs - b.deadlineMs)[0]!.self)
  }
  assert.fail('no leader takes appends')
}

function kill(cluster: Cluster, ...ids: number[]): void {
  for (const id of ids) {
    cluster.isolate(id)
    cluster.crash(id)
  }
}

const configurations = (cluster: Cluster, id: number): string[] =>
  cluster.node(id).durable.epochs.entries.map(({ voters }) => voters?.toString() ?? 'initial')

test('a follower is replaced through a joint epoch, without waiting for any timeout', () => {
  const cluster = started(3, 1)
  const { nowMs } = cluster
  ask(cluster, [1, 2, 4])
  assert.deepEqual([cluster.core(1).acceptsAppends, cluster.core(1).changingVoters], [false, true])
  assert.deepEqual(finish(cluster), { leader: 1, voters: '1,2,4' })
  assert.deepEqual(configurations(cluster, 4), ['initial', '1,2,3 -> 1,2,4', '1,2,4'])
  assert.deepEqual(cluster.core(1).committedVoters, { epoch: 3, voters: voterSetOf([1, 2, 4]) })
  assert.deepEqual([cluster.nowMs, cluster.core(3).isVoter], [nowMs, false])
})

test('a leader outside the new set transfers leadership, and a member of that set finishes the change', () => {
  const cluster = started(3, 1)
  const { nowMs } = cluster
  ask(cluster, [4, 2, 3])
  assert.deepEqual(finish(cluster), { leader: 4, voters: '4,2,3' })
  assert.equal(cluster.nowMs, nowMs)
})

test('R17.1: an intact joint start does not prove that the old voters committed nothing without it', () => {
  const cluster = started(3, 0)
  beginJoint(cluster, [1, 2])
  cluster.sync(1)
  kill(cluster, 1)
  const { leader, voters } = finish(cluster)
  assert.equal(voters, '1,2,3')
  cluster.append(leader)
  cluster.settle()
  const { commit } = cluster.core(leader)
  kill(cluster, 2, 3)
  for (const id of [2, 3]) cluster.damage(id)
  for (const id of [1, 2, 3]) cluster.start(id)
  assert.ok(cluster.core(1).voters.isJoint && cluster.core(1).end.offset < commit.offset)
  const initial = cluster.initialVoters.nodes
  const reports = new Map(cluster.nodes.map((node) => [node.id, reportOf(node)]))
  const judgement = judgeGroupLoss(reports, { initial, recorded: undefined, holders: initial })
  assert.deepEqual([judgement.verdict.kind, losesNothing(judgement, initial)], ['lost', false])
})

test('a leader that transfers leadership leads until its successor has won', () => {
  const cluster = started(3, 1)
  beginJoint(cluster, [4, 2, 3])
  cluster.settle()
  cluster.tick(1)
  assert.equal(cluster.core(1).role, 'leader')
  assert.ok(cluster.inFlight({ to: 4 }).some(({ message }) => message.kind === 'timeout-now'))
})

test("a new member is ready only once it holds the start of the leader's epoch durably", () => {
  const single = new SingleReplicaHarness().lead()
  single.step({ kind: 'learners', nodes: [asNodeId(4)] })
  single.up(4)
  single.sync()
  for (const node of [2, 3]) {
    single.send(node)
    single.receive(node, ACK)
  }
  single.send(4)
  single.receive(4, { ...ACK, durable: at(1, 6) })
  assert.equal(single.raft.canChangeVoters(votersOf([1, 2, 4])), false)
  single.receive(4, ACK)
  assert.equal(single.raft.canChangeVoters(votersOf([1, 2, 4])), true)
})

test('a drain that does not commit in time is cancelled, and appends resume until the next attempt', () => {
  const cluster = started(3, 1)
  beginJoint(cluster, [1, 2, 4])
  cluster.settle()
  cluster.append(1)
  const leader = cluster.core(1)
  for (const acceptsAppends of [false, true, false]) {
    cluster.tick(1)
    assert.deepEqual([leader.acceptsAppends, leader.deadlineMs - cluster.nowMs], [acceptsAppends, TIMING.transferMs])
  }
})

test('a change waits until the new members respond and the previous change has finished', () => {
  const cluster = started(3, 2)
  const can = (to: number[]): boolean => cluster.core(1).canChangeVoters(votersOf(to))
  kill(cluster, 5)
  const sets = [[1, 2, 4], [1, 2, 5], [1, 2, 6], [1, 2, 3], [1, 1], []]
  assert.deepEqual(sets.map(can), [true, false, false, false, false, false])
  beginJoint(cluster, [1, 2, 4])
  cluster.settle()
  assert.equal(can([1, 2, 3]), false)
})

test('the leader commits every append before it campaigns, and reports the commit as leader', () => {
  const cluster = started(3, 1)
  cluster.append(1)
  ask(cluster, [1, 2, 4])
  assert.equal(cluster.core(1).deadlineMs, cluster.nowMs + TIMING.transferMs)
  cluster.settle()
  const { role, commit, end, deadlineMs } = cluster.core(1)
  assert.deepEqual([role, commit, deadlineMs], ['leader', end, cluster.nowMs])
})

test('appends resume at once if a new member dies while the leader drains', () => {
  const cluster = started(3, 1)
  cluster.append(1)
  ask(cluster, [1, 2, 4])
  kill(cluster, 4)
  assert.ok(cluster.core(1).acceptsAppends)
  assert.deepEqual(finish(cluster), { leader: 1, voters: '1,2,3' })
})

test('a learner gets committed entries only, counts in no quorum, and never campaigns', () => {
  const cluster = started(3, 1)
  const { commit } = cluster.core(1)
  cluster.append(1)
  cluster.settle({ except: [2, 3] })
  assert.deepEqual([cluster.core(1).commit, cluster.core(4).end], [commit, commit])
  kill(cluster, 1)
  cluster.tick(4)
  assert.equal(cluster.core(4).role, 'follower')
})

for (const [voters, to] of [
  [1, [1, 2, 3]],
  [1, [2]],
  [2, [1, 2, 3, 4, 5]],
  [3, [4, 5, 6]],
] as const) {
  test(`${voters} voters go on alone if the new members of ${to.join()} die before they have the joint start`, () => {
    const cluster = started(voters, 3)
    beginJoint(cluster, to)
    const { nowMs } = cluster
    kill(cluster, ...to.filter((id) => id > voters))
    cluster.settle()
    for (let id = 2; id <= voters; id++) assert.equal(cluster.core(id).voters.isJoint, false)
    assert.equal(finish(cluster).voters, cluster.initialVoters.toString())
    assert.ok(cluster.nowMs - nowMs <= TIMING.quorumMs + 2 * TIMING.retryMs)
  })
}

test('the joint start is withdrawn if the new members answer but never sync it', () => {
  const cluster = started(1, 1)
  beginJoint(cluster, [1, 2])
  cluster.sync(2)
  cluster.pump(1)
  cluster.inFlight().forEach((envelope) => cluster.deliver(envelope))
  cluster.settle({ except: [2] })
  for (let ticks = 0; ticks < 3 && cluster.core(1).role === 'leader'; ticks++) cluster.tick(1)
  assert.deepEqual([cluster.core(1).role, cluster.core(1).voters.isJoint], ['follower', false])
})

test('a committed joint start is never withdrawn: the group waits for a majority of each set', () => {
  const cluster = started(1, 1)
  beginJoint(cluster, [2])
  cluster.settle()
  kill(cluster, 2)
  for (let ticks = 0; ticks < 10; ticks++) {
    cluster.tick(1)
    cluster.settle()
  }
  assert.deepEqual([cluster.leaders(), cluster.core(1).voters.isJoint], [[], true])
  cluster.start(2)
  cluster.connectAll()
  assert.deepEqual(finish(cluster), { leader: 2, voters: '2' })
})

test('a new leader begins the joint epoch again, and then finishes the change', () => {
  const cluster = started(3, 1)
  beginJoint(cluster, [1, 2, 4])
  cluster.settle()
  kill(cluster, 1)
  assert.deepEqual(finish(cluster), { leader: 2, voters: '1,2,4' })
  assert.deepEqual(configurations(cluster, 2).slice(1), ['1,2,3 -> 1,2,4', '1,2,3 -> 1,2,4', '1,2,4'])
})

test('R10: a change does not finish before a majority of the new set has the log start', () => {
  const cluster = started(1, 1)
  beginJoint(cluster, [1, 2])
  cluster.settle()
  cluster.step(cluster.node(1), { kind: 'advance-log-start', offset: cluster.core(1).end.offset })
  cluster.settle({ except: [2] })
  cluster.tick(1)
  assert.ok(cluster.core(1).acceptsAppends)
  assert.equal(cluster.core(1).logStartOnMajority(cluster.core(1).logStart), 0)
  assert.deepEqual(finish(cluster), { leader: 1, voters: '1,2' })
})

test('R5: in a joint epoch, a suspect heals only once every voter of both sets has responded', () => {
  const cluster = started(5, 1)
  beginJoint(cluster, [1, 2, 3, 4, 6])
  cluster.settle()
  cluster.distrust(2)
  cluster.settle({ except: [5] })
  assert.ok(cluster.core(2).suspect)
  cluster.settle()
  assert.ok(!cluster.core(2).suspect)
})

test('R5: a suspect learner heals although it is always behind the commit, and no learner delays it', () => {
  const cluster = started(1, 2)
  kill(cluster, 3)
  cluster.distrust(2)
  for (let round = 0; round < 10; round++) {
    cluster.append(1)
    cluster.sync(1)
    cluster.inFlight({ to: 1 }).forEach((envelope) => cluster.deliver(envelope))
    cluster.pump(1)
    cluster.inFlight({ to: 2 }).forEach((envelope) => cluster.deliver(envelope))
    cluster.sync(2)
  }
  assert.ok(!cluster.core(2).suspect)
})

test('a log reset raises the floor: the replica neither votes nor campaigns below it', () => {
  const single = new SingleReplicaHarness()
  const install = { ...INSTALL, term: term(3), keep: at(3, 20), tombstonesRemovedBelow: asOffset(20) }
  const { hardState, log } = single.receive(2, install)
  assert.deepEqual([hardState?.floor, log.map(({ kind }) => kind)], [at(3, 20), ['install']])
  single.sync()
  assert.deepEqual(sentMessageKinds(single.tick()), [])
  const vote = (inTerm: number, offset: number): string[] => [
    ...sentMessageKinds(single.receive(3, { kind: 'vote', term: term(inTerm), end: at(3, offset), candidacy: 1 })),
    ...sentMessageKinds(single.sync()),
  ]
  assert.deepEqual([vote(4, 19), vote(5, 20)], [['vote-refusal to 3'], ['vote-grant to 3']])
})

test('accepting loss drops the floor, and can restore the voters', () => {
  const single = new SingleReplicaHarness({ suspect: true })
  single.receive(2, { ...INSTALL, keep: at(1, 20) })
  single.step({ kind: 'leader-unsupported', nowMs: NOW })
  const voters = votersOf([1, 4, 5])
  const stored = { durable: single.raft.end, tombstonesRemovedBelow: asOffset(0) }
  const events = buildDataLossAcceptEvents(single.raft, stored, {
    term: term(9),
    voters,
    directoryId: 'd1',
    nowMs: NOW,
  })
  assert.ok(events.map((event) => single.step(event)).at(-1)?.votersChanged)
  assert.deepEqual(single.hardState, { term: 9, votedFor: 1, suspect: false })
  assert.deepEqual(sentMessageKinds(single.tick()), ['pre-vote to 4', 'pre-vote to 5'])
})

test('a replica tombstone keeps the floor, the term and a used vote, even if only the epoch is known', () => {
  const removal = { self: asNodeId(3), epoch: term(5) }
  const least = { term: 5, votedFor: 3, suspect: false, floor: at(5, 0) }
  assert.deepEqual(hardStateAfterRemoval(removal), least)
  assert.deepEqual(hardStateAfterRemoval({ ...removal, hardState: { ...NO_VOTE, floor: at(4, 9) } }), least)
  const later = { term: term(8), votedFor: undefined, suspect: true, floor: at(6, 1) }
  assert.deepEqual(hardStateAfterRemoval({ ...removal, hardState: later }), { ...later, votedFor: 3 })
  assert.deepEqual(
    [at(5, 9), at(6, 9)].map((end) => mayDeleteReplica(end, term(5))),
    [true, false],
  )
})

test('a deleted replica does not elect an old voter that never heard of the change', () => {
  const run = (tombstone: typeof NO_VOTE): string => {
    const cluster = started(3, 1)
    cluster.isolate(2)
    ask(cluster, [1, 2, 4])
    finish(cluster)
    cluster.deleteReplica(3, tombstone)
    cluster.start(3)
    cluster.connect(2, 3)
    for (let ticks = 0; ticks < 3; ticks++) {
      cluster.tick(2)
      cluster.settle()
    }
    return cluster.core(2).role
  }
  assert.equal(run(hardStateAfterRemoval({ self: asNodeId(3), epoch: term(3) })), 'pre-candidate')
  assert.throws(() => run(NO_VOTE), /lead epoch 2/)
})

/** Lower fault rates for every second schedule, so that more changes complete. */
const CALM = {
  name: 'calm',
  focus: { crash: 0.2, cut: 0.2, partition: 0.2, fill: 0.1, fitness: 0.1, transfer: 0.2, time: 0.4, compact: 6 },
}

const SEEDS = Number(process.env['RAFT_SEEDS'] ?? (process.env['EXHAUSTIVE_TESTS'] === undefined ? 15 : 40))
const FIRST_SEED = Number(process.env['RAFT_FIRST_SEED'] ?? 0)

test(`${SEEDS} random schedules with changes of voters: safe throughout, and in agreement once healed`, (context) => {
  let changes = 0
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    try {
      const options = {
        seed,
        steps: 2000,
        changes: true,
        releases: seed % 5 === 0,
        ...(seed % 2 === 0 && { variant: CALM }),
      }
      changes += runSchedule(options).invariants.voterChanges
    } catch (error) {
      const again = `RAFT_FIRST_SEED=${seed} RAFT_SEEDS=1 node --test src/log/raft/voter-change.test.ts`
      throw new Error(`seed ${seed}, again with: ${again}`, { cause: error })
    }
  }
  context.diagnostic(`${changes} changes were completed`)
  assert.ok(changes >= SEEDS >> 1, `only ${changes} changes were completed`)
})
