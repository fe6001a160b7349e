// The tidy rule that keeps the trusted core closed. The core is the code on which "no acknowledged record is lost"
// rests, and the tables in the architecture page are its only list.

import { isSource, isTest } from './file-kinds.ts'
import { importedPath, importsOf } from '../harness/sources/imports.ts'
import { ARCHITECTURE, architectureSection } from './tidy-design-docs.ts'
import type { Problem, Rule } from './tidy.ts'

/** Returns the listed files, and the listed folders with a trailing slash. */
function listedPaths(section: string): string[] {
  return [...section.matchAll(/^\| `([\w/-]+)` \|([^|]+)\|/gm)].flatMap(([, folder, names = '']) =>
    [...names.matchAll(/`([^`]+)`/g)].map(([, name = '']) => `src/${folder}/${name}${name.endsWith('/') ? '' : '.ts'}`),
  )
}

const isProduct = (path: string): boolean => isSource(path) && !isTest(path) && !/\/(testing|contract)\//.test(path)
const problem = (path: string, line: number, detail: string): Problem => ({ rule: 'trusted-core', path, line, detail })

export const trustedCoreRule: Rule = {
  name: 'trusted-core',
  why: `the trusted core runs no code that ${ARCHITECTURE} does not list`,
  check: (files) => {
    const section = architectureSection(files, 'The trusted core')
    const listed = listedPaths(section)
    if (listed.length === 0) return [problem(ARCHITECTURE, 0, 'lists no trusted core')]
    const isCore = (path: string): boolean => isProduct(path) && listed.some((entry) => path.startsWith(entry))
    const core = files.filter(({ path }) => isCore(path))
    const missing = listed.filter((entry) => !core.some(({ path }) => path.startsWith(entry)))
    const escapes = core.flatMap(({ path, text }) =>
      importsOf(text)
        .filter(({ specifier, typeOnly }) => !typeOnly && !specifier.startsWith('node:'))
        .filter(({ specifier }) => !(specifier.startsWith('@') && section.includes(`\`${specifier}\``)))
        .filter(({ specifier }) => !isCore(importedPath(path, specifier) ?? specifier))
        .map(({ specifier, line }) => problem(path, line, `${specifier} is outside the trusted core`)),
    )
    return [...missing.map((entry) => problem(ARCHITECTURE, 0, `${entry} does not exist`)), ...escapes]
  },
}
