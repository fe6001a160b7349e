import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { frameWithSchemaId } from '#foundation/schemas/records/framing.ts'
import type { RegistryOptions } from '../cluster.ts'
import { LOOKUP_WAIT_MS_MAX, SchemaIdValidator } from './validator.ts'

function rig() {
  const time = new FakeClock()
  const answers: ((problem: string | null) => void)[] = []
  const run = () => new Promise<never>((resolve) => answers.push(resolve as never))
  const options = { env: { clock: time.clock, timers: { after: time.after } }, cluster: { nodeId: 1 } }
  const refused = new Metrics().counter({ name: 'chronik_refused_total', help: 'Refused batches' })
  const validator = new SchemaIdValidator({ run }, options as RegistryOptions, refused)
  const config = {
    'confluent.value.schema.validation': true,
    'confluent.value.subject.name.strategy': 'io.confluent.kafka.serializers.subject.TopicNameStrategy',
    'confluent.schema.validation.context.name': 'default',
    'max.message.bytes': 1000,
  } as TopicConfigs
  const check = (id = 1) => {
    const value = frameWithSchemaId(id, Buffer.from('x'))
    return validator.check({ topic: 'orders', config }, buildBatch([{ key: null, value, timestampMs: 1 }]), 1024)
  }
  return { time, answers, check }
}

test('a batch is not rejected because of a lookup that started before the batch arrived', async () => {
  const { answers, check } = rig()
  const [before, ...after] = [check(), check(), check()]
  answers[0]!('not registered')
  await setImmediate()
  assert.equal(answers.length, 2, 'the later batches share one more question')
  answers[1]!(null)
  assert.equal((await before)?.error, ErrorCode.INVALID_RECORD)
  assert.deepEqual([await after[0], await after[1]], [null, null])
})

test('a registry that does not respond delays only the first batch, and its late answers are used', async () => {
  const { time, answers, check } = rig()
  const first = check(1)
  await time.advance(LOOKUP_WAIT_MS_MAX)
  for (const verdict of [first, check(1), check(2)]) assert.equal((await verdict)?.error, ErrorCode.NOT_ENOUGH_REPLICAS)
  assert.equal(answers.length, 2)
  for (const answer of answers) answer(null)
  await setImmediate()
  assert.deepEqual([check(1), check(2)], [null, null])
  const third = check(3)
  answers[2]!('not registered')
  assert.equal((await third)?.error, ErrorCode.INVALID_RECORD)
})
