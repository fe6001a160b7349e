// Observes a cluster over HTTP, as an operator would: each node's view of the cluster, and its count of elections.

import { API_PATH } from '../../src/admin/api-path.ts'
import { sleep } from '../../src/chaos/processes/process.ts'
import { parseMetricTotals } from '../../src/chaos/scrape.ts'
import { formatNodeCauses, type NodeHealthStatus } from '../../src/chaos/sick/health.ts'
import { NetError } from '../../src/env/network.ts'
import { hasComeToRest, type Observation, seconds } from './quiet.ts'
import type { SecuredCluster } from './secured-cluster.ts'

interface ClusterStatus {
  readonly nodes: readonly (NodeHealthStatus & { readonly up: boolean; readonly health?: { isBackingOff: boolean } })[]
  readonly partitions: { readonly underReplicated: number; readonly offline: number }
}

const OBSERVE_EVERY_MS = 3_000
const REST_MS_MAX = 600_000

/** A node's metrics, each summed over its labels. */
export async function metricsOf(cluster: SecuredCluster, id: number): Promise<(name: string) => number> {
  const { status, body } = await cluster.get(id, '/metrics')
  if (status !== 200) throw new Error(`node ${id} responded to /metrics with ${status}: ${body}`)
  const totals = parseMetricTotals(body)
  return (name) => {
    if (!body.includes(`# TYPE ${name} `)) throw new Error(`node ${id} has no metric ${name}`)
    return totals[name] ?? 0
  }
}

/** `changes` holds each node's number of elections and leader changes at its previous observation. */
async function observeNode(cluster: SecuredCluster, id: number, changes: Map<number, number>) {
  const { status, body } = await cluster.get(id, `${API_PATH}/cluster`)
  if (status !== 200) return { unrest: [`node ${id} responds with ${status}`], backingOff: [] }
  const { nodes, partitions } = JSON.parse(body) as ClusterStatus
  const metric = await metricsOf(cluster, id)
  const count = metric('chronik_elections_total') + metric('chronik_leader_changes_total')
  const added = count - (changes.get(id) ?? count)
  changes.set(id, count)
  const own = nodes.find(({ nodeId }) => nodeId === id)!
  const verdict = `node ${id}, ${formatNodeCauses(own)}`
  const isBackingOff = own.health?.isBackingOff === true
  const findings: readonly (readonly [boolean, string])[] = [
    [added !== 0, `${added} elections and leader changes on node ${id}`],
    [partitions.underReplicated > 0, `node ${id} sees ${partitions.underReplicated} under-replicated partitions`],
    [partitions.offline > 0, `node ${id} sees ${partitions.offline} offline partitions`],
    [nodes.some(({ up }) => !up), `node ${id} sees a node down`],
    [own.health?.isDemoted === true && !isBackingOff, `demoted: ${verdict}`],
  ]
  return {
    unrest: findings.flatMap(([holds, text]) => (holds ? [text] : [])),
    backingOff: isBackingOff ? [verdict] : [],
  }
}

/** Observes from now until the cluster has come to rest, and `isEnough` accepts the time so far. Throws if it takes ten minutes. */
export async function observeUntilRest(
  cluster: SecuredCluster,
  isEnough: (atMs: number) => boolean = () => true,
): Promise<Observation[]> {
  const startMs = performance.now()
  const changes = new Map<number, number>()
  const observations: Observation[] = []
  const observe = (id: number) =>
    observeNode(cluster, id, changes).catch((error: unknown) => {
      if (!(error instanceof NetError)) throw error
      return { unrest: [`node ${id} does not respond`], backingOff: [] }
    })
  for (;;) {
    const seen = await Promise.all(cluster.nodes.ids.map(observe))
    const atMs = Math.round(performance.now() - startMs)
    const last = { atMs, unrest: seen.flatMap((one) => one.unrest), backingOff: seen.flatMap((one) => one.backingOff) }
    observations.push(last)
    if (isEnough(atMs) && hasComeToRest(observations)) return observations
    if (atMs > REST_MS_MAX) {
      throw new Error(`the cluster is not at rest after ${seconds(atMs)}: ${JSON.stringify(observations.slice(-8))}`)
    }
    await sleep(OBSERVE_EVERY_MS)
  }
}
