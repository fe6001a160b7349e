import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CompanionTopics } from '#foundation/base/features/companion-topics.ts'
import { AclAuthorizer } from './acl-authorizer.ts'
import { ACL_OPERATIONS, PatternType, Permission } from './acl-binding.ts'
import { AclIndex } from './acl-index.ts'
import { AclOperation, AclResource } from './acl-operations.ts'
import { userPrincipal } from '../identity/principal.ts'

const TOPICS: Record<string, Record<string, string>> = {
  pay: { 'chronik.queue.enable': 'true' },
  'pay-scheduled': { 'chronik.schedule.target.topic': 'pay' },
  'dlq.pay': { 'errors.deadletterqueue.group.enable': 'true' },
  'dlq.pay-redriven': {},
  'pay-other': {},
  __chronik_schemas: {},
}
const NAMES = Object.keys(TOPICS)
const companions = new CompanionTopics({
  topics: new Map(NAMES.map((name) => [name, { configs: new Map(Object.entries(TOPICS[name]!)) }])),
})

/**
 * The topics that carl, of the group guests, is denied. An ACL is "PRINCIPAL allow|deny OPERATION NAME", and … ends a
 * prefix.
 */
function denied(
  lines: readonly string[],
  operation: AclOperation = AclOperation.read,
  allowsUnruled = false,
): string[] {
  const rules = lines.reduce((all, line) => {
    const [principal = '', permission, name, pattern = ''] = line.split(' ')
    return all.with({
      principal,
      host: '*',
      permission: Permission[permission as 'allow' | 'deny'],
      operation: ACL_OPERATIONS[name!]!,
      resourceType: AclResource.topic,
      resourceName: pattern.replace('…', ''),
      patternType: pattern.endsWith('…') ? PatternType.prefixed : PatternType.literal,
    })
  }, AclIndex.EMPTY)
  const authorizer = new AclAuthorizer({
    rules: () => rules,
    companions: () => companions,
    superusers: new Set(),
    allowsUnruled,
    onRefused: () => undefined,
  })
  const carl = { principal: userPrincipal('carl', ['guests']), clientHost: '10.0.0.1', listener: 'SSO' }
  return NAMES.filter((name) => !authorizer.allows(carl, operation, AclResource.topic, name))
}

const EVERYTHING = 'User:* allow all *'
const FAMILY = ['pay', 'pay-scheduled', 'dlq.pay', 'dlq.pay-redriven']

test('a Deny on a topic covers its companions, unless an Allow matches only the companion', () => {
  const base = [EVERYTHING, 'Group:guests deny all pay']
  assert.deepEqual(denied(base), FAMILY)
  assert.deepEqual(denied(base, AclOperation.delete), FAMILY)
  assert.deepEqual(denied([...base, 'User:carl allow read pa…', 'User:other allow read dlq.pay']), FAMILY)
  assert.deepEqual(denied([...base, 'User:carl allow write dlq.pay']), FAMILY)
  assert.deepEqual(denied([...base, 'User:carl allow read dlq.pay']), ['pay', 'pay-scheduled', 'dlq.pay-redriven'])
  assert.deepEqual(denied([...base, 'User:* allow read dlq.…', 'Group:guests allow all pay-…']), ['pay'])
  assert.deepEqual(denied([...base, 'User:carl allow read dlq.pay', 'User:* deny read dlq.…']), FAMILY)
})

test('only a principal who may not read the topic loses anything, and only the denied operations', () => {
  assert.deepEqual(denied([EVERYTHING, 'User:carl deny write pay'], AclOperation.write), ['pay'])
  assert.deepEqual(denied([EVERYTHING, 'User:carl deny read pay'], AclOperation.write), [])
  assert.deepEqual(denied(['User:carl allow read dlq.…']), ['pay', 'pay-scheduled', 'pay-other', '__chronik_schemas'])
})

test('where topics without ACLs are open, the first ACL of a topic or subject also closes its copies', () => {
  const open = (...lines: string[]) => denied(lines, AclOperation.read, true)
  assert.deepEqual(open('User:hr allow read pay'), FAMILY)
  assert.deepEqual(open('User:carl allow read pay'), [])
  assert.deepEqual(open('User:hr allow read /subjects/pay-value'), ['__chronik_schemas'])
})

test("a Deny on any subject covers the registry's topic", () => {
  for (const subject of ['/subjects/pay-value', '/subjects/pay…', '/sub…']) {
    const base = [EVERYTHING, `Group:guests deny read ${subject}`]
    assert.deepEqual(denied(base), ['__chronik_schemas'])
    assert.deepEqual(denied([...base, 'User:carl allow read __chronik_schemas']), [])
  }
  assert.deepEqual(denied([EVERYTHING, 'User:other deny all /subjects/…', 'User:carl deny write /subjects/…']), [])
})
