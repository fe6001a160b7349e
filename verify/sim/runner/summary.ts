// The options and the result of a seed, and its summary, which is small enough to send between processes.

import type { Bug } from '../world/bug.ts'
import type { BuildCount } from '../cluster/builds.ts'
import type { Mode } from '../cluster/plan.ts'
import type { Problem } from '../world/problems.ts'

/** Each of these is a simulation of its own, in the folder of its name. */
export const OWN_MODES = ['operators', 'transactions', 'groups', 'membership', 'registry', 'link'] as const
export type OwnMode = (typeof OWN_MODES)[number]
export type SeedMode = Mode | OwnMode

/** How often each interesting thing happened. A zero shows that a run proves nothing about it. */
export type Coverage = Readonly<Record<string, number>>

export interface SeedOptions {
  readonly seed: number
  readonly mode: SeedMode
  /** Instead of the number that the seed draws. */
  readonly nodes?: number | undefined
  /** Instead of what it draws: whether nodes of the released build are among them. Beside a planted error only where it takes them. */
  readonly builds?: BuildCount | undefined
  /** An error planted between the node and its ports. */
  readonly bug?: Bug | undefined
  /** Indices of planned faults that are left out. */
  readonly without?: ReadonlySet<number>
  readonly log?: (line: string) => void
}

export interface SeedResult {
  readonly seed: number
  readonly problems: readonly Problem[]
  readonly traceHash: string
  readonly operations: number
  readonly acknowledged: number
  readonly faults: number
  /** What `--without` can leave out. */
  readonly planned: readonly { readonly index: number; readonly name: string; readonly atMs: number }[]
  /** What happened, line by line. */
  readonly story: readonly string[]
  readonly starts: number
  readonly virtualMs: number
  readonly coverage?: Coverage
}

export interface Summary {
  readonly seed: number
  readonly mode: SeedMode
  /** Where they were given, not drawn. */
  readonly nodes: number | undefined
  readonly builds: BuildCount | undefined
  readonly bug: string | undefined
  readonly problems: readonly Problem[]
  readonly traceHash: string
  readonly operations: number
  readonly acknowledged: number
  readonly faults: number
  readonly starts: number
  readonly virtualMs: number
  readonly coverage: Coverage
}

const PROBLEMS_MAX = 30
const TEXT_MAX = 2_000

export function summarize(result: SeedResult, options: SeedOptions): Summary {
  const { mode, nodes, builds, bug } = options
  const { seed, traceHash, operations, acknowledged, faults, starts, virtualMs } = result
  const { coverage = {} } = result
  const problems = result.problems
    .slice(0, PROBLEMS_MAX)
    .map((problem) => ({ ...problem, text: problem.text.slice(0, TEXT_MAX) }))
  const counts = { operations, acknowledged, faults, starts, virtualMs, coverage }
  return { seed, mode, nodes, builds, bug: bug?.name, problems, traceHash, ...counts }
}

/** What runs the seed again. */
export function commandFor({
  seed,
  mode,
  nodes,
  builds,
  bug,
}: Pick<Summary, 'seed' | 'mode' | 'nodes' | 'builds' | 'bug'>): string {
  const given = Object.entries({ nodes, builds, bug })
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => ` --${name} ${value}`)
  return `npm run sim -- --seed ${seed} --mode ${mode}${given.join('')}`
}
