// A group's own dead-letter topic after a restore of single topics, a failover, a promotion and the group's deletion, and what a
// restore brings back of a queue.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { STANDARD_AUTHORIZER } from '#foundation/base/config/authorization-configs.ts'
import { DEAD_LETTER_TOPICS_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { describeConfig } from '#clients/client/admin/configs.ts'
import { deleteGroup } from '#clients/client/admin/groups.ts'
import { TopicPlanner } from '#side-processes/link/metadata/topic-planner.ts'
import { failover, promote } from '#side-processes/link/promotion.ts'
import { UnrecoverableError } from '#clients/queue/errors.ts'
import type { Job } from '#clients/queue/types.ts'
import type { RestoreOptions } from '#side-processes/restore/restore-run.ts'
import { ACL_OPERATIONS, ACL_RESOURCES, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { LinkedClusters } from '#node/server/testing/linked.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG } from './app.ts'

const config = { ...CONFIG, 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' }
const GROUP_WIDE = 'errors.deadletterqueue.topic.name'
const FOUND = 'completed failed, 1 failed, 1 retried'
const LOST = 'unknown unknown, 0 failed, 0 retried'

const start = async (): Promise<App> => new App(await SimCluster.start({ nodes: 1, config }))
const handler = ({ data }: Job) => (data === 'bad' ? Promise.reject(new UnrecoverableError('bad')) : undefined)

/** Completes one job, and fails another. */
async function seed(app: App, name: string, options: object = { deadLetterTopic: `dlq.my-${name}` }): Promise<void> {
  await app.add(name, 'good', 'bad')
  const worker = app.worker(name, handler, options)
  await app.until(/^(completed|dead)/, 2)
  await app.settle(worker.close())
  await app.cluster.pass(500)
}

async function jobsOf(app: App, name: string): Promise<string> {
  const queue = app.queue(name)
  const states = await app.settle(Promise.all(['0:0', '0:1'].map((id) => queue.getJobState(id))))
  const { failed } = await app.settle(queue.getJobCounts('failed'))
  const retried = await app.settle(queue.retryJobs())
  await app.settle(queue.close())
  return `${states.join(' ')}, ${failed} failed, ${retried} retried`
}

const entriesOf = async (app: App, name: string) =>
  (await app.settle(describeConfig(app.admin, { type: 'group', name }))).find(
    (one) => one.name === DEAD_LETTER_TOPICS_CONFIG,
  )!.value

/** Leaves the client only the ACL that offsets need. */
function allowOnlyRead(app: App, resourceName: string) {
  const pattern = { resourceType: ACL_RESOURCES['group']!, resourceName, patternType: PatternType.literal }
  const rule = { principal: 'User:ANONYMOUS', host: '*', operation: ACL_OPERATIONS['read']! }
  return app.settle(addAcls(app.admin, [{ ...pattern, ...rule, permission: Permission.allow }]))
}

/** Backs `old` up, and returns a new cluster with a function that restores into it. */
async function restorer(old: App) {
  const backedUp = await BackedUpCluster.of(old.cluster)
  await old.settle(backedUp.backup().once())
  const [copy, app] = [await copyBackupStore(backedUp), await start()]
  const restore = async (options: Partial<RestoreOptions>) => {
    const run = await newRestoreRun(app.cluster, copy, options)
    const plan = await app.settle(run.plan())
    return { leftOut: (await app.settle(run.run(plan))).leftOut.join('\n') }
  }
  return { app, restore }
}

test("a restore of single topics carries a group's dead-letter topic, or says how to set it", async () => {
  const old = await start()
  for (const name of ['own', 'set', 'denied', 'alone', 'renamed']) await seed(old, name)
  const { app, restore } = await restorer(old)
  const whole = (name: string) => restore({ topics: [name] })

  await app.configureGroup('own', { [DEAD_LETTER_TOPICS_CONFIG]: 'other:dlq.other' })
  assert.equal((await whole('own')).leftOut, '')
  assert.equal(await jobsOf(app, 'own'), FOUND)
  assert.equal(await entriesOf(app, 'own'), 'other:dlq.other,own:dlq.my-own')

  await app.configureGroup('set', { [DEAD_LETTER_TOPICS_CONFIG]: 'a:,set:dlq.here' })
  assert.equal(
    (await whole('set')).leftOut,
    'the dead-letter topic of group set, dlq.my-set for set (here the group has dlq.here); to set it in this cluster, run ' +
      `"chronik group alter --config ${DEAD_LETTER_TOPICS_CONFIG}=a:,set:dlq.my-set set"`,
  )
  assert.equal(await entriesOf(app, 'set'), 'a:,set:dlq.here')

  await allowOnlyRead(app, 'denied')
  assert.match((await whole('denied')).leftOut, /needs the ACLs AlterConfigs on the group.*=denied:dlq.my-denied/)
  assert.equal(await jobsOf(app, 'denied'), LOST)

  assert.match((await restore({ topics: ['dlq.my-alone'] })).leftOut, /=alone:dlq.my-alone alone"$/)
  assert.equal(await entriesOf(app, 'alone'), '')

  await restore({ topics: ['renamed'], renames: new Map([['renamed', 'new']]) })
  assert.equal(await entriesOf(app, 'new'), 'new:dlq.my-renamed')
  assert.equal(await entriesOf(app, 'renamed'), 'new:dlq.my-renamed')
  assert.equal(await jobsOf(app, 'new'), FOUND)
})

test("a queue's group keeps the dead-letter topic that it has for all topics", async () => {
  const old = await start()
  await seed(old, 'wide')
  await old.configureGroup('wide', { [GROUP_WIDE]: 'dlq.my-wide', [DEAD_LETTER_TOPICS_CONFIG]: '' })
  const { app, restore } = await restorer(old)
  await restore({ topics: ['wide'] })
  assert.equal(await jobsOf(app, 'wide'), FOUND)
})

test('a queue gets its companions back, and a renamed one runs no finished job again', async () => {
  const old = await start()
  await seed(old, 'q', {})
  await old.add('q', 'waiting')
  const { app, restore } = await restorer(old)
  await restore({ topics: ['q'] })
  assert.equal(await jobsOf(app, 'q'), FOUND)
  await assert.rejects(restore({ topics: undefined }), /dlq.q already exists.*this cluster's: --rename q=q-restored\n/s)

  await restore({ renames: new Map([['q', 'q-restored']]) })
  const ran: unknown[] = []
  const worker = app.worker('q-restored', ({ data }: Job) => void ran.push(data))
  await app.until(/^completed/, 1)
  await app.settle(worker.close())
  assert.deepEqual(ran, ['waiting'])
  assert.equal(await jobsOf(app, 'q-restored'), FOUND)
})

test('a renamed queue does not retry a job that was retried before the backup', async () => {
  const old = await start()
  await seed(old, 'q', {})
  assert.equal(await jobsOf(old, 'q'), FOUND)
  const { app, restore } = await restorer(old)
  await restore({ renames: new Map([['q', 'new']]) })
  assert.match(await jobsOf(app, 'new'), /0 failed, 0 retried/)
})

test("a link carries a group's dead-letter topic, or the failover says how to set it", async () => {
  const pair = await LinkedClusters.start({ config }, { config })
  const [source, destination] = [new App(pair.source, 'old-app'), new App(pair.destination, 'new-app')]
  for (const name of ['own', 'set', 'denied', 'alone']) await seed(source, name)
  await seed(source, 'usual', {})
  await destination.configureGroup('set', { [GROUP_WIDE]: 'dlq.here' })
  for (const name of ['denied', 'usual']) await allowOnlyRead(destination, name)
  const scope = { ...pair.process(), includesTopic: (name: string) => !['dlq.my-alone', 'dlq.own'].includes(name) }
  const planner = new TopicPlanner(scope)
  const { host } = pair.link({ ...scope, planTopics: (topics) => planner.plan(topics) })
  await pair.source.pass(20_000)
  host.kill()
  await assert.rejects(pair.settle(promote(pair.process())), /nothing was promoted[^]*dlq.my-alone is not linked/)
  const { problems } = await pair.settle(failover(pair.process()))
  assert.deepEqual(
    problems
      .filter(({ kind }) => kind === 'group')
      .map(({ severity, names, message }) => `${severity} ${names.join()}: ${/\((.*)\)/.exec(message)?.[1]}`)
      .toSorted(),
    [
      'error alone: dlq.my-alone is not linked',
      'error denied: that needs the ACLs AlterConfigs on the group and Write on the dead-letter topic',
      'error set: here the group has dlq.here',
    ],
  )
  for (const name of ['own', 'usual']) assert.equal(await jobsOf(destination, name), FOUND)
  for (const name of ['set', 'alone']) assert.equal(await entriesOf(destination, name), '')
})

test('a promotion carries a dead-letter topic that was chosen after the link had stopped', async () => {
  const pair = await LinkedClusters.start({ config }, { config })
  const [source, destination] = [new App(pair.source, 'old-app'), new App(pair.destination, 'new-app')]
  await seed(source, 'q')
  await source.configureGroup('q', { [DEAD_LETTER_TOPICS_CONFIG]: '' })
  await pair.linkFor(15_000)
  assert.equal(await entriesOf(destination, 'q'), '')
  await source.configureGroup('q', { [DEAD_LETTER_TOPICS_CONFIG]: 'q:dlq.my-q' })
  await pair.settle(promote(pair.process()))
  assert.equal(await jobsOf(destination, 'q'), FOUND)
})

test('failed jobs outlast their group', async () => {
  const app = await start()
  await seed(app, 'own')
  await seed(app, 'usual', {})
  for (const name of ['own', 'usual']) {
    await app.settle(deleteGroup(app.admin, name))
    assert.equal(await jobsOf(app, name), 'waiting waiting, 1 failed, 1 retried')
  }
})
