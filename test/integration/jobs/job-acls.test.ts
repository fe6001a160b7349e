// The ACLs of a queue's limits, of its unique ids, and of the APIs behind a job's state, against a simulated node.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { addAcls } from '#clients/client/admin/acls.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { lookUpKey } from '#clients/client/key-lookup.ts'
import { jobEventsTopicConfigs } from '#foundation/base/features/job-events.ts'
import { actOnJob, describeShareSettings, listStartedJobs } from '#clients/client/admin/job-actions.ts'
import { describeJobIds } from '#clients/client/admin/job-ids.ts'
import { cancelJob, describeJob, findScheduledJobs } from '#clients/client/admin/jobs.ts'
import { fetchSchedulerForm } from '#clients/client/admin/schedules.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { describeSchedulesApi } from '#foundation/protocol/messages/schedules.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { describeJobApi } from '#foundation/protocol/messages/jobs.ts'
import { STANDARD_AUTHORIZER } from '#foundation/base/config/authorization-configs.ts'
import {
  ACL_OPERATIONS,
  ACL_RESOURCES,
  type AclBinding,
  PatternType,
  Permission,
} from '#foundation/security/acls/acl-binding.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG } from './app.ts'

let shared: Promise<App> | undefined

/** Creates a queue with one job, and then takes all ACLs on its topics and its group from the client. */
async function open(name: string) {
  const config = { ...CONFIG, 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' }
  const app = await (shared ??= SimCluster.start({ nodes: 1, config }).then((cluster) => new App(cluster)))
  const allow = (operation: string, type: string, resourceName: string, principal = 'User:ANONYMOUS') => {
    const pattern = { resourceType: ACL_RESOURCES[type]!, resourceName, patternType: PatternType.literal }
    const rule = { principal, host: '*', operation: ACL_OPERATIONS[operation]!, permission: Permission.allow }
    return app.settle(addAcls(app.admin, [{ ...pattern, ...rule }]))
  }
  const writer = app.queue(name)
  await app.settle(
    writer
      .add(1, { jobId: 'a' })
      .then(() => writer.removeDeduplicationKey('none'))
      .then(() => writer.close()),
  )
  for (const topic of [name, `${name}-scheduled`]) await allow('all', 'topic', topic, 'User:other')
  await allow('all', 'group', name, 'User:other')
  return { app, allow }
}

test("a queue's limits need only the ACLs of its configs", async () => {
  const { app, allow } = await open('limits')
  const queue = app.queue('limits')
  const lacks = (acl: string) => ({ code: 'unauthorized', message: new RegExp(`ACL ${acl} on topic limits$`) })
  await assert.rejects(app.settle(queue.getGlobalConcurrency()), lacks('DescribeConfigs'))
  await allow('describeConfigs', 'topic', 'limits')
  assert.equal(await app.settle(queue.getGlobalConcurrency()), null)
  await assert.rejects(app.settle(queue.setGlobalConcurrency(2)), lacks('AlterConfigs'))
  await allow('alterConfigs', 'topic', 'limits')
  await app.settle(queue.setGlobalRateLimit(5, 1000))
  assert.deepEqual(await app.settle(queue.getGlobalRateLimit()), { max: 5, duration: 1000 })
  await app.settle(queue.close())
})

test('a producer that may not describe its group adds unique jobs, and is told what it cannot check', async () => {
  const { app, allow } = await open('blind')
  await allow('write', 'topic', 'blind')
  const queue = app.queue('blind')
  await app.settle(queue.add(2, { jobId: 'b' }).then(() => queue.close()))
  assert.equal(app.count(/can't check that group blind.*ACL Describe on the group/), 1)
})

test('a producer that may not read the schedule topic upserts and removes, but replaces no scheduler blindly', async () => {
  const { app, allow } = await open('writer')
  for (const topic of ['writer', 'writer-scheduled']) await allow('write', 'topic', topic)
  const queue = app.queue('writer')
  const upsert = queue.upsertJobScheduler('yearly', { pattern: '0 0 1 1 *' })
  assert.equal((await app.settle(Promise.all([upsert, queue.remove('b')])))[1], undefined)
  await assert.rejects(app.settle(queue.add(1, { jobId: 'yearly', repeat: { every: 1000 } })), /ACL Read on topic/)
  await app.settle(queue.close())
})

test('topicConfig and ordering are refused unless they can be checked, and set if they are missing', async () => {
  const { app, allow } = await open('configs')
  await allow('write', 'topic', 'configs')
  const queues = [{ ordering: 'key' as const }, { topicConfig: { 'chronik.queue.attempts': 1 } }].map((options) =>
    app.queue('configs', options),
  )
  for (const acl of ['DescribeConfigs', 'AlterConfigs']) {
    for (const queue of queues)
      await assert.rejects(app.settle(queue.add(1)), { code: 'unauthorized', message: new RegExp(`ACL ${acl} on`) })
    await allow(acl[0]!.toLowerCase() + acl.slice(1), 'topic', 'configs')
  }
  for (const queue of queues) await app.settle(queue.add(1).then(() => queue.close()))
})

test('a stored scheduler keeps its meaning with Write alone, which reveals no job data', async () => {
  const { app, allow } = await open('forms')
  const [topic, daily, weekly, id] = ['forms-scheduled', '0 9 */1 * WED', '0 9 * * WED', Buffer.from('old')]
  await allow('describe', 'topic', topic)
  await assert.rejects(app.settle(fetchSchedulerForm(app.admin, topic, id)), /needs the Write ACL/)
  for (const name of ['forms', topic]) await allow('write', 'topic', name)
  // As 0.5.0 stores it.
  const producer = new Producer(app.admin, {})
  const headers = [{ key: Buffer.from('chronik-repeat-pattern'), value: Buffer.from(daily) }]
  await app.settle(producer.send({ topic, key: id, value: Buffer.from('0'), headers }))
  producer.abort()
  const queue = app.queue('forms')
  for (const key of ['old', 'new', 'old', 'new']) await app.settle(queue.upsertJobScheduler(key, { pattern: daily }))

  const connection = await app.settle(app.admin.anyConnection())
  for (const limit of [0, 1]) {
    const request = { topic, partition: 0, id, limit, afterDueMs: -1, afterOffset: -1, includeSchedulerForm: true }
    const { errorCode, schedules } = await app.settle(connection.request(describeSchedulesApi, () => request))
    assert.deepEqual([errorCode, schedules], [limit === 0 ? ErrorCode.NONE : ErrorCode.TOPIC_AUTHORIZATION_FAILED, []])
  }
  await allow('read', 'topic', topic)
  const stored = (await app.settle(queue.getJobSchedulers())).map(({ key, name, pattern }) => [key, [name, pattern]])
  assert.deepEqual(Object.fromEntries(stored), { old: [undefined, daily], new: ['new', weekly] })
  await app.settle(queue.close())
})

test('DescribeJob, DescribeJobIds and FindScheduledJobs each need their ACLs on the group and on the topics', async () => {
  const { app, allow } = await open('q')
  const [place, id] = [{ partition: 0, groupId: 'q' }, Buffer.from('a')]
  const describe = () => app.settle(describeJob(app.admin, { ...place, topic: 'q', offset: 0 }))
  const find = () =>
    app.settle(findScheduledJobs(app.admin, { ...place, topic: 'q-scheduled', key: id, deduplicationId: id }))
  // The client would stop at the metadata of a topic that it may not describe.
  const connection = await app.settle(app.admin.anyConnection())
  const request = { ...place, groupId: 'open', topic: 'q', offset: 0 }
  const refused = await app.settle(connection.request(describeJobApi, () => request))
  assert.deepEqual([refused.errorCode, refused.progress], [ErrorCode.TOPIC_AUTHORIZATION_FAILED, ''])
  for (const topic of ['q', 'q-scheduled']) await allow('describe', 'topic', topic)
  for (const call of [describe, find]) await assert.rejects(call(), { error: 'GROUP_AUTHORIZATION_FAILED' })
  await allow('describe', 'group', 'q')
  assert.equal(await describe(), 'waiting')
  await assert.rejects(find(), { error: 'TOPIC_AUTHORIZATION_FAILED' })
  await allow('read', 'topic', 'q-scheduled')
  assert.deepEqual(await find(), [])
  const lookUp = () => app.settle(describeJobIds(app.admin, { topic: 'q', partition: 0, jobId: 'a' }))
  await assert.rejects(lookUp(), { error: 'TOPIC_AUTHORIZATION_FAILED' })
  await allow('read', 'topic', 'q')
  assert.equal((await lookUp())?.offset, 0)
})

test("a cancellation needs a worker's ACLs, and a pause needs AlterConfigs", async () => {
  const { app, allow } = await open('controls')
  const job = { topic: 'controls', partition: 0, groupId: 'controls', offset: 0, includesActive: true }
  const cancel = () => app.settle(cancelJob(app.admin, job))
  await allow('write', 'topic', 'controls')
  await allow('describe', 'group', 'controls')
  await assert.rejects(cancel(), { error: 'GROUP_AUTHORIZATION_FAILED' })
  await allow('read', 'group', 'controls')
  await assert.rejects(cancel(), { error: 'TOPIC_AUTHORIZATION_FAILED' })
  await allow('read', 'topic', 'controls')
  await app.cluster.pass(1000)
  assert.equal(await cancel(), 'cancelled')
  const queue = app.queue('controls')
  await assert.rejects(app.settle(queue.pause()), {
    code: 'unauthorized',
    message: /ACL AlterConfigs on topic controls$/,
  })
  await allow('alterConfigs', 'topic', 'controls')
  await app.settle(queue.pause().then(() => queue.close()))
})

test("errors need Read, settings need DescribeConfigs, and giving up needs a worker's ACLs", async () => {
  const { app, allow } = await open('status')
  const job = { topic: 'status', partition: 0, groupId: 'status', offset: 99 }
  const list = () => app.settle(listStartedJobs(app.admin, { ...job, limit: 1 }))
  const giveUp = () => app.settle(actOnJob(app.admin, { ...job, action: 'give-up', includesActive: true }))
  const settings = async () => (await app.settle(describeShareSettings(app.admin, 'status', 'status'))).settings
  await allow('describe', 'topic', 'status')
  for (const call of [list, giveUp, settings]) await assert.rejects(call(), { error: 'GROUP_AUTHORIZATION_FAILED' })
  await allow('describe', 'group', 'status')
  await assert.rejects(list(), { error: 'TOPIC_AUTHORIZATION_FAILED' })
  await assert.rejects(giveUp(), { error: 'GROUP_AUTHORIZATION_FAILED' })
  await allow('read', 'group', 'status')
  await assert.rejects(giveUp(), { error: 'TOPIC_AUTHORIZATION_FAILED' })
  await allow('read', 'topic', 'status')
  assert.deepEqual([(await list()).retrying, await giveUp()], [[], 'not-found'])
  await allow('describeConfigs', 'topic', 'status')
  assert.deepEqual(await settings(), [])
  await allow('describeConfigs', 'group', 'status')
  assert.equal((await settings())[0]?.name, 'attempts')
})

test('results need the ACLs of the events topic, and a Deny on the queue covers that topic', async () => {
  const { app, allow } = await open('secret')
  const events = 'secret-job-events'
  const configure = (name: string, configs: Record<string, string>) =>
    app.settle(alterConfig(app.admin, { type: 'topic', name }, configs))
  await app.settle(createTopic(app.admin, { name: events, partitions: 1, configs: jobEventsTopicConfigs('-1') }))
  const grant = (
    operation: string,
    resourceName: string,
    patternType: AclBinding['patternType'],
    permission: AclBinding['permission'],
  ) => {
    const rule = { principal: 'User:ANONYMOUS', host: '*', operation: ACL_OPERATIONS[operation]!, permission }
    return app.settle(
      addAcls(app.admin, [{ resourceType: ACL_RESOURCES['topic']!, resourceName, patternType, ...rule }]),
    )
  }
  await grant('read', 'secret', PatternType.prefixed, Permission.allow)
  await allow('alterConfigs', 'topic', 'secret')
  await assert.rejects(configure('secret', { 'chronik.queue.results': 'true' }), /Write on its existing events topic/)
  for (const operation of ['write', 'alterConfigs']) await allow(operation, 'topic', events)
  await configure('secret', { 'chronik.queue.results': 'true' })
  const lookUp = () => app.settle(lookUpKey(app.admin, { topic: events, key: Buffer.from('any') }))
  assert.equal(await lookUp(), undefined)
  await grant('read', 'secret', PatternType.literal, Permission.deny)
  await assert.rejects(lookUp(), { error: 'TOPIC_AUTHORIZATION_FAILED' })
  await assert.rejects(configure(events, { 'chronik.job.events.enable': 'false' }), /would no longer cover it/)
})
