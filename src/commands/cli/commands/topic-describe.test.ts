// Tests how a tiered topic is described: what is in tiered storage, what is on disk, and how much is not yet uploaded.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { topicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { DescribeLogDirsHandler } from '#kafka/broker/handlers/describe-log-dirs.ts'
import { openRig, type Rig } from '#kafka/broker/testing/rig.ts'
import { logIdOf } from '#kafka/controller/metadata/metadata-image.ts'
import { createCommandRunner, type RunCommand } from '../testing/run-command.ts'

let rig: Rig
let run: RunCommand

before(async () => {
  rig = await openRig({ configs: { 'chronik.object.store': 'file:///objects' }, advertisedHost: '127.0.0.1' })
  const port = rig.controller.image.brokers.get('1')!.listeners[0]!.port
  run = createCommandRunner(`127.0.0.1:${port}`)
  const configs = { 'remote.storage.enable': 'true' }
  await rig.createTopic('tiered', { partitions: 2, configs })
  await rig.createTopic('plain')
  await run('produce tiered -p 1', { input: ['a\nb\nc\n'] })
  const epoch = asLeaderEpoch(1)
  const to = { manifest: 'm', start: asOffset(0), end: { epoch, offset: asOffset(2) }, segments: 1, bytes: 1_500_000 }
  const log = logIdOf(rig.controller.image.topics.get('tiered')!, 1)
  const [changed] = await rig.controller.changeTiers([{ log, epoch, before: null, to }])
  assert.equal(changed?.errorMessage, null)
})
after(() => rig.close())

test('a tiered topic is described with its local and remote data', async () => {
  const { out, said } = await run('topic describe tiered')
  assert.equal(said, '')
  assert.match(out, /\nbucket {4}1\.5 MB; 1 offset not there yet\ndisk {6}\d+ bytes/)
  assert.match(out, /\npartition +bucket from +to +size +not yet +disk from +size\n/)
  assert.match(out, /\n +0 +0 +0 +0 bytes\n/)
  assert.match(out, /\n +1 +0 +2 +1\.5 MB +1 +0 +\d+ bytes\n$/)
  const json = JSON.parse((await run('topic describe tiered --json')).out) as {
    readonly partitions: readonly { readonly sizes: { readonly tier: unknown } }[]
  }
  const tiers = json.partitions.map(({ sizes }) => sizes.tier)
  assert.deepEqual(tiers, [null, { start: 0, end: 2, bytes: 1_500_000 }])
})

test('the description of an untiered topic does not mention the bucket', async () => {
  assert.doesNotMatch((await run('topic describe plain')).out, /bucket/)
})

test('an untiered topic is described with its size and its largest partition', async () => {
  await rig.createTopic('skewed', { partitions: 2 })
  await run('produce skewed -p 1', { input: ['a\n'] })
  assert.match((await run('topic describe skewed')).out, /\nsize +([1-9]\d+ bytes) .* partition 1 with \1\n/)
})

test("only a missing ACL leaves out a tiered topic's sizes", async (t) => {
  let errorCode: ErrorCode = ErrorCode.CLUSTER_AUTHORIZATION_FAILED
  t.mock.method(DescribeLogDirsHandler.prototype, 'handle', () => ({ errorCode, results: [] }))
  assert.match((await run('topic describe tiered')).out, /\nbucket +not shown: .* ACL on the cluster\n/)
  errorCode = ErrorCode.UNKNOWN_SERVER_ERROR
  assert.match((await run('topic describe tiered --json')).said, /sizes of partitions/)
  assert.match((await run('topic describe plain')).out, /\nsize +not shown/)
})

test('--configs lists every config with its default and meaning, also those that Kafka lacks', async () => {
  const { out } = await run('topic describe tiered --configs')
  assert.match(out, /^chronik\.value\.payload\.validation=off {2}\(default; values: off, warn, reject\)\n {4}Whether /m)
  assert.match(out, /^remote\.storage\.enable=true {2}\(set for the topic; default: false\)$/m)
  const lines = (await run('topic describe plain --configs --json')).out.trimEnd().split('\n')
  const names = lines.map((line) => (JSON.parse(line) as { name: string }).name)
  assert.deepEqual(names, Object.keys(topicConfigs).toSorted())
})
