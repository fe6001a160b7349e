// The interface of a benchmark workload. `run` receives a system that has not been started yet.

import type { BenchMetricName, BenchMetricValues } from '../figures.ts'
import type { BenchCluster } from '../stage.ts'

export type NodeCount = 1 | 3

export interface Workload {
  /** The name that selects the workload on the command line. */
  readonly name: string
  readonly what: string
  readonly nodes: NodeCount
  /** The metric by which the systems are compared. */
  readonly headline: BenchMetricName
  /** Set if the workload's clients can authenticate, so that it also runs on the secured systems. */
  readonly secured?: true
  /** Set if three cold JVMs on a small machine would decide Kafka's result. Kafka then runs only if it is named. */
  readonly isUnfairToKafka?: boolean
  run(stage: BenchCluster): Promise<BenchMetricValues>
}

/** The three-node variants of the single-node workloads are called W7. */
export function workloadName(nodes: NodeCount, name: string): string {
  return nodes === 1 ? name : `w7-${name}`
}
