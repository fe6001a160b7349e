// Tests of accepting data loss (law R5, decision 0023): which of the replicas that may have lost data are trusted again, and how the
// group then recovers.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId, asOffset } from '#foundation/base/brand.ts'
import { firstEpochOfNextEra } from '#foundation/base/era.ts'
import {
  buildDataLossAcceptEvents,
  type LossOrder,
  lossStateOf,
  type ReplicaLossState,
  type LogDurabilityState,
} from './accepted-loss.ts'
import { EMPTY_LOG_POSITION } from './durability.ts'
import { judgeGroupLoss } from './loss-verdicts.ts'
import { Cluster } from './testing/cluster.ts'
import { runSchedule } from './testing/schedule.ts'
import { crashAndNotifyPeers, electFirstNode } from './testing/scripts.ts'
import type { PlantedRaftBug } from './testing/test-node.ts'
import { at, SingleReplicaHarness, term } from './testing/single.ts'

const SEEDS = Number(process.env['RAFT_SEEDS'] ?? (process.env['EXHAUSTIVE_TESTS'] === undefined ? 60 : 200))
const FIRST_SEED = Number(process.env['RAFT_FIRST_SEED'] ?? 0)

const whole = (end: number): ReplicaLossState => ({
  term: term(4),
  suspect: false,
  led: false,
  isIncomplete: false,
  end: at(4, end),
})
const lost = (end = 0): ReplicaLossState => ({ ...whole(end), suspect: true })

/** Builds the stored state of a log whose entries are all durable. */
const stored = (
  { end }: Pick<SingleReplicaHarness['raft'], 'end'>,
  tombstonesRemovedBelow = 0,
): LogDurabilityState => ({ durable: end, tombstonesRemovedBelow: asOffset(tombstonesRemovedBelow) })

const HERE = { directoryId: 'd1', nowMs: 0 }

/** Judges the states of the voters 1, 2, 3 and so on, which have never changed. */
function judge(...states: (ReplicaLossState | undefined)[]) {
  const reports = new Map(states.map((state, i) => [asNodeId(i + 1), state]))
  const initial = [...reports.keys()]
  return judgeGroupLoss(reports, { initial, recorded: undefined, holders: initial }).verdict
}

/** Returns the ids of the replicas that are trusted again despite their possible data loss. */
function cleared(...states: (ReplicaLossState | undefined)[]): readonly number[] {
  const verdict = judge(...states)
  return verdict.kind === 'lost' ? verdict.clear : []
}

test('only as many suspects are cleared as a majority needs: the longest logs first, then in voter order', () => {
  assert.deepEqual(cleared(whole(9), lost(), lost()), [2])
  assert.deepEqual(cleared(lost(), whole(9), lost(3)), [3])
  assert.deepEqual(cleared(lost(), lost(1), lost(2)), [3, 2])
  assert.deepEqual(cleared(whole(9), lost(), whole(5), lost(2), lost()), [4])
  assert.deepEqual(cleared(whole(9), lost()), [2])
  assert.deepEqual(cleared(lost()), [1])
})

test('R10: an incomplete log after a reset counts as empty, and is discarded first if it could lead', () => {
  const [incomplete, longer] = [new SingleReplicaHarness({ end: 6 }), new SingleReplicaHarness({ end: 4 })]
  const said = lossStateOf(incomplete.raft, stored(incomplete.raft, 7))
  const all = lossStateOf(longer.raft, stored(longer.raft))
  assert.deepEqual(cleared({ ...said, suspect: true }, { ...all, suspect: true }, whole(0)), [2])
  assert.deepEqual(cleared(said, { ...all, suspect: true }, lost()), [1])
})

test('loss is accepted in a new era, above all known terms', () => {
  const verdict = judge(whole(9), { ...lost(), term: term(1_000_001) }, lost())
  assert.equal(verdict.kind === 'lost' && verdict.term, 2_000_000)
  assert.equal(firstEpochOfNextEra(term(0)), 1_000_000)
  assert.equal(firstEpochOfNextEra(term(999_999)), 1_000_000)
  assert.equal(firstEpochOfNextEra(term(1_000_000)), 2_000_000)
})

test('no loss is accepted while there is a leader, a healthy majority or an unresponsive voter', () => {
  assert.deepEqual(judge(whole(9), lost(), { ...lost(), led: true }), { kind: 'led' })
  assert.deepEqual(judge(whole(9), lost(), whole(2)), { kind: 'electable' })
  assert.deepEqual(judge(whole(9), whole(9), undefined), { kind: 'electable' })
  assert.deepEqual(judge(whole(9), lost(), undefined), { kind: 'unheard', nodes: [3], enough: true })
  assert.deepEqual(judge(lost(), lost(), undefined), { kind: 'unheard', nodes: [3], enough: false })
})

test('no events go to a healthy replica, or to a suspect that has a leader or has reached the term', () => {
  const say = (core: SingleReplicaHarness['raft'], above: number) =>
    buildDataLossAcceptEvents(core, stored(core), { term: term(above), ...HERE }).length
  const suspect = new SingleReplicaHarness({ suspect: true })
  assert.deepEqual([say(suspect.raft, 2), say(suspect.raft, 1)], [1, 0])
  assert.equal(say(new SingleReplicaHarness().raft, 2), 0)
  suspect.step({ kind: 'leader-claim', leader: asNodeId(2), epoch: term(1), nowMs: 0 })
  assert.equal(say(suspect.raft, 2), 0)
})

test('no events go to a suspect whose log is not yet durable, because a crash could shorten it', () => {
  const { raft } = new SingleReplicaHarness({ suspect: true, end: 6 })
  const shape = { ...stored(raft, 6), durable: at(1, 5) }
  assert.deepEqual(buildDataLossAcceptEvents(raft, shape, { term: term(2), ...HERE }), [])
})

test('R10: a suspect first discards a log that ends below its removed tombstones', () => {
  const incomplete = new SingleReplicaHarness({ suspect: true, end: 6 })
  const shape = stored(incomplete.raft, 7)
  assert.deepEqual(lossStateOf(incomplete.raft, shape).end, at(1, 0))
  for (const event of buildDataLossAcceptEvents(incomplete.raft, shape, { term: term(2), ...HERE }))
    incomplete.step(event)
  assert.deepEqual([incomplete.raft.suspect, incomplete.raft.end, incomplete.raft.term], [true, at(1, 0), 2])
})

test('R5.12: an intact replica below its floor keeps its log if the order has a floor or voters, and else discards it', () => {
  const after = (order: Omit<LossOrder, 'term'>) => {
    const replica = new SingleReplicaHarness({ suspect: true, end: 6 })
    const { raft } = replica
    const obey = (next: LossOrder): void => {
      for (const event of buildDataLossAcceptEvents(raft, stored(raft), { ...next, ...HERE })) replica.step(event)
      replica.durable(raft.end)
    }
    obey({ term: term(2), floor: at(1, 9) })
    assert.deepEqual(lossStateOf(raft, stored(raft)).floor, at(1, 9))
    obey({ term: term(3), ...order })
    return { suspect: raft.suspect, end: raft.end, floor: raft.floor }
  }
  assert.deepEqual(after({ floor: at(1, 7) }), { suspect: false, end: at(1, 6), floor: at(1, 7) })
  assert.deepEqual(after({ voters: [] }), { suspect: false, end: at(3, 6), floor: undefined })
  assert.deepEqual(after({}), { suspect: true, end: at(1, 0), floor: at(1, 9) })
})

test('the healthy replica becomes leader, keeps its whole log and heals the others', () => {
  const cluster = electFirstNode(new Cluster({ voters: 3 }))
  cluster.append(1, 3)
  cluster.settle()
  const { end } = cluster.core(1)
  for (const id of [1, 2, 3]) crashAndNotifyPeers(cluster, id)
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
  const accepted = { term: term(1_000_000), ...HERE }
  for (const event of buildDataLossAcceptEvents(cluster.core(2), stored(cluster.core(2)), accepted)) {
    cluster.step(cluster.node(2), event as Parameters<Cluster['step']>[1])
  }
  turns()
  assert.deepEqual(
    cluster.nodes.map(({ raft }) => [raft.leader, raft.suspect, raft.end.offset]),
    [1, 2, 3].map(() => [1, false, end.offset]),
  )
})

test(`${SEEDS} random schedules with majority loss: no epoch has two histories, and surviving records are kept`, () => {
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    try {
      runSchedule({ seed, steps: 800, losses: true })
    } catch (error) {
      const again = `RAFT_FIRST_SEED=${seed} RAFT_SEEDS=1 node --test src/log/raft/accepted-loss.test.ts`
      throw new Error(`seed ${seed}, again with: ${again}`, { cause: error })
    }
  }
})

/** Many changes of voters, and enough damage that majorities are lost in the middle of them. */
const MOVING: PlantedRaftBug = {
  name: 'moving',
  focus: { crash: 0.2, cut: 0.2, partition: 0.2, fill: 0.1, fitness: 0.1, transfer: 0.2, time: 0.4, damage: 1.5 },
}

const runMoving = (seed: number, variant = MOVING): Cluster =>
  runSchedule({ seed, steps: 1500, losses: true, changes: true, variant })

test(`${SEEDS} random schedules with majority loss while the voters change: each has a way out that keeps the longest log`, () => {
  let [jointLosses, lossless] = [0, 0]
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    try {
      const { invariants } = runMoving(seed)
      jointLosses += invariants.jointLosses
      lossless += invariants.losslessAcceptances
    } catch (error) {
      const again = `RAFT_FIRST_SEED=${seed} RAFT_SEEDS=1 node --test src/log/raft/accepted-loss.test.ts`
      throw new Error(`seed ${seed}, again with: ${again}`, { cause: error })
    }
  }
  assert.ok(jointLosses >= SEEDS >> 3, `only ${jointLosses} losses were accepted in a joint epoch`)
  assert.ok(lossless >= SEEDS >> 4, `only ${lossless} acceptances were judged lossless`)
})

test('the schedules detect a replica that votes again without a floor', () => {
  const forgetsFloor: PlantedRaftBug = {
    ...MOVING,
    event: (event) => (event.kind === 'accept-loss' && event.floor ? { ...event, floor: EMPTY_LOG_POSITION } : event),
  }
  assert.throws(() => {
    for (let seed = 0; seed < 100; seed++) runMoving(seed, forgetsFloor)
  }, /leads without the committed/)
})
