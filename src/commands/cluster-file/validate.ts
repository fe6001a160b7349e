// Checks cluster files without connecting to a cluster.

import { declaredAclProblems } from './plan-acls.ts'
import { schemaSyntaxProblem } from './plan-schemas.ts'
import { type ClusterFileSource, readClusterFiles } from './read-files.ts'
import { throwIfSpecProblems } from './spec.ts'

/**
 * Reads no passwords, and parses only the schemas that have no references. Throws a usage error that lists the
 * problems. With `isStrict`, the names and ranges of configs are checked against those of this version.
 */
export async function validateClusterFiles(source: ClusterFileSource, paths: readonly string[]): Promise<void> {
  const spec = await readClusterFiles(source, paths, { isStrict: true, passwords: 'unread' })
  const problems = [...spec.acls.values()].flatMap(declaredAclProblems)
  for (const [subject, { versions }] of spec.schemas) {
    for (const { at, type, text } of versions.filter(({ references }) => references.length === 0)) {
      const problem = await schemaSyntaxProblem({ type, text, references: [] })
      if (problem !== undefined) problems.push(`${at}: ${subject}: ${problem}`)
    }
  }
  throwIfSpecProblems(problems)
}
