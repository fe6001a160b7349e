// Runs current nodes on a fixture's data, in this process, with the clock set to the time when the fixture's nodes stopped.

import path from 'node:path'
import { waitFor } from '../../harness/wait.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { withOverrides } from '#foundation/base/with-overrides.ts'
import type { Env } from '#foundation/env/env.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { Chronik } from '#node/server/chronik.ts'
import type { FixtureState } from './fixture.ts'

export interface FixtureLocation {
  /** The directory that holds each node's data directory, named after its id. */
  readonly root: string
  /** The first node's Raft port. The other nodes use the following ports. */
  readonly raftPort: number
}

export interface FixtureStartOptions {
  /** A node that starts only once all others serve. */
  readonly late?: number | undefined
  /** Called with each line that a node logs at the level `info`. */
  readonly onInfo?: (message: string) => void
}

const FINALIZE_MS_MAX = 20_000

export class FixtureCluster {
  readonly cluster: Cluster
  readonly #nodes: readonly Chronik[]
  /** The errors that the nodes logged. A healthy run has none. */
  readonly complaints: readonly string[]

  private constructor(env: Env, nodes: readonly Chronik[], complaints: readonly string[]) {
    const bootstrap = nodes.flatMap(({ listeners }) => listeners)
    this.cluster = new Cluster(env, { bootstrap })
    this.#nodes = nodes
    this.complaints = complaints
  }

  /** Starts the nodes, on different addresses than they had when the fixture was written. */
  static async start(
    { root, raftPort }: FixtureLocation,
    { nodes, joined = [], racks, endedMs }: Pick<FixtureState, 'nodes' | 'joined' | 'racks' | 'endedMs'>,
    config: Readonly<Record<string, string>>,
    { late, onInfo = () => {} }: FixtureStartOptions = {},
  ): Promise<FixtureCluster> {
    const complaints: string[] = []
    const world = nodeEnv({ log: { level: 'error', write: (line) => complaints.push(line) } })
    const { clock } = world
    const startedMs = clock.monotonicMs()
    const nowMs = (): number => Math.round(endedMs + clock.monotonicMs() - startedMs)
    const log = withOverrides(world.log, { info: onInfo })
    const env = { ...world, log, clock: { nowMs, monotonicMs: () => clock.monotonicMs() } }
    const all = nodes.map((nodeId, i) => ({ nodeId, host: '127.0.0.1', port: raftPort + i }))
    const peers = all.filter(({ nodeId }) => !joined.includes(nodeId))
    const start = (raft: (typeof all)[number]): Promise<Chronik> =>
      Chronik.start({
        env,
        nodeId: raft.nodeId,
        ...(racks && { rack: racks[raft.nodeId]! }),
        dataDir: path.join(root, String(raft.nodeId)),
        ...(nodes.length > 1 ? { cluster: peers.includes(raft) ? { raft, peers } : { raft, join: peers } } : {}),
        http: { host: '127.0.0.1', port: 0 },
        config: { 'group.initial.rebalance.delay.ms': '0', ...config },
        // Use small journal files, which are faster to preallocate.
        storage: { journalFileBytes: 1 << 20 },
      })
    const early = await Promise.all(all.filter(({ nodeId }) => nodeId !== late).map(start))
    const others = await Promise.all(all.filter(({ nodeId }) => nodeId === late).map(start))
    return new FixtureCluster(env, [...early, ...others], complaints)
  }

  get bootstrap(): string {
    return this.#nodes.map(({ bootstrap }) => bootstrap).join()
  }

  get http(): string {
    return `127.0.0.1:${this.#nodes[0]?.http?.port}`
  }

  /** The ids of the nodes that are drained of leaderships. */
  get draining(): number[] {
    const [first] = this.#nodes
    const views = first?.admin.view().nodes ?? []
    return views.filter(({ draining }) => draining).map(({ nodeId }) => nodeId)
  }

  /** The ids of the nodes that report a rollback of their own data directory. */
  get rolledBack(): number[] {
    const reporting = this.#nodes.filter(({ admin, nodeId }) =>
      admin.view().nodes.some((view) => view.nodeId === nodeId && view.rollback !== undefined),
    )
    return reporting.map(({ nodeId }) => nodeId)
  }

  /** Whether every node has activated the newest feature level. */
  get isFinalized(): boolean {
    return this.#nodes.every(({ admin }) => admin.view().level?.inForce === SUPPORTED_FEATURE_LEVELS.max)
  }

  /** Does what `chronik cluster upgrade` does, which is refused until all nodes have reported their builds. */
  async finalize(): Promise<void> {
    await waitFor('the newest feature level', FINALIZE_MS_MAX, async () => {
      await this.#nodes[0]!.admin.upgrade({ dryRun: false })
      return this.isFinalized || undefined
    })
  }

  async stop(): Promise<void> {
    this.cluster.close()
    await Promise.all(this.#nodes.map((node) => node.stop()))
  }
}
