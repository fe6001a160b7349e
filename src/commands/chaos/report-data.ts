// The schema of `report.json`, the result of a `chronik chaos` run. The text report and `report.html` are rendered from
// this data alone. The data must be JSON-serializable, so it holds no Infinity, undefined or class instances. Fields
// named `…Ms` are durations or times since the start of the run, except `startedMs`, which is Unix time.

import type { Sickness } from '#foundation/env/sickness.ts'
import type { AnomalyName, AnomalyRecord } from '#commands/testbed/history/anomaly.ts'

export interface ChaosReport {
  readonly version: 1
  /** An id that sorts by time and works as a directory name: `2026-12-18T03-20-11-leader-kill`. */
  readonly id: string
  /** The Chronik version that ran. */
  readonly chronik: string
  /** The command line that reproduces the run, including its seed. */
  readonly command: string
  readonly scenario: string
  /** What the scenario does, in one sentence that ends with a full stop. */
  readonly what: string
  readonly seed: number
  readonly nodes: number
  /** The partition count of the test topic. `replicas` is its replication factor. */
  readonly partitions: number
  readonly replicas: number
  readonly acks: string
  /** The producer client: `chronik`, `kcat`, `librdkafka` or `java`. */
  readonly client: string
  /** The requested number of rounds. `rounds` is the number that completed. */
  readonly repeat: number
  readonly rounds: number
  /** The bootstrap addresses of an existing cluster, or null if the run started its own. */
  readonly givenCluster: string | null
  /** Unix time in milliseconds. */
  readonly startedMs: number
  readonly durationMs: number
  readonly machine: Machine
  readonly end: ChaosEndReason
  /**
   * The errors of the run besides the one in `end`, such as those of background tasks, as sentences. Absent if there
   * are none.
   */
  readonly errors?: readonly string[]
  /** Violations that belong to no phase, such as a node that crashed, as sentences. Absent if there are none. */
  readonly problems?: readonly string[]
  /** What the scenario's own checks have confirmed, as sentences. Absent if it has none. */
  readonly confirmed?: readonly string[]
  readonly verdict: ChaosVerdict
  readonly totals: ChaosRecordTotals
  /** In order of first occurrence. */
  readonly phases: readonly Phase[]
  /** In chronological order. Other fields refer to a fault by its index in this array. */
  readonly faults: readonly Fault[]
  readonly failovers: readonly FailoverTiming[]
  readonly anomalies: readonly ReportedAnomaly[]
  /**
   * The final reads of the log, one per client. The first is checked for anomalies, and the others are compared with
   * the first.
   */
  readonly readBack: readonly LogReadBackResult[]
  readonly timeline: Timeline
  /** How many partitions each node led over time. The spans of one node do not overlap. */
  readonly leaders: readonly NodeLeaderCountSpan[]
  readonly nodesDown: readonly NodeDowntime[]
  readonly metrics: readonly MetricSample[]
  /** Present only for the scenarios `exactly-once` and `zone-loss`. */
  readonly pipeline?: PipelineStats
  /** Present only for the `sick-node` scenario, in chronological order. */
  readonly sicknesses?: readonly SicknessResult[]
}

/**
 * How the cluster coped with one sickness (a gray failure, such as a hung disk), once it had had time to react. It
 * should demote the node, which moves its leaderships away. `problems` lists the requirements that were not met.
 */
export interface SicknessResult {
  readonly sickness: Sickness
  readonly node: number
  /** Whether another node's status showed the node as demoted, with these causes and this number of leaderships. */
  readonly isDemoted: boolean
  readonly causes: readonly string[]
  readonly leaders: number
  /** The time from the onset until a status first showed the demotion, or null if none did. */
  readonly demotedMs: number | null
  /** The HTTP status of the node's `/readyz`, or null if it did not respond. */
  readonly readyStatus: number | null
  /**
   * The produce latency just before the onset, and with the sick node. `limitMs` is the most that the second may be.
   */
  readonly healthyP99Ms: number
  readonly p99Ms: number
  readonly limitMs: number
  /**
   * The time that a new producer process took to start and write to every partition, or null if it did not finish in
   * time.
   */
  readonly newClientMs: number | null
  /**
   * The time that a new client took to fetch the oldest records of every partition, or null if it did not finish in
   * time.
   */
  readonly backlogMs: number | null
  /** The time from the end of the sickness until the node led again, or null if it never did. */
  readonly recoveredMs: number | null
}

export interface PipelineStats {
  readonly topic: string
  /** The number of committed transactions, as reported by the workers. */
  readonly committed: number
  readonly aborted: number
  readonly workersKilled: number
  /** Workers that were paused, replaced, and then resumed. */
  readonly zombies: number
  /** The numbers of records checked, or null if the pipeline did not finish and the output was only partly checked. */
  readonly checked: { readonly inputs: number; readonly outputs: number } | null
}

export type ChaosFindings = Omit<ChaosReport, 'verdict'>

export interface Machine {
  readonly cores: number
  readonly memoryBytes: number
  /** For example `linux x64, Node.js 24.21.0`. */
  readonly platform: string
  /** The one-minute load average before the run. A busy machine explains slow failovers. */
  readonly load: number
}

/** How the run ended. Each `text` is a complete sentence. */
export type ChaosEndReason =
  | { readonly how: 'complete' }
  /** A user or a signal stopped the run early. The records acknowledged until then may still have been checked. */
  | { readonly how: 'interrupted'; readonly text: string }
  /** The cluster did not recover in time after all faults were repaired: `Partition 3 had no leader after 60 s.` */
  | { readonly how: 'not-recovered'; readonly text: string }
  /** The harness itself failed: `Port 19092 is taken.` */
  | { readonly how: 'broken'; readonly text: string }

export interface ChaosVerdict {
  /** True only if the outcome is `passed`, which means exit code 0. */
  readonly ok: boolean
  /** `inconclusive` means that nothing wrong was found, but too little was checked to pass. */
  readonly outcome: 'passed' | 'failed' | 'inconclusive'
  /** A short summary, such as `Nothing was lost.` */
  readonly headline: string
  readonly sentences: readonly string[]
}

/** Record counts. Invariant: attempted = acknowledged + failed + indeterminate. */
export interface ChaosRecordTotals {
  readonly attempted: number
  readonly acknowledged: number
  /** Records that were definitely not written. */
  readonly failed: number
  /** Records with no response or an unknown outcome. They may be present or absent. */
  readonly indeterminate: number
  /** The indeterminate records that were found in the log. */
  readonly indeterminateFound: number
  /** Records found in the final read. */
  readonly read: number
  /** Acknowledged records that are missing, in violation of the guarantees. */
  readonly lost: number
  /** Records acknowledged after the backup's recovery point and lost with the cluster, which is permitted. */
  readonly forgone: number
  /** Extra copies of records, not counting the first. */
  readonly duplicated: number
  /** Records that are out of their producer's send order. */
  readonly reordered: number
}

/** A phase of the scenario, such as `before`, `leader killed` or `healed`. Its figures are summed over all rounds. */
export interface Phase {
  readonly name: string
  /** One per round. */
  readonly spans: readonly { readonly fromMs: number; readonly toMs: number }[]
  readonly attempted: number
  readonly acknowledged: number
  readonly failed: number
  readonly indeterminate: number
  /** The number of unacknowledged records per error, keyed by Kafka's or the client's error name. */
  readonly errors: Readonly<Record<string, number>>
  /** Produce latency over all records of all rounds, or null if none was acknowledged. */
  readonly latencyMs: ProduceLatencyStats | null
  /** The longest time without any acknowledgement while records were waiting for one, in the worst round. */
  readonly unavailableMs: number
  /** What should happen, as a sentence: `Writes go on after at most 5 s.` */
  readonly expectation: string
  /** One sentence for each round that did not meet the expectation. Empty if all did. */
  readonly unmet: readonly string[]
}

export interface ProduceLatencyStats {
  readonly p50: number
  readonly p99: number
  readonly max: number
}

export type FaultKind =
  /** SIGKILL, with a restart later. */
  | 'kill'
  /** A graceful shutdown, as in a rolling restart. */
  | 'stop'
  /** SIGSTOP, with SIGCONT later. */
  | 'pause'
  /** A network partition between the node and its peers. */
  | 'partition'
  | 'disk-full'
  /** The node kept running with a hung or failing disk, a slow CPU, bad links or repeated freezes. */
  | 'sickness'
  /** Bytes on disk were changed. */
  | 'corruption'
  /** The node was killed, and restarted from an older copy of its data directory. */
  | 'rollback'
  /** The node was killed and its disk was lost. */
  | 'destruction'
  /** A fault injected by `--fault-command`. */
  | 'command'

export interface Fault {
  readonly kind: FaultKind
  /** A short label, such as `node 2 killed`. */
  readonly text: string
  readonly node: number | null
  readonly fromMs: number
  /** When the fault was repaired. Null if it was still active at the end of the run, or has no duration. */
  readonly toMs: number | null
}

export type FailoverKind =
  /** From the fault until every partition had a leader again. */
  | 'new leader'
  /** From the fault until the next acknowledgement of a record sent after it. */
  | 'next acknowledgement'
  /** From a node's restart until it was ready. */
  | 'recovery'
  /** From a node's restart until all of its replicas were in sync. */
  | 'back in sync'
  /** From the backup's recovery point to the fault that destroyed the cluster. */
  | 'not in the backup'
  /** From the cluster's destruction until the first record could be read in the new cluster. */
  | 'first record restored'
  /** From the cluster's destruction until the restore was complete. */
  | 'all restored'

export interface FailoverTiming {
  readonly what: FailoverKind
  readonly ms: number
  /** The index of the fault that caused this failover. */
  readonly fault: number
}

export interface ReportedAnomaly {
  readonly name: AnomalyName
  /** The affected partition (such as `chaos-3`), group or topic. */
  readonly where: string
  readonly text: string
  readonly records: readonly AnomalyRecord[]
  /** The command line that reproduces the run. */
  readonly reproduce: string
}

/** The result of one client reading the entire log after all faults were repaired. */
export type LogReadBackResult =
  | {
      readonly client: string
      /** Whether this read matches the first client's. If it is `different`, `text` describes the difference. */
      readonly result: 'equal' | 'different'
      readonly records: number
      readonly seconds: number
      readonly text: string
    }
  /** `text` gives the reason as a sentence: `librdkafka is not installed.` */
  | { readonly client: string; readonly result: 'skipped' | 'failed'; readonly text: string }

/** Time series in slices of `everyMs`, counted from the start of the run. */
export interface Timeline {
  readonly everyMs: number
  /** Records acknowledged in each slice, and records that failed or became indeterminate in it. */
  readonly acknowledged: readonly number[]
  readonly failed: readonly number[]
  /** The p99 latency of the records acknowledged in each slice, or null if there were none. */
  readonly latencyP99Ms: readonly (number | null)[]
}

export interface NodeLeaderCountSpan {
  readonly node: number
  readonly fromMs: number
  readonly toMs: number
  readonly partitions: number
}

export interface NodeDowntime {
  readonly node: number
  readonly fromMs: number
  readonly toMs: number | null
  readonly how: 'killed' | 'paused' | 'cut off' | 'stopped'
}

/** One scrape of a node's `/metrics`. Labelled series are summed under their metric name. */
export interface MetricSample {
  readonly atMs: number
  readonly label: 'before' | 'during' | 'after'
  /** Index of the fault. */
  readonly fault: number
  readonly node: number
  readonly values: Readonly<Record<string, number>>
}

export interface LiveView {
  phase(name: string): void
  progress(now: RunProgress): void
  /** Prints a line that stays on screen, such as `node 2 killed`. */
  note(text: string): void
  /** Ends the view and restores the cursor. Nothing is drawn afterwards. */
  done(): void
}

export interface RunProgress {
  readonly elapsedMs: number
  /** The expected total duration, or null if it is unknown. */
  readonly totalMs: number | null
  readonly acknowledgedPerSecond: number
  readonly acknowledged: number
  readonly failed: number
  readonly indeterminate: number
  /** The number of partitions that each node leads. Every node has an entry. */
  readonly leaders: Readonly<Record<number, number>>
  readonly down: readonly number[]
  /** The labels of the active faults, such as `node 2 killed`. */
  readonly faults: readonly string[]
  readonly round: number
  readonly rounds: number
}
