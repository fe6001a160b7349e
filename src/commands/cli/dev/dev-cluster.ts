// The nodes of a development cluster as a group: starts, inspects, kills, pauses and stops them.

import type { NetAddress } from '#foundation/env/network.ts'
import { NetError } from '#foundation/env/network.ts'
import type { HttpAnswer, HttpCall } from '#foundation/env/node/http/http-client.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { DevNode, type DevNodeOptions, type DevNodeStatus, type DevNodeContext } from './dev-node.ts'
import type { NodeLayout } from './layout.ts'

export interface DevClusterContext extends DevNodeContext {
  readonly callHttp: (address: NetAddress, call: HttpCall) => Promise<HttpAnswer>
}

export interface DevClusterOptions {
  readonly nodes: readonly NodeLayout[]
  readonly command: (node: NodeLayout) => DevNodeOptions['command']
  readonly restart: boolean
}

export type DevAction = 'kill' | 'stop' | 'restart' | 'pause' | 'resume'
export const DEV_ACTIONS: readonly DevAction[] = ['kill', 'stop', 'restart', 'pause', 'resume']

export interface DevNodeReport extends DevNodeStatus {
  readonly kafka: NetAddress
  readonly raft: NetAddress
  readonly http: NetAddress
  readonly ready: boolean
  /** Why the node is not ready. Null if it is ready. */
  readonly notReady: string | null
  readonly dataDir: string
  readonly log: string
}

const READY_MS_MAX = 500
/**
 * The delay between SIGTERM and SIGKILL. A node's own shutdown can take 1.8 s, but the whole cluster must exit within 2
 * s.
 */
const KILL_AFTER_MS = 1500

export class DevCluster {
  readonly nodes: readonly DevNode[]
  /** Resolves with the error if a node exits with a usage error. */
  readonly refused: Promise<Failure>
  readonly #context: DevClusterContext

  constructor(context: DevClusterContext, { nodes, command, restart }: DevClusterOptions) {
    const refused = Promise.withResolvers<Failure>()
    const onRefused = (words: string): void => refused.resolve(usageError(words.replace(/^chronik: /, '')))
    this.#context = context
    this.refused = refused.promise
    this.nodes = nodes.map((layout) => new DevNode(context, { layout, command: command(layout), restart, onRefused }))
  }

  start(): void {
    for (const node of this.nodes) node.start()
  }

  report(): Promise<DevNodeReport[]> {
    return Promise.all(
      this.nodes.map(async (node) => {
        const { kafka, raft, http, dataDir, logPath } = node.layout
        const status = node.status
        const notReady = status.state === 'up' ? await this.#notReady(http) : status.state
        return { ...status, kafka, raft, http, dataDir, log: logPath, ready: notReady === null, notReady }
      }),
    )
  }

  async #notReady(http: NetAddress): Promise<string | null> {
    try {
      const call = { method: 'GET', path: '/readyz', timeoutMs: READY_MS_MAX } as const
      const { status, body } = await this.#context.callHttp(http, call)
      return status === 200 ? null : body.trim().replace(/^not ready: /, '')
    } catch (error) {
      if (!(error instanceof NetError)) throw error
      return error.code === 'ECONNREFUSED' ? 'starting' : 'no answer'
    }
  }

  /**
   * Applies the action to the nodes concurrently. Once all have settled, throws one `Failure` that lists every error.
   */
  async act(action: DevAction, nodeIds: readonly number[]): Promise<DevNodeStatus[]> {
    const nodes = nodeIds.map((id) => this.#node(id))
    const results = await Promise.allSettled(nodes.map(async (node) => node[action]()))
    const failures = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []))
    const defect = failures.find((failure) => !(failure instanceof Failure))
    if (defect !== undefined) throw defect
    if (failures.length > 0) {
      throw new Failure(failures.map((failure) => (failure as Failure).message).join('\n'))
    }
    return nodes.map(({ status }) => status)
  }

  #node(nodeId: number): DevNode {
    const node = this.nodes.find(({ layout }) => layout.nodeId === nodeId)
    if (node !== undefined) return node
    const known = this.nodes.map(({ layout }) => layout.nodeId).join(', ')
    const are = this.nodes.length === 1 ? 'the only one is' : 'there are'
    throw usageError(`there is no node ${nodeId}; ${are} ${known}`)
  }

  /** Stops every node with SIGTERM once `clientsGone` has resolved. Sends SIGKILL `KILL_AFTER_MS` after the call. */
  async stop(clientsGone: Promise<void>): Promise<void> {
    const { timers } = this.#context
    const killing = timers.after(KILL_AFTER_MS, () => this.killAll())
    await Promise.all(this.nodes.map((node) => node.retire(clientsGone)))
    killing.cancel()
  }

  killAll(): void {
    for (const node of this.nodes) node.killNow()
  }
}
