// The interface of a failure scenario.

import type { FailureTestBench } from './bench.ts'
import type { ClientName } from '../../harness/load/clients.ts'

export interface Scenario {
  readonly name: string
  /** A one-line description for `--list`. */
  readonly what: string
  /** What the scenario checks, in addition to the survival of all acknowledged records. */
  readonly holds: string
  /** The cluster sizes that the scenario supports. The first is the default. */
  readonly nodes: readonly number[]
  /** Whether the scenario cuts links between nodes, which needs proxies. */
  readonly proxied?: boolean
  /** Whether clients connect through TCP proxies, so that `bench.watch` can observe their requests and responses. */
  readonly tapped?: boolean
  /** Whether each node gets its own small disk that can be filled. This needs permission to mount. */
  readonly smallDisks?: boolean
  /** If set, the scenario runs once with all these clients (or those of `--client`), instead of once per client. */
  readonly clientsTogether?: readonly ClientName[]
  /** Returns why the scenario can't run on this machine, or undefined if it can. */
  missing?(): string | undefined
  /** Injects faults and reports through the bench, which checks the history afterwards. Throws if it can't continue. */
  run(bench: FailureTestBench): Promise<void>
}
