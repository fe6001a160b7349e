// Which code a test file runs, from V8's block coverage. A test that never runs a mutant's code can't kill it, so it is left out.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Mutant } from './find-mutants.ts'

interface Range {
  readonly startOffset: number
  readonly endOffset: number
  readonly count: number
}

/** What one process or thread reports of one source file. */
export interface ScriptCoverage {
  readonly url: string
  readonly functions: readonly { readonly ranges: readonly Range[] }[]
}

/** What a test file does without any mutant. */
export interface TestProfile {
  readonly file: string
  readonly cpuMs: number
  readonly scripts: readonly ScriptCoverage[]
}

/** Test files that run in one process. */
export interface TestBatch {
  readonly files: readonly string[]
  readonly cpuLimitMs: number
}

/** Tests hang if they take this much longer than without the mutant. */
const SLOWDOWN_MAX = { factor: 4, addedMs: 5000 }
/** Each batch has files that take up to this many times as long as those of the batch before it. */
const BATCH_GROWTH = 3

/** Reads what a run with `NODE_V8_COVERAGE=folder` has written about these source files. */
export function readCoverage(folder: string, paths: readonly string[]): ScriptCoverage[] {
  const wanted = [...new Set(paths)]
  return readdirSync(folder)
    .flatMap((name) => (JSON.parse(readFileSync(join(folder, name), 'utf8')) as { result: ScriptCoverage[] }).result)
    .filter(({ url }) => wanted.some((path) => url.endsWith(`/${path}`)))
}

/** Ranges nest, and the innermost one holds the count. Stripping the types keeps every position. */
function hasRun({ functions }: ScriptCoverage, position: number): boolean {
  const sizeOf = ({ startOffset, endOffset }: Range): number => endOffset - startOffset
  const around = functions
    .flatMap(({ ranges }) => ranges)
    .filter(({ startOffset, endOffset }) => startOffset <= position && position < endOffset)
  const smallest = Math.min(...around.map(sizeOf))
  return around.some((range) => sizeOf(range) === smallest && range.count > 0)
}

/** The tests that run the mutant's code: first those that `isLikelyKiller` names, and then the others, from fast to slow. */
export function batchesFor(
  { path, position }: Pick<Mutant, 'path' | 'position'>,
  profiles: readonly TestProfile[],
  isLikelyKiller: (file: string) => boolean,
): TestBatch[] {
  const rankOf = ({ file, cpuMs }: TestProfile): number =>
    isLikelyKiller(file) ? -Infinity : Math.round(Math.log(cpuMs) / Math.log(BATCH_GROWTH))
  const reaching = profiles.filter(({ scripts }) =>
    scripts.some((script) => script.url.endsWith(`/${path}`) && hasRun(script, position)),
  )
  return [...Map.groupBy(reaching, rankOf)]
    .toSorted(([a], [b]) => a - b)
    .map(([, batch]) => ({
      files: batch.map(({ file }) => file),
      cpuLimitMs: SLOWDOWN_MAX.addedMs + SLOWDOWN_MAX.factor * batch.reduce((sum, { cpuMs }) => sum + cpuMs, 0),
    }))
}
