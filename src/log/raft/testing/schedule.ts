// Random schedules for a Raft group. The seed determines the number of voters, the kinds and rates of faults, and every
// step. Faults are injected during the safety phase. In the liveness phase, all faults end and the group must converge.

import { asOffset } from '#foundation/base/brand.ts'
import { checkNoDeletedKeyReappears, checkNothingLost, describeNode, haveReplicasConverged } from './agreement.ts'
import { Cluster } from './cluster.ts'
import type { TestNode, PlantedRaftBug } from './test-node.ts'
import { Violation } from './invariants.ts'
import { RandomDataLossOperator } from './random-loss-acceptance.ts'
import { RandomVoterChanges } from './random-voter-changes.ts'

/** Returns a seeded Mulberry32 generator of uniform numbers in [0, 1). */
export function seededScheduleRandom(seed: number): () => number {
  let state = seed >>> 0
  return () => {
    state = (state + 0x6d2b79f5) >>> 0
    let mixed = Math.imul(state ^ (state >>> 15), state | 1)
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61)
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 4_294_967_296
  }
}

export interface ScheduleOptions {
  readonly seed: number
  readonly steps: number
  readonly variant?: PlantedRaftBug
  readonly traced?: boolean
  /** Any number of replicas may be damaged, and loss is accepted if too many are (decision 0023). */
  readonly losses?: boolean
  /** Replicas delete committed local data independently, as with tiered storage. This disables compaction. */
  readonly releases?: boolean
  /** The voters change among five nodes, and removed replicas are deleted. */
  readonly changes?: boolean
}

/** Runs one schedule and returns the cluster's final state. Throws `Violation`, or `AssertionError` from the core. */
export function runSchedule(options: ScheduleOptions): Cluster {
  const run = new Schedule(options)
  for (let i = 0; i < options.steps; i++) run.step()
  run.heal()
  return run.cluster
}

/** The possible actions and their relative weights. Each schedule enables a random subset of the faults. */
const ACTIONS = [
  ['deliver', 50, 'usual'],
  ['sync', 25, 'usual'],
  ['pump', 20, 'usual'],
  ['append', 8, 'usual'],
  ['time', 2, 'usual'],
  ['heartbeat', 6, 'usual'],
  ['tell', 6, 'usual'],
  ['connect', 4, 'usual'],
  ['start', 4, 'usual'],
  ['cut', 1, 'fault'],
  ['partition', 0.5, 'fault'],
  ['crash', 1, 'fault'],
  ['damage', 0.3, 'fault'],
  ['distrust', 0.3, 'fault'],
  ['transfer', 0.5, 'fault'],
  ['log-start', 0.5, 'fault'],
  ['compact', 0.5, 'fault'],
  ['fill', 0.5, 'fault'],
  ['fitness', 0.3, 'fault'],
  ['release', 3, 'releases'],
  ['change-voters', 8, 'changes'],
  ['delete-replica', 0.5, 'changes'],
] as const

export type ScheduleActionName = (typeof ACTIONS)[number][0]

/** Multipliers for the weights of selected actions. */
export type ScheduleActionWeights = { readonly [K in ScheduleActionName]?: number }

/** Performs one step. Returns false if there was nothing to do. */
type Action = () => boolean

/** The maximum number of loss-acceptance steps in each round of the liveness phase. */
const ACCEPTED_MAX = 100

class Schedule {
  readonly cluster: Cluster
  readonly #losses: RandomDataLossOperator | undefined
  readonly #changes: RandomVoterChanges | undefined
  readonly #random: () => number
  readonly #actions: { readonly weight: number; readonly act: Action }[]
  readonly #total: number
  readonly #releases: boolean
  /** The node that most recently received a message. */
  #active: TestNode | undefined

  constructor(options: ScheduleOptions) {
    const { seed, variant, traced = false, losses = false, releases = false, changes = false } = options
    this.#releases = releases
    this.#random = seededScheduleRandom(seed)
    const voters = variant?.voters ?? (this.#chance(0.65) ? 3 : changes ? 1 : 5)
    this.cluster = new Cluster({
      voters,
      spares: changes ? 5 - voters : 0,
      random: this.#random,
      traced,
      ...(variant === undefined ? {} : { variant }),
    })
    this.#changes = changes ? new RandomVoterChanges(this.cluster, this.#random) : undefined
    this.#losses = losses ? new RandomDataLossOperator(this.cluster, this.#random, this.#changes) : undefined
    this.#actions = this.#chosenActions(variant?.focus ?? {})
    this.#total = this.#actions.reduce((sum, { weight }) => sum + weight, 0)
    if (this.#chance(0.8)) this.cluster.connectAll()
  }

  step(): void {
    if (this.#losses !== undefined && this.#chance(0.02) && this.#losses.accept()) return
    // Advance time more often while there is no leader, because little happens without one.
    if (this.#chance(0.1) && this.cluster.leaders().length === 0 && this.#passTime()) return
    // Tick leaders often, because a change of voters advances only on ticks.
    if (this.#changes !== undefined && this.#chance(0.3) && this.#tickDueLeader()) return
    for (let tries = 0; tries < 10; tries++) if (this.#chosen()()) return
  }

  #chosen(): Action {
    let at = this.#random() * this.#total
    for (const { weight, act } of this.#actions) {
      at -= weight
      if (at < 0) return act
    }
    return () => false
  }

  #chance(probability: number): boolean {
    return this.#random() < probability
  }

  #below(count: number): number {
    return Math.floor(this.#random() * count)
  }

  #pick<T>(items: readonly T[]): T | undefined {
    return items[this.#below(items.length)]
  }

  #node(): TestNode {
    return this.#pick(this.cluster.nodes)!
  }

  #pair(): [number, number] {
    const a = this.#below(this.cluster.nodes.length)
    const b = (a + 1 + this.#below(this.cluster.nodes.length - 1)) % this.cluster.nodes.length
    return [a + 1, b + 1]
  }

  /** Enables each fault independently at random, and randomizes the rate of every action. */
  #chosenActions(focus: ScheduleActionWeights): { weight: number; act: Action }[] {
    const acts = this.#acts()
    const left = this.#releases ? 'compact' : 'release'
    const actions = ACTIONS.filter(
      ([name, , kind]) => name !== left && (kind !== 'changes' || this.#changes !== undefined),
    )
    return actions.map(([name, weight, kind]) => {
      const there = kind !== 'fault' || focus[name] !== undefined || this.#chance(0.6)
      const rate = weight * 4 ** (2 * this.#random() - 1) * (focus[name] ?? 1)
      return { weight: there ? rate : 0, act: acts[name] }
    })
  }

  #acts(): { readonly [K in ScheduleActionName]: Action } {
    const reorder = this.#chance(0.5)
    const twice = this.#chance(0.5) ? 0.1 * this.#random() : 0
    return {
      deliver: () => this.#deliver(reorder, twice),
      sync: () => this.#sync(),
      pump: () => this.#pump(),
      append: () => this.#append(),
      time: () => this.#passTime(),
      heartbeat: () => this.cluster.heartbeat(...this.#pair()),
      tell: () => this.#tell(),
      connect: () => this.#connect(),
      start: () => this.#start(),
      cut: () => this.#cut(),
      partition: () => this.#partition(),
      crash: () => this.#crash(),
      damage: () => this.#damage(),
      distrust: () => this.#distrust(),
      transfer: () => this.#transfer(),
      'log-start': () => this.#advanceLogStart(),
      compact: () => this.#compact(),
      release: () => this.#release(),
      'change-voters': () => this.#changes?.change() ?? false,
      'delete-replica': () => this.#deleteReplica(),
      fill: () => this.#fill(),
      fitness: () => this.#fitness(this.#node(), this.#chance(0.5)),
    }
  }

  #deliver(reorder: boolean, twice: number): boolean {
    const { inFlight } = this.cluster.network
    const envelope = inFlight[reorder ? this.#below(inFlight.length) : 0]
    if (envelope === undefined) return false
    this.cluster.deliver(envelope, { again: this.#chance(twice) })
    this.#active = this.cluster.node(envelope.to)
    return true
  }

  #sync(): boolean {
    const node = this.#pick(this.cluster.nodes.filter(({ disk }) => disk.pending.length > 0))
    if (node === undefined) return false
    this.cluster.sync(node.id, 1 + this.#below(4))
    return true
  }

  #tell(): boolean {
    const { nodes, network } = this.cluster
    const [first, second] = this.#pair()
    for (let i = 0; i < nodes.length; i++) {
      const a = nodes[(first + i) % nodes.length]!
      const b = nodes[(second + i) % nodes.length]!
      if (a.core === undefined || network.news(a.id, b.id) === undefined) continue
      this.cluster.tell(a.id, b.id)
      return true
    }
    return false
  }

  #pump(): boolean {
    const node = this.#pick(this.cluster.leaders().filter(({ wantsPump }) => wantsPump))
    if (node === undefined) return false
    this.cluster.pump(node.id, { messages: 1 + this.#below(3), batches: 1 + this.#below(4) })
    return true
  }

  #append(): boolean {
    const leader = this.#pick(this.cluster.leaders())
    if (leader?.core?.acceptsAppends !== true) return false
    this.cluster.append(leader.id, 1 + this.#below(2))
    return true
  }

  #passTime(): boolean {
    const due = this.cluster.nodes.filter(({ core }) => (core?.deadlineMs ?? Infinity) < Infinity)
    due.sort((a, b) => a.raft.deadlineMs - b.raft.deadlineMs)
    // Sometimes tick several nodes at once, so that their elections collide.
    const at = this.#chance(0.5) ? 0 : this.#below(due.length)
    const from = this.#chance(0.3) ? 0 : at
    for (const { id } of due.slice(from, at + 1)) this.cluster.tick(id)
    return due.length > 0
  }

  #tickDueLeader(): boolean {
    const due = this.cluster.leaders().find(({ raft }) => raft.deadlineMs <= this.cluster.nowMs)
    if (due !== undefined) this.cluster.tick(due.id)
    return due !== undefined
  }

  #deleteReplica(): boolean {
    const id = this.#changes?.deleteReplica()
    if (id !== undefined) this.#comeBack(this.cluster.node(id))
    return id !== undefined
  }

  #connect(): boolean {
    const [a, b] = this.#pair().map((id) => this.cluster.node(id)) as [TestNode, TestNode]
    const { network } = this.cluster
    if (a.core === undefined || b.core === undefined || network.connected(a.id, b.id)) return false
    network.connect(a.id, b.id)
    return true
  }

  #cut(): boolean {
    const [a, b] = this.#pair().map((id) => this.cluster.node(id)) as [TestNode, TestNode]
    const { network } = this.cluster
    if (!network.connected(a.id, b.id)) return false
    network.cut(a.id, b.id, () => this.#chance(0.5))
    return true
  }

  #partition(): boolean {
    const { nodes, network } = this.cluster
    const side = new Set(nodes.filter(() => this.#chance(0.5)))
    for (const a of side) {
      for (const b of nodes) {
        if (!side.has(b)) network.cut(a.id, b.id, () => this.#chance(0.5))
      }
    }
    return side.size > 0
  }

  /** Crashes a node, preferring the one that was just active or a leader. */
  #crash(): boolean {
    const picked = this.#random()
    let node = this.#node()
    if (picked < 0.5) node = this.#active ?? node
    else if (picked < 0.7) node = this.#pick(this.cluster.leaders()) ?? node
    if (node.core === undefined) return false
    this.cluster.crash(node.id, { kept: this.#below(node.disk.pending.length + 1) })
    if (this.#chance(0.5)) this.#comeBack(node)
    return true
  }

  #comeBack(node: TestNode): void {
    this.cluster.start(node.id)
    for (const { id } of this.cluster.nodes) {
      if (id !== node.id && this.#chance(0.5)) this.cluster.connect(node.id, id)
    }
  }

  #start(): boolean {
    const node = this.#node()
    if (node.core !== undefined) return false
    this.#comeBack(node)
    return true
  }

  /** Damages a replica. At most a minority is damaged at any time, because the group could not recover from more. */
  #damage(): boolean {
    const node = this.#node()
    if (!this.#canSpare(node)) return false
    if (node.core !== undefined) this.cluster.crash(node.id)
    this.cluster.damage(node.id)
    this.#comeBack(node)
    return true
  }

  /**
   * Like `#damage`, but without restarting the node. The node's in-flight messages are delivered first, to preserve
   * connection order.
   */
  #distrust(): boolean {
    const node = this.#node()
    if (node.core === undefined || node.core.role === 'leader' || !this.#canSpare(node)) return false
    for (const envelope of this.cluster.inFlight({ from: node.id })) this.cluster.deliver(envelope)
    this.cluster.distrust(node.id)
    return true
  }

  #canSpare(node: TestNode): boolean {
    const { nodes } = this.cluster
    if (this.#losses !== undefined) return this.#losses.canSpare(node)
    const suspects = nodes.filter(({ accepted, durable }) => accepted.hardState.suspect || durable.hardState.suspect)
    if (this.#changes !== undefined) {
      return this.#changes.allowsDamage && suspects.every((suspect) => suspect === node)
    }
    return suspects.includes(node) || suspects.length + 1 <= (nodes.length - 1) / 2
  }

  #transfer(): boolean {
    const leader = this.#pick(this.cluster.leaders())
    if (leader === undefined) return false
    const { nowMs } = this.cluster
    const both = this.#chance(0.3)
    this.cluster.step(leader, { kind: 'transfer', to: this.#node().id, urgent: both, nowMs })
    if (both) this.cluster.step(leader, { kind: 'transfer', to: this.#node().id, nowMs })
    return true
  }

  #advanceLogStart(): boolean {
    const leader = this.#pick(this.cluster.leaders())
    if (leader === undefined) return false
    const { commit, logStart } = leader.raft
    const offset = asOffset(logStart + this.#below(commit.offset - logStart + 1))
    const border = leader.accepted.batches.some(({ baseOffset }) => baseOffset === offset)
    if (offset <= logStart || (!border && offset !== leader.accepted.end.offset)) return false
    this.cluster.step(leader, { kind: 'advance-log-start', offset })
    return true
  }

  /** Compacts away one committed batch: a superseded value, or a tombstone that has no older value left. */
  #compact(): boolean {
    const node = this.#node()
    if (node.core === undefined) return false
    const { commit } = node.core
    const committed = node.durable.batches.filter(({ nextOffset }) => nextOffset <= commit.offset)
    // Never remove the last committed batch. A truncation could make it the last batch of its epoch, which compaction
    // must keep.
    const mayGo = committed.slice(0, -1).filter(({ key, baseOffset, tombstone }) => {
      const others = committed.filter((batch) => batch.key === key)
      if (others.at(-1)!.baseOffset > baseOffset) return true
      return tombstone && others.length === 1
    })
    const batch = this.#pick(mayGo)
    if (batch === undefined) return false
    this.cluster.compact(node.id, batch.baseOffset)
    return true
  }

  #release(): boolean {
    const { id, core, accepted } = this.#node()
    const borders = accepted.batches.filter(({ nextOffset }) => nextOffset <= (core?.commit.offset ?? 0))
    const last = this.#pick(borders)
    if (last !== undefined) this.cluster.release(id, last.nextOffset)
    return last !== undefined
  }

  #fill(): boolean {
    this.#node().full = this.#chance(0.4)
    return true
  }

  #fitness(node: TestNode, fit: boolean): boolean {
    if (node.core !== undefined) this.cluster.step(node, { kind: 'fitness', fit })
    return node.core !== undefined
  }

  // Liveness phase

  heal(): void {
    const { cluster } = this
    cluster.note('— everything is healed —')
    for (const node of cluster.nodes) {
      node.full = false
      if (node.core === undefined) cluster.start(node.id)
      else this.#fitness(node, true)
    }
    cluster.connectAll()
    for (let rounds = 0; rounds < 60; rounds++) {
      cluster.settle()
      cluster.heartbeats()
      cluster.settle()
      if (haveReplicasConverged(cluster)) {
        checkNothingLost(cluster)
        // Deleted keys may legitimately reappear after accepted data loss, so check for them only if no loss was
        // accepted.
        if ((this.#losses?.era ?? 0) === 0) checkNoDeletedKeyReappears(cluster)
        return
      }
      for (let i = 0; i < ACCEPTED_MAX && this.#losses?.accept() === true; i++);
      this.#passTime()
    }
    throw new Violation(`no agreement: ${cluster.nodes.map(describeNode).join('; ')}`)
  }
}
