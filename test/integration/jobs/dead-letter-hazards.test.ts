// The warnings about dead letters that form a loop, or that copy records which the configuring user may not read.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { STANDARD_AUTHORIZER } from '#foundation/base/config/authorization-configs.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { previewConfigChange } from '#clients/client/admin/deletion-preview.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { UnrecoverableError } from '#clients/queue/errors.ts'
import { PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG } from './app.ts'

const TOPIC = 'errors.deadletterqueue.topic.name'
const config = { ...CONFIG, 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' }

/** Each topic is read by a group of its name, which rejects every record. */
async function start(...topics: string[]) {
  const lines: string[] = []
  const app = new App(await SimCluster.start({ nodes: 1, config, log: (line) => lines.push(line) }))
  const configs = { 'errors.deadletterqueue.group.enable': 'true' }
  for (const name of topics) await app.settle(createTopic(app.admin, { name, partitions: 1, configs }))
  const reject = () => app.sleep(5_000).then(() => Promise.reject(new UnrecoverableError('bad')))
  for (const name of topics) app.worker(name, reject)
  await app.cluster.pass(10_000)
  const preview = async (name: string, target: string, mayRead?: () => boolean) => {
    const previewed = previewConfigChange(app.admin, { type: 'group', name }, { [TOPIC]: target }, undefined, mayRead)
    const { warnings, needsConsent } = await app.settle(previewed)
    assert.equal(needsConsent, false)
    return warnings.join('\n')
  }
  return { app, preview, logged: (text: string) => lines.filter((line) => line.includes(text)).join('\n') }
}

test('a loop of three groups is named before the change and while a record circulates, but a chain is not', async () => {
  const { app, preview, logged } = await start('dlq.a', 'dlq.b', 'dlq.c')
  const route = (source: string, target: string) =>
    app.configureGroup(source, { [TOPIC]: target, 'chronik.share.dead.letter.topics': '' })
  await route('dlq.a', 'dlq.b')
  await route('dlq.b', 'dlq.c')
  await route('dlq.c', 'dlq.c')
  assert.equal(await preview('dlq.a', 'dlq.c'), '')
  await app.add('dlq.a', 'job')
  await app.until(/^dead/, 3)
  assert.equal(logged('form a loop'), '')

  assert.match(await preview('dlq.c', 'dlq.a'), /^group dlq.c: dead letters form a loop/)
  await app.cluster.pass(1_000)
  await route('dlq.c', 'dlq.a')
  await app.add('dlq.a', 'job')
  await app.until(/^dead/, 7)
  assert.match(logged('form a loop'), /dlq\.c.*dlq\.a/)
})

test('a user who sets dead letters without Read on the source is warned and logged, but not refused', async () => {
  const { app, preview, logged } = await start('payroll')
  assert.equal(await preview('payroll', 'dlq.open'), '')
  assert.match(await preview('payroll', 'dlq.open', () => false), /without the Read ACL/)
  await app.configureGroup('payroll', { [TOPIC]: 'dlq.first' })
  await app.cluster.pass(500)
  assert.equal(logged('without the Read ACL'), '')

  const pattern = { resourceType: AclResource.topic, resourceName: 'payroll', patternType: PatternType.literal }
  const rule = { principal: 'User:ANONYMOUS', host: '*', operation: AclOperation.describe }
  await app.settle(addAcls(app.admin, [{ ...pattern, ...rule, permission: Permission.allow }]))
  assert.match(await preview('payroll', 'dlq.open'), /without the Read ACL/)
  await app.configureGroup('payroll', { [TOPIC]: 'dlq.open' })
  await app.cluster.pass(500)
  assert.match(logged('without the Read ACL'), /User:ANONYMOUS.*payroll/)
})
