// Asks the nodes for their free disk space and for the sizes of the partitions that they lead.

import type { LogId, NodeId } from '#foundation/base/brand.ts'
import { defineRpc, type RpcRequestOf, type RpcResponseOf } from '#log/peers/define-rpc.ts'
import { jsonBody } from '#log/peers/rpc-bodies.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import { json } from '#foundation/protocol/json.ts'
import type { ClusterProbe, DiskUsage } from '#kafka/controller/balance/cluster-load.ts'
import { DiskError } from '#foundation/env/disk.ts'
import type { Env } from '#foundation/env/env.ts'
import { Turns } from '#foundation/env/turns.ts'
import type { ReplicatedLogHost } from '#log/replicated-log/replicated-log.ts'

export interface ClusterProbeOptions {
  readonly env: Pick<Env, 'disk' | 'timers'>
  readonly dataDir: string
  readonly host: Pick<ReplicatedLogHost, 'nodeId' | 'get' | 'leaderOf' | 'isUp' | 'isDemoted' | 'isLeaderEligible'>
  readonly calls: RpcTransport
  /** False if the node is down, or suspect. */
  readonly isTrusted: (nodeId: NodeId) => boolean
}

export const DISK_USAGE_RPC = defineRpc({
  name: 'DISK_USAGE',
  request: jsonBody(json.object({ logs: json.array(json.logId), disk: json.boolean })),
  response: jsonBody(
    json.object({
      /** The size of each requested log, in request order. Null if the node has no replica. */
      bytes: json.array(json.nullable(json.number)),
      /** Null if disk usage was not requested or could not be read. */
      disk: json.nullable(json.object({ freeBytes: json.number, totalBytes: json.number })),
    }),
  ),
})

type UsageRequest = RpcRequestOf<typeof DISK_USAGE_RPC>
type UsageResponse = RpcResponseOf<typeof DISK_USAGE_RPC>

const TIMEOUT_MS = 2_000
const LOGS_PER_CALL = 1_000

export class NodeClusterProbe implements ClusterProbe {
  readonly #options: ClusterProbeOptions

  constructor(options: ClusterProbeOptions) {
    this.#options = options
    DISK_USAGE_RPC.serve(options.calls, (request) => this.#respond(request))
  }

  isUp(nodeId: NodeId): boolean {
    return this.#options.host.isUp(nodeId)
  }

  isDemoted(nodeId: NodeId): boolean {
    return this.#options.host.isDemoted(nodeId)
  }

  /**
   * Whether new replicas may be placed on the node: it is up, has lost no data, and has a working disk with free space.
   */
  takesReplicas(nodeId: NodeId): boolean {
    return this.#options.host.isLeaderEligible(nodeId) && this.#options.isTrusted(nodeId)
  }

  async diskOf(nodeId: NodeId): Promise<DiskUsage | undefined> {
    return (await this.#ask(nodeId, { logs: [], disk: true }))?.disk ?? undefined
  }

  async sizesOf(ids: readonly LogId[]): Promise<ReadonlyMap<LogId, number>> {
    const { env, host } = this.#options
    // Yields to the event loop now and then.
    const turns = new Turns(env.timers)
    const byLeader = new Map<NodeId, LogId[]>()
    for await (const id of turns.each(ids)) {
      const leader = host.leaderOf(id)?.nodeId
      if (leader === undefined) continue
      if (!byLeader.has(leader)) byLeader.set(leader, [])
      byLeader.get(leader)!.push(id)
    }
    const sizes = new Map<LogId, number>()
    const asked = [...byLeader].map(async ([leader, led]) => {
      for (let at = 0; at < led.length; at += LOGS_PER_CALL) {
        const logs = led.slice(at, at + LOGS_PER_CALL)
        const response = await this.#ask(leader, { logs, disk: false })
        if (response === undefined) return
        response.bytes.forEach((bytes, i) => bytes !== null && sizes.set(logs[i]!, bytes))
        await turns.take(logs.length / 10)
      }
    })
    await Promise.all(asked)
    return sizes
  }

  /** Returns undefined if the node does not respond. */
  async #ask(nodeId: NodeId, request: UsageRequest): Promise<UsageResponse | undefined> {
    const { host, calls } = this.#options
    if (nodeId === host.nodeId) return this.#respond(request)
    if (!host.isUp(nodeId)) return undefined
    return DISK_USAGE_RPC.tryCall(calls, nodeId, request, TIMEOUT_MS)
  }

  async #respond({ logs, disk }: UsageRequest): Promise<UsageResponse> {
    const bytes = logs.map((id) => this.#options.host.get(id)?.bytes ?? null)
    return { bytes, disk: disk ? await this.#ownDisk() : null }
  }

  async #ownDisk(): Promise<DiskUsage | null> {
    const { env, dataDir } = this.#options
    try {
      const freeBytes = await env.disk.freeBytes(dataDir)
      return { freeBytes, totalBytes: await env.disk.sizeBytes(dataDir) }
    } catch (error) {
      if (error instanceof DiskError) return null
      throw error
    }
  }
}
