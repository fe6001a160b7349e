// Law R5, where an operator accepts loss (decision 0023): who is taken for whole, and what a group makes of it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId, asOffset } from '../base/brand.ts'
import { nextEra } from '../base/era.ts'
import { eventsOfLoss, judgeLoss, lossStateOf, type ReplicaState, type StoredShape } from './accepted-loss.ts'
import { Cluster } from './testing/cluster.ts'
import { runSchedule } from './testing/schedule.ts'
import { crashSeen, ledByFirst } from './testing/scripts.ts'
import { at, Single, term } from './testing/single.ts'

const SEEDS = Number(process.env['RAFT_SEEDS'] ?? 200)
const FIRST_SEED = Number(process.env['RAFT_FIRST_SEED'] ?? 0)

const whole = (end: number): ReplicaState => ({
  term: term(4),
  suspect: false,
  led: false,
  torso: false,
  end: at(4, end),
})
const lost = (end = 0): ReplicaState => ({ ...whole(end), suspect: true })

/** All of it durable. */
const stored = ({ end }: Pick<Single['raft'], 'end'>, tombstonesRemovedBelow = 0): StoredShape => ({
  durable: end,
  tombstonesRemovedBelow: asOffset(tombstonesRemovedBelow),
})

/** By node, from 1 on. */
const judge = (...states: (ReplicaState | undefined)[]) =>
  judgeLoss(new Map(states.map((state, i) => [asNodeId(i + 1), state])))

/** Who is taken for whole. */
function cleared(...states: (ReplicaState | undefined)[]): readonly number[] {
  const verdict = judge(...states)
  return verdict.kind === 'lost' ? verdict.clear : []
}

test('so many suspects are taken for whole that a majority votes, and none more: the longest, then the first', () => {
  assert.deepEqual(cleared(whole(9), lost(), lost()), [2])
  assert.deepEqual(cleared(lost(), whole(9), lost(3)), [3])
  assert.deepEqual(cleared(lost(), lost(1), lost(2)), [3, 2])
  assert.deepEqual(cleared(whole(9), lost(), whole(5), lost(2), lost()), [4])
  assert.deepEqual(cleared(whole(9), lost()), [2])
  assert.deepEqual(cleared(lost()), [1])
})

test('R10: a log that was begun anew and is not complete counts as empty, and is given up first where it might lead', () => {
  const [torso, longer] = [new Single({ end: 6 }), new Single({ end: 4 })]
  const said = lossStateOf(torso.raft, stored(torso.raft, 7))
  const all = lossStateOf(longer.raft, stored(longer.raft))
  assert.deepEqual(cleared({ ...said, suspect: true }, { ...all, suspect: true }, whole(0)), [2])
  assert.deepEqual(cleared(said, { ...all, suspect: true }, lost()), [1])
})

test('in a new era, above all terms that are known', () => {
  const verdict = judge(whole(9), { ...lost(), term: term(1_000_001) }, lost())
  assert.equal(verdict.kind === 'lost' && verdict.term, 2_000_000)
  assert.equal(nextEra(term(0)), 1_000_000)
  assert.equal(nextEra(term(999_999)), 1_000_000)
  assert.equal(nextEra(term(1_000_000)), 2_000_000)
})

test('nothing is accepted with a leader, with a majority that is whole, or while a voter is silent', () => {
  assert.deepEqual(judge(whole(9), lost(), { ...lost(), led: true }), { kind: 'led' })
  assert.deepEqual(judge(whole(9), lost(), whole(2)), { kind: 'electable' })
  assert.deepEqual(judge(whole(9), whole(9), undefined), { kind: 'electable' })
  assert.deepEqual(judge(whole(9), lost(), undefined), { kind: 'unheard', nodes: [3], enough: true })
  assert.deepEqual(judge(lost(), lost(), undefined), { kind: 'unheard', nodes: [3], enough: false })
})

test('a suspect with a leader, or beyond the term, is told nothing; nor is one that is whole', () => {
  const say = (core: Single['raft'], above: number) =>
    eventsOfLoss(core, stored(core), { term: term(above), nowMs: 0 }).length
  const suspect = new Single({ suspect: true })
  assert.deepEqual([say(suspect.raft, 2), say(suspect.raft, 1)], [1, 0])
  assert.equal(say(new Single().raft, 2), 0)
  suspect.step({ kind: 'leader-claim', leader: asNodeId(2), epoch: term(1), nowMs: 0 })
  assert.equal(say(suspect.raft, 2), 0)
})

test('a suspect whose log is not durable yet is told nothing: less than was asked for may be left of it', () => {
  const { raft } = new Single({ suspect: true, end: 6 })
  const shape = { ...stored(raft, 6), durable: at(1, 5) }
  assert.deepEqual(eventsOfLoss(raft, shape, { term: term(2), nowMs: 0 }), [])
})

test('R10: a log that lacks what came after removed tombstones goes first, while it is a suspect', () => {
  const torso = new Single({ suspect: true, end: 6 })
  const shape = stored(torso.raft, 7)
  assert.deepEqual(lossStateOf(torso.raft, shape).end, at(1, 0))
  for (const event of eventsOfLoss(torso.raft, shape, { term: term(2), nowMs: 0 })) torso.step(event)
  assert.deepEqual([torso.raft.suspect, torso.raft.end, torso.raft.term], [true, at(1, 0), 2])
})

test('the replica that is whole leads, keeps all it has, and heals the others', () => {
  const cluster = ledByFirst(new Cluster({ voters: 3 }))
  cluster.append(1, 3)
  cluster.settle()
  const { end } = cluster.core(1)
  for (const id of [1, 2, 3]) crashSeen(cluster, id)
  for (const id of [2, 3]) cluster.damage(id)
  for (const id of [1, 2, 3]) cluster.start(id)
  cluster.connectAll()
  const turns = (): void => {
    for (let i = 0; i < 6 && cluster.leaders().length === 0; i++) {
      for (const { id } of cluster.nodes) cluster.tick(id)
      cluster.settle()
    }
    cluster.heartbeats()
  }
  turns()
  assert.equal(cluster.leaders().length, 0)
  const accepted = { term: term(1_000_000), nowMs: 0 }
  for (const event of eventsOfLoss(cluster.core(2), stored(cluster.core(2)), accepted)) {
    cluster.step(cluster.node(2), event as Parameters<Cluster['step']>[1])
  }
  turns()
  assert.deepEqual(
    cluster.nodes.map(({ raft }) => [raft.leader, raft.suspect, raft.end.offset]),
    [1, 2, 3].map(() => [1, false, end.offset]),
  )
})

test(`${SEEDS} random schedules in which most replicas may be lost: no epoch has two histories, and nothing goes that is left`, () => {
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    try {
      runSchedule({ seed, steps: 800, losses: true })
    } catch (error) {
      const again = `RAFT_FIRST_SEED=${seed} RAFT_SEEDS=1 node --test src/raft/accepted-loss.test.ts`
      throw new Error(`seed ${seed}, again with: ${again}`, { cause: error })
    }
  }
})
