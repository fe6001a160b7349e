// Tests that a link back to the former source does not bring revoked ACLs back into effect.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { addAcls, readAcls, removeAcls } from '#clients/client/admin/acls.ts'
import { alterQuotas, listQuotas } from '#clients/client/admin/quotas.ts'
import { setPassword } from '#clients/client/admin/users.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { syncAcls } from '#side-processes/link/metadata/acls.ts'
import { findLeftoverUsers } from '#side-processes/link/metadata/fail-back.ts'
import { syncQuotas } from '#side-processes/link/metadata/quotas.ts'
import type { LinkMetadataSyncOptions } from '#side-processes/link/metadata/scope.ts'
import { failover } from '#side-processes/link/promotion.ts'
import { type AclBinding, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { LinkedClusters } from '#node/server/testing/linked.ts'

const config = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
}

const mayRead = (user: string, resourceName = 'a'): AclBinding => ({
  resourceType: AclResource.topic,
  resourceName,
  patternType: PatternType.literal,
  principal: `User:${user}`,
  host: '*',
  operation: AclOperation.read,
  permission: Permission.allow,
})

async function started() {
  const pair = await LinkedClusters.start({ config }, { config })
  const { from, settle } = pair
  const sync = async (source: Cluster, destination: Cluster, options: Partial<LinkMetadataSyncOptions> = {}) => {
    const sourceClusterId = (await settle(source.refresh([]))).clusterId!
    const scope = { source, destination, sourceClusterId, includesTopic: () => true, includesGroup: () => true }
    return settle(syncAcls(scope, { promoted: [], dryRun: false, ...options }))
  }
  const left = async () =>
    (await settle(readAcls(from)))!
      .map(({ principal }) => principal.slice(5))
      .toSorted()
      .join()
  return { pair, sync, left }
}

test('a fail-back removes the Allows that were revoked since the failover, and refuses those that it cannot explain', async () => {
  const { pair, sync, left } = await started()
  const { from, to, settle } = pair
  for (const topic of ['a', 'b']) await pair.source.create(topic)
  const revoked = [mayRead('copied'), mayRead('shared')]
  await settle(addAcls(from, [...revoked, mayRead('kept')]))
  await settle(addAcls(to, [mayRead('shared')]))
  await sync(from, to)
  await pair.linkFor(2_000)
  await settle(removeAcls(to, revoked))
  assert.equal((await sync(to, from)).refusal, undefined, 'links in both directions are no fail-back')

  await settle(failover(pair.process({ includesTopic: (name) => name === 'a' })))
  assert.match((await sync(to, from)).refusal!, /may have revoked it/)
  assert.equal(await left(), 'copied,kept,shared', 'nothing is removed while the first link has topics')

  await settle(failover(pair.process()))
  const { problems } = await sync(to, from, { dryRun: true })
  assert.match(problems.find(({ name }) => name?.includes('copied'))!.message, /the link removes it/)
  assert.equal(await left(), 'copied,kept,shared')
  assert.match((await sync(to, from)).refusal!, /shared.*may have revoked it/)
  assert.equal(await left(), 'kept,shared')
  for (const options of [{ isResuming: true }, { promoted: ['a'] }]) {
    assert.equal((await sync(to, from, options)).refusal, undefined)
  }
  await settle(removeAcls(from, revoked))
  assert.deepEqual((await sync(to, from)).problems, [])
})

test('a former source that still serves other topics loses only the Allows on the topics that moved', async () => {
  const { pair, sync, left } = await started()
  const { from, to, settle } = pair
  await pair.source.create('a')
  const acls = [mayRead('moved'), mayRead('wide', '*'), mayRead('staying', 'b')]
  await settle(addAcls(from, acls))
  await sync(from, to)
  await pair.linkFor(2_000)
  await settle(failover(pair.process()))
  await pair.source.create('b')
  await settle(removeAcls(to, acls))
  assert.match((await sync(to, from)).refusal!, /may have revoked it/)
  assert.equal(await left(), 'staying,wide')
})

test('a fail-back follows the quotas that moved, and finds the users that the source lacks', async () => {
  const { pair } = await started()
  const { from, to, settle } = pair
  const scopeOf = async (source: Cluster, destination: Cluster) => {
    const sourceClusterId = (await settle(source.refresh([]))).clusterId!
    return { source, destination, sourceClusterId, includesTopic: () => true, includesGroup: () => true }
  }
  const [forth, back] = [await scopeOf(from, to), await scopeOf(to, from)]
  const setRate = (cluster: Cluster, user: string, rate: number | null) =>
    settle(alterQuotas(cluster, { user }, { producer_byte_rate: rate }))
  await pair.source.create('a')
  for (const user of ['changed', 'removed']) await setRate(from, user, 1_000)
  await settle(setPassword(from, 'deleted', 'password'))
  await settle(syncQuotas(forth, { promoted: [], dryRun: false }))
  await pair.linkFor(2_000)
  assert.deepEqual(await settle(findLeftoverUsers(back)), [])
  await settle(failover(pair.process()))
  await setRate(from, 'own', 3_000)
  await setRate(to, 'changed', 2_000)
  await setRate(to, 'removed', null)
  await settle(syncQuotas(back, { promoted: [], dryRun: false }))
  assert.deepEqual(
    (await settle(listQuotas(from))).map(({ entity, values }) => `${entity.user} ${values['producer_byte_rate']}`),
    ['changed 2000', 'own 3000'],
  )
  assert.deepEqual(await settle(findLeftoverUsers(back)), ['deleted'])
})
