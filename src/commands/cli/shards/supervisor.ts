// A node does its work on one thread. To use more cores, a machine runs several nodes, called shards, each in its own
// process (decision 0051). Shard 0 serves HTTP, and its node id identifies the machine.
//
// The supervisor is their parent process, which starts, restarts and stops them. Every event triggers `#reconcile`,
// which starts any shards that are ready to start and relays status between shards. A shard's `spec` has the options
// of its running process, and is undefined while it has none.

import type { Readiness } from '#node/admin/cluster-admin.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { VERSION } from '#foundation/base/version.ts'
import { MEMBERS_MAX } from '#kafka/controller/members/member-image.ts'
import type { Timer } from '#foundation/env/env.ts'
import type { Container } from '../start/container.ts'
import type { NodeOptions } from '../options/start.ts'
import { type ShardedMachineOptions, shardOptions, shardRaftAddress } from './layout.ts'
import { lostDirectoriesHint } from './lost-directories.ts'
import { MachineShutdown } from './machine-shutdown.ts'
import type { ShardReadiness, ServingShardInfo } from './messages.ts'
import { MetricsRelay } from './metrics-relay.ts'
import { ShardProcess, type ShardSupervisorContext } from './shard-process.ts'

export interface ShardStartupPlan {
  readonly options: ShardedMachineOptions
  readonly count: number
  /** True for `--shards auto`: shards beyond the cluster's node limit are left out instead of failing the start. */
  readonly isAuto: boolean
  /** With `auto`, a limit on the cluster's nodes up to which new shards join, if it is below the cluster's own. */
  readonly membersMax?: number | undefined
  /** The node ids of the shards that are already cluster members, by shard index. */
  readonly nodeIds: ReadonlyMap<number, number | undefined>
  readonly container: Container | undefined
  readonly isUnderSystemd?: boolean | undefined
}

const TICK_MS = 1_000
/**
 * After a shard fails to start, the supervisor waits this many ticks for the others, so that it reports all failures
 * together.
 */
const FAILURE_TICKS = 3

export class ShardSupervisor {
  readonly #started = Promise.withResolvers<readonly ServingShardInfo[]>()
  /** Resolves when all shards serve. Fails with Failure if one can't start; no process is left then. */
  readonly started = this.#started.promise
  readonly #exited = Promise.withResolvers<void>()
  readonly #context: ShardSupervisorContext
  readonly #plan: ShardStartupPlan
  readonly #shards: readonly ShardProcess[]
  readonly #first: ShardProcess
  readonly #metrics: MetricsRelay
  #phase: 'starting' | 'running' | 'stopping' = 'starting'
  /** True once shard 0 has reported the cluster's size, by which the new shards that fit are chosen. */
  #hasDecidedJoins = false
  #failedTicks = 0
  #upAtStop: readonly ShardProcess[] = []
  #shutdown: MachineShutdown | undefined
  #timer: Timer | undefined

  constructor(context: ShardSupervisorContext, plan: ShardStartupPlan) {
    this.#context = context
    this.#plan = plan
    this.#shards = Array.from({ length: plan.count }, (_, index) => {
      const shard = { index, nodeId: plan.nodeIds.get(index) }
      return new ShardProcess(context, shard, {
        onChange: () => this.#reconcile(),
        onMetrics: (message) =>
          message.kind === 'metrics' ? this.#metrics.onPage(index, message.page) : this.#metrics.collect(),
      })
    })
    this.#first = this.#shards[0]!
    this.#metrics = new MetricsRelay(context.env.timers, this.#shards)
    this.#tick()
  }

  readiness(): Readiness {
    return readinessOf(this.#expected).serving
  }

  /** Runs the controlled shutdown. Resolves when this machine can stop safely, or after `chronik.stop.wait.ms`. */
  leave(onWaiting?: (waitsFor: string) => void): Promise<void> {
    this.#shutdown ??= new MachineShutdown(this.#first.nodeId ?? 0, onWaiting)
    this.#reconcile()
    return this.#shutdown.done
  }

  /** The replicas of all shards, as of the start of their controlled shutdown. */
  countReplicas(): number {
    return this.#shards.reduce((sum, { status }) => sum + (status.replicas ?? 0), 0)
  }

  /** Resolves when all processes have ended. Fails with Failure if a shard could not stop cleanly. */
  async stop(): Promise<void> {
    this.#upAtStop = this.#shards.filter(({ isUp }) => isUp)
    await this.#endAll()
    const failure = this.stopFailure()
    if (failure !== undefined) throw failure
  }

  /** Names the shards that have failed so far in `stop`. */
  stopFailure(): Failure | undefined {
    return this.#failureOf(this.#upAtStop)
  }

  #endAll(): Promise<void> {
    this.#phase = 'stopping'
    this.#metrics.finish()
    for (const shard of this.#shards) shard.retire()
    this.#reconcile()
    return this.#exited.promise
  }

  get #expected(): readonly ShardProcess[] {
    return this.#shards.filter(({ isRetired }) => !isRetired)
  }

  #tick(): void {
    this.#timer = this.#context.env.timers.after(TICK_MS, () => this.#tick())
    for (const shard of this.#shards) shard.tick()
    if (this.#shards.some(({ failure }) => failure !== undefined)) this.#failedTicks++
    this.#reconcile()
  }

  #reconcile(): void {
    if (this.#phase === 'stopping') {
      if (this.#shards.some(({ spec }) => spec !== undefined)) return
      this.#timer?.cancel()
      return this.#exited.resolve()
    }
    const failure = this.#phase === 'starting' ? this.#failureOf(this.#shards) : undefined
    if (failure !== undefined) return this.#onStartFailure(failure)
    const wrong = this.#shards.find(({ status }) => status.isWrongCluster)?.status.failure
    if (wrong !== undefined && this.#phase !== 'starting') {
      return void this.#endAll().then(() => this.#context.env.host.fatal(wrong.message))
    }
    const refusal = this.#decideJoins()
    if (refusal !== undefined) return this.#abort(refusal)
    this.#startDue()
    const expected = this.#expected
    const up = expected.filter(({ isUp }) => isUp)
    this.#first.send({
      kind: 'machine',
      health: expected.map(({ index, isUp, restarts }) => ({ index, isUp, restarts })),
      others: readinessOf(expected.slice(1)),
    })
    this.#shutdown?.advance(up)
    if (this.#phase === 'starting' && up.length === expected.length) {
      this.#phase = 'running'
      this.#started.resolve(up.flatMap(({ status }) => status.serving ?? []))
    }
  }

  /**
   * Starts the shards that are ready. Existing cluster members start at once, because the metadata quorum may need
   * their votes. New shards wait until shard 0 is serving.
   */
  #startDue(): void {
    const { options } = this.#plan
    if (this.#first.isDue) this.#start(this.#first, options)
    if (this.#first.nodeId === undefined) return
    const machine = String(this.#first.nodeId)
    // During a disk replacement, start new shards early, because shard 0 cannot serve until all other members respond,
    // including this machine's shards.
    const mayJoin = this.#hasDecidedJoins || this.#mayReplaceDisk
    for (const shard of this.#shards.slice(1)) {
      const { index, nodeId, spec } = shard
      if (shard.isDue && (nodeId !== undefined || mayJoin)) {
        this.#start(shard, shardOptions(options, { index, nodeId, machine }))
      } else if (spec !== undefined && spec.options.machine !== machine) {
        // A machine is identified by shard 0's node id, which has changed. Stop this shard so that it restarts with the
        // new machine id.
        shard.send({ kind: 'stop' })
      }
    }
  }

  /** With `lostDirectory`, the operator has named lost data directories that empty ones may replace. */
  get #mayReplaceDisk(): boolean {
    const isMember = this.#first.status.nodeId !== undefined
    return isMember && this.#plan.options.cluster.lostDirectory !== undefined
  }

  #start(shard: ShardProcess, options: NodeOptions): void {
    const { count, container, isUnderSystemd, isAuto } = this.#plan
    // If shard 0 is refused for its empty directory, it also reports what these shards would be refused for.
    const emptyShards = this.#shards
      .filter(({ index, nodeId }) => shard === this.#first && index > 0 && nodeId === undefined)
      .map(({ index }) => ({ index, ...shardRaftAddress(this.#plan.options, index) }))
    const joinsWith = isAuto ? 0 : emptyShards.length
    shard.start({
      index: shard.index,
      count,
      options,
      emptyShards,
      joinsWith,
      container,
      isUnderSystemd,
      version: VERSION,
    })
  }

  /** Decides whether new shards may join. Returns a `Failure` if the machine cannot start. */
  #decideJoins(): Failure | undefined {
    const { log } = this.#context.env
    const { serving } = this.#first.status
    if (serving === undefined || this.#hasDecidedJoins) return undefined
    this.#hasDecidedJoins = true
    const { count, isAuto, membersMax = MEMBERS_MAX } = this.#plan
    const waiting = this.#shards.filter(({ nodeId, spec }) => nodeId === undefined && spec === undefined)
    const surplus = waiting.slice(Math.max(0, membersMax - serving.members))
    if (surplus.length === 0) return undefined
    const running = `${count - surplus.length} of ${count} shards`
    const text =
      membersMax < MEMBERS_MAX
        ? `beyond ${membersMax} nodes, auto adds no shards to an existing machine, so it runs ${running}; give --shards a number`
        : `a cluster has at most ${membersMax} nodes, so this machine can run only ${running}`
    if (!isAuto && this.#phase === 'starting') return usageError(`${text}; lower --shards`)
    log.warn(text)
    for (const shard of surplus) shard.retire()
    return undefined
  }

  #onStartFailure(failure: Failure): void {
    for (const shard of this.#shards) if (shard.failure !== undefined) shard.retire()
    const isSettled = this.#shards.every(({ spec, isUp }) => spec === undefined || isUp)
    if (isSettled || this.#failedTicks >= FAILURE_TICKS) this.#abort(failure)
  }

  #abort(failure: Failure): void {
    void this.#endAll().then(() => this.#started.reject(failure))
  }

  #failureOf(shards: readonly ShardProcess[]): Failure | undefined {
    const failed = shards.flatMap(({ index, failure }) => (failure ? [{ index, ...failure }] : []))
    if (failed[0] === undefined) return undefined
    const text = failed.map(({ index, message }) => `shard ${index}: ${message}`).join('\n')
    const hint = lostDirectoriesHint(text, this.#plan.options.cluster.lostDirectory)
    return new Failure(text + hint, { exitCode: failed[0].exitCode })
  }
}

function readinessOf(shards: readonly ShardProcess[]): ShardReadiness {
  const of = (kind: keyof ShardReadiness): Readiness => {
    for (const { index, readiness } of shards) {
      const own = readiness[kind]
      if (!own.ready) return { ...own, reason: `shard ${index}: ${own.reason}` }
    }
    return { ready: true }
  }
  return { serving: of('serving'), inSync: of('inSync'), voter: of('voter') }
}
