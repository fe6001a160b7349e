import assert from 'node:assert/strict'
import { test } from 'node:test'
import { randomIntBelow, pick, mulberry32 } from '#foundation/protocol/testing/random.ts'
import { type AclBinding, type AclBindingFilter, ACL_FILTER_ANY, PatternType, Permission } from './acl-binding.ts'
import { AclIndex, MATCH_ALL_ACL_FILTER } from './acl-index.ts'
import { AclDecision } from './operation-sets.ts'
import { PrefixTable } from './prefix-table.ts'
import { AclOperation, AclResource } from './acl-operations.ts'
import { randomAclScenario } from '../testing/decision-cases.ts'

const reads: AclBinding = {
  resourceType: AclResource.topic,
  resourceName: 'orders',
  patternType: PatternType.literal,
  principal: 'User:alice',
  host: '*',
  operation: AclOperation.read,
  permission: Permission.allow,
}
const text = (rules: Iterable<AclBinding>): string[] =>
  Array.from(rules, (rule) => JSON.stringify(Object.entries(rule).toSorted())).toSorted()

test('ACLs are added and removed idempotently, and leave nothing behind', () => {
  const { rules } = randomAclScenario(4)
  let all = AclIndex.EMPTY
  for (const rule of [...rules, ...rules]) all = all.with(rule)
  const once = new Set(text(rules))
  assert.ok(once.size > 20)
  assert.equal(all.size, once.size)
  assert.deepEqual(text(all), [...once].toSorted())
  const before = all
  for (const rule of [...rules, ...rules]) {
    all = all.without(rule)
    assert.equal(all.has(rule), false)
  }
  assert.deepEqual([all.size, [...all]], [0, []])
  assert.equal(all.decide({ principal: 'User:a', host: 'h' }, 3, 2, 'a'), AclDecision.none)
  assert.equal(before.size, once.size)
})

test('a filter matches on each of its fields, and on the patterns that apply to a name', () => {
  const rules = [
    reads,
    { ...reads, resourceName: 'ord', patternType: PatternType.prefixed },
    { ...reads, resourceName: '*', permission: Permission.deny },
    { ...reads, resourceName: 'ord' },
    { ...reads, resourceType: AclResource.group, principal: 'User:bob', host: '10.0.0.1' },
  ]
  const all = rules.reduce((sum, rule) => sum.with(rule), AclIndex.EMPTY)
  const found = (filter: Partial<AclBindingFilter>): number[] =>
    text(all.matching({ ...MATCH_ALL_ACL_FILTER, ...filter }))
      .map((one) => rules.findIndex((rule) => text([rule])[0] === one))
      .toSorted()
  const orders = { resourceType: AclResource.topic, resourceName: 'orders' }
  assert.deepEqual(found({}), [0, 1, 2, 3, 4])
  assert.deepEqual(found({ ...orders, patternType: ACL_FILTER_ANY }), [0])
  assert.deepEqual(found({ ...orders, patternType: PatternType.match }), [0, 1, 2])
  assert.deepEqual(found({ resourceName: 'ord', patternType: PatternType.literal }), [3])
  assert.deepEqual(found({ patternType: PatternType.prefixed }), [1])
  assert.deepEqual(found({ principal: 'User:bob' }), [4])
  assert.deepEqual(found({ host: '*', permission: Permission.deny }), [2])
  assert.deepEqual(found({ operation: AclOperation.write }), [])
})

test('a wildcard ACL also applies to names that begin with an asterisk', () => {
  const all = AclIndex.EMPTY.with({ ...reads, resourceName: '*', permission: Permission.deny })
  const requester = { principal: 'User:alice', host: 'h' }
  assert.equal(all.decide(requester, AclOperation.read, AclResource.topic, '*x'), AclDecision.denied)
})

test('the prefixes of a name are found among many', () => {
  const random = mulberry32(3)
  const name = (): string =>
    Array.from({ length: 1 + randomIntBelow(random, 8) }, () => pick(random, ['a', 'b', 'ä'])).join('')
  const prefixes = new Set<string>()
  let table = PrefixTable.empty<string>()
  for (let i = 0; i < 2_000; i++) {
    const one = name()
    if (random() < 0.3) {
      prefixes.delete(one)
      table = table.without(one)
    } else {
      prefixes.add(one)
      table = table.with(one, one)
    }
    const asked = name()
    const found: string[] = []
    table.forEachPrefixOf(asked, (prefix) => found.push(prefix))
    const wanted = [...prefixes].filter((prefix) => asked.startsWith(prefix))
    assert.deepEqual(
      found,
      wanted.toSorted((a, b) => b.length - a.length),
    )
    assert.equal(table.get(asked), prefixes.has(asked) ? asked : undefined)
  }
})
