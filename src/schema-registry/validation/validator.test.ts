import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import type { TopicConfigs } from '../../base/config/topic-configs.ts'
import { Metrics } from '../../base/metrics/registry.ts'
import { FakeClock } from '../../env/testing/fake-clock.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
import { buildBatch } from '../../records/build.ts'
import { frameWithSchemaId } from '../../schemas/records/framing.ts'
import type { RegistryOptions } from '../cluster.ts'
import { SchemaIdValidator } from './validator.ts'

test('a batch is not rejected because of a lookup that started before the batch arrived', async () => {
  const answers: ((problem: string | null) => void)[] = []
  const run = () => new Promise<never>((resolve) => answers.push(resolve as never))
  const options = { env: { clock: new FakeClock().clock }, cluster: { nodeId: 1 } }
  const refused = new Metrics().counter({ name: 'chronik_refused_total', help: 'Refused batches' })
  const validator = new SchemaIdValidator({ run }, options as RegistryOptions, refused)
  const config = {
    'confluent.value.schema.validation': true,
    'confluent.value.subject.name.strategy': 'io.confluent.kafka.serializers.subject.TopicNameStrategy',
    'confluent.schema.validation.context.name': 'default',
    'max.message.bytes': 1000,
  } as TopicConfigs
  const value = frameWithSchemaId(1, Buffer.from('x'))
  const batch = buildBatch([{ key: null, value, timestampMs: 1 }])
  const check = () => validator.check({ topic: 'orders', config }, batch)

  const [before, ...after] = [check(), check(), check()]
  answers[0]!('not registered')
  await setImmediate()
  assert.equal(answers.length, 2, 'the later batches share one more question')
  answers[1]!(null)
  assert.equal((await before)?.error, ErrorCode.INVALID_RECORD)
  assert.deepEqual([await after[0], await after[1]], [null, null])
})
