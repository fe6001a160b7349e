// Tests replicas with different local start offsets, over the real storage and transport: a leader has deleted local records that a
// follower still lacks or has damaged.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { type SimMember, SimGroup } from '../testing/sim-members.ts'

/** A batch of this size is written directly to a segment, and fills it. */
const LARGE = 70_000

const names = (count: number, prefix = 'r'): string[] => Array.from({ length: count }, (_, i) => `${prefix}${i}`)

async function started(seed: number): Promise<{ group: SimGroup; simulation: Simulation }> {
  const simulation = new Simulation(seed)
  const group = new SimGroup(simulation, 3)
  await group.start()
  return { group, simulation }
}

const startsOf = ({ group }: SimMember): number[] => [group!.stored.logStart, group!.stored.localStart]

/** Deletes the leader's sealed segments as if they were in tiered storage, and returns its new local start offset. */
async function release(simulation: Simulation, { group }: SimMember): Promise<number> {
  await simulation.run({ untilMs: simulation.nowMs + 200 })
  const begin = group!.stored.segments().at(-1)!.baseOffset
  assert.ok(begin > 0)
  assert.equal(await simulation.settle(group!.release(begin)), true)
  return begin
}

test("a follower that was down restarts at its leader's local start, and can lead afterwards", async () => {
  const { group, simulation } = await started(21)
  await group.commit('first')
  const leader = await group.leader()
  const away = group.members.find((member) => member !== leader)!
  away.powerCut()
  for (const text of names(12)) await group.commit(text, LARGE)
  const begin = await release(simulation, leader)
  await group.restart(away)
  await group.until('it is back', () => away.raft.commit.offset === leader.raft.commit.offset)
  assert.deepEqual(startsOf(away), [0, begin])
  assert.deepEqual(await away.committed(), await leader.committed())
  assert.deepEqual(away.group!.stored.epochs.entries, leader.group!.stored.epochs.entries)
  const other = group.members.find((member) => member !== leader && member !== away)!
  assert.deepEqual(startsOf(other), [0, 0])
  leader.kill()
  other.group!.transfer(away.group!.voters.find(({ nodeId }) => nodeId === away.nodeId)!.nodeId)
  await group.commit('after')
  await group.restart(leader)
  await group.commit('and after')
  await group.until('all are alike', () =>
    group.members.every(({ raft }) => raft.commit.offset === other.raft.end.offset),
  )
  assert.deepEqual(startsOf(leader), [0, begin])
})

test("R5: damage below the leader's local start is released, and damage across it is repaired from there on", async () => {
  for (const damaged of ['below', 'across'] as const) {
    const { group, simulation } = await started(22)
    for (const text of names(12)) await group.commit(text, LARGE)
    const leader = await group.leader()
    const hurt = group.members.find((member) => member !== leader)!
    await simulation.run({ untilMs: simulation.nowMs + 500 })
    const begin = await release(simulation, leader)
    const segments = hurt.group!.stored.segments()
    const target = damaged === 'below' ? segments[0]! : segments.findLast(({ baseOffset }) => baseOffset < begin)!
    hurt.kill()
    const file = `/data/logs/group-0.1/${String(target.baseOffset).padStart(20, '0')}.log`
    const { disk } = hurt.host.boot()
    await simulation.settle(disk.unlink(file))
    hurt.host.kill()
    await group.restart(hurt)
    const { stored } = hurt.group!
    assert.ok(stored.damage !== undefined)
    const to = Math.min(stored.damage.to, begin)
    await group.until('healed', () => stored.damage === undefined)
    assert.deepEqual(startsOf(hurt), [0, to])
    await group.commit('after')
    await group.until('it follows', () => hurt.raft.commit.offset === leader.raft.end.offset)
    const held = await leader.committed()
    assert.deepEqual((await hurt.committed()).slice(-held.length), held)
  }
})
