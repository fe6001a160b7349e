// The targets of mutation testing: the source files, the mutations applied to them, and the tests that must kill the mutants.

import type { FileSelection } from './select-files.ts'
import {
  EQUIVALENT_PARTITION_MUTANTS,
  EQUIVALENT_RAFT_MUTANTS,
  EQUIVALENT_REPLICATED_LOG_MUTANTS,
  EQUIVALENT_STORAGE_MUTANTS,
} from './equivalent.ts'

/** Selects the mutations that are applied to a source file. */
export interface MutationRules {
  /** Calls to these functions are removed. An awaited call also gets a mutant that drops the `await`. */
  readonly calls: ReadonlySet<string>
  /** Comparisons that match this pattern are replaced by true and by false. */
  readonly comparisons: RegExp
  /** Whether each condition of an `if`, `?:`, `&&`, `||` or `!` is replaced by true and by false. Loop conditions are exempt. */
  readonly conditions: boolean
  /** Whether assignments to fields are removed, except in constructors. */
  readonly assignments: boolean
  /** In these functions, pairs of statements are swapped. */
  readonly ordered: ReadonlySet<string>
  /** Whether to mutate quorum arithmetic: a majority is changed by one, and a min or max call is replaced by each of its arguments. */
  readonly counts: boolean
}

/** Tests that run together. The next stage runs only if they pass. */
export type MutationTestStage =
  | {
      readonly kind: 'unit'
      readonly tests: readonly FileSelection[]
      /** If set, only tests whose title contains this text run. */
      readonly named?: string
      readonly environment?: NodeJS.ProcessEnv
      /** If set, the stage runs only for mutants whose path matches. */
      readonly files?: RegExp
      readonly timeoutMs: number
    }
  | { readonly kind: 'fuzz'; readonly timeoutMs: number }

export interface MutationTarget {
  readonly sources: readonly FileSelection[]
  readonly rules: MutationRules
  readonly stages: readonly MutationTestStage[]
  readonly equivalent: Readonly<Record<string, string>>
}

const STORAGE: MutationTarget = {
  // Excludes the code that only dumps a stopped store's files, or corrupts them for a test.
  sources: [{ folder: 'src/log/storage', only: /^(?!dump|recovery\/damage-journal)/ }],
  rules: {
    // Calls that make data durable, delete it or verify it. Removing any of them should fail a test.
    calls: new Set([
      'sync',
      'writeDurably',
      'syncDirectory',
      'truncate',
      'whenDurable',
      'rename',
      'commit',
      'flush',
      'checkpoint',
      'fatal',
      'rewrite',
      'syncParents',
      'throwIfDataExists',
      'writeIdentity',
      'writeCheckpoint',
      'loadLogTailsFromJournal',
      'reconcileSegmentFiles',
      'checkNothingAfter',
      'checkEpochs',
      'syncLogsDirectory',
      'resumeAppends',
      'trimOffsetIndex',
    ]),
    comparisons: new RegExp(
      'crc|lsn|generation|sequence|epoch|incarnation|version|magic|truncations|#cache|writtenTo|' +
        'comparePositions|fileEnd|keptBytes|backpressure|START_SHARE|segment\\.bytes',
      'i',
    ),
    conditions: false,
    assignments: false,
    ordered: new Set(),
    counts: false,
  },
  // The timeouts allow for a slow CPU, on which the unit tests take 30 s and one fuzzer seed takes 0.1 s.
  stages: [
    { kind: 'unit', tests: [{ folder: 'src/log/storage', only: /^/ }], timeoutMs: 90_000 },
    { kind: 'fuzz', timeoutMs: 300_000 },
  ],
  equivalent: EQUIVALENT_STORAGE_MUTANTS,
}

/** Matches the files of src/log/peers to mutate, which excludes the RPC and frame plumbing. */
const PEERS = /^(?!(rpc|frame-kinds|methods)\.)[^/]+$/
const REPLICATION = /^(?!(group\/(descriptor|group-codec|group-id)|options|observer)\.)/

const RAFT: MutationTarget = {
  sources: [
    { folder: 'src/log/raft', only: /^/ },
    { folder: 'src/log/replication', only: REPLICATION },
    { folder: 'src/log/peers', only: PEERS },
    { folder: 'src/log/peers/liveness', only: /^(?!heartbeat|liveness-options)/ },
    // These transport files are included because they determine message order and buffer reuse.
    { folder: 'src/log/peers/transport', only: /^(?:frame-builder|send-queue)\./ },
  ],
  rules: {
    calls: new Set([
      'saveHardState',
      'setCommit',
      'advanceLogStart',
      'truncate',
      'install',
      'startEpoch',
      'replaced',
      'reached',
      'logReached',
      'newTerm',
      'ledBy',
      'becomeFollower',
      'setRole',
      'setLeader',
      'loseLeader',
      'requestVotes',
      'sendVoteRequest',
      'sendPreVoteRequest',
      'sendPendingVote',
      'acknowledge',
      'acknowledged',
      'mismatch',
      'mismatched',
      'mustInstall',
      'markSuspect',
      'forget',
      'forgetAll',
      'probe',
      'down',
      'up',
      'peerUp',
      'peerDown',
      'checkQuorum',
      'advance',
      'verify',
      'commitTo',
      'wait',
      'retry',
      'backOff',
      'schedulePump',
      'stop',
      'leaderLost',
      'expectClaim',
      'claim',
      'unclaim',
      'publishEpoch',
      'termChanged',
      'settle',
      'moved',
      'moveAway',
      'markDirty',
      'flush',
      'heal',
      'repairChanged',
      'updateEligibility',
      'fail',
      'adopt',
      'sendStatus',
      'replicate',
    ]),
    comparisons: /(?!)/,
    conditions: true,
    assignments: true,
    ordered: new Set(['applyEffects']),
    counts: true,
  },
  // The timeouts allow for a CPU ten times slower than usual. The Raft core's own tests run only for mutants in src/log/raft.
  stages: [
    {
      kind: 'unit',
      tests: [{ folder: 'src/log/raft', only: /^(?!random)/ }],
      files: /^src\/log\/raft\//,
      timeoutMs: 30_000,
    },
    {
      kind: 'unit',
      tests: [
        { folder: 'src/log/replication', only: /^(?!multiraft)/ },
        { folder: 'src/log/peers', only: /^[^/]+$/ },
      ],
      files: /^src\/log\/(?:replication\/|peers\/[^/]+$)/,
      timeoutMs: 40_000,
    },
    {
      kind: 'unit',
      tests: [{ folder: 'src/log/peers/liveness', only: /^/ }],
      files: /^src\/log\/peers\/liveness\//,
      timeoutMs: 60_000,
    },
    {
      kind: 'unit',
      tests: [{ folder: 'src/log/peers/transport', only: /^(?:frame-builder|send-queue)\./ }],
      files: /^src\/log\/peers\/transport\//,
      timeoutMs: 10_000,
    },
    {
      kind: 'unit',
      tests: [{ folder: 'src/log/raft', only: /^random/ }],
      named: 'random schedules',
      environment: { RAFT_SEEDS: '12' },
      files: /^src\/log\/raft\//,
      timeoutMs: 60_000,
    },
    {
      kind: 'unit',
      tests: [{ folder: 'src/log/replication', only: /^multiraft-node/ }],
      files:
        /^src\/log\/(?:replication\/(?:multiraft|group-router|replica-services|leader\/leader-transfers)|peers\/cluster-node)/,
      timeoutMs: 90_000,
    },
    {
      kind: 'unit',
      tests: [{ folder: 'src/log/replication', only: /^multiraft\./ }],
      files: /^src\/log\/(?:replication\/(?:multiraft|group-router|replica-services)|peers\/cluster-node)/,
      timeoutMs: 120_000,
    },
    {
      kind: 'unit',
      tests: [{ folder: 'test/integration/storage', only: /^read-errors/ }],
      files: /^src\/log\/replication\/loss\/healing/,
      timeoutMs: 120_000,
    },
  ],
  equivalent: EQUIVALENT_RAFT_MUTANTS,
}

/** Every condition, assignment and bound is mutated, and these calls are removed. */
const logicRules = (calls: string): MutationRules => ({
  calls: new Set(calls.split(' ')),
  comparisons: /(?!)/,
  conditions: true,
  assignments: true,
  ordered: new Set(),
  counts: true,
})

/** These stages take the cases that `npm test` does, because a survivor runs all of them. */
const SAMPLED = { EXHAUSTIVE_TESTS: undefined }

/** Decides when an append counts as committed, and when a log's start may advance. */
const REPLICATED_LOG: MutationTarget = {
  sources: [{ folder: 'src/log/replicated-log', only: /^(?!log-metrics)/ }],
  rules: logicRules(
    'advance fail failReplicaCountWaiters expire notify end drop save restore resign refuseAppends advanceLogStart ' +
      'release beforeLogStart ensureSnapshotCovers needSnapshot foundSnapshot',
  ),
  stages: [
    { kind: 'unit', tests: [{ folder: 'src/log/replicated-log', only: /^/ }], timeoutMs: 60_000 },
    {
      kind: 'unit',
      tests: [
        { folder: 'test/integration/cluster', only: /^(?:failover|leader-moves|metadata-copy)/ },
        { folder: 'test/integration/storage', only: /^installs/ },
      ],
      environment: SAMPLED,
      timeoutMs: 180_000,
    },
  ],
  equivalent: EQUIVALENT_REPLICATED_LOG_MUTANTS,
}

/** Decides what a produce acknowledges, and what retention and compaction delete. */
const PARTITION: MutationTarget = {
  sources: [{ folder: 'src/kafka/partition', only: /^(?!partition-logger)/ }],
  rules: logicRules(
    'whenCommitted whenHeld readBarrier confirmLeadership advanceLogStart release roll save saveSnapshot saveCheckpoint ' +
      'ensureSnapshotCovers checkCovers commit abandon onTruncated onAppended onCommitted markCommitted forgetBelow expire',
  ),
  stages: [
    { kind: 'unit', tests: [{ folder: 'src/kafka/partition', only: /^/ }], environment: SAMPLED, timeoutMs: 180_000 },
    {
      kind: 'unit',
      tests: [
        {
          folder: 'src/kafka/broker',
          only: /^(?:broker\.|huge-offsets|produce\/|fetch\/(?:fetch-operation|remote-fetch))/,
        },
      ],
      environment: SAMPLED,
      timeoutMs: 120_000,
    },
  ],
  equivalent: EQUIVALENT_PARTITION_MUTANTS,
}

export const TARGETS: Readonly<Record<string, MutationTarget>> = {
  storage: STORAGE,
  raft: RAFT,
  'replicated-log': REPLICATED_LOG,
  partition: PARTITION,
}
