// The options and the result of a seed, and its summary, which is small enough to send between processes.

import type { BuildMix } from '../cluster/builds.ts'
import type { ProfileName } from '../profiles.ts'
import type { Bug } from '../world/bug.ts'
import type { Problem } from '../world/problems.ts'
import type { OmittableFault } from '../world/world.ts'

/** How often each counted event occurred. A zero means that the run never exercised that case. */
export type Coverage = Readonly<Record<string, number>>

/** The command-line options that identify one simulation run. */
export interface SeedTask {
  readonly seed: number
  readonly mode: ProfileName
  /** Overrides the profile's features. */
  readonly features?: readonly string[] | undefined
  /** Overrides the cluster size that the seed draws. */
  readonly nodes?: number | undefined
  /** Overrides the builds that the seed draws. A planted bug chooses its own. */
  readonly builds?: BuildMix | undefined
  readonly bug?: string | undefined
  /** Draws the plan that `bug` needs, but does not plant the bug. */
  readonly fixed?: boolean | undefined
  /** Ends the run at the first problem that matches this finding, because a search for a planted bug needs no more. */
  readonly endsAt?: RegExp | undefined
}

export interface SeedOptions extends Omit<SeedTask, 'bug'> {
  readonly bug?: Bug | undefined
  /** The indexes of planned faults that are left out. */
  readonly without?: ReadonlySet<number>
  readonly log?: (line: string) => void
}

export interface Summary {
  readonly problems: readonly Problem[]
  readonly traceHash: string
  readonly operations: number
  readonly acknowledged: number
  readonly faults: number
  readonly starts: number
  readonly virtualMs: number
  readonly coverage: Coverage
}

export interface SeedResult extends Summary {
  /** The planned faults, which `--without` can omit. */
  readonly planned: readonly OmittableFault[]
  /** A chronological log of the run's events. */
  readonly story: readonly string[]
}

const TEXT_MAX = 2_000

/** Whether the problem's `name: where: text` matches the pattern. */
export function matchesFinding({ name, where, text }: Problem, pattern: RegExp): boolean {
  return pattern.test(`${name}: ${where}: ${text.slice(0, TEXT_MAX)}`)
}

export function summarize({ planned: _planned, story: _story, problems, ...counts }: SeedResult): Summary {
  return { ...counts, problems: problems.map((problem) => ({ ...problem, text: problem.text.slice(0, TEXT_MAX) })) }
}

/** The command that runs the seed again. */
export function formatRerunCommand({ seed, mode, features, nodes, builds, bug, fixed }: SeedTask): string {
  const given = Object.entries({ features: features?.join(), nodes, builds, bug })
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => ` --${name} ${value}`)
  return `npm run sim -- --seed ${seed} --mode ${mode}${given.join('')}${fixed === true ? ' --fixed' : ''}`
}
