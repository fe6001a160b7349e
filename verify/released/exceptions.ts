// The one list of accepted differences between a release and today's build. Programs of every release keep working, so any
// other difference that `programs/` or `differential/` finds is a break (README.md).

import type { ReleasedVersion } from '../../harness/released/releases.ts'

/**
 * What finds a difference: a release's own tests, the examples of its manual, or the seeded comparison. One that none
 * of them reaches is only in the upgrade notes.
 */
export type Check = 'tests' | 'manual' | 'differential' | 'upgrade notes'

export interface Exception {
  readonly check: Check
  /** The releases from which today's build differs. */
  readonly releases: readonly ReleasedVersion[]
  /** The differences, by the names that the check prints. */
  readonly names: readonly string[]
  /**
   * - `corrected`: the release's result was wrong.
   * - `conflict`: two releases disagree, so no build can match both.
   * - `wording`: only a message for people differs. The exit code and the effect are the same.
   * - `faulty-test`: the test demands what its release never promised. It may pass by chance, so it is never stale.
   */
  readonly kind: 'corrected' | 'conflict' | 'wording' | 'faulty-test'
  readonly reason: string
}

export const EXCEPTIONS: readonly Exception[] = [
  {
    check: 'tests',
    releases: ['0.5.0'],
    names: ['cluster-file/apply:77', 'cluster-file/apply:83'],
    kind: 'conflict',
    reason: 'A prune that matches a dead-letter topic in use fails in 0.5.0. In 0.6.0 it keeps the topic and warns.',
  },
  {
    check: 'tests',
    releases: ['0.5.0'],
    names: ['cluster-file/apply:121'],
    kind: 'conflict',
    reason: "An export of 0.6.0 has the cluster's defaults, and one of 0.5.0 has none (decision 0191).",
  },
  {
    check: 'tests',
    releases: ['0.5.0'],
    names: [
      'commands/records:157',
      'commands/restore:60 ends',
      'commands/restore:117 ends',
      'commands/restore:145 ends',
      'commands/restore:156',
    ],
    kind: 'conflict',
    reason: 'Times in messages have a space before their UTC offset only in 0.5.0. Line 156 needs the test of line 60.',
  },
  {
    check: 'tests',
    releases: ['0.5.0'],
    names: ['commands/records:72', 'commands/records:97'],
    kind: 'wording',
    reason: '`produce` says on standard error that it has created a topic.',
  },
  {
    check: 'tests',
    releases: ['0.5.0'],
    names: ['commands/dev:149'],
    kind: 'wording',
    reason: "The example that `dev` prints for Node uses Confluent's client instead of kafkajs.",
  },
  {
    check: 'tests',
    releases: ['0.5.0'],
    names: ['commands/link:109'],
    kind: 'wording',
    reason: 'The error for a port that does not speak the Kafka protocol names more causes.',
  },
  {
    check: 'tests',
    releases: ['0.5.0'],
    names: ['http/metrics:57'],
    kind: 'faulty-test',
    reason: 'It lists all label names, and a new metric has the label `rack`.',
  },
  {
    check: 'tests',
    releases: ['0.5.0'],
    names: ['tiering/tiered-transactions:51'],
    kind: 'faulty-test',
    reason: "It looks for a new replica's segment file at once, but the records may still be in the journal.",
  },
  {
    check: 'tests',
    releases: ['0.5.0'],
    names: ['transactions/cuts:48 ends'],
    kind: 'faulty-test',
    reason: 'It stops a coordinator during a commit, and the next one may rightly write the marker again.',
  },
  {
    check: 'tests',
    releases: ['0.6.0'],
    names: ['cluster-file/apply:134'],
    kind: 'conflict',
    reason: '`--allow open-access` is enough to prune all ACLs of a resource in 0.5.0, even if one is a Deny.',
  },
  {
    check: 'tests',
    releases: ['0.6.0'],
    names: ['cluster-file/apply:222'],
    kind: 'wording',
    reason: 'The same refusal now knows that no superuser is left, where it had guessed.',
  },
  {
    check: 'tests',
    releases: ['0.6.0'],
    names: ['cluster-file/apply:238'],
    kind: 'conflict',
    reason: 'A commented-out file does not stop a prune that deletes nothing in 0.5.0 (decision 0191).',
  },
  {
    check: 'tests',
    releases: ['0.6.0'],
    names: ['jobs/job-options:107', 'jobs/job-options:110'],
    kind: 'conflict',
    reason: '`add` with `repeat` and a used `jobId` replaces the scheduler in 0.5.0; 0.6.0 refuses (decision 0192).',
  },
  {
    check: 'differential',
    releases: ['0.5.0'],
    names: [
      "an export carries the cluster's defaults",
      "a consent covers an export's defaults",
      "an export's defaults are drift, unless it is being copied",
      "a check refuses defaults that it can't read",
    ],
    kind: 'conflict',
    reason:
      "In 0.6.0, applying an export also copies the source's topic defaults, and in 0.5.0 it doesn't (decision 0220).",
  },
  {
    check: 'differential',
    releases: ['0.6.0'],
    names: [
      'a copy of an export to another cluster skips its defaults',
      "a caller who can't read an export's defaults skips them",
    ],
    kind: 'conflict',
    reason: 'In 0.5.0 and 0.7.0 it creates the topics, and leaves the other topics their retention (decision 0220).',
  },
  {
    check: 'differential',
    releases: ['0.7.0'],
    names: ["an export's settings are compared and applied"],
    kind: 'conflict',
    reason:
      '0.6.0 reports such drift, and repairs it or refuses. 0.7.0 skips the settings, and succeeds (decision 0220).',
  },
  {
    check: 'differential',
    releases: ['0.6.0', '0.7.0'],
    names: ['a protection does not stop a plan halfway'],
    kind: 'corrected',
    reason: 'The release made some changes, and then failed for ever. Such a plan now completes, or changes nothing.',
  },
  {
    check: 'differential',
    releases: ['0.6.0'],
    names: [
      'a commented-out file does not stop a harmless prune',
      'a harmless prune needs no consent',
      'a restore does not take integers for schema ids',
    ],
    kind: 'conflict',
    reason: 'Only 0.6.0 refuses these, without evidence of harm (decision 0191).',
  },
  {
    check: 'differential',
    releases: ['0.5.0'],
    names: [
      "a declared dead-letter topic gets the broker's configs",
      'a prune keeps the companions of a topic that stays',
    ],
    kind: 'conflict',
    reason:
      "The same file keeps a queue's dead letters and delayed jobs in 0.6.0, and expires or deletes them in 0.5.0.",
  },
  {
    check: 'differential',
    releases: ['0.5.0'],
    names: [
      'a prune refuses to delete what a commented-out file may declare',
      'lifting a Deny that has an effect needs consent',
    ],
    kind: 'conflict',
    reason:
      'Pipelines of 0.6.0 rely on these guards, which stop only a plan that deletes or grants access (decision 0191).',
  },
  {
    check: 'differential',
    releases: ['0.5.0'],
    names: ['a restore refuses schema ids that mean other schemas'],
    kind: 'corrected',
    reason: 'The restore reported success, and consumers then decoded its records with the wrong schema.',
  },
  {
    check: 'differential',
    releases: ['0.6.0'],
    names: ['a protected queue refuses to abandon unfinished jobs'],
    kind: 'conflict',
    reason: '0.6.0 resets or deletes its group, and so loses jobs that have never run. 0.7.0 refuses (decision 0193).',
  },
  {
    check: 'differential',
    releases: ['0.5.0'],
    names: [
      'a prune passes over a companion in use',
      "a group's dead-letter config goes without consent if no dead letter is lost",
    ],
    kind: 'conflict',
    reason: 'Only 0.5.0 refuses these plans. From 0.6.0 on they succeed, and failed jobs are kept as before.',
  },
  {
    check: 'upgrade notes',
    releases: ['0.6.0'],
    names: ['a new cluster in racks such as a, a, a, b, c survives any two nodes'],
    kind: 'conflict',
    reason: 'It survives any rack in 0.6.0, and any two nodes in 0.7.0. `chronik.survival.priority` chooses.',
  },
  {
    check: 'upgrade notes',
    releases: ['0.6.0'],
    names: ["another Kafka client's deletion of `chronik.deletion.protection` is refused"],
    kind: 'conflict',
    reason: 'It lifts the protection in 0.6.0, and does not in 0.7.0 (decision 0193).',
  },
  {
    check: 'tests',
    releases: ['0.7.0'],
    names: [54, 55, 57, 68, 151].map((line) => `jobs/protected-queue:${line}`),
    kind: 'corrected',
    reason: 'The deletion of `chronik.deletion.protection` reported a success that changed nothing (decision 0193).',
  },
  {
    check: 'tests',
    releases: ['0.7.0'],
    names: [363, 367, 370, 372, 396, 397, 408, 409, 419, 420].map((line) => `apply/apply:${line}`),
    kind: 'conflict',
    reason: "0.6.0 compares and applies an export's defaults and registry settings, which 0.7.0 skips (decision 0220).",
  },
  {
    check: 'differential',
    releases: ['0.5.0', '0.6.0'],
    names: ["an unset config shows its synonym's value"],
    kind: 'corrected',
    reason: 'A node with `log.retention.hours=24` reported seven days as its `log.retention.ms` (decision 0201).',
  },
  {
    check: 'tests',
    releases: ['0.6.0'],
    names: ['http/metrics:58'],
    kind: 'faulty-test',
    reason: 'It lists all label names, and a new metric has the label `status`.',
  },
  {
    check: 'tests',
    releases: ['0.7.0'],
    names: ['http/metrics:59'],
    kind: 'faulty-test',
    reason: 'It lists all label names, and a new metric has the label `by`.',
  },
  {
    check: 'tests',
    releases: ['0.5.0', '0.7.0'],
    names: ['storage/new-disk:73'],
    kind: 'wording',
    reason: 'The hint for a second lost disk names only its own part of the id. The whole id is still accepted.',
  },
  {
    check: 'tests',
    releases: ['0.6.0', '0.7.0'],
    names: ['jobs/unique-jobs:137', 'jobs/unique-jobs:146', 'jobs/unique-jobs:149', 'jobs/waiting-count:87'],
    kind: 'faulty-test',
    reason: "It lists all of a queue's warnings, and `add` with a string and options has a new one.",
  },
  {
    check: 'tests',
    releases: ['0.7.0'],
    names: [
      'cluster/controlled-shutdown:333',
      'cluster/controlled-shutdown:336 ends',
      'cluster/controlled-shutdown:351',
    ],
    kind: 'conflict',
    reason:
      'By default, a stopping node waits 15 s for silent peers in 0.7.0. In 0.6.0 it exits before Docker kills it, after 10 s.',
  },
]

export interface Verdict {
  /** The differences that no exception covers. Each one fails the run. */
  readonly unlisted: readonly string[]
  /** The listed differences that did not occur. Each one fails a full run. */
  readonly stale: readonly string[]
}

/** Compares the names of the differences that a check has found with the list. */
export function judgeDifferences(
  { check, release }: { readonly check: Check; readonly release: ReleasedVersion },
  found: readonly string[],
  exceptions: readonly Exception[] = EXCEPTIONS,
): Verdict {
  const listed = exceptions.filter((exception) => exception.check === check && exception.releases.includes(release))
  const expected = listed.filter(({ kind }) => kind !== 'faulty-test').flatMap(({ names }) => names)
  return {
    unlisted: found.filter((name) => !listed.some(({ names }) => names.includes(name))),
    stale: expected.filter((name) => !found.includes(name)),
  }
}
