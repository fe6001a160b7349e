// What can be taken apart: which files, which places in them, and which tests are to notice.

import type { Selection } from './select-files.ts'
import { EQUIVALENT_RAFT, EQUIVALENT_STORAGE } from './equivalent.ts'

/** Which places of a source file are broken, and how. */
export interface Rules {
  /** Calls that are left out, and, where they are awaited, not waited for. */
  readonly calls: ReadonlySet<string>
  /** Comparisons of these always or never hold. */
  readonly comparisons: RegExp
  /** So does every condition of an `if`, a `?:`, an `&&`, an `||` or a `!`. Loops end as they do. */
  readonly conditions: boolean
  /** Assignments to fields, outside constructors, are left out. */
  readonly assignments: boolean
  /** Statements of these functions change places, two at a time. */
  readonly ordered: ReadonlySet<string>
  /** A majority is one more or one fewer; the lesser or greater of two is the one or the other. */
  readonly counts: boolean
}

/** Tests that are run together; the next stage comes once they have passed. */
export type Stage =
  | {
      readonly kind: 'unit'
      readonly tests: readonly Selection[]
      /** Only the tests whose title contains this; all if it is left out. */
      readonly named?: string
      readonly environment?: Readonly<Record<string, string>>
      /** Only for mutants of files with such paths; all if it is left out. */
      readonly files?: RegExp
      readonly timeoutMs: number
    }
  | { readonly kind: 'fuzz'; readonly timeoutMs: number }

export interface Target {
  readonly sources: readonly Selection[]
  /** What a mutated tree has as copies; the rest is links. */
  readonly copies: readonly string[]
  readonly rules: Rules
  readonly stages: readonly Stage[]
  readonly equivalent: Readonly<Record<string, string>>
}

const STORAGE: Target = {
  // Not what only prints a stopped store's files, or breaks them for a test.
  sources: [{ folder: 'src/storage', only: /^(?!dump|recovery\/damage-journal)/ }],
  copies: ['src/storage', 'verify/storage'],
  rules: {
    // Without them something is not on the disk when it must be, or is there when it must not, or is not checked.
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
      'refuseData',
      'writeIdentity',
      'writeCheckpoint',
      'loadTails',
      'matchFiles',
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
  // The unit tests take half a minute on a slow processor, a seed of the fuzz a tenth of a second.
  stages: [
    { kind: 'unit', tests: [{ folder: 'src/storage', only: /^/ }], timeoutMs: 90_000 },
    { kind: 'fuzz', timeoutMs: 300_000 },
  ],
  equivalent: EQUIVALENT_STORAGE,
}

/** Not what only moves bytes between nodes. */
const PEERS = /^(?!(rpc|frame-kinds|methods)\.)[^/]+$/
const REPLICATION = /^(?!(group\/(descriptor|group-codec|group-id)|options|observer)\.)/

const RAFT: Target = {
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
      'askVote',
      'askPreVote',
      'sayGrant',
      'acknowledge',
      'acknowledged',
      'mismatch',
      'mismatched',
      'mustInstall',
      'meetSuspect',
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
      'again',
      'rest',
      'leaderLost',
      'expectClaim',
      'claim',
      'unclaim',
      'vouch',
      'termChanged',
      'settle',
      'moved',
      'moveAway',
      'markDirty',
      'flush',
      'heal',
      'healed',
      'fitness',
      'fail',
      'adopt',
      'sayTo',
      'replicate',
    ]),
    comparisons: /(?!)/,
    conditions: true,
    assignments: true,
    ordered: new Set(['carryOut']),
    counts: true,
  },
  // Each takes about a second, the last ten and more; a slow processor needs ten times as long. Consensus knows nothing of the groups
  // on a node, whose tests rely on it.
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

export const TARGETS: Readonly<Record<string, Target>> = { storage: STORAGE, raft: RAFT }
