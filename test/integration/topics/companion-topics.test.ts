// Tests on a simulated cluster that deletion, protection and ACLs treat a queue and its companion topics as one thing.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimulatedCliRunner } from '#commands/cli/testing/sim-commands.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { readCompanionTopics } from '#clients/client/admin/companions.ts'
import { alterConfig, type ConfigResource, describeConfig } from '#clients/client/admin/configs.ts'
import { openCopyWarnings } from '#clients/client/admin/open-copies.ts'
import { ensureScheduleTopic } from '#clients/client/admin/schedules.ts'
import {
  createTopic,
  deleteRecordsBefore,
  deleteTopic,
  describeTopics,
  listTopics,
} from '#clients/client/admin/topics.ts'
import { ACL_OPERATION_ALL, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { STANDARD_AUTHORIZER } from '#foundation/base/config/authorization-configs.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { deleteAllTopics } from '#commands/test-cluster/reset.ts'

const LETTERS = { 'errors.deadletterqueue.group.enable': 'true' }
const queueWith = (letters: string) => ({ 'chronik.queue.enable': 'true', 'chronik.queue.dead.letter.topic': letters })

/** `pay` has a companion of each kind, and `mails` shares a dead-letter topic with `pings`. */
async function start(config: Record<string, string> = {}) {
  const cluster = await SimCluster.start({ nodes: 1, config })
  const client = cluster.client(cluster.simulation.host('tools').boot())
  const topics = {
    pay: queueWith('dlq.money'),
    'dlq.money': LETTERS,
    'dlq.money-redriven': { 'cleanup.policy': 'compact' },
    mails: queueWith('dlq.shared'),
    pings: queueWith('dlq.shared'),
    'dlq.shared': LETTERS,
  }
  for (const [name, configs] of Object.entries(topics))
    await cluster.settle(createTopic(client, { name, partitions: 1, configs }))
  for (const target of ['pay', 'mails']) await cluster.settle(ensureScheduleTopic(client, target))
  const names = async () =>
    (await cluster.settle(listTopics(client)))
      .map(({ name }) => name)
      .toSorted()
      .join(' ')
  return { cluster, client, names, shell: new SimulatedCliRunner(cluster) }
}

test('a deletion names the companions that stay and the owner that loses one, and takes them along on request', async () => {
  const { names, shell } = await start()
  const declined = async (line: string) => (await shell.run(line, { answer: false })).said
  assert.match(await declined('topic delete pay'), /dlq.money stays with the failed jobs of pay; --with-companions/)
  await shell.out('produce pay --delay 1h', { input: 'job\n' })
  assert.match(await declined('topic delete pay'), /repeating jobs of pay in pay-scheduled are deleted too/)
  assert.match(await declined('topic delete dlq.shared'), /loses the failed jobs of mails[^]*of pings/)
  const { said } = await shell.run('topic delete mails --with-companions --yes')
  assert.match(said, /dlq.shared stays with the failed jobs of mails; another topic shares it/)
  assert.equal((await shell.run('topic delete pay --with-companions', { answer: true })).code, 0)
  assert.equal(await names(), 'dlq.shared pings')
})

test('a protected schedule topic keeps its target, and a topic that is being restored leaves its schedules alone', async () => {
  const { cluster, client, shell } = await start()
  await shell.out('topic alter mails-scheduled -c chronik.deletion.protection=true')
  await assert.rejects(cluster.settle(deleteTopic(client, 'mails')), /topic mails-scheduled is protected/)
  const scheduleTopicId = async () => (await cluster.settle(describeTopics(client, ['pay-scheduled'])))[0]!.topicId
  await cluster.settle(deleteTopic(client, 'pay'))
  const before = await scheduleTopicId()
  const configs = { 'chronik.restoring': 'true', 'chronik.restored.from': 'backup' }
  await cluster.settle(createTopic(client, { name: 'pay', partitions: 1, configs }))
  await cluster.settle(deleteTopic(client, 'pay'))
  assert.equal(await scheduleTopicId(), before)
})

test('a schedule topic keeps its target if it has a Deny, or cannot be created again', async () => {
  const { cluster, client, names } = await start({
    'authorizer.class.name': STANDARD_AUTHORIZER,
    'allow.everyone.if.no.acl.found': 'true',
  })
  const acl = (resourceType: number, resourceName: string, principal: string, operation: number, permission: number) =>
    cluster.settle(
      addAcls(client, [
        { resourceType, resourceName, patternType: PatternType.literal, principal, host: '*', operation, permission },
      ]),
    )
  const restartWith = async (config: Record<string, string>) => {
    cluster.kill(1)
    cluster.configs.set(1, config)
    await cluster.boot(1)
    await names()
  }
  await restartWith({ 'chronik.topics.max': '1' })
  await assert.rejects(cluster.settle(deleteTopic(client, 'pay')), /'pay-scheduled' can't be replaced/)
  await restartWith({})
  await acl(AclResource.topic, 'pay-scheduled', 'User:ANONYMOUS', AclOperation.delete, Permission.deny)
  await acl(AclResource.topic, 'mails-scheduled', 'User:other', ACL_OPERATION_ALL, Permission.allow)
  await acl(AclResource.cluster, 'kafka-cluster', 'User:other', ACL_OPERATION_ALL, Permission.allow)
  await assert.rejects(cluster.settle(deleteTopic(client, 'pay')), /denies Delete on the topic's schedule topic/)
  await cluster.settle(deleteTopic(client, 'mails'))
  assert.match(await names(), /dlq.shared pay pings$/)
})

test('a topic that takes dead letters inherits no retention or compaction until it opts out', async () => {
  const defaults = { 'log.retention.ms': '1', 'log.retention.bytes': '1', 'log.cleanup.policy': 'compact,delete' }
  const { cluster, client, shell } = await start({ ...defaults, 'log.retention.check.interval.ms': '500' })
  const left = async () => {
    await cluster.pass(1_500)
    return shell.out('consume dlq.shared --until-end')
  }
  await shell.out('produce dlq.shared', { input: 'failed\n' })
  assert.equal(await left(), 'failed\n')
  const entries = await cluster.settle(describeConfig(client, { type: 'topic', name: 'dlq.shared' }))
  const values = Object.fromEntries(entries.map(({ name, value }) => [name, value]))
  assert.partialDeepStrictEqual(values, { 'retention.ms': '-1', 'retention.bytes': '-1', 'cleanup.policy': 'delete' })
  const optOut = await shell.run('topic alter dlq.shared -c errors.deadletterqueue.group.enable=false', {
    answer: false,
  })
  assert.match(optOut.said, /retention.ms -1 -> 1 [^]*nothing was changed/)
  await shell.out('topic alter dlq.shared -c retention.ms=1 --yes')
  assert.equal(await left(), '')
})

test('the jobs of a protected queue cannot be destroyed through its companions', async () => {
  const { cluster, client, names, shell } = await start()
  const alter = (type: ConfigResource['type'], name: string, changes: Record<string, string | null>) =>
    alterConfig(client, { type, name }, changes)
  const list = 'chronik.share.dead.letter.topics'
  await cluster.settle(alter('group', 'g', { [list]: 'pay:dlq.shared' }))
  await cluster.settle(alter('topic', 'pay', { 'chronik.deletion.protection': 'true', 'retention.ms': '-1' }))
  const before = await names()
  for (const request of [
    () => deleteTopic(client, 'pay-scheduled'),
    () => deleteTopic(client, 'dlq.money'),
    () => deleteTopic(client, 'dlq.money-redriven'),
    () => deleteTopic(client, 'dlq.shared'),
    () => deleteRecordsBefore(client, [{ topic: 'dlq.money', partition: 0, offset: -1 }]),
    () => alter('topic', 'dlq.money', { 'retention.ms': '1' }),
    () => alter('topic', 'dlq.money', { 'errors.deadletterqueue.group.enable': 'false' }),
    () => alter('topic', 'pay-scheduled', { 'chronik.schedule.target.topic': 'mails' }),
    () => alter('topic', 'pay', { 'chronik.queue.dead.letter.topic': null }),
    () => alter('group', 'g', { [list]: null }),
  ]) {
    await assert.rejects(cluster.settle<unknown>(request()), { error: 'POLICY_VIOLATION' }, String(request))
  }
  const { said } = await shell.run('topic delete dlq.money-redriven', { answer: true })
  assert.match(said, /has the redrive progress of dlq.money, and topic pay is protected/)
  assert.match((await shell.run('topic delete pay --with-companions --yes')).said, /nothing was deleted/)
  assert.equal(await names(), before)
  await cluster.settle(alter('topic', 'dlq.money', { 'retention.ms': '-1' }))
  await cluster.settle(deleteTopic(client, 'mails-scheduled'))
  await cluster.settle(deleteAllTopics(client))
  assert.equal(await names(), '')
})

test('a new Deny names the copies that an explicit grant leaves open', async () => {
  const { cluster, client } = await start({
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  })
  const acl = (permission: number, principal: string, resourceName: string) => ({
    principal,
    permission,
    resourceName,
    host: '*',
    operation: ACL_OPERATION_ALL,
    resourceType: AclResource.topic,
    patternType: resourceName.endsWith('.') ? PatternType.prefixed : PatternType.literal,
  })
  const { allow, deny } = Permission
  await cluster.settle(addAcls(client, [acl(allow, 'User:*', '*'), acl(allow, 'User:support', 'dlq.')]))
  const warningsOf = (user: string, ...topics: string[]) =>
    cluster.settle(
      openCopyWarnings(
        client,
        topics.map((topic) => acl(deny, user, topic)),
      ),
    )
  assert.match(
    (await warningsOf('User:support', 'pay')).join('\n'),
    /^dlq.money has the failed jobs of pay, and may stay readable.*$/,
  )
  assert.deepEqual(await warningsOf('User:support', 'pay', 'dlq.money'), [])
  assert.deepEqual(await warningsOf('User:carl', 'pay'), [])
})

test('companions are found although the client takes another node for the controller', async () => {
  const cluster = await SimCluster.start()
  await cluster.create('jobs', { configs: { 'chronik.queue.enable': 'true' } })
  await cluster.create('dlq.jobs', { configs: { 'errors.deadletterqueue.group.enable': 'true' } })
  const client = cluster.client()
  const { controllerId, nodes } = await cluster.settle(client.refresh([]))
  client.controllerConnection = () => client.connectionTo(nodes.find(({ id }) => id !== controllerId)!)
  const companions = await cluster.settle(readCompanionTopics(client, ['jobs', 'dlq.jobs']))
  assert.deepEqual(
    companions.companionsOf('jobs').map(({ topic }) => topic),
    ['dlq.jobs'],
  )
})
