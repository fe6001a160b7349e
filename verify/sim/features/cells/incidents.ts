// The faults of the `cells` feature. Each checks how soon the nodes notice it, and then ends it. The limits are those of law
// R8 in docs/laws.md, plus the longer timeout of a peer that has recently been slow.

import assert from 'node:assert/strict'
import { snapshotDisk } from '#node/server/testing/rollbacks.ts'
import { CLOSED_CELLS, type Fleet, PARTITIONS_IN_CELLS, TOPIC } from './fleet.ts'

const PARTNER_MS = 2_400
const REPORTED_MS = 3_500
const QUIET_MS = 12_500
/** A node's progress reaches its quiet peers within this time. */
const PROGRESS_MS = 10_500

const others = ({ cluster }: Fleet, nodes: readonly number[]): number[] =>
  cluster.up.filter((id) => !nodes.includes(id))

/** A whole machine, or one shard. */
const pickVictims = ({ chance, machines }: Fleet): number[] =>
  chance.chance(0.6) ? machines.nodesOf(chance.pick(machines.machines)) : [chance.pick(machines.ids)]

const pickIn = (fleet: Fleet, cell: number): number =>
  fleet.chance.pick(fleet.machines.ids.filter((id) => fleet.machines.cellOf(id) === cell))

function block({ cluster }: Fleet, from: readonly number[], to: readonly number[]): void {
  for (const a of from) for (const b of to) cluster.simulation.network.block(cluster.host(a).name, cluster.host(b).name)
}

function allNotice(fleet: Fleet, victims: readonly number[]): Promise<void> {
  const knows = (id: number): boolean => {
    const { admin } = fleet.cluster.node(id)
    return admin.view().nodes.every(({ nodeId, up }) => !up || !victims.includes(nodeId))
  }
  return fleet.untilEach(
    `the nodes ${victims.join(', ')} count as down`,
    others(fleet, victims),
    knows,
    fleet.limitMs(REPORTED_MS),
  )
}

async function powerCut(fleet: Fleet): Promise<void> {
  const victims = pickVictims(fleet)
  fleet.machines.powerCut(...victims)
  await allNotice(fleet, victims)
  await fleet.writeToAll()
  await fleet.finish('the start', fleet.cluster.begin(...victims))
}

/** Every node then starts without knowing its cell, until a controller is elected. */
async function blackout(fleet: Fleet): Promise<void> {
  fleet.machines.powerCut(...fleet.machines.ids)
  await fleet.finish('the start', fleet.cluster.begin(...fleet.machines.ids))
}

/** A controlled shutdown needs all nodes to agree on its turn, and to reach the peers that it relies on. */
async function restart(fleet: Fleet): Promise<void> {
  const { cluster, chance, machines } = fleet
  const id = chance.pick(machines.ids)
  const fromMs = cluster.simulation.nowMs
  await fleet.finish('the controlled shutdown', cluster.node(id).leave())
  assert.ok(cluster.simulation.nowMs - fromMs < QUIET_MS, `the shutdown of node ${id} has waited in a whole cluster`)
  await cluster.stop(id)
  await fleet.finish('the start', cluster.begin(id))
}

async function freeze(fleet: Fleet): Promise<void> {
  const { cluster, chance } = fleet
  const victims = pickVictims(fleet)
  for (const id of victims) cluster.host(id).pause()
  await allNotice(fleet, victims)
  await cluster.pass(chance.below(8_000))
  for (const id of victims) cluster.host(id).resume()
  fleet.thawed()
}

/** Drops the packets from one machine or shard to another. */
async function oneWayLinks(fleet: Fleet): Promise<void> {
  const from = pickVictims(fleet)
  block(
    fleet,
    from,
    pickVictims(fleet).filter((id) => !from.includes(id)),
  )
  await fleet.cluster.pass(fleet.chance.below(12_000))
  fleet.cluster.simulation.network.heal()
}

/** No partner of either node can see this fault. */
async function brokenQuietLink(fleet: Fleet): Promise<void> {
  const [a, b] = CLOSED_CELLS.map((cell) => pickIn(fleet, cell)) as [number, number]
  block(fleet, [a], [b])
  const hasLostOther = (id: number): boolean => fleet.viewOf(id, id === a ? b : a)?.up === false
  await fleet.untilEach('a broken quiet link is noticed', [a, b], hasLostOther, fleet.limitMs(QUIET_MS))
  fleet.cluster.simulation.network.heal()
}

/** Cuts a leader off from its followers in other cells, while its own cell still reaches it. */
async function leaderAcrossCells(fleet: Fleet): Promise<void> {
  const { cluster, chance } = fleet
  const partition = PARTITIONS_IN_CELLS + chance.below(2)
  await cluster.until('the nodes agree on a leader', () => cluster.leaderOf(TOPIC, partition) !== undefined)
  const leader = cluster.leaderOf(TOPIC, partition)!
  const followers = cluster.partition(leader, TOPIC, partition).replicas.filter((id) => id !== leader)
  block(fleet, [leader], followers)
  block(fleet, followers, [leader])
  const hasLostLeader = (id: number): boolean => fleet.viewOf(id, leader)?.up === false
  await fleet.untilEach(
    'a follower in another cell notices its lost leader',
    followers,
    hasLostLeader,
    fleet.limitMs(PARTNER_MS),
  )
  const hasNewLeader = (id: number): boolean =>
    followers.includes(cluster.partition(id, TOPIC, partition).leader ?? leader)
  await fleet.untilEach('the partition has a new leader', followers, hasNewLeader, QUIET_MS)
  cluster.simulation.network.heal()
}

/** Moves a partition to quiet peers, which have no data lanes to its leader, and back. */
async function move(fleet: Fleet): Promise<void> {
  const { cluster, chance, machines } = fleet
  const partition = 4 + chance.below(12)
  const { replicas: home } = cluster.partition(1, TOPIC, partition)
  const away = home.map((id) => machines.nodesOf(machines.machineOf(id))[1 + chance.below(3)]!)
  for (const replicas of [away, home]) {
    const result = await fleet.finish(
      'the move',
      cluster.node(1).admin.scaling.reassign({ topic: TOPIC, partition, replicas }),
    )
    assert.ok(result.ok, JSON.stringify(result))
    const hasMoved = (id: number): boolean => {
      const view = cluster.partition(id, TOPIC, partition)
      return view.reassignment === undefined && view.replicas.join() === replicas.join()
    }
    await fleet.untilEach('the partition has moved', machines.ids, hasMoved, 30_000)
  }
}

async function sickShard(fleet: Fleet): Promise<void> {
  const { cluster, chance } = fleet
  const victim = pickIn(fleet, chance.pick(CLOSED_CELLS))
  const heal = cluster.sicken(victim, 'read-errors')
  const knowsCause = (id: number): boolean =>
    fleet.viewOf(id, victim)?.health?.causes.some(({ cause }) => cause === 'disk-reads') === true
  await fleet.untilEach('the sick shard reports its cause', [victim], knowsCause, 20_000)
  await fleet.untilEach('all nodes know why a shard is sick', others(fleet, [victim]), knowsCause, 7_000)
  heal()
  await fleet.outwaitDemotions()
}

/** Returns a function that waits until each of the nodes reports a newer rollback than it does now. */
function expectRollback(fleet: Fleet, victims: readonly number[]): () => Promise<void> {
  const detectedAtMs = (id: number): number => fleet.viewOf(id, id)?.rollback?.detectedAtMs ?? 0
  const before = new Map(victims.map((id) => [id, detectedAtMs(id)]))
  return () => fleet.untilEach('the rollback is reported', victims, (id) => detectedAtMs(id) > before.get(id)!, 30_000)
}

async function rollback(fleet: Fleet): Promise<void> {
  const { cluster } = fleet
  const victims = pickVictims(fleet)
  const restores = victims.map((id) => snapshotDisk(cluster, id))
  await fleet.writeToAll()
  await cluster.pass(1_000)
  const isReported = expectRollback(fleet, victims)
  for (const restore of restores) restore()
  await fleet.finish('the start', cluster.begin(...victims))
  await isReported()
}

/** The rest of the cell is down when the shard returns, so only its quiet peers know how far it had got. */
async function rollbackWithoutPartners(fleet: Fleet): Promise<void> {
  const { cluster, chance, machines } = fleet
  const victim = pickIn(fleet, chance.pick(CLOSED_CELLS))
  const partners = others(fleet, [victim]).filter((id) => machines.cellOf(id) === machines.cellOf(victim))
  const restore = snapshotDisk(cluster, victim)
  await fleet.writeToAll()
  await cluster.pass(PROGRESS_MS)
  const isReported = expectRollback(fleet, [victim])
  machines.powerCut(...partners)
  restore()
  await fleet.finish('the start', cluster.begin(victim))
  await isReported()
  await fleet.finish('the start', cluster.begin(...partners))
}

export const INCIDENTS = {
  'power-cut': powerCut,
  blackout,
  restart,
  freeze,
  'one-way-links': oneWayLinks,
  'broken-quiet-link': brokenQuietLink,
  'leader-across-cells': leaderAcrossCells,
  move,
  'sick-shard': sickShard,
  rollback,
  'rollback-without-partners': rollbackWithoutPartners,
} as const satisfies Record<string, (fleet: Fleet) => Promise<void>>

export type IncidentName = keyof typeof INCIDENTS

/** Restarts the machines one by one with today's build, has a fault strike the mixed cluster, and raises the level. */
export async function upgrade(fleet: Fleet): Promise<void> {
  const { cluster, chance, machines } = fleet
  const faultAfter = chance.pick(machines.machines)
  for (const machine of machines.machines) {
    const nodes = machines.nodesOf(machine)
    for (const id of nodes) {
      cluster.kill(id)
      cluster.levels.delete(id)
    }
    await fleet.finish('the start', cluster.begin(...nodes))
    await fleet.recover()
    if (machine !== faultAfter) continue
    await chance.pick([powerCut, freeze, oneWayLinks])(fleet)
    await fleet.recover()
  }
  await fleet.raiseLevel()
  await fleet.recover()
}
