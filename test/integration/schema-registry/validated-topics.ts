// Test support: topics that reject values without a numeric `amount`.

import { messageOfError } from '#foundation/base/error-text.ts'
import { dumpLog, writeBatch } from '#node/server/testing/linked.ts'
import { RegistryClient } from '#node/server/testing/registry-client.ts'
import { newClient } from '#node/server/testing/restored.ts'
import type { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'

export const MODE = 'chronik.value.payload.validation'
export const REJECT = { [MODE]: 'reject', 'chronik.value.schema.subject': 'order' }
export const ORDER = JSON.stringify({
  type: 'object',
  properties: { amount: { type: 'number' } },
  required: ['amount'],
})
export const [GOOD, BAD] = ['{"amount":1}', '{"amount":"x"}']
export const VALIDATES = ['stored', 'invalid']

export const registerOrder = (cluster: SimCluster, subject = 'order'): Promise<number> =>
  new RegistryClient(cluster).register(subject, { schemaType: 'JSON', schema: ORDER })

export async function configure(cluster: SimCluster, name: string, configs: Record<string, string>): Promise<void> {
  await cluster.settle(alterConfig(newClient(cluster), { type: 'topic', name }, configs))
  await cluster.pass(500)
}

/** Writes a valid and an invalid value, and says what became of each. */
export async function probe(cluster: SimCluster, topic: string, partition = 0): Promise<string[]> {
  const client = newClient(cluster)
  const write = (value: string): Promise<string> =>
    cluster.settle(writeBatch(client, { topic, partition }, [value]), 60_000).then(
      () => 'stored',
      (error: unknown) =>
        /INVALID_RECORD.*field amount/.test(messageOfError(error)) ? 'invalid' : messageOfError(error),
    )
  return [await write(GOOD), await write(BAD)]
}

/** The committed values of partition 0. */
export async function valuesOf(cluster: SimCluster, topic: string): Promise<(string | null)[]> {
  const { records } = await cluster.settle(dumpLog(newClient(cluster), { topic, partition: 0 }, 'read_committed'))
  return records.map(({ value }) => value).filter((value) => value !== 'marker')
}
