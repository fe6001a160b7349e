// The node in a shard's process: it reports its status to the supervisor, and follows the supervisor's orders.

import type { Readiness } from '#node/admin/cluster-admin.ts'
import type { ReadinessCriteria } from '#node/admin/health.ts'
import { type ShardHealth, type ShardMetricsPage, renderShardMetrics } from '#node/admin/metrics/shard-metrics.ts'
import { stackOfError } from '#foundation/base/error-text.ts'
import { Failure } from '#foundation/base/failure.ts'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import { VERSION } from '#foundation/base/version.ts'
import type { Env } from '#foundation/env/env.ts'
import type { ParentLink } from '#foundation/env/node/processes/linked-process.ts'
import { Chronik } from '#node/server/chronik.ts'
import { NodeRemovedError } from '#node/server/members/node-identity.ts'
import { WrongClusterError } from '#node/server/members/wrong-cluster.ts'
import { type ShardContext, ShutdownStage } from '#node/server/host/shard.ts'
import { bannerListeners } from '../start/banner.ts'
import { toChronikOptions } from '../options/start.ts'
import { explainStartFailure, startFailureRootCause } from '../start/start-failures.ts'
import { lateShutdownText, shutdownTimeoutMs } from '../start/stopping.ts'
import {
  type MessageFromShard,
  notReady,
  type ServingShardInfo,
  type ShardSpec,
  type ShardStatus,
  type MessageToShard,
} from './messages.ts'
import { machineDirectory } from './directories.ts'
import { withRefusalsOfEmptyShards } from './lost-directories.ts'
import { METRICS_COLLECT_TIMEOUT_MS } from './metrics-relay.ts'

const POLL_MS = 250
const HEARTBEAT_MS = 1_000
/**
 * After a signal, a shard waits this long for its supervisor to coordinate the shutdown, because a terminal or systemd
 * signals all processes at once.
 */
const SIGNAL_GRACE_MS = 2_000

type Link = Pick<ParentLink<MessageFromShard, MessageToShard>, 'send' | 'exit'>

export class ShardNode implements ShardContext {
  readonly index: number
  readonly count: number
  readonly joinsWith: number
  readonly machineDataDir: string
  readonly #spec: ShardSpec
  readonly #env: Env
  readonly #link: Link
  readonly #turn = Promise.withResolvers<number>()
  #node: Chronik | undefined
  #metrics = new Metrics()
  #status: ShardStatus = { readiness: notReady('it is starting') }
  #sent = { text: '', atMs: -Infinity }
  #readiness: (when?: ReadinessCriteria) => Readiness = () => this.#status.readiness.serving
  #health: readonly ShardHealth[] = []
  #others = notReady('the other shards are starting')
  #pages: PromiseWithResolvers<readonly ShardMetricsPage[]> | undefined
  #stageOfOthers: ShutdownStage = ShutdownStage.NEEDED
  #isLeaving = false

  constructor(spec: ShardSpec, env: Env, link: Link) {
    this.index = spec.index
    this.count = spec.count
    this.joinsWith = spec.joinsWith
    this.machineDataDir = machineDirectory(spec.options.dataDir, spec.index)
    this.#spec = spec
    this.#env = { ...env, log: env.log.child({ shard: spec.index }) }
    this.#link = link
  }

  /**
   * Returns undefined if the node could not start. The failure is then reported to the supervisor and the process
   * exits.
   */
  async start(): Promise<Chronik | undefined> {
    const { options, container, isUnderSystemd, version } = this.#spec
    this.#poll()
    try {
      if (version !== VERSION) {
        throw new Failure(`Chronik ${VERSION} was installed while ${version} runs; restart the whole service`)
      }
      this.#node = await Chronik.start({
        ...toChronikOptions(options),
        env: this.#env,
        shard: this,
        onReadiness: (readiness) => (this.#readiness = readiness),
      })
    } catch (error) {
      const cause = await startFailureRootCause(error, options, this.#env)
      const failure = explainStartFailure(cause, options, container, isUnderSystemd)
      this.#report({ isRemoved: error instanceof NodeRemovedError })
      this.#fail(await this.#withOtherRefusals(failure), { isWrongCluster: error instanceof WrongClusterError })
      return undefined
    }
    this.#readiness = this.#node.readiness
    this.#report()
    void this.#node.removed.then(() => this.#report({ isRemoved: true }))
    return this.#node
  }

  /**
   * If the cluster refused this shard's empty data directory, adds the refusals that the other empty shards would get.
   */
  async #withOtherRefusals(failure: unknown): Promise<unknown> {
    // If a lost disk is being replaced, the other shards report for themselves.
    // `lostDirectory` is the id of a lost data directory that the operator allows an empty one to replace.
    const isReplacing = this.#status.nodeId !== undefined && this.#spec.options.cluster?.lostDirectory !== undefined
    if (isReplacing || !(failure instanceof Failure)) return failure
    return withRefusalsOfEmptyShards(failure, this.#spec, this.#env)
  }

  receive(message: Exclude<MessageToShard, { kind: 'start' }>): void {
    switch (message.kind) {
      case 'machine':
        this.#health = message.health
        this.#others = message.others
        return
      case 'leave':
        this.#stageOfOthers = message.stageOfOthers
        if (message.turn !== undefined) this.#turn.resolve(message.turn)
        return void this.#leave().catch((error: unknown) => this.#fail(error))
      case 'stop':
        return void this.#stop().catch((error: unknown) => this.#fail(error))
      case 'renderMetrics':
        return void this.#renderMetrics()
      case 'metricsOfOthers':
        return this.#pages?.resolve(message.pages)
    }
  }

  /** If only this shard was signalled, it stops after a grace period, and its supervisor restarts it. */
  onSignal(): void {
    this.#env.timers.after(SIGNAL_GRACE_MS, () => {
      if (!this.#isLeaving) this.receive({ kind: 'stop' })
    })
  }

  onOpening({ nodeId, metrics }: Parameters<ShardContext['onOpening']>[0]): void {
    this.#metrics = metrics
    this.#report({ nodeId })
  }

  health(): readonly ShardHealth[] {
    return this.#health
  }

  readinessOfOthers(when?: ReadinessCriteria): Readiness {
    if (when?.asVoter === true) return this.#others.voter
    return when?.inSync === true ? this.#others.inSync : this.#others.serving
  }

  async pagesOfOthers(): Promise<readonly ShardMetricsPage[]> {
    if (this.#pages !== undefined) return this.#pages.promise
    this.#pages = Promise.withResolvers()
    const deadline = this.#env.timers.after(2 * METRICS_COLLECT_TIMEOUT_MS, () => this.#pages?.resolve([]))
    this.#link.send({ kind: 'collectMetrics' })
    const pages = await this.#pages.promise
    deadline.cancel()
    this.#pages = undefined
    return pages
  }

  agreeOnTurn(stopTurn: number): Promise<number> {
    this.#report({ stopTurn })
    return this.#turn.promise
  }

  agreeOnStage(stopStage: ShutdownStage): ShutdownStage {
    this.#report({ stopStage })
    return stopStage < this.#stageOfOthers ? stopStage : this.#stageOfOthers
  }

  async #leave(): Promise<void> {
    if (this.#isLeaving) return
    this.#isLeaving = true
    this.#report({ replicas: this.#countReplicas() })
    await this.#node?.leave((stopWaitsFor) => this.#report({ stopWaitsFor }))
    this.#report({ stopStage: ShutdownStage.DONE })
  }

  async #stop(): Promise<void> {
    const timeoutMs = shutdownTimeoutMs(this.#countReplicas())
    this.#env.timers.after(timeoutMs, () => {
      this.#env.log.warn(lateShutdownText(timeoutMs))
      const failure = this.#node?.stopFailure()
      if (failure === undefined) this.#link.exit(0)
      else this.#fail(failure)
    })
    await this.#node?.stop()
    this.#link.exit(0)
  }

  #countReplicas(): number {
    return this.#node?.metrics.sum('chronik_partitions') ?? 0
  }

  async #renderMetrics(): Promise<void> {
    try {
      this.#link.send({ kind: 'metrics', page: await renderShardMetrics(this.#metrics, this.index, this.#env.timers) })
    } catch (error) {
      this.#env.log.error('a metric could not be read; please report this', { cause: stackOfError(error) })
    }
  }

  #fail(error: unknown, status: Partial<ShardStatus> = {}): void {
    const { message, exitCode } =
      error instanceof Failure ? error : new Failure(`unexpected failure, please report it\n${stackOfError(error)}`)
    this.#report({ ...status, failure: { message, exitCode } })
    this.#link.exit(exitCode)
  }

  #poll(): void {
    this.#env.timers.after(POLL_MS, () => this.#poll())
    this.#report()
  }

  #report(changes: Partial<ShardStatus> = {}): void {
    const readiness = {
      serving: this.#readiness(),
      inSync: this.#readiness({ inSync: true }),
      voter: this.#readiness({ inSync: true, asVoter: true }),
    }
    // Looking at the cluster takes time for each of its nodes, and the supervisor follows it only through shard 0.
    const serving = (this.index > 0 ? this.#status.serving : undefined) ?? (this.#node && servingOf(this.#node))
    this.#status = { ...this.#status, ...changes, readiness, serving }
    const now = { text: JSON.stringify(this.#status), atMs: this.#env.clock.monotonicMs() }
    if (now.text === this.#sent.text && now.atMs - this.#sent.atMs < HEARTBEAT_MS) return
    this.#sent = now
    this.#link.send({ kind: 'status', status: this.#status })
  }
}

function servingOf({ nodeId, listeners, http, registryAddress, admin }: Chronik): ServingShardInfo {
  const { nodes, joining = [] } = admin.view()
  const members = nodes.length + joining.length
  return { nodeId, listeners: bannerListeners(listeners), http, registryAddress, members }
}
