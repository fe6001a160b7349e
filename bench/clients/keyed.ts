// Runs java/Keyed.java, a producer and a consumer on their defaults, round by round.

import type { BenchCluster } from '../stage.ts'
import { startJavaClient } from './java-client.ts'

/** Disables the client JVM's optimizing compiler, whose CPU use would slow down the servers on the same machine. */
const CLIENT_JVM = ['-XX:TieredStopAtLevel=1']

export interface KeyedLoad {
  /** 0: as many as the system takes. */
  readonly recordsPerSecond: number
  readonly warmupSeconds: number
  readonly seconds: number
}

export interface KeyedRound {
  readonly p50Ms: number
  readonly p99Ms: number
  readonly deliveredPerSecond: number
  /** The servers' CPU time. */
  readonly cpuUsPerRecord: number
  readonly peakMegabytes: number
}

export interface KeyedClient {
  /** Fails unless every record is delivered. */
  round(load: KeyedLoad): Promise<KeyedRound>
  close(): Promise<unknown>
}

export async function startKeyedClient(stage: BenchCluster, topic: string): Promise<KeyedClient> {
  const client = await startJavaClient('Keyed', [stage.bootstrap, topic], { jvmFlags: CLIENT_JVM, timeout: 0 })
  return {
    async round({ recordsPerSecond, warmupSeconds, seconds }) {
      client.program.write(`${recordsPerSecond} ${warmupSeconds} ${seconds}\n`)
      await client.lineStarting('measuring')
      const { result, costs } = await stage.measured(() => client.lineStarting('{'))
      const printed = JSON.parse(result) as Record<'p50Ms' | 'p99Ms' | 'records' | 'seconds', number>
      return {
        p50Ms: printed.p50Ms,
        p99Ms: printed.p99Ms,
        deliveredPerSecond: printed.records / printed.seconds,
        cpuUsPerRecord: (costs.serverCpuSeconds * 1e6) / printed.records,
        peakMegabytes: costs.peakMegabytes,
      }
    },
    close: () => client.program.kill(),
  }
}
