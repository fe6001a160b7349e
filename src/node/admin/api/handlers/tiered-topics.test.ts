// Tests what the API reports for a tiered topic: data in tiered storage, data on local disk, and data still to upload.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { openRig, type Rig } from '#kafka/broker/testing/rig.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { logIdOf } from '#kafka/controller/metadata/metadata-image.ts'
import { NodeClusterAdmin } from '../../node-cluster-admin.ts'
import { testApiContext } from '../../testing/test-api-context.ts'
import type { ApiContext } from '../context.ts'
import type { CallerIdentity } from '../operation.ts'
import { topicOperations } from '../operations/topics.ts'
import { topicHandlers } from './topics.ts'

const epoch = asLeaderEpoch(1)

let rig: Rig
let kafka: Cluster
let here: ApiContext

before(async () => {
  rig = await openRig({ configs: { 'chronik.object.store': 'file:///objects' }, advertisedHost: '127.0.0.1' })
  const { env, controller, broker } = rig
  const { port } = controller.image.brokers.get('1')!.listeners[0]!
  const address = { host: '127.0.0.1', port }
  kafka = new Cluster(env, { bootstrap: [address] })
  const notAsked = (): never => assert.fail('the test asks for other nodes')
  const admin = new NodeClusterAdmin({
    nodeId: 1,
    timers: env.timers,
    metadata: controller,
    cluster: broker.cluster,
    partitions: broker.partitions,
    controllerEpoch: () => 1,
    facts: notAsked,
    moves: { transfer: notAsked, setDraining: notAsked, withController: notAsked },
    metadataQuorum: () => ({ sets: [], inSync: [] }),
    surveyor: { survey: notAsked },
    scaling: undefined as never,
    suspects: () => undefined,
    buildOf: () => undefined,
  })
  const access = { cluster: kafka, readOnly: kafka, addressOf: () => address }
  const base = Object.getOwnPropertyDescriptors(await testApiContext(admin))
  here = Object.defineProperties(
    {},
    { ...base, kafka: { value: access }, controller: { value: controller } },
  ) as ApiContext
})
after(async () => {
  kafka.close()
  await rig.close()
})

const may = (): boolean => true

async function detailOf(name: string) {
  const input = { params: { name }, query: undefined, body: undefined }
  const detail = await topicHandlers.topic(input, here, may, {} as CallerIdentity, {} as never)
  assert.deepEqual(topicOperations.topic.answer.safeParse(detail).error?.issues, undefined)
  return detail
}

test("reports each partition's tiered data, local start offset and records still to upload", async () => {
  await rig.createTopic('a', { partitions: 2, configs: { 'remote.storage.enable': 'true' } })
  const producer = new Producer(kafka)
  for (const value of ['x', 'y', 'z']) {
    await producer.send({ topic: 'a', partition: 1, key: null, value: Buffer.from(value) })
  }
  await producer.close()
  const empty = await detailOf('a')
  assert.deepEqual(empty.tier, { records: 0, bytes: 0, segments: 0, untiered: 3 })

  const end = { epoch, offset: asOffset(2) }
  const to = { manifest: 'm', start: asOffset(0), end, segments: 1, bytes: 5000 }
  const log = logIdOf(rig.controller.image.topics.get('a')!, 1)
  const [changed] = await rig.controller.changeTiers([{ log, epoch, before: null, to }])
  assert.equal(changed?.errorMessage, null)
  const { tier, tieredBytes, partitionsDetail } = await detailOf('a')
  assert.deepEqual(tier, { records: 2, bytes: 5000, segments: 1, untiered: 1 })
  assert.equal(tieredBytes, 5000)
  assert.deepEqual(
    partitionsDetail.map((one) => [one.tier, one.localStart]),
    [
      [null, 0],
      [{ start: 0, end: 2, segments: 1, bytes: 5000 }, 0],
    ],
  )
})

test('a topic without tiered storage is reported as not tiered', async () => {
  await rig.createTopic('b')
  const { tier, tieredBytes } = await detailOf('b')
  assert.deepEqual([tier, tieredBytes], [null, 0])
})
