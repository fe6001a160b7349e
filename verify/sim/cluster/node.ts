// A simulated node: the real server on a simulated environment, restarted whenever it dies, with methods to crash it in various ways.

import { OLDEST_RUNNING_LEVEL } from '#foundation/base/format-level.ts'
import type { ClusterAdmin } from '#node/admin/cluster-admin.ts'
import type { DataLossAdmin } from '#node/admin/loss-admin.ts'
import { CLEAN_SHUTDOWN_TIMEOUT_MS } from '#commands/cli/start/stopping.ts'
import type { PeerEncryptionMode } from '#log/peers/transport/encryption.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Env } from '#foundation/env/env.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import type { SimHost } from '#foundation/env/sim/sim-host.ts'
import type { Simulation } from '#foundation/env/sim/simulation.ts'
import type { ClusterOptions } from '#node/server/members/cluster-options.ts'
import { type ChronikOptions, OptionsError } from '#node/server/options.ts'
import type { Build, ServerBuild, ServerBuilds, RunningNode } from './builds.ts'
import { bucketConfig } from './bucket.ts'
import type { ShutdownInvariantChecker } from '../invariants/controlled-shutdown.ts'
import type { RaftInvariants } from '../invariants/raft.ts'
import { damageSimJournal, directoryIdOn } from '../faults/journal-damage.ts'
import type { Plan } from './plan.ts'
import { formatErrorStack, type Problem } from '../world/problems.ts'
import type { TieringInvariantChecker } from '../invariants/tiered-storage.ts'
import type { DowngradeChecker } from '../invariants/downgrade.ts'

export const NODE_PORT = 9092
const RAFT_PORT = 9192
const SECRET = 'known to all simulated nodes'
const DATA_DIR = '/var/chronik'
const WATCH_MS = 20
/** The empty directory that a node starts on when its data volume is not mounted. */
const BARE_MOUNT_POINT = '/var/unmounted'

/** Small limits and short intervals, to fit into one simulated run. */
const CONFIG: Readonly<Record<string, string>> = {
  'offsets.topic.num.partitions': '2',
  'group.initial.rebalance.delay.ms': '50',
  'group.min.session.timeout.ms': '500',
  'log.retention.check.interval.ms': '1000',
  'log.cleaner.min.cleanable.ratio': '0.1',
  // Allow a large timestamp skew, so that injected clock jumps do not make the node reject client records.
  'log.message.timestamp.after.max.ms': '86400000',
}

/** Wraps a node's environment, for instance to plant a bug. */
export type NodeEnvWrapper = (env: Env, nodeId: number) => Env

export const nodeHost = (id: number): string => `node-${id}`

export interface SimNodeOptions {
  readonly id: number
  readonly simulation: Simulation
  readonly plan: Plan
  readonly products: ServerBuilds
  readonly downgrades: DowngradeChecker
  readonly wrap: NodeEnvWrapper
  readonly invariants: RaftInvariants
  readonly tiers: TieringInvariantChecker | undefined
  readonly shutdowns: ShutdownInvariantChecker
  readonly report: (problem: Problem) => void
}

export class SimNode {
  readonly id: number
  readonly host: SimHost
  readonly #simulation: Simulation
  readonly #plan: Plan
  readonly #products: ServerBuilds
  readonly #downgrades: DowngradeChecker
  readonly #wrap: NodeEnvWrapper
  readonly #report: (problem: Problem) => void
  readonly #invariants: RaftInvariants
  readonly #tiers: TieringInvariantChecker | undefined
  readonly #shutdowns: ShutdownInvariantChecker
  #chronik: RunningNode | undefined
  /**
   * Set while the node runs the release again, because today's build has refused its directory. The release formats a new one at level 1,
   * and raises it only when it has learned the cluster's level.
   */
  #isUpgradeDeferred = false
  #restartAtMs: number | undefined = 0
  /** The active disk faults. While there is one, the node is allowed to fail on its own. */
  readonly diskFaults = new Set<symbol>()
  #fatalsSeen = 0
  starts = 0
  /** Whether the node's current or last process has begun to close, after any controlled shutdown. */
  isStopping = false
  /** The build that the node runs from its next start on. */
  build: Build
  /** The build of the node's current or last process. */
  #begun: Build
  #begunMs = 0
  /** Whether the node's data was wiped, after which the cluster must reject it. */
  wiped = false
  /** The id of the lost data directory, which the operator passes at each start. */
  #lostDirectory: string | undefined
  /**
   * The node's role in the run: `spare` (not started yet), `in` (in service), `away` (down and not restarted), or `retired`
   * (permanently off).
   */
  service: 'spare' | 'in' | 'away' | 'retired'
  /** Whether the node starts with a Raft port. A standalone node needs one only to grow into a cluster. */
  hasRaftPort: boolean
  /** Whether the node starts without a node id, so that the controller assigns one. */
  omitsNodeId = false
  /** While true, the node starts on an empty directory, as if its volume were not mounted. The cluster must reject it. */
  isUnmounted = false
  /** Whether the cluster has removed this node, after which it may refuse to run. */
  isRemoved: () => boolean = () => false
  /** The metadata view of the node's current or last process. */
  metadata: MetadataView | undefined
  /** The nodes that this node contacts to join. Undefined for a founder. */
  #seeds: readonly number[] | undefined

  constructor(options: SimNodeOptions) {
    const { id, simulation, plan } = options
    this.id = id
    this.build = plan.builds?.[id - 1] ?? 'today'
    this.#begun = this.build
    this.service = id <= plan.nodes ? 'in' : 'spare'
    this.hasRaftPort = plan.nodes > 1 || id > plan.nodes
    this.#simulation = simulation
    this.#plan = plan
    this.#products = options.products
    this.#downgrades = options.downgrades
    this.#wrap = options.wrap
    this.#invariants = options.invariants
    this.#tiers = options.tiers
    this.#shutdowns = options.shutdowns
    this.#report = options.report
    this.host = simulation.host(nodeHost(id))
    this.host.faults.syncSlowness = plan.syncSlowness[id - 1] ?? 1
  }

  get isUp(): boolean {
    return this.#chronik !== undefined && this.host.alive && !this.host.paused
  }

  /** The running server, or undefined until it serves. */
  get running(): RunningNode | undefined {
    return this.#chronik
  }

  get runsRelease(): boolean {
    return this.#begun === 'released'
  }

  /** The node's admin interface, or undefined while it is down. */
  get admin(): ClusterAdmin | undefined {
    return this.#chronik?.admin
  }

  /** The active feature level as this node knows it, or 0 while it is down. */
  get level(): number {
    return this.#chronik?.admin.view().level?.inForce ?? 0
  }

  /** The node's interface for accepting data loss, or undefined while it is down. */
  get losses(): DataLossAdmin | undefined {
    return this.#chronik?.losses
  }

  /** Starts the node, and from then on restarts it whenever it has died. */
  watch(): void {
    if (this.service === 'retired') return
    this.#downgrades.isOpen()
    this.#noteFatals()
    if (this.#isUpgradeDeferred && this.level >= OLDEST_RUNNING_LEVEL) {
      this.#isUpgradeDeferred = false
      this.restart()
    }
    if (!this.host.alive) {
      this.#chronik = undefined
      this.#restartAtMs ??= this.#simulation.nowMs + this.#simulation.chance.between(1, 500)
      if (this.#simulation.nowMs >= this.#restartAtMs) this.boot()
    }
    this.#simulation.after(WATCH_MS, () => this.watch())
  }

  /** Starts this spare node, which joins the cluster through the `seeds` nodes. */
  join(seeds: readonly number[]): void {
    this.#seeds = seeds
    this.service = 'in'
    this.watch()
  }

  retire(): void {
    this.service = 'retired'
    this.kill()
  }

  /** Starts a process now, unless one is running. */
  boot(): void {
    if (this.host.alive || this.service !== 'in') return
    this.#restartAtMs = undefined
    this.#chronik = undefined
    this.#shutdowns.ended(this.id)
    this.starts += 1
    this.isStopping = false
    const product = this.#product()
    if (this.#plan.moves && this.starts > 1) this.#move()
    const env = this.host.boot()
    const start = this.starts
    const { tiering } = this.#plan
    const options: ChronikOptions = {
      ...(this.omitsNodeId || this.isUnmounted ? {} : { nodeId: this.id }),
      dataDir: this.isUnmounted ? BARE_MOUNT_POINT : DATA_DIR,
      listeners: [{ name: 'PLAINTEXT', port: NODE_PORT, ...this.#listensOn }],
      ...(this.hasRaftPort ? { cluster: this.#cluster() } : {}),
      config: this.#config(),
      ...(this.#plan.clientRack === undefined ? {} : { rack: `rack-${this.id}` }),
      storage: this.#plan.storage,
      ...(tiering === undefined ? {} : { tiering: tiering.bounds }),
      observer: {
        ...this.#invariants.observer(this.id, start),
        follows: (metadata) => {
          // The observer exposes only a read-only type, so cast it to the full `MetadataView`.
          this.metadata = metadata as MetadataView
          this.#tiers?.follow(metadata)
          if (this.#begun === 'today') this.#invariants.follow(metadata)
        },
      },
      env: this.#wrap(env, this.id),
    }
    product.start(options).then(
      (chronik) => {
        if (start === this.starts) this.#chronik = chronik
        if (!this.wiped) return
        const text = 'it serves, although its directory was emptied'
        this.#report({ name: 'node-with-amnesia', where: this.host.name, text })
      },
      (error: unknown) => this.#startFailed(start, error),
    )
  }

  #move(): void {
    const chance = this.#simulation.chance.split(`move ${this.id} ${this.starts}`)
    const lagMs = chance.pick([0, 0, chance.between(1, 300), chance.between(300, 3_000)])
    this.#simulation.network.renumber(this.host.name, lagMs)
  }

  get #listensOn(): { readonly host: string; readonly advertisedHost?: string } {
    const { name } = this.host
    const onAll = this.#plan.moves && this.id % 2 === 0
    return onAll ? { host: '0.0.0.0', advertisedHost: name } : { host: name }
  }

  #product(): ServerBuild {
    if (this.build === 'released' && !this.#downgrades.isOpen()) this.build = 'today'
    this.#begun = this.#isUpgradeDeferred && this.#downgrades.isOpen() ? 'released' : this.build
    this.#begunMs = this.#simulation.nowMs
    const product = this.#products[this.#begun]
    if (product === undefined) throw new Error(`the build ${this.#begun} was not loaded`)
    return product
  }

  #cluster(): ClusterOptions {
    const founders = Array.from({ length: this.#plan.nodes }, (_, i) => i + 1)
    const addressOf = (id: number) => ({ host: nodeHost(id), port: RAFT_PORT })
    const others = founders.filter((id) => id !== this.id)
    const join = (this.#seeds ?? (this.isUnmounted && others.length > 0 ? others : undefined))?.map(addressOf)
    const peers = founders.map((nodeId) => ({ nodeId, ...addressOf(nodeId) }))
    return {
      raft: { host: this.#listensOn.host, port: RAFT_PORT },
      ...(join !== undefined ? { join } : peers.length > 1 ? { peers } : {}),
      secret: SECRET,
      ...(this.#lostDirectory === undefined ? {} : { lostDirectory: this.#lostDirectory }),
    }
  }

  #config(): Record<string, string> {
    const { nodes, segmentBytes, metadataSnapshotRecords, upgradeDelayMs, tiering } = this.#plan
    return {
      ...CONFIG,
      'log.segment.bytes': String(segmentBytes),
      'chronik.metadata.snapshot.records': String(metadataSnapshotRecords),
      'log.cleaner.backoff.ms': String(this.#plan.compactionMs),
      'offsets.topic.replication.factor': String(Math.min(3, nodes)),
      'chronik.cluster.encryption': this.#encryption(),
      'chronik.stop.wait.ms': String(this.#plan.stopWaitMs),
      ...(tiering !== undefined ? bucketConfig(tiering) : {}),
      ...(upgradeDelayMs !== undefined ? { 'chronik.upgrade.delay.ms': String(upgradeDelayMs) } : {}),
      ...this.#plan.mainConfigs,
      ...this.#plan.configs,
    }
  }

  #encryption(): PeerEncryptionMode {
    const { encryption } = this.#plan
    if (encryption !== 'changing') return encryption
    const policies = ['preferred', 'accepted', 'required'] as const
    return policies[(this.starts + this.id) % policies.length]!
  }

  /** Simulates SIGKILL. The node restarts after `downMs`, or shortly if that is omitted. */
  kill(downMs?: number): void {
    this.host.kill()
    this.#noteDeath(downMs)
  }

  powerCut(downMs?: number): void {
    this.host.powerCut()
    this.#noteDeath(downMs)
  }

  wipe(): void {
    this.host.wipe()
    this.wiped = true
    this.#noteDeath()
  }

  /** Kills the node and corrupts its journal, which the next start detects. Does nothing unless the node is up. */
  damageJournal(chance: Prng): void {
    if (this.wiped || !this.isUp) return
    this.host.kill()
    damageSimJournal(this.host, DATA_DIR, chance)
    this.#noteDeath()
  }

  /** Replaces the disk of a node that is up with an empty one. The operator passes the lost directory's id at the next start. */
  newDisk(): void {
    if (this.wiped || !this.isUp) return
    this.host.kill()
    this.#lostDirectory = directoryIdOn(this.host, DATA_DIR)
    this.host.wipe()
    this.#noteDeath()
  }

  runs(start: number): boolean {
    return start === this.starts && this.host.alive
  }

  /** Kills the node or cuts its power after `steps` more disk operations. */
  crashAtStep(steps: number, crash: 'kill' | 'cut', then: () => void = () => {}): void {
    let left = steps
    this.host.onDiskStep = () => {
      left -= 1
      if (left > 0) return
      this.host.onDiskStep = undefined
      if (!this.host.alive) return
      if (crash === 'kill') this.kill()
      else this.powerCut()
      then()
    }
  }

  /** Stops the node cleanly and restarts it. A failure is reported unless a disk fault caused it. */
  restart(): void {
    const { starts } = this
    this.stop().catch((error: unknown) => this.#startFailed(starts, error, 'stop'))
  }

  /** Stops the node cleanly, as `chronik start` does on a signal, and schedules its restart. */
  async stop(): Promise<void> {
    const chronik = this.#chronik
    if (chronik === undefined) return
    const { starts } = this
    this.#chronik = undefined
    if (this.#plan.stopWaitMs > 0) {
      this.#shutdowns.told(this.id)
      await chronik.leave()
      const { nodes } = chronik.admin.view()
      const up = nodes.filter((node) => node.up && node.nodeId !== this.id)
      this.#shutdowns.goes(
        this.id,
        up.map(({ nodeId }) => nodeId),
      )
    }
    if (starts === this.starts) this.isStopping = true
    // Kill the process if the graceful stop takes too long, as it may on a slow disk.
    const late = new Promise<void>((resolve) => this.#simulation.after(CLEAN_SHUTDOWN_TIMEOUT_MS, resolve))
    await Promise.race([chronik.stop(), late])
    if (!this.runs(starts)) return
    this.host.kill()
    this.#restartAtMs = this.#simulation.nowMs
  }

  #noteDeath(downMs?: number): void {
    this.#chronik = undefined
    this.#restartAtMs = downMs === undefined ? undefined : this.#simulation.nowMs + downMs
  }

  /** Reports a failed start, unless a disk fault explains it. */
  #startFailed(start: number, error: unknown, what = 'start'): void {
    if (start !== this.starts || !this.host.alive) return
    if (error instanceof Error && error.name === 'NodeRemovedError' && this.isRemoved()) {
      return this.retire()
    }
    if (!this.wiped && error instanceof OptionsError && error.message.includes('an earlier version still runs')) {
      this.#isUpgradeDeferred = true
      return this.kill()
    }
    const isRefused = this.wiped || this.isUnmounted
    if (this.diskFaults.size === 0 && !isRefused) this.#failed(`${what} failed: ${formatErrorStack(error)}`)
    this.kill(this.wiped ? 2_000 : undefined)
  }

  #noteFatals(): void {
    const fresh = this.host.fatals.slice(this.#fatalsSeen)
    this.#fatalsSeen = this.host.fatals.length
    if (this.diskFaults.size > 0) return
    for (const text of fresh) this.#failed(`it ended itself: ${text}`)
  }

  #failed(text: string): void {
    const problem: Problem = { name: 'node-failed', where: this.host.name, text }
    if (this.#begun === 'released' && this.#downgrades.isRefused(problem, this.#begunMs)) return
    this.#report(problem)
  }
}
