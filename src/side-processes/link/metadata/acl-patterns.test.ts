import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type AclBinding, PatternType } from '#foundation/security/acls/acl-binding.ts'
import { AclResource } from '#foundation/security/acls/acl-operations.ts'
import { aclContains, aclsOverlap } from './acl-patterns.ts'

const PATTERNS = ['*', 'a', 'ab', 'b', 'a*', 'ab*', 'b*']
/** Enough names to tell all patterns apart. */
const NAMES = ['a', 'ab', 'abc', 'ac', 'b', 'bc', 'c']

function aclOn(pattern: string, resourceType: number = AclResource.topic): AclBinding {
  const isPrefix = pattern.length > 1 && pattern.endsWith('*')
  const patternType = isPrefix ? PatternType.prefixed : PatternType.literal
  return { resourceType, patternType, resourceName: isPrefix ? pattern.slice(0, -1) : pattern } as AclBinding
}

const namesOf = (pattern: string): string[] =>
  NAMES.filter((name) => (pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern))

test('two patterns overlap or contain each other as the sets of their topics do', () => {
  for (const a of PATTERNS) {
    for (const b of PATTERNS) {
      const shared = namesOf(b).filter((name) => namesOf(a).includes(name)).length
      assert.equal(aclsOverlap(aclOn(a), aclOn(b)), shared > 0, `${a} overlaps ${b}`)
      assert.equal(aclContains(aclOn(a), aclOn(b)), shared === namesOf(b).length, `${a} contains ${b}`)
    }
  }
})

test('ACLs on different resource types are unrelated', () => {
  const [topics, groups] = [aclOn('*'), aclOn('*', AclResource.group)]
  assert.deepEqual([aclsOverlap(topics, groups), aclContains(topics, groups)], [false, false])
})
