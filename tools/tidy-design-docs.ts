// Tidy rules that check that the table of modules in ARCHITECTURE.md and the index of design decisions are up to date.

import { basename } from 'node:path/posix'
import { moduleNames } from './layers.ts'
import type { SourceFile } from '../harness/sources/imports.ts'
import type { Rule } from './tidy.ts'

export const ARCHITECTURE = 'docs/ARCHITECTURE.md'
const INDEX = 'docs/decisions/README.md'

export function architectureSection(files: readonly SourceFile[], heading: string): string {
  const page = files.find(({ path }) => path === ARCHITECTURE)?.text ?? ''
  return page.split(/^## /m).find((text) => text.startsWith(`${heading}\n`)) ?? ''
}

export const moduleMapRule: Rule = {
  name: 'module-map',
  why: 'the architecture page lists the modules of tools/layers.ts, in their order',
  check: (files) => {
    const section = architectureSection(files, 'Modules')
    const listed = [...section.matchAll(/^\| `([\w/-]+)` \|/gm)].map(([, name]) => name)
    const expected = moduleNames.join(' ')
    if (listed.join(' ') === expected) return []
    return [{ rule: 'module-map', path: ARCHITECTURE, line: 0, detail: `the table must have ${expected}` }]
  },
}

export const decisionIndexRule: Rule = {
  name: 'decision-index',
  why: 'the index lists every decision with its title',
  check: (files) => {
    const index = files.find(({ path }) => path === INDEX)?.text ?? ''
    return files
      .filter(({ path }) => /^docs\/decisions\/\d{4}-.*\.md$/.test(path))
      .flatMap(({ path, text }) => {
        const name = basename(path)
        const title = /^# (?:\d{4}: )?(.*)/.exec(text)?.[1] ?? ''
        const row = `| [${name.slice(0, 4)}](${name}) | ${title} |`
        return index.includes(row) ? [] : [{ rule: 'decision-index', path, line: 1, detail: `${INDEX} needs ${row}` }]
      })
  },
}
