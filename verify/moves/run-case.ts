// Runs one case of the matrix on a simulated cluster. The operator follows docs/operations/lost-disks.md and
// snapshots.md, with the rounds of the real `accept-loss --all --yes`. The judge is the list of written values: all
// must be readable afterwards that were acknowledged and that some surviving replica still held.

import assert from 'node:assert/strict'
import { Producer } from '#clients/client/producer/producer.ts'
import { acceptLossInRounds } from '#commands/cli/commands/cluster-loss-rounds.ts'
import { NoNodeAvailable } from '#commands/cli-common/connect/admin-client.ts'
import { asNodeId, type LogId } from '#foundation/base/brand.ts'
import { epochEraOf } from '#foundation/base/era.ts'
import { poll } from '#foundation/env/retry.ts'
import { METADATA_LOG_ID, METADATA_TOPIC } from '#kafka/controller/metadata/metadata-image.ts'
import { raftMembershipOf } from '#kafka/controller/reassignment/groups.ts'
import { nodeIdsOf, replicaHoldersOf } from '#kafka/controller/reassignment/membership.ts'
import type { RaftGroup } from '#log/replication/group/group.ts'
import { replaceDisks } from '#node/server/testing/lost-disks.ts'
import { SimReassignments } from '#node/server/testing/moves.ts'
import { declareRollback, snapshotDisk } from '#node/server/testing/rollbacks.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { consumeAllValues } from '#node/server/testing/transaction-script.ts'
import { type MoveCase, type MoveState, PHASES } from './cases.ts'

const TOPIC = 't'
/** The records before the move. They are large enough for a learner to get them in several appends. */
const FIRST = { count: 6, bytes: 2_000 }
const FOUNDERS_MAX = 7
const POLL_MS = 100
const WAIT_MS = 90_000

export interface MoveOutcome {
  /** Whether the operator had to accept a loss in the moving group. */
  readonly wasAccepted: boolean
}

export async function runMoveCase(spec: MoveCase, log?: (line: string) => void): Promise<MoveOutcome> {
  const run = new MoveRun(spec, log)
  await run.moveUntilPhase()
  await run.loseVictims()
  await run.recover()
  return run.check()
}

class MoveRun {
  readonly #spec: MoveCase
  readonly #sim: SimCluster
  readonly #moves: SimReassignments
  readonly #hosts: readonly number[]
  readonly #acknowledged: string[] = []
  readonly #restores: (() => void)[] = []
  /** The topics of the partitions whose loss the operator has accepted. */
  readonly #accepted = new Set<string>()
  readonly #removed: number[] = []
  #group: LogId = METADATA_LOG_ID
  #target: readonly number[]
  /** The number of records that must survive. */
  #kept = 0

  constructor(spec: MoveCase, log?: (line: string) => void) {
    const { group, from, to, victims } = spec
    this.#spec = spec
    this.#target = to
    // A partition's cluster has spare nodes for a second move, and for the replicas of nodes that are gone.
    const size = Math.max(...from, ...to) + (group === 'partition' ? victims.length : 0)
    this.#hosts = Array.from({ length: Math.min(FOUNDERS_MAX, Math.max(3, size)) }, (_, i) => i + 1)
    const nodes = group === 'partition' ? this.#hosts.length : from.length
    const config = { 'chronik.reassignment.max.bytes.per.second': '50000' }
    this.#sim = SimCluster.off({ nodes, config, ...(log && { log }) })
    this.#moves = new SimReassignments(this.#sim, this.#hosts)
  }

  async moveUntilPhase(): Promise<void> {
    const [sim, moves, { group, from, to, phase, loss, victims }] = [this.#sim, this.#moves, this.#spec]
    await sim.boot(...sim.ids)
    await sim.create(TOPIC, { assignments: [from], configs: { 'min.insync.replicas': '1' } })
    await sim.until('node 1 leads', () => sim.leaderOf(TOPIC) === 1)
    const producer = new Producer(sim.client(), { lingerMs: 0 })
    const send = async (bytes: number): Promise<void> => {
      const value = String(this.#acknowledged.length)
      await producer.send({ topic: TOPIC, partition: 0, key: null, value: Buffer.from(value.padEnd(bytes)) })
      this.#acknowledged.push(value)
    }
    for (let i = 0; i < FIRST.count; i++) await sim.settle(send(FIRST.bytes))
    if (group === 'metadata') await this.#addNodes()
    else if (phase === 'recorded') await this.#moveController()
    await sim.pass(200)
    if (loss === 'rollback') this.#restores.push(...victims.map((node) => snapshotDisk(sim, node)))
    if (group === 'partition') {
      this.#group = moves.logId(TOPIC)
      void moves.metadata.alterReassignments([{ topic: TOPIC, partition: 0, replicas: to }])
      // The load ends when its process is killed.
      void (async () => {
        for (;;) await send(0)
      })()
    } else if (from.length === 1) {
      sim.joinsThrough(3, [1])
      void sim.begin(3)
    } else {
      const leaving = from.find((node) => !to.includes(node))!
      this.#removed.push(leaving)
      void moves.metadata.changeMember({ kind: 'leave', nodeId: asNodeId(leaving) })
    }
    await sim.until(`the phase ${phase}`, () => PHASES[phase](this.#state()))
    sim.simulation.host('program').kill()
  }

  /** Node 1 is the controller at first, and would delete its old replica in the moment in which it records the move. */
  async #moveController(): Promise<void> {
    const to = asNodeId(this.#hosts.at(-1)!)
    const controller = this.#moves.replica(1, METADATA_LOG_ID) as RaftGroup
    controller.transfer(to)
    await this.#sim.until('another controller', () => controller.raft.leader === to)
  }

  /** Brings the cluster to the last state before the controller changes the metadata voters. */
  async #addNodes(): Promise<void> {
    const isGrowing = this.#spec.from.length === 1
    await this.#sim.join(isGrowing ? 2 : 4)
    if (isGrowing) this.#sim.joinsThrough(1, [2, 3])
  }

  #state(): MoveState {
    const replicas = this.#hosts.flatMap((node) => {
      const replica = this.#moves.replica(node, this.#group)
      return replica === undefined ? [] : [[node, replica.raft] as const]
    })
    const views = this.#sim.up.map((node) => this.#moves.metadataOf(node).image)
    const newest = views.reduce((a, b) => (b.offset > a.offset ? b : a))
    const recorded = raftMembershipOf(newest, this.#group)
    return { move: this.#spec, replicas: new Map(replicas), recorded }
  }

  get #survivors(): number[] {
    return this.#hosts.filter((node) => !this.#spec.victims.includes(node) && !this.#removed.includes(node))
  }

  async loseVictims(): Promise<void> {
    const [sim, { from, to, victims, loss, complication }] = [this.#sim, this.#spec]
    for (const node of victims) sim.kill(node)
    if (complication === 'power-cut') {
      for (const node of this.#survivors) sim.kill(node)
      await sim.boot(...this.#survivors)
    }
    await sim.pass(3_000)
    const isMinority = (set: readonly number[]): boolean =>
      2 * victims.filter((node) => set.includes(node)).length <= set.length
    // A commit is on a majority of each set, so half of a set can't be alone with it.
    this.#kept = isMinority(from) && isMinority(to) ? this.#acknowledged.length : this.#survivingRecords()
    if (complication === 'cancel' || complication === 'second-move') await this.#changeTarget()
    if (loss === 'gone') await this.#removeVictims()
  }

  /** The most that any replica holds which is not about to be deleted. */
  #survivingRecords(): number {
    const id = this.#moves.metadataOf(this.#survivors.find((node) => this.#sim.up.includes(node)) ?? 0)
    const group = this.#group === METADATA_LOG_ID ? this.#moves.logId(TOPIC) : this.#group
    const holders: number[] = nodeIdsOf(replicaHoldersOf(raftMembershipOf(id.image, group)!))
    const held = holders.map((node) => {
      if (!this.#spec.victims.includes(node)) return this.#moves.replica(node, group)?.raft.end.offset ?? 0
      return this.#spec.loss === 'rollback' && this.#spec.from.includes(node) ? FIRST.count : 0
    })
    return Math.min(this.#acknowledged.length, Math.max(...held))
  }

  async #changeTarget(): Promise<void> {
    const { from, to, complication } = this.#spec
    const second = [this.#hosts.at(-1)!, ...to.slice(1)]
    const replicas = complication === 'cancel' ? null : second
    const asked = this.#moves.metadata.alterReassignments([{ topic: TOPIC, partition: 0, replicas }])
    const [result] = await this.#sim.settle(asked, WAIT_MS)
    // A move that has ended can't be cancelled, and a cluster without a controller changes nothing.
    if (result!.errorCode === 0) this.#target = replicas ?? from
  }

  async #removeVictims(): Promise<void> {
    const sim = this.#sim
    for (const node of this.#spec.victims) {
      const result = await sim.settle(sim.node(this.#operator).admin.scaling.removeNode(node), WAIT_MS)
      if (result.ok) this.#removed.push(node)
    }
    await sim.pass(5_000)
  }

  /** The node that the operator's commands reach. */
  get #operator(): number {
    return this.#survivors.find((node) => this.#sim.up.includes(node))!
  }

  async recover(): Promise<void> {
    const [sim, { loss, victims }] = [this.#sim, this.#spec]
    const members = this.#moves.metadataOf(this.#operator).image.removedMembers
    const hasLeader = sim.partition(this.#operator, TOPIC).leader !== null
    const areRemoved = loss === 'gone' && hasLeader && victims.every((node) => this.#removed.includes(node))
    const returning = areRemoved ? [] : victims.filter((node) => !members.has(asNodeId(node)))
    if (loss === 'rollback') {
      for (const restore of this.#restores) restore()
      for (const node of victims) declareRollback(sim, node)
    } else {
      await replaceDisks(sim, ...returning)
    }
    const started = sim.begin(...returning)
    await sim.pass(3_000)
    await sim.settle(Promise.all([this.#acceptLoss(), started]), WAIT_MS)
  }

  async #acceptLoss(): Promise<void> {
    const { losses } = this.#sim.node(this.#operator)
    const client: Parameters<typeof acceptLossInRounds>[1] = {
      losses: async () => (await losses.losses()) ?? Promise.reject(new NoNodeAvailable('no report yet')),
      acceptLoss: async (request) => (await losses.acceptLoss(request)) ?? { ...request, partitions: [], refused: [] },
    }
    const env = this.#sim.simulation.host('cli').boot()
    const report = (await poll(env, { delay: 500 }, () => losses.losses()))!
    let refused: unknown = []
    for await (const round of acceptLossInRounds(env, client, { report, coversAll: true })) {
      for (const { topic } of round.partitions) this.#accepted.add(topic)
      refused = round.refused
    }
    assert.deepEqual(refused, [], `accept-loss gave up: ${JSON.stringify(refused)}`)
  }

  async check(): Promise<MoveOutcome> {
    const sim = this.#sim
    const values = await this.#read()
    assert.deepEqual(values.slice(0, this.#kept), this.#acknowledged.slice(0, this.#kept), 'surviving records are lost')
    await this.#awaitRest()
    const wasAccepted = this.#accepted.has(this.#spec.group === 'partition' ? TOPIC : METADATA_TOPIC)
    const leader = [...this.#state().replicas].find(([node, { established }]) => established && sim.up.includes(node))
    assert.ok(!wasAccepted || epochEraOf(leader![1].term) > 0, 'the acceptance began no era')
    await sim.writeEach(TOPIC, ['after'])
    const members = sim.up
    for (const node of members) sim.kill(node)
    await sim.boot(...members)
    assert.deepEqual(await this.#read(), [...values, 'after'], 'records changed after the recovery')
    return { wasAccepted }
  }

  async #read(): Promise<string[]> {
    const sim = this.#sim
    const { image } = this.#moves.metadataOf(this.#operator)
    assert.ok(image.topics.has(TOPIC), 'the topic is lost')
    await this.#await('a leader', () => sim.partition(this.#operator, TOPIC).leader !== null)
    sim.simulation.host('program').kill()
    return sim.settle(consumeAllValues(sim.client(), TOPIC), WAIT_MS)
  }

  /** Waits until the moves and the removals have ended, and every replica is healed. */
  async #awaitRest(): Promise<void> {
    const [sim, { group }] = [this.#sim, this.#spec]
    const image = () => this.#moves.metadataOf(this.#operator).image
    const isMoving = (): boolean => image().reassignments.size > 0 || image().metadataGroup?.reassignment !== undefined
    const areRemoved = (): boolean => this.#removed.every((node) => image().removedMembers.has(asNodeId(node)))
    await this.#await('the moves and the removals end', () => !isMoving() && areRemoved())
    for (const node of this.#removed) sim.kill(node)
    await sim.pass(1_000)
    for (const node of sim.up) {
      await this.#await(`node ${node} is healed`, () => sim.node(node).admin.view().suspects === undefined)
    }
    if (group === 'metadata') return
    const { isr } = sim.partition(this.#operator, TOPIC)
    assert.equal(isr.length, this.#target.length, 'the replication factor is not the requested one')
    if (this.#removed.length > 0) return
    const wanted = this.#target.toSorted().join()
    await this.#await(`the replicas are on ${wanted} only`, () => this.#moves.disksWith(TOPIC).join() === wanted)
  }

  /** As `SimCluster.until`, but cheaper, because it does not test after every event. */
  async #await(what: string, holds: () => boolean): Promise<void> {
    for (let waitedMs = 0; !holds(); waitedMs += POLL_MS) {
      assert.ok(waitedMs < WAIT_MS, `not within ${WAIT_MS} ms: ${what}`)
      await this.#sim.pass(POLL_MS)
    }
  }
}
