// Tables inside pages that are written by hand otherwise. Each stands between two comments, `<!-- table: NAME -->` and `<!-- end -->`, and
// comes from the code that knows it.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { anomalyMeanings } from '../src/chaos/report/anomaly-meanings.ts'
import { scenarios } from './cluster/scenarios.ts'
import { membershipVariants } from './model/membership/variants.ts'
import { variants } from './model/replication/variants.ts'
import { transactionVariants } from './model/transactions/variants.ts'
import { problemMeanings } from './sim/world/problems.ts'
import { markdownTable } from '../harness/docs/markdown.ts'

const meanings = (of: Readonly<Record<string, string>>): string =>
  markdownTable(
    ['name', 'what it means'],
    Object.entries(of).map(([name, text]) => [`\`${name}\``, text]),
  )

const tables: Readonly<Record<string, () => string>> = {
  anomalies: () => meanings(anomalyMeanings),
  membership: () =>
    markdownTable(
      ['variant', 'what is done instead of the rule', 'violates'],
      membershipVariants.map(({ name, breaks, violates }) => [`\`${name}\``, breaks, `\`${violates}\``]),
    ),
  problems: () => meanings(problemMeanings),
  scenarios: () =>
    markdownTable(
      ['scenario', 'what is done', 'what must hold'],
      scenarios.map(({ name, what, holds }) => [`\`${name}\``, what, holds]),
    ),
  transactions: () =>
    markdownTable(
      ['variant', 'what is done instead of the rule'],
      transactionVariants.map(({ name, breaks }) => [`\`${name}\``, breaks]),
    ),
  variants: () =>
    markdownTable(
      ['variant', 'law', 'what is done instead of the rule'],
      variants.map(({ name, law, breaks }) => [`\`${name}\``, law, breaks]),
    ),
}

const place = /(<!-- table: ([a-z]+) -->\n).*?(<!-- end -->)/gs

/** The page with its tables as the code has them. */
export function withTables(path: string): { readonly path: string; readonly text: string } {
  const page = readFileSync(join(import.meta.dirname, '..', path), 'utf8')
  const text = page.replaceAll(place, (_, begin: string, name: string, end: string) => {
    const table = tables[name]
    if (table === undefined) throw new Error(`${path} asks for a table "${name}", which nobody makes`)
    return `${begin}\n${table()}\n\n${end}`
  })
  return { path, text }
}
