// Runs driver.c, the open-loop client.

import { buildDriver } from '../../harness/install/compile.ts'
import { run } from '../../src/chaos/processes/process.ts'

export interface Latency {
  readonly p50Ms: number
  readonly p99Ms: number
  readonly p999Ms: number
  readonly maxMs: number
}

export interface Driven {
  /** In all, with the warm-up. */
  readonly acknowledged: number
  readonly failed: number
  /** Acknowledged and not read back, where there were consumers. */
  readonly unread: number
  /** Measured records that had no acknowledgement when the patience ended. The latencies are then the least that they can be. */
  readonly givenUp: number
  readonly error: string
  readonly recordsPerSecond: number
  readonly readPerSecond: number
  /** From when a record was due to its acknowledgement. */
  readonly acknowledgement: Latency
  /** From when a record was due until a consumer had it. */
  readonly endToEnd: Latency
  /** The time of the first acknowledgement, on the clock of `process.hrtime`. */
  readonly firstAtMs: number
  /** The longest time between two acknowledgements of one producer, after the warm-up. */
  readonly gapMs: number
  /** After the warm-up. */
  readonly clientCpuSeconds: number
}

export interface Drive {
  readonly bootstrap: string
  readonly topic: string
  readonly partitions: number
  readonly recordBytes: number
  readonly warmupSeconds: number
  readonly seconds: number
  readonly producers?: number
  readonly consumers?: number
  readonly readers?: 'share' | 'all'
  /** Records a second; absent: as fast as it goes. */
  readonly rate?: number
  /** Seconds after the end at which records are given up; absent: a record that is not acknowledged fails. */
  readonly patience?: number
  /** Settings of librdkafka, as producer.X=V and consumer.X=V. */
  readonly settings?: readonly string[]
}

/** How long a client that met trouble may go on after its time: it waits for acknowledgements and for what was not read. */
const AFTER_SECONDS_MAX = 150

/** Fails when a record failed, or was acknowledged and not read. */
export async function drive(what: Drive): Promise<Driven> {
  const program = await buildDriver()
  const { bootstrap, topic, settings = [], recordBytes, warmupSeconds, ...others } = what
  const named = { bytes: recordBytes, warmup: warmupSeconds, ...others }
  const numbers = Object.entries(named).map(([name, value]) => `${name}=${value}`)
  const timeoutMs = (warmupSeconds + what.seconds + AFTER_SECONDS_MAX) * 1000
  const args = [bootstrap, topic, ...numbers, ...settings]
  const { code, stdout, stderr } = await run(program, args, { timeoutMs })
  if (code === 0) return JSON.parse(stdout.toString()) as Driven
  throw new Error(`the client ended with ${code}: ${stdout.toString()}${stderr}`)
}
