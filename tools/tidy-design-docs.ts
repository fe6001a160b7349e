// Tidy rules that check that the module diagram in ARCHITECTURE.md and the index of design decisions are up to date.

import { basename } from 'node:path/posix'
import { layers } from './layers.ts'
import type { Rule } from './tidy.ts'

const ARCHITECTURE = 'docs/ARCHITECTURE.md'
const INDEX = 'docs/decisions/README.md'

export const moduleMapRule: Rule = {
  name: 'module-map',
  why: 'the diagram and the table of the modules have the rows of tools/layers.ts',
  check: (files) => {
    const page = files.find(({ path }) => path === ARCHITECTURE)?.text ?? ''
    const section = page.split(/^## /m).find((text) => text.startsWith('Modules\n')) ?? ''
    // A block of the diagram is `name`, or `id["name: description"]`.
    const rowsOf = (pattern: RegExp): string[] =>
      [...section.matchAll(pattern)].map(([, row = '']) => row.replaceAll(/\w+\["([\w-]+)[^"]*"\]|[`,]/g, '$1'))
    const expected = layers.map((names) => names.join(' ')).join(' / ')
    const found = { diagram: rowsOf(/^ *block:\w+ (.*) end$/gm).toReversed(), table: rowsOf(/^\| (`[^|]*`) \|/gm) }
    return Object.entries(found)
      .filter(([, rows]) => rows.join(' / ') !== expected)
      .map(([what]) => ({ rule: 'module-map', path: ARCHITECTURE, line: 0, detail: `the ${what} needs ${expected}` }))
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
