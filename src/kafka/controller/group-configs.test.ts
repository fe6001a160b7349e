// Group configs through the controller: validation, effective values, limits and the feature level.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseOffsetReset } from '#foundation/base/config/group/offset-reset.ts'
import { ConfigSource, describeGroupConfigs } from '#foundation/base/config/resolve.ts'
import { validateBrokerConfigs } from '#foundation/base/config/validate.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ConfigOperation, ResourceType } from './commands.ts'
import type { AlterConfigsResult } from './alter-configs.ts'
import { type ControllerRig, openController } from './testing/controller-double.ts'

type Texts = Readonly<Record<string, string | null>>

const resource = (resourceName: string, texts: Texts, resourceType: number = ResourceType.group) => ({
  resourceType,
  resourceName,
  configs: Object.entries(texts).map(([name, value]) => ({
    name,
    value,
    configOperation: value === null ? ConfigOperation.delete : ConfigOperation.set,
  })),
})

async function alter(
  { controller, time }: ControllerRig,
  ...resources: ReturnType<typeof resource>[]
): Promise<readonly AlterConfigsResult[]> {
  const results = controller.incrementalAlterConfigs(resources)
  await time.settle()
  return results
}

test("a group's own configs override the broker defaults, and listeners are notified", async () => {
  const rig = await openController({ staticConfigs: { 'group.share.delivery.count.limit': '7' } })
  const { controller } = rig
  const changes: boolean[] = []
  controller.onChange(({ groupConfigsChanged }) => changes.push(groupConfigsChanged))
  assert.equal(controller.groupConfigs('jobs')['share.delivery.count.limit'], 7)
  await alter(rig, resource('jobs', { 'share.delivery.count.limit': '3' }))
  assert.equal(controller.groupConfigs('jobs')['share.delivery.count.limit'], 3)
  assert.equal(controller.groupConfigs('other')['share.delivery.count.limit'], 7)
  const layers = { ...controller.brokerConfigLayers(), group: controller.image.groupConfigs.get('jobs')! }
  const [described] = describeGroupConfigs(layers, controller.brokerConfigs(), ['share.delivery.count.limit'])
  assert.deepEqual(
    described?.synonyms.map(({ value, source }) => [value, source]),
    [
      ['3', ConfigSource.group],
      ['7', ConfigSource.staticBroker],
      ['5', ConfigSource.default],
    ],
  )
  await alter(rig, resource('', { 'group.share.assignment.interval.ms': '20' }, ResourceType.broker))
  assert.equal(controller.groupConfigs('jobs')['share.assignment.interval.ms'], 20)
  await alter(rig, resource('jobs', { 'share.delivery.count.limit': null }))
  assert.equal(controller.image.groupConfigs.size, 0)
  assert.deepEqual(changes, [true, true, true])
})

test('invalid group configs are refused with the reason, and nothing of the request is stored', async () => {
  const rig = await openController({ staticConfigs: { 'group.consumer.min.session.timeout.ms': '1000' } })
  const cases: readonly [Texts, RegExp][] = [
    [{ 'share.record.lock.duration.ms': '14999' }, /15000 to 60000.*group\.share\.min\.record/],
    [{ 'share.delivery.count.limit': '11' }, /2 to 10/],
    [{ 'consumer.session.timeout.ms': '5000' }, /greater than consumer\.heartbeat/],
    [{ 'share.auto.offset.reset': 'none' }, /by_duration:PT1H/],
    [{ 'share.delivery.count.limit': '3'.padEnd(256) }, /longer than 255/],
    [{ 'streams.num.standby.replicas': '3' }, /less than or equal to 2, .* group.streams.max.standby.replicas/],
    [{ 'streams.task.offset.interval.ms': '1' }, /greater than or equal to 15000/],
    [{ 'streams.assignor.name': 'other' }, /use sticky/],
    [{ 'streams.rack.aware.assignment.tags': 'zone,zone' }, /duplicate/],
    [{ constructor: '1' }, /Unknown group config name/],
    [{ 'errors.deadletterqueue.topic.name': '__x' }, /must not start with '__'/],
    [{ 'errors.deadletterqueue.topic.name': 'dlq.a b' }, /Topic name is invalid/],
    [{ 'errors.deadletterqueue.topic.name': 'jobs' }, /must start with 'dlq\.'/],
    [{ 'chronik.share.retry.backoff.ms': '60001' }, /at most chronik\.share\.retry\.backoff\.max/],
  ]
  for (const [texts, reason] of cases) {
    const valid = { 'share.isolation.level': 'read_committed' }
    const [result] = await alter(rig, resource('g', { ...valid, ...texts }))
    assert.equal(result?.errorCode, ErrorCode.INVALID_CONFIG)
    assert.match(result.errorMessage ?? '', reason)
  }
  for (const id of ['', 'x'.repeat(1001)]) {
    const [result] = await alter(rig, resource(id, { 'share.delivery.count.limit': '3' }))
    assert.equal(result?.errorCode, ErrorCode.INVALID_REQUEST)
  }
  assert.equal(rig.controller.image.groupConfigs.size, 0)
})

test('a stored value outside the bounds of this broker is clamped', async () => {
  const first = await openController()
  await alter(first, resource('g', { 'share.delivery.count.limit': '10' }))
  first.controller.close()
  const staticConfigs = { 'group.share.max.delivery.count.limit': '6' }
  const { controller } = await openController({ log: first.log, time: first.time, staticConfigs })
  assert.equal(controller.groupConfigs('g')['share.delivery.count.limit'], 6)
})

test('the number of groups with configs is limited, also within one request', async () => {
  const rig = await openController({ staticConfigs: { 'chronik.group.configs.max': '2' } })
  const set = (id: string, value: string) => resource(id, { 'share.delivery.count.limit': value })
  const results = await alter(rig, set('a', '3'), set('b', '3'), set('c', '3'))
  assert.deepEqual(
    results.map(({ errorCode }) => errorCode),
    [0, 0, ErrorCode.POLICY_VIOLATION],
  )
  assert.equal((await alter(rig, set('a', '4')))[0]?.errorCode, 0)
})

test('a broker default must lie within its bounds', () => {
  const session = ['group.share.session.timeout.ms', '6000'] as const
  const min = ['group.share.min.session.timeout.ms', '1000'] as const
  assert.match(validateBrokerConfigs([session]) ?? '', /at least group\.share\.min\.session/)
  assert.equal(validateBrokerConfigs([session, min]), undefined)
  assert.match(validateBrokerConfigs([[session[0], '5000'], min]) ?? '', /less than/)
})

test('durations of share.auto.offset.reset', () => {
  assert.deepEqual(parseOffsetReset('by_duration:P1DT2H3M4.5S'), { kind: 'by_duration', durationMs: 93_784_500 })
  for (const duration of ['', 'P', 'PT', 'P1DT', '-PT1H', 'P1M', '1h']) {
    assert.equal(parseOffsetReset(`by_duration:${duration}`), undefined, duration)
  }
})
