// Gives names to the differences that are known: the accepted ones, and the breaks that 0.6.0 and 0.7.0 were released with.

import type { ReleasedVersion } from '../../../harness/released/releases.ts'
import { judgeDifferences } from '../exceptions.ts'
import type { Difference } from './comparison.ts'

interface Pattern {
  readonly subject: RegExp
  readonly symptom: { test(symptom: string, subject: string): boolean }
}

/** A config that came with an export's defaults. It must not shorten the retention of staging's own topic. */
function isExportedDefault(symptom: string): boolean {
  const pattern = /^(cluster|topic \S+): (\S+) is "(-?\d+) \((dynamic|topic)\)", not "(-?\d+) \((?:default|static)\)"$/
  const [, owner, name = '', value = '', source, former = ''] = pattern.exec(symptom) ?? []
  if (owner === undefined) return false
  if (!name.includes('retention.')) return source === 'dynamic'
  const limitOf = (text: string): number => (text === '-1' ? Infinity : Number(text))
  return owner !== 'topic trial' || !name.startsWith('retention.') || limitOf(value) >= limitOf(former)
}

/** The export's defaults shorten only its own topics, which a file without defaults has created. `trial` is staging's. */
const SHORTENS_EARLIER_COPIES =
  /^exits with 2: [^]*consent:(\n +topic (?!trial:)\S+: \S+ \S+ -> \S+ \(default\) .*)+\nTo consent, add --allow shorter-retention$/

/** The consents that only 0.6.0 asks for on a doubt, each with the sign that it was one (decision 0191). */
const DOUBTS: Readonly<Record<string, RegExp>> = {
  'deny-removal': /\nnow: [^]*warning: pruning the Deny /,
  'superuser-deletion': /super\.users can't be read[^]*\nnow: /,
}

function isHarmlessPrune(symptom: string): boolean {
  const [, consents] = /^exits with 0, where the release exits with 2: [^]*add --allow (\S+)\nnow: /.exec(symptom) ?? []
  return consents?.split(',').every((consent) => DOUBTS[consent]?.test(symptom)) === true
}

/** The release has refused records that have no schema. If others in the same restore do, it may name only the topic of integers. */
function isMistakenSchemaId(symptom: string, subject: string): boolean {
  const [, refusal = ''] = /^exits with 0, where the release exits with 1: ([^]*)\nnow: /.exec(symptom) ?? []
  const topics = Array.from(refusal.matchAll(/topic (\S+): its records have schema id/g), ([, topic]) => topic)
  const hasSchemas = /topics with schemas(?!, but no valid)/.test(subject)
  return topics.length > 0 && (!hasSchemas || topics.every((topic) => topic === 'int64'))
}

/** An unset config that shows its synonym's value. No later command depends on it, so a script continues after it. */
export const SYNONYM_SYMPTOM =
  /^cluster: log\.(retention|roll)\.(ms|minutes|hours) is "-?\d+ \(default\)", not "\d+ \(default\)"$/

/** How 0.7.0 says that it has skipped settings of an export. */
export const KEPT_SETTINGS = /the cluster keeps its own |so it keeps its settings/

/** How a release says that a deletion protection has stopped its plan halfway. */
export const STOPPED_BY_PROTECTION = /plan was not completed[^]*POLICY_VIOLATION: .* -> .*chronik\.deletion\.protection/

/** A name here accepts nothing by itself. It must also be in `../exceptions.ts`, with its releases and its reason. */
const EXCEPTED_DIFFERENCES: Readonly<Record<string, Pattern>> = {
  "an unset config shows its synonym's value": { subject: /^the configs of /, symptom: SYNONYM_SYMPTOM },
  "an export carries the cluster's defaults": {
    subject: /^apply export\.yaml .*\[staging(?!.*the release's file)/,
    symptom: { test: isExportedDefault },
  },
  "a consent covers an export's defaults": {
    subject: /^apply export\.yaml .*--allow shorter-retention.*\[staging(?!.*the release's file)/,
    symptom: /^topic trial: retention\.\w+ is "\d+ \(dynamic\)", not "-?\d+ \((default|static)\)"$/,
  },
  "an export's defaults are drift, unless it is being copied": {
    subject: /^apply export\.yaml .*\[staging(?!.*the release's file)/,
    symptom: {
      test: (symptom) =>
        /^exits with 1: [^]*drift: |^exits with 2: [^]*(also shorten [^]*retention$|section cluster needs|of all brokers)/.test(
          symptom,
        ) || SHORTENS_EARLIER_COPIES.test(symptom),
    },
  },
  "a check refuses defaults that it can't read": {
    subject: /^apply export\.yaml --check .*\[production, as pipeline(?!.*the release's file)/,
    symptom: /^exits with 2: [^]*1 problem:\n.*section cluster needs the ACL describeConfigs.*$/,
  },
  "a caller who can't read an export's defaults skips them": {
    subject: /^apply export\.yaml (?!.*--check).*as pipeline/,
    symptom:
      /^exits with 0, where the release exits with 2: [^]*\nnow: [^]*keeps its own .*section cluster needs the ACL describeConfigs/,
  },
  'a prune passes over a companion in use': {
    subject: /^apply .*--prune topics/,
    symptom:
      /^exits with 0, where the release exits with [12]: [^]*\nnow: [^]*warning: \S+ is not pruned, because it has /,
  },
  "a group's dead-letter config goes without consent if no dead letter is lost": {
    subject: /^apply /,
    symptom:
      /^exits with 0, where the release exits with 2: [^]*consent:(\n +group \S+: .*errors\.deadletterqueue\..*)+\nTo consent/,
  },
  'a copy of an export to another cluster skips its defaults': {
    subject: /^apply export\.yaml (?!.*--check).*\[staging(?!.*the release's file)/,
    symptom:
      /^exits with 0, where the release exits with 2: [^]*\nnow: [^]*keeps its own .*--check reports that as drift/,
  },
  "an export's settings are compared and applied": {
    subject: /^apply export\.yaml .*the release keeps settings/,
    symptom: {
      test: (symptom) =>
        /^exits with [12]: |^(cluster|registry|topic \S+|subject .*): /.test(symptom) ||
        /^exits with 0, where [^]* is not \w+ compatible[^]*so it keeps its settings[^]*\nnow: /.test(symptom),
    },
  },
  'a protection does not stop a plan halfway': {
    subject: /^apply .*a protection stops the release halfway/,
    symptom: /^(?!hangs)/,
  },
  'a commented-out file does not stop a harmless prune': {
    subject: /^apply .*--prune/,
    symptom:
      /^exits with 0, where the release exits with 2: [^]*problems?:(\n.*except for comments; if that is intended.*)+\nnow: /,
  },
  'a harmless prune needs no consent': {
    subject: /^apply .*--prune (acls|users|schemas)/,
    symptom: { test: isHarmlessPrune },
  },
  'a restore does not take integers for schema ids': {
    subject: /^restore .*\[staging/,
    symptom: { test: isMistakenSchemaId },
  },
  "a declared dead-letter topic gets the broker's configs": {
    subject: /^apply /,
    symptom: /^topic dlq\.\S+: \S+ is "(delete|-1|8388608) \(topic\)", not "\S+ \((default|static)\)"$/,
  },
  'a prune keeps the companions of a topic that stays': {
    subject: /^apply .*--prune topics/,
    symptom: /^topic (dlq\.\S+|\S+-scheduled) is extra$/,
  },
  'a prune refuses to delete what a commented-out file may declare': {
    subject: /^apply .*--prune/,
    symptom: /^exits with 2: [^]*problems?:(\n.*except for comments, and .* would be pruned;.*)+$/,
  },
  'lifting a Deny that has an effect needs consent': {
    subject: /^apply .*--prune acls/,
    symptom: /^exits with 2: [^]*add --allow deny-removal$/,
  },
  'a protected queue refuses to abandon unfinished jobs': {
    subject: /^group (reset-offsets|delete) /,
    symptom: /^exits with 1: [^]*POLICY_VIOLATION: .*unfinished (or failed )?jobs/,
  },
  'a restore refuses schema ids that mean other schemas': {
    subject: /^restore .*\[staging.*topics with schemas/,
    symptom: /^exits with 1: [^]*have schema id/,
  },
}

/** What a comparison of a release with the next must find, and in which kind of case. The generators know nothing of it. */
export type Breaks = Readonly<Record<string, Pattern & { readonly kind: string }>>

export const BREAKS_OF_0_6: Breaks = {
  'a service without groups loses its access': {
    kind: 'access',
    subject: /^service with no groups claim \[finalized/,
    symptom: /^loses Fetch of (orders|team\.clicks)$/,
  },
  'an open cluster closes the companions of a queue': {
    kind: 'access',
    subject: /\[upgraded, open by default/,
    symptom: /^loses Fetch of dlq\./,
  },
  'an export does not apply to a cluster in use': {
    kind: 'files',
    subject: /^apply export\.yaml .*\[staging/,
    symptom: /^exits with 2: [^]*--allow shorter-retention$/,
  },
  'a prune refuses any commented-out file': {
    kind: 'files',
    subject: /^apply .*--prune/,
    symptom: /^exits with 2: [^]*except for comments;/,
  },
  'a prune takes an ordinary user for a superuser': {
    kind: 'files',
    subject: /^apply .*--prune users.*as pipeline/,
    symptom: /^exits with 2: [^]*superuser-deletion/,
  },
  'a script with a terminal stops at a question': {
    kind: 'commands',
    subject: /^topic alter .*unattended terminal/,
    symptom: /^hangs: [^]*\[y\/N\]/,
  },
  'a restore takes integers for schema ids': {
    kind: 'backups',
    subject: /^restore .*--topic int64/,
    symptom: /^exits with 1: [^]*have schema id/,
  },
}

export const BREAKS_OF_0_7: Breaks = {
  'a check overlooks a default that has drifted': {
    kind: 'files',
    subject: /^apply export\.yaml --check \[production/,
    symptom: /^exits with 0, where the release exits with 1: /,
  },
}

/** The name of an exception for this release. Those of other releases must hide nothing. */
export function exceptionOf(difference: Difference, release: ReleasedVersion): string | undefined {
  const { unlisted } = judgeDifferences({ check: 'differential', release }, Object.keys(EXCEPTED_DIFFERENCES))
  const listed = Object.entries(EXCEPTED_DIFFERENCES).filter(([name]) => !unlisted.includes(name))
  return nameOf(difference, Object.fromEntries(listed))
}

export function nameOf(
  { subject, symptom }: Difference,
  patterns: Readonly<Record<string, Pattern>>,
): string | undefined {
  return Object.entries(patterns).find(
    ([, known]) => known.subject.test(subject) && known.symptom.test(symptom, subject),
  )?.[0]
}
