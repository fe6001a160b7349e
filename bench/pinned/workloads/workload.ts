// The interface of a pinned workload.

import type { Cluster } from '#clients/client/cluster.ts'
import type { BenchMetricName, BenchMetricValues } from '../../figures.ts'
import type { Load } from '../generator/load.ts'

/** The number of nodes and replicas in a replicated workload. */
export const REPLICAS = 3

/** What happened during the measured part of a pass. */
export interface Measurement {
  /** When it began, by `performance.now()`. */
  readonly fromMs: number
  readonly seconds: number
  /** The increase of `Load.completed`. */
  readonly completed: number
  /** The broker's user and system time, over all its threads. */
  readonly cpuSeconds: number
  /** Sorted. */
  readonly latenciesMs: Float64Array
}

/** A warm-up pass or a measured round. */
export interface Pass {
  readonly load: Load
  /** A folder on the brokers' disk. */
  readonly directory: string
  /** The log end offset of each partition before the pass. */
  readonly endOffsets: readonly number[]
  /** A workload with a low fixed rate raises it during the warm-up, because JIT compilers count calls. */
  readonly isWarmUp: boolean
  /** The duration of the pass. */
  readonly seconds: number
  /** False for the bare server, which serves only Produce requests. */
  readonly hasLogs: boolean
  withCluster<T>(use: (cluster: Cluster) => Promise<T>): Promise<T>
  /** Measures for the duration of the pass after a short lead-in, or else while `act` runs. Then it drains the load. */
  measure(act?: () => Promise<unknown>): Promise<Measurement>
}

export interface PinnedWorkload {
  /** The name that selects the workload on the command line. */
  readonly name: string
  readonly title: string
  readonly partitions: number
  /** Set if three nodes share the core, and each partition has a replica on all of them. Otherwise there is one node. */
  readonly isReplicated?: true
  /** Set if the generator connects with TLS. Single node only. */
  readonly usesTls?: true
  /** Set if the disk is the limit. Only then is Kafka with fsync measured too. */
  readonly isDiskBound?: true
  /** The default duration of a round. */
  readonly seconds: number
  /** The metrics of the summary table. */
  readonly headlines: readonly BenchMetricName[]
  /** Set if all passes share one topic. Otherwise each pass creates and deletes its own. */
  readonly keepsTopic?: true
  readonly topicConfigs?: Readonly<Record<string, string>>
  /** Writes to a new topic before its first pass. */
  fill?(load: Load): Promise<void>
  run(pass: Pass): Promise<BenchMetricValues>
}
