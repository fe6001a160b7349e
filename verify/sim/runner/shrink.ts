// Shrinks a failing seed by removing, one by one, the faults that its failure does not need.

import { runSeed } from './run.ts'
import { formatRerunCommand, type SeedOptions } from './summary.ts'

/** Resolves to an exit code: 1 when the seed fails, 0 when there is nothing to shrink. */
export async function shrink(options: SeedOptions, say: (line: string) => void): Promise<number> {
  const first = await runSeed(options)
  const names = new Set(first.problems.map(({ name }) => name))
  if (names.size === 0) {
    say(`seed ${options.seed} finds nothing`)
    return 0
  }
  const without = new Set(options.without)
  for (const fault of first.planned.toReversed()) {
    const fewer = new Set([...without, fault.index])
    const { problems } = await runSeed({ ...options, without: fewer })
    if (!problems.some(({ name }) => names.has(name))) continue
    without.add(fault.index)
    say(`fails without ${fault.name} at ${fault.atMs} ms`)
  }
  const left = first.planned.filter(({ index }) => !without.has(index))
  for (const { name, atMs } of left) say(`needs ${name} at ${atMs} ms`)
  const list = [...without].toSorted((a, b) => a - b).join()
  say(`${formatRerunCommand({ ...options, bug: options.bug?.name })} --without ${list}`)
  return 1
}
