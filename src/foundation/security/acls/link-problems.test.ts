// Checks that cluster link problem reports do not reveal resource names that the principal lacks Describe permission
// for.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LINK_PROBLEM_KINDS } from '#foundation/base/features/link-report.ts'
import { visibleLinkProblems } from './link-problems.ts'
import { AclResource } from './acl-operations.ts'

test('names are filtered by their own ACLs, and the rest needs an ACL on the cluster', () => {
  const problems = LINK_PROBLEM_KINDS.flatMap((kind) => [
    { kind, severity: 'error', message: '', names: ['open', 'secret'], count: 2 },
    { kind, severity: 'error', message: '', names: [], count: 0 },
  ])
  const visible = visibleLinkProblems(
    problems,
    (_operation, resource, name) => resource !== AclResource.cluster && name.endsWith('open'),
  )
  assert.deepEqual(
    visible.map(({ kind, names, count }) => `${kind} ${names.join()} ${count}`),
    ['topic open 1', 'config open 1', 'group open 1', 'schema open 1'],
  )
  assert.deepEqual(
    visibleLinkProblems(problems, () => true),
    problems,
  )
})
