// Loads the format tables of `formats/` twice: against the current sources, and against those of the last release.

import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { releasedSources } from '../../harness/released/checkout.ts'
import * as today from './formats/all.ts'

export type FormatTables = typeof today

export interface FormatTablePair {
  readonly today: FormatTables
  readonly released: FormatTables
}

/** Maps an export's current name to its name in the last release. Empty this at each release. */
const FORMER_NAMES: Readonly<Record<string, string>> = {}

const SOURCE_IMPORT = /^import (type )?\{([^}]*)\} from '#[\w-]+\/([^']+)'$/gm

/** Loads the format tables for both builds. For the released build, it copies the tables and rewrites their imports. */
export async function loadFormatTablePair(): Promise<FormatTablePair> {
  const beside = path.dirname(releasedSources())
  const copy = mkdtempSync(path.join(beside, 'formats-'))
  try {
    const tables = path.join(copy, 'released', 'formats')
    cpSync(path.join(import.meta.dirname, 'formats'), tables, { recursive: true })
    const modules = modulesByExport(releasedSources())
    for (const name of readdirSync(tables)) {
      const file = path.join(tables, name)
      writeFileSync(file, withReleasedImports(readFileSync(file, 'utf8'), modules))
    }
    const loaded: unknown = await import(pathToFileURL(path.join(tables, 'all.ts')).href)
    return { today, released: loaded as FormatTables }
  } finally {
    rmSync(copy, { recursive: true })
  }
}

/** The modules that export each name, relative to `sources`. */
function modulesByExport(sources: string): Map<string, string[]> {
  const modules = new Map<string, string[]>()
  for (const file of readdirSync(sources, { recursive: true, encoding: 'utf8' })) {
    if (!file.endsWith('.ts')) continue
    const text = readFileSync(path.join(sources, file), 'utf8')
    for (const [, name = ''] of text.matchAll(/^export (?:async |abstract )*(?:class|const|function\*?) (\w+)/gm)) {
      modules.set(name, [...(modules.get(name) ?? []), file])
    }
  }
  return modules
}

/**
 * Rewrites a table's imports to the released build's modules. Imports are matched by exported name, so moving a module needs no
 * change here.
 */
function withReleasedImports(table: string, modules: ReadonlyMap<string, readonly string[]>): string {
  return table.replace(SOURCE_IMPORT, (_, typeOnly: string | undefined, names: string, from: string) => {
    const specifiers = typeOnly ? [] : names.split(',').map((specifier) => specifier.trim())
    const imports = specifiers
      .filter((specifier) => specifier !== '' && !specifier.startsWith('type '))
      .map((specifier) => {
        const [name = '', local = name] = specifier.split(' as ')
        const exported = modules.has(name) ? name : (FORMER_NAMES[name] ?? name)
        const all = modules.get(exported) ?? []
        const namesakes = all.length > 1 ? all.filter((module) => path.basename(module) === path.basename(from)) : all
        const [file, other] = all.includes(from) ? [from] : namesakes
        if (file === undefined || other !== undefined) {
          throw new Error(`the released build has ${all.length} exports named ${name}: see FORMER_NAMES`)
        }
        return `import { ${exported} as ${local} } from '../../../src/${file}'`
      })
    return imports.join('\n')
  })
}
