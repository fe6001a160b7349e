// The interface of an `npm run kubernetes` scenario. Each scenario gets its own cluster.

import type { KubeTestCluster } from './plane/plane.ts'
import type { KubeTestClusterOptions } from './plane/start.ts'

export interface Scenario {
  readonly name: string
  /** One line for --list. */
  readonly about: string
  readonly plane?: KubeTestClusterOptions
  /**
   * Installs the scenario's dependencies before the sandbox, which has no network access, is created. Returns undefined on success,
   * or the reason for the failure.
   */
  readonly prepare?: () => Promise<string | undefined>
  /** Runs the scenario, and throws if it fails. */
  run(stage: KubeScenarioContext): Promise<void>
}

export interface KubeScenarioContext {
  readonly plane: KubeTestCluster
  /** The number of rounds to run. */
  readonly repeat: number
  /** Prints a line of progress or results. */
  say(line: string): void
}
