// Tests forwarding commands to the active controller, and the result when its response is lost.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '#foundation/base/brand.ts'
import { FeatureLevel, SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { decodeCommandResponse, encodeCommandResponse, encodeCommandCall } from './call-codec.ts'
import { COMMAND_OK } from './commands.ts'
import type { NodeBuildLookup } from './levels.ts'
import { type ControllerRig, openController } from './testing/controller-double.ts'

const topic = (name: string) => ({ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] })
const buildUpTo = (max: number) => ({ levels: { ...SUPPORTED_FEATURE_LEVELS, max }, version: null })

async function clusterRig(
  call: (rig: ControllerRig) => Promise<Uint8Array>,
  buildOf: NodeBuildLookup = () => buildUpTo(SUPPORTED_FEATURE_LEVELS.max),
) {
  const rig = await openController()
  const served = Promise.withResolvers<(body: Uint8Array) => Promise<Uint8Array>>()
  rig.controller.connect({
    isUp: () => true,
    buildOf,
    call: () => call(rig),
    onCall: (handler) => served.resolve((body) => handler(asNodeId(2), body)),
  })
  return { ...rig, serve: await served.promise }
}

test('a command whose response is lost is not repeated on the next controller', async () => {
  const { controller, log, time } = await clusterRig((rig) => {
    rig.log.lead()
    return Promise.reject(new Error('node 2 disconnected'))
  })
  log.loseLeadership({ leader: asNodeId(2) })
  const creating = controller.createTopics([topic('t')])
  await time.advance(100)
  const [created] = await creating
  assert.equal(created?.name, 't')
  assert.equal(created.errorCode, ErrorCode.REQUEST_TIMED_OUT)
  assert.match(created.errorMessage ?? '', /may still take effect: node 2 disconnected/)
  assert.equal(controller.image.topics.has('t'), false)
})

test('a command waits for the next controller while the last one is disconnected', async () => {
  const { controller, log, time } = await clusterRig(
    () => assert.fail('node 2 is disconnected'),
    () => undefined,
  )
  log.loseLeadership({ leader: asNodeId(2) })
  const creating = controller.createTopics([topic('t')])
  await time.advance(100)
  log.lead()
  await time.advance(100)
  assert.equal((await creating)[0]?.errorCode, ErrorCode.NONE)
})

test('a command is not sent to a controller that lacks its feature level', async () => {
  const { controller, log } = await clusterRig(
    () => assert.fail('node 2 lacks the command'),
    () => buildUpTo(FeatureLevel.SAFE_DEFAULTS - 1),
  )
  log.loseLeadership({ leader: asNodeId(2) })
  const { errorCode } = await controller.pinWebhookParameters({ topic: 't', parameters: '' })
  assert.equal(errorCode, ErrorCode.UNSUPPORTED_VERSION)
})

test('an unreadable response leaves the outcome unknown', async () => {
  const { controller, log } = await clusterRig(() => Promise.resolve(Uint8Array.of(1)))
  log.loseLeadership({ leader: asNodeId(2) })
  const [created] = await controller.createTopics([topic('t')])
  assert.equal(created?.errorCode, ErrorCode.REQUEST_TIMED_OUT)
})

test('a result of the wrong type leaves the outcome unknown', async () => {
  const { controller, log } = await clusterRig(() =>
    Promise.resolve(encodeCommandResponse({ result: COMMAND_OK, offset: 0 })),
  )
  log.loseLeadership({ leader: asNodeId(2) })
  const { errorCode, errorMessage, count } = await controller.allocateProducerIds()
  assert.deepEqual([errorCode, count], [ErrorCode.REQUEST_TIMED_OUT, 0])
  assert.match(errorMessage ?? '', /allocateProducerIds result\.first must be a number/)
})

test('a forwarded command with arguments of the wrong type is not run', async () => {
  const { controller, serve } = await clusterRig(() => assert.fail('this node is the controller'))
  const call = Buffer.from('{"version":1,"name":"setDraining","args":[1,"false"]}')
  await assert.rejects(serve(call), /setDraining arguments\[1\] must be a boolean/)
  assert.equal(controller.image.draining.size, 0)
})

test('a forwarded quota that is not a number is refused like a local one', async () => {
  const { controller, serve, time } = await clusterRig(() => assert.fail('this node is the controller'))
  const changes = [{ name: 'producer_byte_rate', value: Number.NaN, remove: false }]
  const alterations = [{ entity: { user: 'a' }, changes }]
  const both = Promise.all([
    controller.alterClientQuotas(alterations),
    serve(encodeCommandCall({ name: 'alterClientQuotas', args: [alterations] })),
  ])
  await time.settle()
  const [local, forwarded] = await both
  assert.equal(local[0]?.errorCode, ErrorCode.INVALID_REQUEST)
  assert.deepEqual(decodeCommandResponse(forwarded).result, local)
})
