// Reads and writes `killers-*.txt`, which records what killed each mutant so that the next run tries that first. An unindented line
// names a test file or another kind of failure, and the mutants that it kills are listed below it. Survivors are under "nothing yet".

import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** The test or failure that kills a mutant. */
export type MutantKiller =
  | { readonly kind: 'unit'; readonly file: string }
  | { readonly kind: 'fuzz'; readonly seed: number }
  | { readonly kind: 'hang' | 'crash' | 'nobody' }

/** The test or failure that killed each mutant, keyed by `Mutant.key`. */
export type KillersByMutant = ReadonlyMap<string, MutantKiller>

const INDENT = '  '
const FUZZ = /^fuzz, seed (\d+)$/
const OTHERS = { hang: 'the tests never end', crash: 'the tests can not even be run', nobody: 'nothing yet' } as const

const fileOf = (target: string): string => join(import.meta.dirname, `killers-${target}.txt`)

export const readKillers = (target: string): KillersByMutant => parseKillers(readFileSync(fileOf(target), 'utf8'))

/** Replaces the target's file atomically with the killers of `keys`, in that order. */
export function writeKillers(target: string, keys: Iterable<string>, killers: KillersByMutant): void {
  const staging = `${fileOf(target)}.${process.pid}`
  writeFileSync(staging, formatKillers(keys, killers))
  renameSync(staging, fileOf(target))
}

function parseKillers(text: string): KillersByMutant {
  const killers = new Map<string, MutantKiller>()
  let killer: MutantKiller | undefined
  for (const line of text.split('\n')) {
    if (!line.startsWith(INDENT)) killer = parseKiller(line)
    else if (killer !== undefined) killers.set(line.slice(INDENT.length), killer)
  }
  return killers
}

function parseKiller(text: string): MutantKiller | undefined {
  const seed = FUZZ.exec(text)?.[1]
  if (seed !== undefined) return { kind: 'fuzz', seed: Number(seed) }
  if (text === OTHERS.hang) return { kind: 'hang' }
  if (text === OTHERS.crash) return { kind: 'crash' }
  if (text === OTHERS.nobody) return { kind: 'nobody' }
  return text.endsWith('.test.ts') ? { kind: 'unit', file: text } : undefined
}

export function describeKiller(killer: MutantKiller): string {
  switch (killer.kind) {
    case 'unit':
      return killer.file
    case 'fuzz':
      return `fuzz, seed ${killer.seed}`
    default:
      return OTHERS[killer.kind]
  }
}

function formatKillers(mutantKeys: Iterable<string>, killers: KillersByMutant): string {
  const keysOf = new Map<string, string[]>()
  for (const key of mutantKeys) {
    const killer = killers.get(key)
    if (killer === undefined) continue
    const what = describeKiller(killer)
    const keys = keysOf.get(what) ?? []
    keysOf.set(what, keys)
    keys.push(key)
  }
  return [...keysOf.keys()]
    .toSorted()
    .flatMap((what) => [what, ...(keysOf.get(what) ?? []).map((key) => INDENT + key)])
    .map((line) => `${line}\n`)
    .join('')
}
