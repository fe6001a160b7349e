// A flood of producers that each write one batch, and sometimes resend it, while the nodes have very little memory for producer state.
// A retry may be refused, but must never be appended (law R12). The flood would evict the other clients' producers, so it runs alone.

import type { Prng } from '#foundation/env/sim/prng.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { type Plan, withConfigs } from '../../../cluster/plan.ts'
import { attempt, type Client } from '../workload.ts'
import { checkRetryOffset, isStillProducing, type Sent, sendFirst, sendOnce, trim } from './late-retries.ts'
import { createTopicIncarnation } from './recreated-topics.ts'

export interface ForcedProducerChoices {
  readonly floodsProducers?: true
}

const STATE_BYTES = 'chronik.producer.state.bytes'
/** Short, because the leader refuses new producers until it may evict idle ones. */
const IDLE_MS_MIN = 300
/** The flood makes its ids up, far above those of the cluster, because InitProducerId would throttle it before it causes evictions. */
const FIRST_ID = 2 ** 50
/** A client that is restarted after a crash takes the next range of ids. */
const IDS_PER_GENERATION = 2 ** 30

/** The share holds 20 to 80 producers. */
export function planProducerFlood(plan: Plan, chance: Prng): Plan {
  return withConfigs(
    { ...plan, readers: 0, members: 0 },
    {
      [STATE_BYTES]: String(chance.pick([1_024, 1_400, 2_000])),
      'chronik.producer.id.expiration.min.ms': String(IDLE_MS_MIN),
    },
  )
}

export const floodsProducers = (plan: Plan): boolean => STATE_BYTES in plan.configs

export async function runShortLivedProducers(client: Client): Promise<void> {
  const { workload, chance, env, name } = client
  const replicationFactor = Math.min(3, workload.world.plan.nodes)
  let topic = ''
  let incarnation: string | undefined
  for (let serial = 0; incarnation === undefined; serial++) {
    if (!isStillProducing(client)) return
    await sleepFor(env.timers, 50)
    topic = `${name}-topic-${serial}`
    incarnation = await createTopicIncarnation(client, topic, {
      partitions: 1,
      segmentBytes: '8192',
      replicationFactor,
    })
  }
  const firstId = FIRST_ID + (client.generation - 1) * IDS_PER_GENERATION
  const written: { readonly sent: Sent; readonly offset: number }[] = []
  for (let serial = 0; isStillProducing(client); serial++) {
    const token = `${incarnation}/${name}-${serial}/0`
    const { key, value, crc } = workload.content.make(token, 10)
    const producer = { producerId: firstId + serial, producerEpoch: 0, baseSequence: 0 }
    const bytes = buildBatch([{ key, value, timestampMs: env.clock.nowMs() }], { producer })
    const sent: Sent = { topic, incarnation, token, bytes, crc }
    const offset = await sendFirst(client, sent)
    if (offset !== undefined) written.push({ sent, offset })
    // After a trim, a restarted node knows the earlier producers only from its snapshot.
    if (offset !== undefined && chance.chance(0.03)) await trim(client, sent, offset + 1)
    if (written.length > 0 && chance.chance(0.3)) {
      const earlier = chance.pick(written)
      const again = await attempt(client, () => sendOnce(client, topic, earlier.sent.bytes))
      checkRetryOffset(client, earlier.sent, earlier.offset, again.value)
    }
    await sleepFor(env.timers, chance.between(0, workload.world.plan.mode === 'full' ? 60 : 10))
  }
}
