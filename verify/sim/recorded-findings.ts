// The expected results of planted bugs, by profile: the problem that must be reported for each bug, and a seed known to trigger it.
// `npm run sim -- --bugs --recorded` checks them.

import { MEMBERSHIP_BUGS } from './features/membership/bugs.ts'
import type { ProfileName } from './profiles.ts'
import type { ProblemName } from './world/problems.ts'

export interface ExpectedBugFinding {
  /** Matched against a problem formatted as `name: where: text`. */
  readonly finding: RegExp
  /** The first seed to try. If a timing change means that it no longer finds the bug, the following seeds are tried. */
  readonly seed: number
}

const from = (seed: number, ...names: readonly ProblemName[]): ExpectedBugFinding => ({
  seed,
  finding: new RegExp(`^(${names.join('|')}):`),
})
const loss = (seed: number): ExpectedBugFinding => from(seed, 'record-lost', 'backup-lost', 'not-read')
const PLANTED_ASSERTION: ExpectedBugFinding = { seed: 1, finding: /^node-failed: a defect: AssertionError: planted/ }

/** The seed known to trigger each membership bug. Unlisted bugs use seed 1. */
const MEMBERSHIP_SEEDS: Readonly<Record<string, number>> = {
  'learner-campaigns': 4,
  'joint-epoch-not-committed': 4,
  'healed-by-a-majority': 5,
  'learner-skips-unuploaded': 4,
  'log-start-counts-learners': 3,
  'join-forgets-replaced-disks': 3,
  'join-from-member-address': 2,
}

export const EXPECTED_BUG_FINDINGS: Partial<Record<ProfileName, Readonly<Record<string, ExpectedBugFinding>>>> = {
  // This profile lists only a few bugs, because CI runs them on every change.
  short: {
    'assertion-in-request': PLANTED_ASSERTION,
    'sync-does-nothing': from(1, 'node-failed', 'lost-write', 'unseen', 'vanished'),
    'retries-written-twice': from(1, 'duplicate', 'retry-written'),
    'commit-not-done': from(1, 'stale-commit'),
    'answers-swapped': from(1, 'wire-order'),
    'barrier-without-round': from(1, 'stale-read', 'stale-commit', 'high-watermark-back'),
    'second-cluster': from(1, 'vote-forgotten', 'node-with-amnesia'),
    'released-before-copied': from(1, 'released-too-much'),
    'deleted-before-committed': from(1, 'bucket-incomplete'),
    'suspect-takes-part': from(1, 'vote-forgotten', 'leader-incomplete', 'log-mismatch'),
  },
  // These seeds need `--nodes 1`.
  operators: {
    'restored-producer-id-shared': loss(32),
    'survivor-producer-id-shared': loss(32),
    'restore-forgets-retention': loss(1227),
    'empty-cluster-prunes-backup': loss(401),
    'completion-200-trusted': loss(740),
    'clone-not-fenced': loss(350),
  },
  membership: Object.fromEntries(
    MEMBERSHIP_BUGS.map(({ name, foundAs }) => [name, from(MEMBERSHIP_SEEDS[name] ?? 1, foundAs)]),
  ),
  schedules: {
    'assertion-in-delivery': PLANTED_ASSERTION,
    'tombstone-unconditional': from(3, 'job-lost'),
    'held-back-records-ignored': from(1, 'job-lost', 'job-withdrawn'),
    'aborted-record-cancels': from(1, 'job-lost'),
    'unacknowledged-copy-counts': from(3, 'job-lost'),
    'clock-not-compared': from(1, 'job-early'),
    'delivery-without-barrier': from(11, 'job-withdrawn'),
    'inherited-copies-ignored': from(7, 'job-repeated'),
    'copy-not-searched': from(1, 'job-repeated'),
    'tiered-copy-not-searched': from(1, 'job-repeated'),
    'uncommitted-window-ignored': from(1, 'job-lost', 'job-repeated'),
    'unknown-backlog-delivered': from(7, 'job-repeated'),
  },
  jobs: {
    'finished-job-confirmed': from(10, 'finished-twice'),
    'join-keeps-expired-session': { seed: 1, finding: /^client-failed: interrupted-worker.*UNKNOWN_MEMBER_ID/ },
  },
  link: { 'link-trim-not-awaited': { seed: 1, finding: /^copy-differs: plain-0: the log starts/ } },
  scrub: { 'permit-outlives-damage': from(1, 'discarded-too-early') },
  rollback: { 'damaged-segment-matches': from(1, 'not-released') },
  streams: {
    'stale-metadata-revokes-tasks': from(1, 'wrong-topic-status'),
    'internal-topic-without-configs': from(1, 'wrong-internal-topic'),
    'task-assigned-before-revoked': from(1, 'two-owners'),
    'threads-share-task': from(1, 'task-held-twice'),
    'revoked-task-commits': from(1, 'wrong-commit-check'),
    'commit-not-mapped-to-task': from(1, 'wrong-commit-check'),
    'new-tasks-unassigned': from(2, 'not-converged'),
  },
  'key-order': {
    'keys-ignored': from(1, 'key-overtaken'),
    'key-freed-before-durable': from(1, 'key-overtaken'),
    'start-passes-blocked': from(1, 'redelivered'),
    'backoff-keys-forgotten': from(5, 'key-overtaken'),
    'strays-not-blocked': from(42, 'key-overtaken'),
    'late-acknowledgement-confirmed': from(119, 'stale-receipt'),
    'link-drops-order': from(1, 'key-overtaken'),
  },
  'job-controls': {
    'priority-before-reading': from(1, 'priority-overtaken'),
    'start-passes-priorities': from(1, 'priority-overtaken', 'record-dropped'),
    'pause-needs-reload': from(1, 'delivered-in-pause'),
    'cancel-spares-priorities': from(1, 'redelivered'),
    'cancel-spares-retries': from(1, 'redelivered'),
    'cancellation-forgotten': from(1, 'wrong-job-state'),
    'early-retry-forgotten': from(4, 'record-stuck'),
    'give-up-spares-locks': from(1, 'finished-twice', 'redelivered'),
  },
  keys: {
    'aborted-keys-indexed': from(1, 'uncommitted-key-read'),
    'lookup-without-barrier': from(5, 'stale-key-read'),
    'lookup-before-catch-up': from(1, 'stale-key-read'),
    'lookup-passes-transaction': from(1, 'stale-key-read'),
    'compacted-gap-ignored': from(1, 'stale-key-read'),
    'run-crc-unchecked': from(1, 'stale-key-read'),
    'missing-run-skipped': from(1, 'stale-key-read'),
    'older-run-wins': from(1, 'stale-key-read'),
  },
  'job-results': {
    'result-not-stored': from(1, 'wrong-outcome'),
    'outcome-before-commit': from(1, 'wrong-outcome'),
    'outcome-given-up': from(1, 'wrong-outcome'),
    'outcome-ends-others': from(1, 'wrong-outcome'),
    'finished-before-published': from(1, 'wrong-outcome'),
  },
  payloads: {
    'cached-versions-reject': from(1, 'valid-payload-refused'),
    'unchecked-payload-appended': from(1, 'invalid-payload-stored'),
    'unchecked-payload-rejected': from(2, 'valid-payload-refused'),
    'verdict-outlives-configs': from(1, 'valid-payload-refused', 'invalid-payload-stored'),
    'overdue-result-lost': from(1, 'stuck'),
    'duplicate-counted': from(1, 'wrong-finding'),
  },
  'job-ids': {
    'duplicate-of-uncommitted-job': from(1, 'job-not-unique'),
    'duplicate-of-unsent-job': from(2, 'job-dropped'),
    'unknown-progress-drops-queued-job': from(1, 'job-dropped'),
    'release-ignored': from(1, 'job-dropped'),
    'windows-ignored': from(1, 'job-not-unique'),
    'claims-ignored': from(1, 'job-not-unique'),
    'overtaken-check-counts': from(1, 'job-not-unique'),
    'recent-ids-forgotten': from(1, 'job-not-unique'),
    'id-check-before-catch-up': from(2, 'job-not-unique'),
    'uncached-filter-means-absent': from(1, 'job-not-unique'),
  },
  'unique-jobs': {
    'retry-frees-id': from(1, 'job-not-unique'),
    'unknown-progress-frees-id': from(1, 'job-not-unique'),
    'unknown-progress-drops-job': from(1, 'job-dropped'),
    'pending-holder-not-searched': from(1, 'job-dropped'),
    'cleanup-frees-unfinished-id': from(3, 'job-not-unique'),
  },
  registry: {
    'assertion-in-registry': PLANTED_ASSERTION,
    'retired-id-forgotten': from(1, 'id-reused'),
    // An assertion in the leader rejects the reused schema id.
    'registration-decided-early': from(1, 'node-failed'),
    'registration-not-durable': from(1, 'schema-lost'),
    'registry-read-unconfirmed': from(7, 'schema-lost', 'registry-differs'),
    'deleted-config-applies': from(1, 'incompatible-accepted'),
    'unchecked-batch-appended': from(1, 'invalid-id-stored'),
  },
  readers: {
    'later-keys-ignored': from(1, 'key-overtaken'),
    'newer-snapshot-hides-from-group': from(1, 'record-skipped'),
    'newer-snapshot-hides-jobs': from(2, 'record-skipped'),
    'foreign-epoch-replaced': from(1, 'record-repeated'),
    'member-dies-after-rollback': { seed: 3, finding: /^reader-stopped: .*GROUP_ID_NOT_FOUND/ },
    'http-produce-keeps-count': from(1, 'layout-stale'),
    'cursor-misses-partitions': from(1, 'record-skipped'),
    'cursor-skips-recreated': from(2, 'record-skipped'),
    'tail-id-lags': from(1, 'record-repeated'),
    'tail-ignores-epochs': from(2, 'record-skipped'),
    'tail-misses-partitions': from(1, 'record-skipped'),
    'consume-misses-partitions': from(1, 'record-skipped'),
    'consumer-trusts-missing-era': from(2, 'record-skipped'),
    'query-mixes-histories': from(3, 'gap-unreported'),
    'backup-hides-first-gap': from(3, 'gap-unreported'),
    'link-hides-first-gap': from(3, 'gap-unreported'),
    'stopped-table-looks-running': from(3, 'record-skipped'),
  },
  shards: {
    'shards-skip-turn-agreement': { seed: 1, finding: /the restart of two machines does not finish/ },
    'shards-skip-stage-agreement': { seed: 1, finding: /hands over while it is needed/ },
  },
  cells: {
    'quiet-partner': { seed: 1, finding: /a follower in another cell notices its lost leader/ },
    'late-partner-ignored': { seed: 1, finding: /count as down/ },
    'quiet-history-skipped': { seed: 1, finding: /the rollback is reported|diverged|ms: the start/ },
    'quiet-progress-unsent': { seed: 1, finding: /the rollback is reported/ },
    'quiet-probe-unawaited': { seed: 1, finding: /a broken quiet link is noticed/ },
    'quiet-findings-unfetched': { seed: 1, finding: /all nodes know why a shard is sick/ },
  },
  scale: {
    // A storm, not a single wrong declaration.
    'elections-unpaced': from(1, 'wrongly-down'),
    'own-stalls-ignored': { seed: 1, finding: /^wrongly-down: stall all, then each/ },
  },
  // Bugs of each feature. The seeds draw that feature but not all features, so they are cheap.
  combined: {
    'committed-by-one-set': from(1, 'no-quorum'),
    'learner-skips-unuploaded': from(1, 'released-too-much'),
    'aborted-list-short': from(8, 'aborted-read'),
    'lso-off-by-one': from(1, 'unstable-read'),
    'assigned-before-revoked': from(1, 'two-owners'),
    'sessions-not-restarted': from(25, 'not-converged'),
    'dead-letter-lost': from(5, 'record-dropped'),
    'aborted-jobs-delivered': from(31, 'aborted-read'),
    'retired-id-forgotten': from(8, 'id-reused'),
    'unchecked-batch-appended': from(8, 'invalid-id-stored'),
    'backup-offsets-ahead': from(8, 'restore-differs'),
    'stale-partition-unnamed': from(1, 'backup-lost'),
    'safe-offsets-pass-stale-partition': from(1, 'restore-differs'),
    'restore-leaves-transactions-open': from(1, 'restore-differs'),
    'iceberg-keeps-aborted': from(4, 'table-differs'),
    'iceberg-hides-gap': from(19, 'table-differs'),
    'link-leaves-transactions-open': from(1, 'copy-differs'),
    'link-offset-off-by-one': from(1, 'copy-differs'),
    'tombstone-unconditional': from(1, 'job-lost'),
    'released-before-copied': from(1, 'released-too-much'),
    'deleted-before-committed': from(1, 'bucket-incomplete'),
  },
}
