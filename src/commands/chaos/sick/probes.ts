// Measures what clients observe while a node is sick: the produce latency, the time that a new producer needs, and the
// time to read old records.
//
// `machineP99Ms` is how long the machine itself delays a timer and an fsync meanwhile, without Chronik.

import { isTransient } from '#clients/client/client-error.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { withClusterAt } from '#commands/testbed/clients/addresses.ts'
import { nowMs } from '#commands/testbed/clients/load.ts'
import { fetchBytes, withLeaderConnection } from '#commands/testbed/clients/reading.ts'
import { latencyOf } from '../phases.ts'
import { realClockAndTimers } from '#commands/testbed/processes/process.ts'
import type { ScenarioContext } from '../scenario-context.ts'
import { CLIENT_MS_MAX, type LatencyWindow } from './requirements.ts'
import { measureMachineP99Ms } from './machine-noise.ts'

export async function measureLatency(stage: ScenarioContext, durationMs: number): Promise<LatencyWindow> {
  const { deliveries } = stage.driver
  const first = deliveries.length
  const machineP99Ms = await measureMachineP99Ms(stage.options.directory, () => stage.rest(durationMs))
  const endMs = nowMs()
  const sent = deliveries
    .slice(first)
    .map((delivery) => ({ ...delivery, settledMs: delivery.outcome === 'ok' ? delivery.settledMs : endMs }))
  const latency = latencyOf(sent)
  if (latency === null) throw new Error('the load sent no record')
  return { p99Ms: latency.p99, machineP99Ms }
}

/** The addresses of all nodes, beginning with the sick one, which is the hardest order for a client. */
function bootstrapFrom(stage: ScenarioContext, node: number): string {
  return stage.local.processes.bootstrap([node, ...stage.ids.filter((id) => id !== node)])
}

/**
 * Starts a producer process that writes to every partition. Returns how long that took, or null if it failed or took
 * too long.
 */
export async function timeNewClient(stage: ScenarioContext, node: number): Promise<number | null> {
  const startedMs = nowMs()
  const produce = async (): Promise<boolean> => {
    const driver = await stage.openDriver({ bootstrap: bootstrapFrom(stage, node) })
    const sent = await driver.send(stage.partitions.length, 0)
    await driver.close()
    return sent.every(({ outcome }) => outcome === 'ok')
  }
  const isServed = await raceTimeout(realClockAndTimers.timers, produce(), CLIENT_MS_MAX)
  return isServed === true ? Math.round(nowMs() - startedMs) : null
}

/**
 * Fetches the oldest records of every partition with a new client. Returns how long that took, or null if it exceeded
 * `timeoutMs`.
 */
export async function timeBacklogRead(stage: ScenarioContext, node: number, timeoutMs: number): Promise<number | null> {
  const { env, options, partitions } = stage
  const startedMs = nowMs()
  try {
    await withClusterAt(
      env,
      bootstrapFrom(stage, node),
      async (cluster) => {
        const readOldest = async (partition: number): Promise<void> => {
          const at = { topic: options.topic, partition, offset: 0 }
          const { bytes } = await retryKafkaRequest(cluster, { timeoutMs }, () =>
            withLeaderConnection(cluster, at, (connection) => fetchBytes(connection, at)),
          )
          if (bytes.length === 0) stage.problem(`A fetch of ${at.topic}-${partition} at offset 0 returned no records`)
        }
        await Promise.all(partitions.map(readOldest))
      },
      { requestTimeoutMs: CLIENT_MS_MAX },
    )
  } catch (error) {
    if (isTransient(error)) return null
    throw error
  }
  const tookMs = Math.round(nowMs() - startedMs)
  return tookMs <= timeoutMs ? tookMs : null
}
