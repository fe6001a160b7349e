import assert from 'node:assert/strict'
import { test } from 'node:test'
import { resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import type { AclReach } from '#foundation/base/features/acl-reach.ts'
import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import type { TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import { applyRecord, EMPTY_METADATA } from '#kafka/controller/metadata/metadata-state.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclIndex } from '#foundation/security/acls/acl-index.ts'
import { ALLOWS_ALL, type Requester, withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { nodePrincipal, readOnlyNodePrincipal } from '#foundation/security/identity/principal.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { createAuthorizer } from './access-control.ts'

const requesterOf = (name: string) => ({
  principal: { type: 'User', name },
  clientHost: '10.0.0.1',
  listener: 'PLAINTEXT',
})

function controlled(
  rules: AclIndex | undefined,
  configs: Readonly<Record<string, string>> = {},
  level = SUPPORTED_FEATURE_LEVELS.min,
) {
  const log = new FakeLogger('info')
  const clock = new FakeClock()
  const staticBroker = new Map(
    Object.entries({ 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer', ...configs }),
  )
  const atLevel = applyRecord(EMPTY_METADATA, { type: 'level', level })
  const metadata = { image: rules && { ...atLevel, accessRules: rules }, aclReach: 'strict' as AclReach }
  const authorizer = createAuthorizer(
    resolveBrokerConfigs({ staticBroker }),
    { clock, log },
    () => metadata.image && { ...metadata, image: metadata.image, knownLevels: SUPPORTED_FEATURE_LEVELS },
  )
  const reads = (name: string, topic = 't'): boolean =>
    authorizer.allows(requesterOf(name), AclOperation.read, AclResource.topic, topic)
  return { authorizer, clock, lines: log.lines, metadata, reads }
}

test('without an authorizer, every request is allowed', () => {
  const { authorizer } = controlled(AclIndex.EMPTY, { 'authorizer.class.name': '' })
  assert.equal(authorizer, ALLOWS_ALL)
})

test('until the ACLs are loaded, only superusers and nodes are allowed', () => {
  const { authorizer, reads } = controlled(undefined, {
    'super.users': 'User:CN=a,O=b; User:admin',
    'allow.everyone.if.no.acl.found': 'true',
  })
  assert.deepEqual(
    ['admin', 'CN=a,O=b', 'alice'].map((name) => reads(name)),
    [true, true, false],
  )
  const node = { ...requesterOf(''), principal: nodePrincipal(2) }
  assert.equal(authorizer.allows(node, AclOperation.alter, AclResource.cluster, 'c'), true)
  const readOnly = { ...node, principal: readOnlyNodePrincipal(2) }
  const allowed = Object.entries(AclOperation).filter(([, id]) =>
    authorizer.allows(readOnly, id, AclResource.topic, 't'),
  )
  assert.deepEqual(
    allowed.map(([name]) => name),
    ['read', 'describe', 'describeConfigs', 'idempotentWrite'],
  )
})

test('no ACL grants access before the metadata is migrated', () => {
  const rules = AclIndex.EMPTY.with({
    resourceType: AclResource.topic,
    resourceName: 't',
    patternType: PatternType.literal,
    principal: 'User:alice',
    host: '10.0.0.0/8',
    operation: AclOperation.read,
    permission: Permission.allow,
  })
  const { min } = SUPPORTED_FEATURE_LEVELS
  assert.deepEqual(
    [min - 1, min].map((level) => controlled(rules, {}, level).reads('alice')),
    [false, true],
  )
})

test('a denial is logged once a minute, and checks that reject no request are never logged', () => {
  const { authorizer, clock, lines, reads } = controlled(AclIndex.EMPTY)
  withoutDenialLogging(authorizer).allows(requesterOf('a'), AclOperation.read, AclResource.topic, 't')
  assert.equal(lines.length, 0)
  for (let i = 0; i < 5; i++) reads('a')
  assert.deepEqual(lines, [
    {
      level: 'info',
      message: 'authorization denied',
      fields: {
        event: 'access',
        principal: 'User:a',
        host: '10.0.0.1',
        action: 'authorize',
        outcome: 'denied',
        by: 'User:a',
        via: 'kafka',
        listener: requesterOf('a').listener,
        operation: 'read',
        resource: 'topic',
        name: 't',
      },
    },
  ])
  for (let i = 0; i < 1_000; i++) reads('a', `topic-${i}`)
  assert.equal(lines.length, 100)
  clock.stall(60_000)
  reads('a')
  assert.deepEqual([lines.length, lines.at(-1)?.fields['untold']], [101, 901])
  reads('a', 'x'.repeat(30_000))
  assert.equal(lines.at(-1)?.fields['name'], `${'x'.repeat(249)}…`)
})

test('a denial on a queue covers its dead-letter topic as soon as that exists, and the log names the queue', () => {
  const pattern = {
    resourceType: AclResource.topic,
    patternType: PatternType.literal,
    host: '*',
    operation: AclOperation.read,
  }
  const accessRules = AclIndex.EMPTY.with({
    ...pattern,
    principal: 'User:*',
    permission: Permission.allow,
    resourceName: '*',
  }).with({ ...pattern, principal: 'User:carl', permission: Permission.deny, resourceName: 'pay' })
  const { authorizer, lines, metadata } = controlled(accessRules)
  const reads = (name: string) => authorizer.allows(requesterOf(name), AclOperation.read, AclResource.topic, 'dlq.pay')
  assert.ok(reads('carl'))
  const letters = { configs: new Map([['errors.deadletterqueue.group.enable', 'true']]) } as unknown as TopicImage
  metadata.image = { ...metadata.image!, topics: EMPTY_METADATA.topics.with('dlq.pay', letters) }
  assert.deepEqual([reads('carl'), reads('hr'), lines.at(-1)?.fields['copyOf']], [false, true, 'pay'])
})

const readAcl = (principal: string, permission: keyof typeof Permission, resourceName: string) => ({
  resourceType: AclResource.topic,
  patternType: PatternType.literal,
  host: '*',
  operation: AclOperation.read,
  principal,
  permission: Permission[permission],
  resourceName,
})

test("unknown groups bring only their provider's Denies, spare the copies of a granted topic, and the log says why", () => {
  const acls = [
    readAcl('User:*', 'allow', '*'),
    readAcl('Group:sso:guests', 'deny', 'pay'),
    readAcl('Group:other:guests', 'deny', 'news'),
    readAcl('User:billing', 'allow', 'pay'),
  ]
  const { authorizer, lines, metadata } = controlled(acls.reduce((all, acl) => all.with(acl), AclIndex.EMPTY))
  const letters = { configs: new Map([['errors.deadletterqueue.group.enable', 'true']]) } as unknown as TopicImage
  metadata.image = { ...metadata.image!, topics: EMPTY_METADATA.topics.with('dlq.pay', letters) }
  const readable = (name: string, more = {}): string[] => {
    const principal = { type: 'User', name, hasUnknownGroups: true as const, unknownGroupPrefixes: ['sso:'], ...more }
    return ['news', 'pay', 'dlq.pay'].filter((topic) =>
      authorizer.allows({ ...requesterOf(name), principal }, AclOperation.read, AclResource.topic, topic),
    )
  }
  const reason = (): string => String(lines.at(-1)?.fields['reason'])
  assert.deepEqual(readable('billing'), ['news', 'pay', 'dlq.pay'])
  assert.deepEqual(readable('ann'), ['news'])
  assert.match(reason(), /chronik\.oauth\.groups\.omitted\.when\.empty=true/)
  const groupFields = () => ['assumedGroup', 'decidingGroup'].map((name) => lines.at(-1)?.fields[name])
  assert.deepEqual(groupFields(), ['Group:sso:guests', undefined])
  assert.deepEqual(readable('bob', { isByToken: true }), ['news'])
  assert.match(reason(), /^a delegation token has no groups/)
  const deniedGroups = EMPTY_METADATA.deniedGroups.with('billing', { groups: ['sso:guests'], issuedMs: 0 })
  metadata.image = { ...metadata.image, deniedGroups }
  assert.deepEqual(readable('billing'), ['news'])
  assert.match(reason(), /^an earlier token showed a denied group/)
  assert.deepEqual(groupFields(), [undefined, 'Group:sso:guests'])
})

test('the log names the ACL behind a denial, and the message does unless that reveals a topic or another user', () => {
  const acls = [
    { ...readAcl('User:carl', 'deny', 'pa'), patternType: PatternType.prefixed, host: '11.0.0.0/8' },
    { ...readAcl('User:carl', 'deny', 'pa'), patternType: PatternType.prefixed, host: '10.0.0.0/8' },
    readAcl('User:hr', 'allow', 'staff'),
    readAcl('User:hr', 'allow', '/subjects/layoffs'),
    {
      ...readAcl('User:ops', 'allow', 'kafka-cluster'),
      resourceType: AclResource.cluster,
      operation: AclOperation.describe,
    },
  ]
  const rules = acls.reduce((all, acl) => all.with(acl), AclIndex.EMPTY)
  const { authorizer, lines, metadata, reads } = controlled(rules, { 'allow.everyone.if.no.acl.found': 'true' })
  const letters = {
    configs: new Map([
      ['errors.deadletterqueue.group.enable', 'true'],
      ['chronik.former.sources', 'pay'],
    ]),
  } as unknown as TopicImage
  metadata.image = {
    ...metadata.image!,
    topics: EMPTY_METADATA.topics.with('dlq.pay', letters).with('dlq.failed', letters),
  }
  const deny = 'User:carl at 10.0.0.0/8 deny read topic pa…'
  for (const [user, topic, field, acl, isShown] of [
    ['carl', 'pay', 'acl', deny, true],
    ['carl', 'dlq.pay', 'acl', deny, true],
    ['carl', 'dlq.failed', 'acl', deny, false],
    ['carl', 'staff', 'closedBy', 'User:hr allow read topic staff', false],
    ['ops', 'staff', 'closedBy', 'User:hr allow read topic staff', true],
  ] as const) {
    const requester: Requester = requesterOf(user)
    assert.equal(authorizer.allows(requester, AclOperation.read, AclResource.topic, topic), false)
    assert.deepEqual([lines.at(-1)?.fields[field], requester.denials?.[0]?.text?.includes(acl)], [acl, isShown], topic)
  }
  const learnsSubject = (requester: Requester): boolean | undefined => {
    authorizer.allows(requester, AclOperation.read, AclResource.topic, '__chronik_schemas')
    return requester.denials?.[0]?.text?.includes('layoffs')
  }
  assert.deepEqual([learnsSubject(requesterOf('carl')), learnsSubject(requesterOf('ops'))], [false, true])
  metadata.aclReach = 'direct'
  assert.deepEqual([reads('carl', 'pay'), reads('carl', 'dlq.pay'), reads('ann', 'dlq.pay')], [false, true, true])
})
