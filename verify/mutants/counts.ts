// What is known about each mutant, the table of counts that README.md publishes, and what a release requires of both.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { markdownTable } from '../../harness/docs/markdown.ts'
import { linesChangedSince } from './changed-lines.ts'
import type { Mutant } from './find-mutants.ts'
import { type KillersByMutant, readKillers } from './killers.ts'
import { readMutants } from './read-mutants.ts'
import { type MutationTarget, TARGETS } from './targets.ts'

const STATES = ['killed', 'equivalent', 'survived', 'never tried'] as const
export type MutantState = (typeof STATES)[number]

export function stateOf(key: string, killers: KillersByMutant, { equivalent }: MutationTarget): MutantState {
  if (key in equivalent) return 'equivalent'
  const killer = killers.get(key)
  if (killer === undefined) return 'never tried'
  return killer.kind === 'nobody' ? 'survived' : 'killed'
}

interface Census {
  readonly name: string
  readonly mutants: readonly (Mutant & { readonly state: MutantState })[]
}

function readCensuses(): Promise<Census[]> {
  const censuses = Object.entries(TARGETS).map(async ([name, target]) => {
    const killers = readKillers(name)
    const mutants = await readMutants(target)
    return { name, mutants: mutants.map((mutant) => ({ ...mutant, state: stateOf(mutant.key, killers, target) })) }
  })
  return Promise.all(censuses)
}

function tableOf(censuses: readonly Census[]): string {
  const rows = censuses.map(({ name, mutants }) => {
    const counts = STATES.map((state) => mutants.filter((mutant) => mutant.state === state).length)
    return [`\`${name}\``, ...[mutants.length, ...counts].map(String)]
  })
  return markdownTable(['target', 'mutants', ...STATES], rows)
}

export const countsTable = async (): Promise<string> => tableOf(await readCensuses())

/** Names the untried mutants on lines that have changed since `released`, and published counts that are outdated. */
export async function notesOfMutants(released: string): Promise<string[]> {
  const censuses = await readCensuses()
  const changed = linesChangedSince(released)
  const problems = censuses.flatMap(({ name, mutants }) => {
    const untried = mutants.filter(({ state, path, line }) => state === 'never tried' && changed.has(`${path}:${line}`))
    const remedy = `npm run mutants -- --target ${name} --since ${released.slice(0, 8)} --new --write`
    return untried.length === 0 ? [] : [`${untried.length} mutants of changed lines were never tried. Run: ${remedy}`]
  })
  const isPublished = readFileSync(join(import.meta.dirname, 'README.md'), 'utf8').includes(tableOf(censuses))
  const outdated = 'The counts in verify/mutants/README.md are outdated. Take them from: npm run mutants -- --counts'
  return isPublished ? problems : [...problems, outdated]
}
