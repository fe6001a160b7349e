// Decides whether a commit's changelog and report describe its own sources, so that it may be tagged (verify/releasing.md). It needs no
// network. Each problem is a message that says what to do.

import type { Checkout } from './checkout.ts'
import type { ReportFile } from './report-file.ts'
import type { Plan, Step } from './report.ts'

const LISTED_STEPS_MAX = 5

/** The commit that the version's section of the changelog names. */
export function frozenCommitOf(changelog: string, version: string): string | undefined {
  const sections = [...changelog.matchAll(/^## (.*)\s+Commit ([\da-f]{8,40})\./gm)]
  return sections.find(([, heading]) => heading === version)?.[2]
}

export function problemsOfChangelog(changelog: string, version: string, checkout: Checkout): string[] {
  const heading = /^## (.*)/m.exec(changelog)?.[1] ?? ''
  if (heading !== version) return [`The changelog's first section is "${heading}". Make it "${version}".`]
  const commit = frozenCommitOf(changelog, version)
  if (commit === undefined)
    return [`The changelog of ${version} must begin with "Commit ID.", naming the frozen commit.`]
  if (checkout.hasSourcesOf(commit)) return []
  return [`The changelog of ${version} names commit ${commit}, which has other sources. Add what has changed since.`]
}

export function problemsOfReport(report: ReportFile, plan: Plan): string[] {
  const missing = plan.release.filter((step) => report.passOf(step) === undefined)
  const failed = otherChoicesOf(plan).filter((step) => report.lastRunOf(step)?.result === 'failed')
  return [
    ...listOf(
      `These commands have no pass on their current inputs. Run: ${remedy('--release')}`,
      missing,
      LISTED_STEPS_MAX,
    ),
    ...listOf(`The last run of these commands failed. Fix the cause, and run: ${remedy('--rotation')}`, failed),
  ]
}

/** What the publisher should know, but what does not prevent the release. */
export function notesOfReport(report: ReportFile, plan: Plan): string[] {
  const stale = otherChoicesOf(plan).filter(
    (step) => report.passSinceReleaseOf(step) === undefined && report.lastRunOf(step)?.result !== 'failed',
  )
  const passes = plan.release.flatMap((step) => report.passOf(step) ?? [])
  const minutes = Math.round(passes.reduce((sum, { seconds }) => sum + seconds, 0) / 60)
  return [
    ...listOf(
      'These choices are stale: they have not passed since the last release. That does not prevent this one.',
      stale,
    ),
    `${passes.length} of the ${plan.release.length} required commands have passed, in ${minutes} min.`,
  ]
}

function otherChoicesOf({ release, rotation }: Plan): Step[] {
  return rotation.filter(
    (step) => !release.some(({ suite, command }) => suite === step.suite && command === step.command),
  )
}

const remedy = (tier: string): string => `npm run verify -- ${tier} --report verify/report.md`

function listOf(heading: string, steps: readonly Step[], countMax = Infinity): string[] {
  if (steps.length === 0) return []
  const listed = steps.slice(0, countMax).map(({ suite, command }) => `    ${suite}: ${command}`)
  const more = steps.length > listed.length ? [`    and ${steps.length - listed.length} more`] : []
  return [[heading, ...listed, ...more].join('\n')]
}
