// Writes the tables of scenarios, variants and violations into pages that are otherwise written by hand, as part of `npm run docs`.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../harness/paths.ts'
import { anomalyMeanings } from '#commands/chaos/report/anomaly-meanings.ts'
import { scenarios } from './cluster/scenarios.ts'
import { cutVariants } from './model/cut/variants.ts'
import { idleVariants } from './model/idle/variants.ts'
import { membershipVariants } from './model/membership/variants.ts'
import { variants } from './model/replication/variants.ts'
import { rollbackVariants } from './model/rollback/variants.ts'
import { transactionVariants } from './model/transactions/variants.ts'
import { LISTED_DIFFERENCES, type ListedDifference } from './parity/answers/listed.ts'
import { INVARIANTS } from './parity/faults/invariants.ts'
import { readersTable } from './sim/features/readers/manual-table.ts'
import { problemMeanings } from './sim/world/problems.ts'
import { markdownTable, withTables } from '../harness/docs/markdown.ts'

const meanings = (of: Readonly<Record<string, string>>): string =>
  markdownTable(
    ['name', 'what it means'],
    Object.entries(of).map(([name, text]) => [`\`${name}\``, text]),
  )

const brokenRules = (variants: readonly (readonly [name: string, breaks: string])[]): string =>
  markdownTable(
    ['variant', 'what is done instead of the rule'],
    variants.map(([name, breaks]) => [`\`${name}\``, breaks]),
  )

const violations = (rows: readonly Readonly<Record<'name' | 'breaks' | 'violates', string>>[]): string =>
  markdownTable(
    ['variant', 'what is done instead of the rule', 'violates'],
    rows.map(({ name, breaks, violates }) => [`\`${name}\``, breaks, `\`${violates}\``]),
  )

const differences = (rows: readonly ListedDifference[]): string =>
  markdownTable(
    ['API', 'in Chronik', 'why'],
    rows.map(({ apis, what, why }) => [apis.join(', '), what, why]),
  )

const tables: Readonly<Record<string, () => string>> = {
  anomalies: () => meanings(anomalyMeanings),
  cut: () => brokenRules(Object.entries(cutVariants)),
  differences: () => differences(LISTED_DIFFERENCES.filter(({ isNotable }) => isNotable)),
  idle: () => brokenRules(Object.entries(idleVariants)),
  invariants: () => meanings(INVARIANTS),
  membership: () => violations(membershipVariants),
  minor: () => differences(LISTED_DIFFERENCES.filter(({ isNotable }) => !isNotable)),
  problems: () => meanings(problemMeanings),
  readers: readersTable,
  rollback: () => violations(rollbackVariants),
  scenarios: () =>
    markdownTable(
      ['scenario', 'what is done', 'what must hold'],
      scenarios.map(({ name, what, holds }) => [`\`${name}\``, what, holds]),
    ),
  transactions: () => brokenRules(transactionVariants.map(({ name, breaks }) => [name, breaks])),
  variants: () =>
    markdownTable(
      ['variant', 'law', 'what is done instead of the rule'],
      variants.map(({ name, law, breaks }) => [`\`${name}\``, law, breaks]),
    ),
}

export const PAGES = [
  'docs/reference/kafka-differences.md',
  'docs/reference/readers.md',
  'src/commands/chaos/README.md',
  'verify/cluster/README.md',
  'verify/model/README.md',
  'verify/parity/README.md',
  'verify/sim/findings.md',
].map((page) => join(ROOT, page))

/** Returns the page with its tables regenerated from the code. */
export const regenerateDocTables = (page: string): string => withTables(page, tables)

if (import.meta.main) for (const path of PAGES) writeFileSync(path, regenerateDocTables(readFileSync(path, 'utf8')))
