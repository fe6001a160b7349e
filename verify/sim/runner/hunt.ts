// Plants each known error in turn and counts the seeds until something finds it.

import type { Bug } from '../world/bug.ts'
import { Pool } from './pool.ts'
import type { SeedMode } from './summary.ts'

export interface Hunted {
  readonly bug: string
  readonly what: string
  /** Seeds run until the first that found it; undefined: none did. */
  readonly seeds: number | undefined
  /** The names of what was found. */
  readonly by: readonly string[]
}

export interface HuntOptions {
  /** For the bugs that name no mode of their own; undefined: short. */
  readonly mode: SeedMode | undefined
  readonly nodes: number | undefined
  readonly from: number
  /** For each bug. */
  readonly seedsMax: number
  readonly jobs: number
}

/** Each bug until something finds it; says of each as it is done. */
export async function hunt(
  bugs: readonly Bug[],
  { mode, nodes, from, seedsMax, jobs }: HuntOptions,
): Promise<Hunted[]> {
  const pool = new Pool(jobs)
  const found = await Promise.all(
    bugs.map(({ name, what, nodes: needed, mode: own }) =>
      pool.slot(async (): Promise<Hunted> => {
        for (let seeds = 1; seeds <= seedsMax; seeds++) {
          const seed = from + seeds - 1
          const { problems } = await pool.run({
            seed,
            mode: own ?? mode ?? 'short',
            nodes: nodes ?? needed,
            builds: undefined,
            bug: name,
          })
          const by = new Set(problems.map((problem) => problem.name))
          // The simulator also crashes if a planted bug names a method that is gone. No invariant has found anything then.
          by.delete('broken')
          if (by.size > 0) return said({ bug: name, what, seeds, by: [...by] })
        }
        return said({ bug: name, what, seeds: undefined, by: [] })
      }),
    ),
  )
  pool.close()
  return found
}

function said(hunted: Hunted): Hunted {
  const { bug, what, seeds, by } = hunted
  const result = seeds === undefined ? 'NOT FOUND' : `seeds ${seeds}: ${by.join(', ')}`
  process.stdout.write(`${bug.padEnd(28)} ${result}\n${' '.repeat(29)}(${what})\n`)
  return hunted
}
