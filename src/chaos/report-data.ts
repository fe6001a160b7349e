// What a run of `chronik chaos` found: the whole content of `report.json`. The terminal's view, the text and `report.html`
// are drawn from it alone, so whatever a reader should see has to be in here. Plain data that survives JSON: no Infinity, no
// undefined, no class. Times named `…Ms` count from the start of the run, unless they are lengths; `startedMs` is the one of
// the calendar.

import type { AnomalyName, AnomalyRecord } from './history/anomaly.ts'

export interface ChaosReport {
  readonly version: 1
  /** Sorts by time and is a good name for a directory: `2026-12-18T03-20-11-leader-kill`. */
  readonly id: string
  /** The version that ran. */
  readonly chronik: string
  /** Runs the same again, with its seed. */
  readonly command: string
  readonly scenario: string
  /** What the scenario does, in one sentence that ends with a full stop. */
  readonly what: string
  readonly seed: number
  readonly nodes: number
  /** Of the topic that is written; so are the replicas. */
  readonly partitions: number
  readonly replicas: number
  readonly acks: string
  /** Who produced: `chronik`, `kcat`, `librdkafka`, `java`. */
  readonly client: string
  /** How many times the scenario was to run, and did run to its end. */
  readonly repeat: number
  readonly rounds: number
  /** The cluster that was given to the run, as it was named; null: the run started its own, of real processes. */
  readonly givenCluster: string | null
  /** Milliseconds since 1970. */
  readonly startedMs: number
  readonly durationMs: number
  readonly machine: Machine
  readonly end: ChaosEnd
  readonly verdict: ChaosVerdict
  readonly totals: Totals
  /** In the order in which they first began. */
  readonly phases: readonly Phase[]
  /** In order of time; others refer to a fault by its index here. */
  readonly faults: readonly Fault[]
  readonly failovers: readonly Failover[]
  readonly anomalies: readonly ReportedAnomaly[]
  /** The first is the one that the checks were made with; the others are compared with it. */
  readonly readBack: readonly ReadBack[]
  readonly timeline: Timeline
  /** Who led how many partitions, as steps without overlap for each node. */
  readonly leaders: readonly LeaderSpan[]
  readonly nodesDown: readonly DownSpan[]
  readonly metrics: readonly MetricSample[]
  /** Only in the scenario `exactly-once`. */
  readonly pipeline?: PipelineFigures
}

export interface PipelineFigures {
  /** The output topic. */
  readonly topic: string
  /** Transactions, as the workers reported them. */
  readonly committed: number
  readonly aborted: number
  readonly workersKilled: number
  /** Workers that were paused, replaced, and then resumed. */
  readonly zombies: number
  /** Records. Null: the pipeline did not finish, so the output was not checked whole. */
  readonly checked: { readonly inputs: number; readonly outputs: number } | null
}

/** All that the engine finds out. The verdict follows from it (`verdictOf`). */
export type Findings = Omit<ChaosReport, 'verdict'>

export interface Machine {
  readonly cores: number
  readonly memoryBytes: number
  /** `linux x64, Node.js 24.21.0`. */
  readonly platform: string
  /** The average over a minute before the run began: a busy machine explains slow failovers. */
  readonly load: number
}

/** How the run ended. Each text is a sentence with its full stop. */
export type ChaosEnd =
  | { readonly how: 'complete' }
  /** By a person or a signal, before all rounds were done. What was acknowledged until then may still have been checked. */
  | { readonly how: 'interrupted'; readonly text: string }
  /** All faults were taken back, and the cluster did not serve again in time: `Partition 3 had no leader after 60 s.` */
  | { readonly how: 'not-recovered'; readonly text: string }
  /** The run itself could not go on: `Port 19092 is taken.` */
  | { readonly how: 'broken'; readonly text: string }

export interface ChaosVerdict {
  /** True only for `passed`: the exit code is 0. */
  readonly ok: boolean
  /** `inconclusive`: nothing wrong was found, but not enough was checked to say so. */
  readonly outcome: 'passed' | 'failed' | 'inconclusive'
  /** `Nothing was lost.` */
  readonly headline: string
  readonly sentences: readonly string[]
}

/** Counted in records. Attempted = acknowledged + failed + indeterminate. */
export interface Totals {
  readonly attempted: number
  readonly acknowledged: number
  /** Certainly not written. */
  readonly failed: number
  /** The client never heard, or was told that it is unknown: both outcomes are right. */
  readonly indeterminate: number
  /** Of the indeterminate ones, those that were found in the log. */
  readonly indeterminateFound: number
  /** Found in the log at the end. */
  readonly read: number
  /** Acknowledged and not there, although it should be. */
  readonly lost: number
  /** Acknowledged after the last moment that a backup had whole, and gone with the cluster. */
  readonly forgone: number
  /** Copies beyond the first. */
  readonly duplicated: number
  /** Not in the order in which one producer sent them. */
  readonly reordered: number
}

/** A stretch of the scenario: `before`, `leader killed`, `healed`. What several rounds did in it is counted together. */
export interface Phase {
  readonly name: string
  /** One per round. */
  readonly spans: readonly { readonly fromMs: number; readonly toMs: number }[]
  readonly attempted: number
  readonly acknowledged: number
  readonly failed: number
  readonly indeterminate: number
  /** By Kafka's name of the error, or the client's: how many records ended so. */
  readonly errors: Readonly<Record<string, number>>
  /** From sending to acknowledgement, over all records of all rounds; null: none was acknowledged. */
  readonly latencyMs: LatencyFigures | null
  /** The longest time without any acknowledgement while records were waiting for one, in the worst round. */
  readonly unavailableMs: number
  /** What should happen, as a sentence: `Writes go on after at most 5 s.` */
  readonly expectation: string
  /** What happened instead, a sentence for each round that did otherwise. Empty: it was met. */
  readonly unmet: readonly string[]
}

export interface LatencyFigures {
  readonly p50: number
  readonly p99: number
  readonly max: number
}

export type FaultKind =
  /** SIGKILL, started again later. */
  | 'kill'
  /** Stopped in order, as for a rolling restart. */
  | 'stop'
  /** SIGSTOP, continued later. */
  | 'pause'
  /** Cut off from other nodes. */
  | 'partition'
  | 'disk-full'
  /** Bytes on disk were changed. */
  | 'corruption'
  /** Killed, and the disk is gone. */
  | 'destruction'
  /** What `--fault-command` did. */
  | 'command'

export interface Fault {
  readonly kind: FaultKind
  /** For a label: `node 2 killed`. */
  readonly text: string
  readonly node: number | null
  readonly fromMs: number
  /** Taken back: the process runs again, the link is up. Null: it still lasted at the end, or has no length. */
  readonly toMs: number | null
}

export type FailoverKind =
  /** From the fault until every partition had a leader again. */
  | 'new leader'
  /** From the fault until the next acknowledgement of a record sent after it. */
  | 'next acknowledgement'
  /** From the start of a node that came back until it was ready. */
  | 'recovery'
  /** From the start of a node that came back until all of its replicas were in sync. */
  | 'back in sync'
  /** From the last moment that the backup has whole to the fault that destroyed the cluster. */
  | 'not in the backup'
  /** From that fault until the first record could be read in the new cluster. */
  | 'first record restored'
  /** From that fault until the new cluster had everything. */
  | 'all restored'

export interface Failover {
  readonly what: FailoverKind
  readonly ms: number
  /** Index of the fault that it followed. */
  readonly fault: number
}

export interface ReportedAnomaly {
  readonly name: AnomalyName
  /** `chaos-3` (a partition), a group, a topic. */
  readonly where: string
  readonly text: string
  readonly records: readonly AnomalyRecord[]
  /** A command. */
  readonly reproduce: string
}

/** The whole log, read from its start to its end by one client after everything had healed. */
export type ReadBack =
  | {
      readonly client: string
      /** `different`: from what the first client read; `text` says in what. */
      readonly result: 'equal' | 'different'
      readonly records: number
      readonly seconds: number
      readonly text: string
    }
  /** `text`: why, as a sentence: `librdkafka is not installed.` */
  | { readonly client: string; readonly result: 'skipped' | 'failed'; readonly text: string }

/** Slices of equal length from the start of the run. */
export interface Timeline {
  readonly everyMs: number
  /** Records acknowledged in each slice, and records that failed or became indeterminate in it. */
  readonly acknowledged: readonly number[]
  readonly failed: readonly number[]
  /** Of the records acknowledged in the slice; null: none. */
  readonly latencyP99Ms: readonly (number | null)[]
}

export interface LeaderSpan {
  readonly node: number
  readonly fromMs: number
  readonly toMs: number
  readonly partitions: number
}

export interface DownSpan {
  readonly node: number
  readonly fromMs: number
  readonly toMs: number | null
  readonly how: 'killed' | 'paused' | 'cut off' | 'stopped'
}

/** What one node's `/metrics` said; a series with labels is summed under its name. */
export interface MetricSample {
  readonly atMs: number
  readonly label: 'before' | 'during' | 'after'
  /** Index of the fault. */
  readonly fault: number
  readonly node: number
  readonly values: Readonly<Record<string, number>>
}

/** What the engine tells while it runs. */
export interface LiveView {
  phase(name: string): void
  progress(now: RunProgress): void
  /** One line worth keeping: `node 2 killed`. */
  note(text: string): void
  /** Nothing is drawn afterwards; the cursor is as it was. */
  done(): void
}

export interface RunProgress {
  readonly elapsedMs: number
  /** Null: as long as it takes. */
  readonly totalMs: number | null
  readonly acknowledgedPerSecond: number
  readonly acknowledged: number
  readonly failed: number
  readonly indeterminate: number
  /** Partitions led, by node; every node of the cluster has its entry. */
  readonly leaders: Readonly<Record<number, number>>
  readonly down: readonly number[]
  /** Those that last now: `node 2 killed`. */
  readonly faults: readonly string[]
  readonly round: number
  readonly rounds: number
}
