// The definition of a chaos scenario. A scenario injects and repairs faults through its `ScenarioContext` (`stage`)
// while producers write. `run.ts` handles everything else: it generates the load, records what clients observe, reads
// the log back and checks it.

import type { ChaosOptions } from './options.ts'
import type { ClusterProcesses, ClusterProcessesOptions } from '#commands/testbed/processes/nodes.ts'
import type { ScenarioContext } from './scenario-context.ts'

/** A scenario that scales its cluster uses up to this many nodes more than `--nodes`. */
export const SCALING_EXTRA_NODES_MAX = 2

export interface ClusterSizes {
  readonly nodes: readonly number[]
  readonly defaultNodes: number
  readonly defaultReplicas?: number
}

export interface Scenario {
  readonly name: string
  /** A one-sentence description. */
  readonly what: string
  /**
   * Runs one round, in about `roundMs`; `--repeat` runs several on the same cluster. Any faults still active after a
   * round are repaired.
   */
  readonly run: (stage: ScenarioContext, roundMs: number) => Promise<void>
  /**
   * True if `run` is called only once, and runs its rounds with `stage.repeat`. It can then act before and after them.
   */
  readonly ownRounds?: boolean
  /**
   * The values of `--nodes` that the scenario accepts, and its defaults. Default: 3, 5 or 7 nodes, each with a replica.
   */
  readonly sizes?: ClusterSizes
  /** Returns the usage error for options with which the scenario can't run, or undefined. */
  readonly refuses?: (options: Pick<ChaosOptions, 'nodes' | 'replicas' | 'external'>) => string | undefined
  /** Chooses the nodes' programs and flags before they first start. */
  readonly prepare?: (processes: ClusterProcesses, options: ChaosOptions) => Promise<void> | void
  /** Creates proxies through which all clients reach the nodes. */
  readonly taps?: ClusterProcessesOptions['taps']
  /** True if the scenario locks unauthenticated clients out, so that no consumer can tail the topic. */
  readonly locksOutReaders?: boolean
  /** True if the scenario sends records itself in each phase (`stage.send`). Otherwise the load is continuous. */
  readonly stepwise?: boolean
  /** True if the user sets the round's duration with `--minutes`. */
  readonly lasts?: boolean
  /** True if the scenario cuts links between nodes, which requires proxies. */
  readonly proxied?: boolean
  /**
   * True if the scenario makes the nodes' disks hang or fail, which only a cluster that the run starts itself allows.
   */
  readonly sickDisks?: boolean
  /** True if the cluster is backed up, destroyed and restored (`stage.disaster`). */
  readonly backedUp?: boolean
  /** True if a transactional pipeline copies the load to another topic (`stage.pipeline`). */
  readonly transactional?: boolean
  /**
   * Set if the scenario scales its cluster (`stage.operator`). Returns the initial cluster size for a given `--nodes`.
   */
  readonly founders?: (nodes: number) => number
  /** Whether each node gets its own small file system, which can be filled. */
  readonly smallDisks?: true | 'if possible'
  /** The size of each record's value. Default: 200. */
  readonly recordBytes?: number
  /** The producer's delivery timeout. Default: longer than any outage. */
  readonly deliveryMs?: number
  /** The producer's `linger.ms`, for librdkafka and Java. Default: the client's own. */
  readonly lingerMs?: number
  /**
   * How often each node is asked for its leaders. A longer interval saves CPU time, and blurs failover times.
   * Default: 15.
   */
  readonly metadataPollMs?: number
  /** The approximate duration of a round, or the value of `--minutes` if that applies. */
  readonly roundMs: number
}
