// Tests where dead letters must not go: to a user who may not read their topic, or back into a new queue. A loop is logged.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { STANDARD_AUTHORIZER } from '#foundation/base/config/authorization-configs.ts'
import { SimulatedCliRunner } from '#commands/cli/testing/sim-commands.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { createTopic, deleteRecordsBefore, deleteTopic } from '#clients/client/admin/topics.ts'
import { UnrecoverableError } from '#clients/queue/errors.ts'
import { ACL_OPERATION_ALL, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG } from './app.ts'

const TOPIC = 'errors.deadletterqueue.topic.name'
const LIST = 'chronik.share.dead.letter.topics'
const COPY = 'errors.deadletterqueue.copy.record.enable'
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
  return { app, logged: (text: string) => lines.filter((line) => line.includes(text)).join('\n') }
}

test('a loop of three groups is logged while a record circulates, but a chain is not', async () => {
  const { app, logged } = await start('dlq.a', 'dlq.b', 'dlq.c')
  const route = (source: string, target: string) => app.configureGroup(source, { [LIST]: `${source}:${target}` })
  await route('dlq.a', 'dlq.b')
  await route('dlq.b', 'dlq.c')
  await route('dlq.c', 'dlq.c')
  await app.add('dlq.a', 'job')
  await app.until(/^dead/, 3)
  assert.equal(logged('form a loop'), '')

  await app.cluster.pass(1_000)
  await route('dlq.c', 'dlq.a')
  await app.add('dlq.a', 'job')
  await app.until(/^dead/, 7)
  assert.match(logged('form a loop'), /dlq\.c.*dlq\.a/)
})

test("a change that copies failed records somewhere new needs Read on the group's topics", async () => {
  const { app } = await start('payroll')
  const alter = (name: string, changes: Record<string, string | null>) =>
    app.settle(alterConfig(app.admin, { type: 'group', name }, changes))
  await alter('payroll', { [TOPIC]: 'dlq.first', [COPY]: 'false', [LIST]: null })
  await alter('listed', { [TOPIC]: 'dlq.open', [LIST]: 'payroll:dlq.first' })
  const pattern = { resourceType: AclResource.topic, resourceName: 'payroll', patternType: PatternType.literal }
  const rule = { principal: 'User:ANONYMOUS', host: '*', operation: AclOperation.describe }
  await app.settle(addAcls(app.admin, [{ ...pattern, ...rule, permission: Permission.allow }]))
  const ofGroup = { resourceType: AclResource.group, resourceName: 'foreign', operation: AclOperation.alterConfigs }
  await app.settle(addAcls(app.admin, [{ ...pattern, ...rule, ...ofGroup, permission: Permission.allow }]))
  // Another application may join `shared`, and then begin to read its own topics.
  const allow = (principal: string, resourceType: AclResource, resourceName: string, patternType: number) => {
    const acl = { principal, resourceType, resourceName, patternType, host: '*', permission: Permission.allow }
    return app.settle(addAcls(app.admin, [{ ...acl, operation: ACL_OPERATION_ALL }]))
  }
  for (const principal of ['User:ANONYMOUS', 'User:hr'])
    await allow(principal, AclResource.group, 'shared', PatternType.literal)
  await alter('shared', { [TOPIC]: 'dlq.first' })
  await allow('User:hr', AclResource.topic, 'salaries-', PatternType.prefixed)
  for (const [group, changes] of [
    ['shared', { [TOPIC]: 'dlq.open' }],
    ['foreign', { [TOPIC]: 'dlq.open' }],
    ['payroll', { [TOPIC]: 'dlq.open' }],
    ['payroll', { [COPY]: 'true' }],
    ['payroll', { [COPY]: null }],
    ['listed', { [LIST]: null }],
    ['new', { [LIST]: 'payroll:dlq.open' }],
  ] as const)
    await assert.rejects(alter(group, changes), /needs the Read ACL/, JSON.stringify(changes))
  await alter('payroll', { [TOPIC]: 'dlq.first', 'share.delivery.count.limit': '3' })
  await alter('listed', { [TOPIC]: 'dlq.other' })
  await alter('payroll', { [TOPIC]: '' })
  await alter('foreign', { [LIST]: 'other:dlq.open' })
})

test('a worker with only Read runs on a queue, and refuses an ordinary topic until its group is configured', async () => {
  const { app } = await start()
  const shell = new SimulatedCliRunner(app.cluster)
  await shell.out('topic create queue -c chronik.queue.enable=true')
  for (const topic of ['queue', 'plain']) await shell.out(`produce ${topic}`, { input: 'job\n' })
  await shell.out('consume plain --share ready --max 1')
  const rule = {
    principal: 'User:ANONYMOUS',
    host: '*',
    patternType: PatternType.literal,
    permission: Permission.allow,
  }
  const resources = [
    [AclResource.topic, 'queue'],
    [AclResource.group, 'g'],
    [AclResource.group, 'ready'],
  ] as const
  const acls = resources.map(([resourceType, resourceName]) => ({
    ...rule,
    resourceType,
    resourceName,
    operation: AclOperation.read,
  }))
  await app.settle(addAcls(app.admin, acls))
  assert.equal(await shell.out('consume queue --share g --until-end'), 'job\n')
  const { code, said } = await shell.run('consume plain --share g --until-end')
  assert.equal(code, 1)
  assert.match(said, /^topic plain is not a queue, .* AlterConfigs .* set chronik.queue.enable=true/)
  await shell.out('consume plain --share ready --until-end')
})

test('a new queue gets neither the delayed, the repeating nor the failed jobs of a deleted one', async () => {
  const { app } = await start()
  const old = app.queue('mails')
  await app.settle(Promise.all([old.add('failed'), old.add('delayed', { delay: 5_000 })]))
  const failing = app.worker('mails', () => Promise.reject(new UnrecoverableError('bad')))
  await app.until(/^dead/)
  await app.settle(failing.close())
  await app.cluster.pass(500)
  await app.settle(old.add('repeating', { repeat: { every: 2_000 }, jobId: 'tick' }))
  await app.settle(deleteTopic(app.admin, 'mails'))

  await app.add('mails', 'first')
  app.worker('mails', () => undefined)
  await app.until(/^completed first/)
  // The first job's offset is trimmed, so only the ids in the dead letter tell the two queues apart.
  await app.settle(deleteRecordsBefore(app.admin, [{ topic: 'mails', partition: 0, offset: 1 }]))
  const redrive = await new SimulatedCliRunner(app.cluster).run('group redrive mails --execute')
  assert.match(redrive.out, /earlier topic named mails/)
  await app.settle(old.add('later', { delay: 6_000 }))
  await app.until(/^completed later/)
  assert.deepEqual(
    app.events.filter((event) => event.startsWith('completed')),
    ['completed first', 'completed later'],
  )
})

test('the dead letters of an ordinary topic do not go to a new topic of its name, even after a trim', async () => {
  const { app } = await start()
  const shell = new SimulatedCliRunner(app.cluster)
  await shell.out('topic create plain -c chronik.queue.enable=false')
  await shell.out('produce plain', { input: '"failed"\n' })
  const failing = app.worker('plain', () => Promise.reject(new UnrecoverableError('bad')))
  await app.until(/^dead/)
  await app.settle(failing.close())
  await app.cluster.pass(500)
  await shell.out('topic delete plain --yes')
  await shell.out('produce plain', { input: 'new\n' })
  await shell.out('topic trim plain --before end --yes')
  assert.match((await shell.run('group redrive plain --from dlq.plain')).out, /earlier topic named plain/)
})

test('a forged dead letter makes a redrive neither read nor write a topic that its group does not read', async () => {
  const { app } = await start()
  const shell = new SimulatedCliRunner(app.cluster)
  await shell.out('produce payroll', { input: 'secret\n' })
  await app.add('mails', 'failed')
  const failing = app.worker('mails', () => Promise.reject(new UnrecoverableError('bad')))
  await app.until(/^dead/)
  await app.settle(failing.close())
  await app.cluster.pass(500)
  const headers = ['topic=payroll', 'partition=0', 'offset=0', 'group=mails'].map(
    (text) => `--header __dlq.errors.${text}`,
  )
  await shell.out(`produce dlq.mails --json ${headers.join(' ')}`, { input: '{"value":null}\n' })
  for (const to of ['', ' --to mails']) assert.equal((await shell.run(`group redrive mails --execute${to}`)).code, 1)
  assert.equal(await shell.out('consume payroll --until-end'), 'secret\n')
  assert.deepEqual(await app.values('mails'), ['"failed"', '"failed"'])
})
