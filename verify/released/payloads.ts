// Writes and checks the fixture data that needs feature level 35: a topic that rejects invalid values and warns of invalid
// keys. It also holds an invalid value from before its configs, which a restore must not reject.

import assert from 'node:assert/strict'
import { alterConfig, describeConfig } from '#clients/client/admin/configs.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { consumeAllValues } from '#node/server/testing/transaction-script.ts'
import { JSON_STRING_SUBJECT, produceValue, waitForValues } from './features.ts'
import { FEATURE_PREFIX } from './fixture.ts'

export const VALIDATED_TOPIC = `${FEATURE_PREFIX}validated`
const RESOURCE = { type: 'topic', name: VALIDATED_TOPIC } as const
const CONFIGS = {
  'chronik.key.payload.validation': 'warn',
  'chronik.value.payload.validation': 'reject',
  'chronik.value.schema.subject': JSON_STRING_SUBJECT,
}
const VALID = '"a string"'
const INVALID = '35'

/** Runs after `writeFeatureFixtureData` has registered the schema, and before the nodes restart and the backup is taken. */
export async function writeValidatedTopic(cluster: Cluster, replicationFactor: number): Promise<void> {
  await createTopic(cluster, { name: VALIDATED_TOPIC, partitions: 1, replicationFactor })
  await produceValue(cluster, VALIDATED_TOPIC, INVALID)
  await alterConfig(cluster, RESOURCE, CONFIGS)
  await produceValue(cluster, VALIDATED_TOPIC, VALID)
}

export async function checkValidatedTopic(cluster: Cluster): Promise<void> {
  const configs = await describeConfig(cluster, RESOURCE)
  assert.partialDeepStrictEqual(Object.fromEntries(configs.map(({ name, value }) => [name, value])), CONFIGS)
  const before = await consumeAllValues(cluster, VALIDATED_TOPIC)
  assert.deepEqual(before.slice(0, 2), [INVALID, VALID])
  await assert.rejects(produceValue(cluster, VALIDATED_TOPIC, INVALID), { error: 'INVALID_RECORD' })
  await produceValue(cluster, VALIDATED_TOPIC, VALID)
  await waitForValues(cluster, VALIDATED_TOPIC, [...before, VALID])
}
