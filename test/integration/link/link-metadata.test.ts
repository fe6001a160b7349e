// Tests how a link copies ACLs and quotas between two in-process nodes. Each sync round starts with no in-memory state, as after a restart.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { parseAddresses } from '#foundation/base/parse-options.ts'
import { LINK_STATE_TOPIC } from '#foundation/base/features/link-status.ts'
import { addAcls, removeAcls, readAcls } from '#clients/client/admin/acls.ts'
import { alterQuotas, listQuotas } from '#clients/client/admin/quotas.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { type AclBinding, ACL_OPERATION_ALL, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import { Chronik } from '#node/server/chronik.ts'
import { isPlaceholderAcl } from '#side-processes/link/metadata/acl-placeholders.ts'
import { syncAcls } from '#side-processes/link/metadata/acls.ts'
import { syncQuotas } from '#side-processes/link/metadata/quotas.ts'
import type { LinkScope, LinkMetadataSyncResult } from '#side-processes/link/metadata/scope.ts'

const closings: (() => unknown)[] = []
let scope: LinkScope

async function start(config: Readonly<Record<string, string>> = {}): Promise<Cluster> {
  const node = await Chronik.start({
    config: {
      ...config,
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': 'true',
    },
  })
  const cluster = new Cluster(nodeEnv(), { bootstrap: parseAddresses(node.bootstrap, 'test') })
  closings.push(
    () => cluster.close(),
    () => node.stop(),
  )
  return cluster
}

before(async () => {
  scope = {
    source: await start(),
    destination: await start({ 'chronik.quotas.max': '4' }),
    sourceClusterId: 'source',
    includesTopic: (name) => name !== 'excluded',
    includesGroup: () => true,
  }
})
after(async () => {
  for (const close of closings) await close()
})

const ROUND = { promoted: [], dryRun: false }
const acl = (resourceName: string, other: Partial<AclBinding> = {}): AclBinding => ({
  resourceType: AclResource.topic,
  resourceName,
  patternType: PatternType.literal,
  principal: 'User:alice',
  host: '*',
  operation: AclOperation.write,
  permission: Permission.allow,
  ...other,
})
const textOf = ({ problems }: LinkMetadataSyncResult): string =>
  problems.map(({ severity, name, message }) => `${severity} ${name}: ${message}`).join('\n')
const aclsHere = async (): Promise<string> =>
  (await readAcls(scope.destination))!
    .filter((one) => !isPlaceholderAcl(one))
    .map(({ resourceName }) => resourceName)
    .toSorted()
    .join(' ')
const quotasHere = async () =>
  Object.fromEntries(
    (await listQuotas(scope.destination)).map(({ entity, values }) => [entity.user, values['producer_byte_rate']]),
  )
const setQuota = (cluster: Cluster, user: string, rate: number | null) =>
  alterQuotas(cluster, { user }, { producer_byte_rate: rate })

async function writeLinkState(key: string): Promise<void> {
  const producer = new Producer(scope.destination, { idempotent: false })
  await producer
    .send({ topic: LINK_STATE_TOPIC, key: Buffer.from(key), value: new Uint8Array(0) })
    .finally(() => producer.abort())
}

test('the link removes only its own ACLs, and none that promoted topics may need', async () => {
  const deny = { permission: Permission.deny }
  const acls = [
    ...['both', 'excluded', 'moved', 'plain'].map((name) => acl(name)),
    acl('denied', deny),
    acl('fence', { ...deny, principal: 'User:*' }),
    acl('group', { resourceType: AclResource.group }),
  ]
  await addAcls(scope.destination, [acl('both'), acl('local')])
  await addAcls(scope.source, acls)
  assert.equal((await syncAcls(scope, { ...ROUND, dryRun: true })).count, 5)
  assert.equal(await aclsHere(), 'both local')
  const first = textOf(await syncAcls(scope, ROUND))
  assert.match(first, /fence: not copied/)
  assert.match(first, /local: it is only in this cluster/)
  await removeAcls(scope.source, acls)
  await syncAcls({ ...scope, sourceClusterId: 'another' }, ROUND)
  assert.equal(await aclsHere(), 'both denied group local moved plain')
  assert.equal(textOf(await syncAcls(scope, { ...ROUND, promoted: ['moved'] })).match(/leaves that to you/g)?.length, 2)
  assert.equal(await aclsHere(), 'both group local moved')
  await addAcls(scope.destination, [acl('plain')])
  await syncAcls(scope, ROUND)
  assert.equal(await aclsHere(), 'both local plain')
  const foreign = [acl('plain', { ...deny, principal: 'Role:guests' })]
  await addAcls(scope.source, foreign)
  const others = [acl('other'), acl('plain', { principal: 'User:bob' })]
  await addAcls(scope.source, others)
  const refused = await syncAcls(scope, ROUND)
  assert.match(refused.refusal!, /can't be enforced here/)
  assert.match(textOf(refused), /error .*bob.*plain: not followed/)
  assert.equal(await aclsHere(), 'both local other plain')
  await removeAcls(scope.source, [...foreign, ...others])
  const overtaken = { ...ROUND, beforeChange: () => Promise.reject(new Error('promoted')) }
  await assert.rejects(syncAcls(scope, overtaken), /promoted/)
  assert.match(await aclsHere(), /other/)
})

test('ACLs that are left out never give more access than the source gives', async () => {
  const [deny, prefix] = [{ permission: Permission.deny }, { patternType: PatternType.prefixed }]
  const first = [
    acl('closed', { principal: 'Role:finance' }),
    acl('closed', { host: 'fd00::/8' }),
    acl('ex', prefix),
    acl('excluded', deny),
  ]
  await addAcls(scope.source, first)
  assert.match(textOf(await syncAcls(scope, ROUND)), /closed: it allows nobody/)
  assert.match(await aclsHere(), /closed closed ex excluded/)
  await addAcls(scope.source, [acl('pay-', { ...deny, ...prefix }), acl('pay-b'), acl('free')])
  await removeAcls(scope.source, first)
  await syncAcls(scope, { ...ROUND, promoted: ['pay-a', 'exit'] })
  assert.match(await aclsHere(), /ex excluded free/)
  assert.doesNotMatch(await aclsHere(), /pay|closed/)
})

test('quotas follow the source until an operator changes them, or a topic is promoted', async () => {
  for (const user of ['a', 'b', 'c']) await setQuota(scope.source, user, 1)
  await syncQuotas(scope, ROUND)
  await setQuota(scope.source, 'a', 2)
  await setQuota(scope.source, 'b', null)
  await setQuota(scope.destination, 'c', 9)
  await syncQuotas(scope, { ...ROUND, promoted: ['moved'] })
  assert.deepEqual(await quotasHere(), { a: 1, b: 1, c: 9 })
  assert.match(textOf(await syncQuotas(scope, ROUND)), /user c: .* set to 9 here/)
  assert.deepEqual(await quotasHere(), { a: 2, c: 9 })
  await setQuota(scope.source, 'c', null)
  for (const user of ['d', 'e', 'f']) await setQuota(scope.source, user, 1)
  await setQuota(scope.source, 'a', 3)
  for (const dryRun of [true, false]) {
    assert.match(
      textOf(await syncQuotas(scope, { ...ROUND, dryRun })),
      /warning .* user c: it is only in this cluster.*\nerror .* user f: .*chronik.quotas.max/,
    )
  }
  assert.deepEqual(await quotasHere(), { a: 3, c: 9, d: 1, e: 1 })
  for (const user of ['d', 'e', 'f']) await setQuota(scope.source, user, null)
  await syncQuotas(scope, ROUND)
})

test('state topic records of version 1 keep their meaning, and writing them needs Alter on the cluster', async () => {
  await addAcls(scope.destination, [acl('stored')])
  await setQuota(scope.destination, 'stored', 5)
  await writeLinkState('1 acl source b_AS5Elv6LC3shB3e8toYTYayX_gONh-dZEu_IMRV5A')
  await writeLinkState('1 quota source yyOfNDItFm3qPnyb4vGnN-fIXvShT4EJogLddv6RDqk')
  await syncAcls(scope, ROUND)
  await syncQuotas(scope, ROUND)
  assert.doesNotMatch(JSON.stringify([await aclsHere(), await quotasHere()]), /stored/)
  await addAcls(scope.destination, [
    acl(CLUSTER_RESOURCE_NAME, { resourceType: AclResource.cluster, operation: ACL_OPERATION_ALL }),
  ])
  await assert.rejects(writeLinkState('1 acl source any'), /TOPIC_AUTHORIZATION_FAILED/)
})
