// The targets of mutation testing: the source files, the mutations applied to them, and the tests that must kill the mutants.

import type { Selection } from './select-files.ts'
import { EQUIVALENT_RAFT, EQUIVALENT_STORAGE } from './equivalent.ts'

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
  /** Whether a majority is made off by one, and a minimum or maximum is replaced by each of its arguments. */
  readonly counts: boolean
}

/** Tests that run together. The next stage runs only if they pass. */
export type Stage =
  | {
      readonly kind: 'unit'
      readonly tests: readonly Selection[]
      /** If set, only tests whose title contains this text run. */
      readonly named?: string
      readonly environment?: Readonly<Record<string, string>>
      /** If set, the stage runs only for mutants whose path matches. */
      readonly files?: RegExp
      readonly timeoutMs: number
    }
  | { readonly kind: 'fuzz'; readonly timeoutMs: number }

export interface MutationTarget {
  readonly sources: readonly Selection[]
  /** The folders that are copied into a mutated tree. Everything else is symlinked. */
  readonly copies: readonly string[]
  readonly rules: MutationRules
  readonly stages: readonly Stage[]
  readonly equivalent: Readonly<Record<string, string>>
}

const STORAGE: MutationTarget = {
  // Excludes the code that only dumps a stopped store's files, or corrupts them for a test.
  sources: [{ folder: 'src/storage', only: /^(?!dump|recovery\/damage-journal)/ }],
  copies: ['src/storage', 'verify/storage'],
  rules: {
    // Without these calls, data is not durable in time, is not removed in time, or is not verified.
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
      'loadTails',
      'reconcileSegmentFiles',
      'checkReleases',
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
  // On a slow CPU the unit tests take half a minute, and one fuzzer seed takes a tenth of a second.
  stages: [
    { kind: 'unit', tests: [{ folder: 'src/storage', only: /^/ }], timeoutMs: 90_000 },
    { kind: 'fuzz', timeoutMs: 300_000 },
  ],
  equivalent: EQUIVALENT_STORAGE,
}

/** Excludes the files that only carry bytes between nodes. */
const PEERS = /^(?!(rpc|frame-kinds|methods)\.)[^/]+$/
const REPLICATION = /^(?!(group\/(descriptor|group-codec|group-id)|options|observer)\.)/

const RAFT: MutationTarget = {
  sources: [
    { folder: 'src/raft', only: /^/ },
    { folder: 'src/replication', only: REPLICATION },
    { folder: 'src/peers', only: PEERS },
    { folder: 'src/peers/liveness', only: /^(?!heartbeat|liveness-options)/ },
    // These keep the order of a lane, and decide when the memory of a batched frame is reused.
    { folder: 'src/peers/transport', only: /^(?:frame-builder|send-queue)\./ },
  ],
  copies: ['src/raft', 'src/peers', 'src/replication'],
  rules: {
    calls: new Set([
      'saveHardState',
      'setCommit',
      'advanceLogStart',
      'cut',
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
      'healed',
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
  // Each stage takes about a second and the last one ten or more, or ten times that on a slow CPU. The Raft core is independent of
  // the replication layer, but that layer's tests depend on it.
  stages: [
    { kind: 'unit', tests: [{ folder: 'src/raft', only: /^(?!random)/ }], files: /^src\/raft\//, timeoutMs: 30_000 },
    {
      kind: 'unit',
      tests: [
        { folder: 'src/replication', only: /^(?!multiraft)/ },
        { folder: 'src/peers', only: /^[^/]+$/ },
      ],
      files: /^src\/(?:replication\/|peers\/[^/]+$)/,
      timeoutMs: 40_000,
    },
    {
      kind: 'unit',
      tests: [{ folder: 'src/peers/liveness', only: /^/ }],
      files: /^src\/peers\/liveness\//,
      timeoutMs: 60_000,
    },
    {
      kind: 'unit',
      tests: [{ folder: 'src/peers/transport', only: /^(?:frame-builder|send-queue)\./ }],
      files: /^src\/peers\/transport\//,
      timeoutMs: 10_000,
    },
    {
      kind: 'unit',
      tests: [{ folder: 'src/raft', only: /^random/ }],
      named: 'random schedules',
      environment: { RAFT_SEEDS: '12' },
      files: /^src\/raft\//,
      timeoutMs: 60_000,
    },
    {
      kind: 'unit',
      tests: [{ folder: 'src/replication', only: /^multiraft-node/ }],
      files:
        /^src\/(?:replication\/(?:multiraft|group-router|replica-services|leader\/leader-transfers)|peers\/cluster-node)/,
      timeoutMs: 90_000,
    },
    {
      kind: 'unit',
      tests: [{ folder: 'src/replication', only: /^multiraft\./ }],
      files: /^src\/(?:replication\/(?:multiraft|group-router|replica-services)|peers\/cluster-node)/,
      timeoutMs: 120_000,
    },
  ],
  equivalent: EQUIVALENT_RAFT,
}

export const TARGETS: Readonly<Record<string, MutationTarget>> = { storage: STORAGE, raft: RAFT }
