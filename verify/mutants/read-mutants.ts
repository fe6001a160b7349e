// All mutants of a target, read from its sources.

import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ROOT } from '../../harness/paths.ts'
import { findMutants, type Mutant } from './find-mutants.ts'
import { selectFiles } from './select-files.ts'
import type { MutationTarget } from './targets.ts'

export async function readMutants({ sources, rules }: MutationTarget, root = ROOT): Promise<Mutant[]> {
  const paths = selectFiles(root, sources).filter((path) => !path.endsWith('.test.ts'))
  const sourcesRead = paths.map(async (path) => findMutants(path, await readFile(join(root, path), 'utf8'), rules))
  const mutants = (await Promise.all(sourcesRead)).flat()
  const pathOf = new Map<string, string>()
  for (const { key, path } of mutants) {
    const other = pathOf.get(key)
    if (other !== undefined) throw new Error(`${other} and ${path} both have a mutant ${key}`)
    pathOf.set(key, path)
  }
  return mutants
}
