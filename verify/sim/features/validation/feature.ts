// The validation thread under faults. Every node has a simulated second core, whose thread is slow and dies. Producers pipeline compressed
// batches, some of them invalid. Each batch must get the verdict that it would get without the thread, and keep its place in the order.

import type { BrokerConnection } from '#clients/client/connection.ts'
import { SharedTasks } from '#foundation/env/shared-tasks.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { EarlyValidation } from '#kafka/broker/connection/early-validation.ts'
import { LargeBatches } from '#kafka/broker/produce/large-batches.ts'
import { type SampleBatch, sampleBatches, STRICT_TOPIC_CONFIGS } from '#kafka/broker/testing/compressed-batches.ts'
import { type Client, ignoreTransientError } from '../../client/client.ts'
import { NODE_PORT, nodeHost } from '../../cluster/node.ts'
import type { Feature } from '../../world/feature.ts'
import { replaceMethod } from '../../world/replace.ts'
import type { World } from '../../world/world.ts'
import { VALIDATION_BUGS } from './bugs.ts'

const TOPIC = 'validated'
const PARTITIONS = 2
const PRODUCERS_PER_NODE = 2
const LARGE_CHANCE = 0.05
const SETTLE_MS = 3_000
/** The errors of validation. Any other comes from a fault. */
const VERDICTS: ReadonlySet<number> = new Set([ErrorCode.NONE, ErrorCode.INVALID_RECORD, ErrorCode.INVALID_TIMESTAMP])
/** The timeout is longer than any pause, so that a connection outlives it. */
const REQUEST_OPTIONS = { versionMax: 11, timeoutMs: 5_000 }

export const validation: Feature = {
  name: 'validation',
  bugs: VALIDATION_BUGS,
  moments: ['pipeline'],
  counters: [
    'summarized batches',
    'waits for the thread',
    'tasks taken back',
    'accepted batches',
    'refused batches',
    'large batches',
  ],
  needs: { tiers: false },
  create(world) {
    const chance = world.simulation.chance.split('spare cores')
    for (const { host } of world.cluster.nodes) {
      host.spareCore = { stepMsMax: chance.pick([0.01, 0.5, 5, 30]), deathChance: chance.pick([0, 0.002, 0.01]) }
    }
    countPaths(world)
    treatSomeBatchesAsLarge(world)
    const samples = sampleBatches(chance)
    const producers: Promise<void>[] = []
    return {
      topics: [{ name: TOPIC, partitions: PARTITIONS, configs: STRICT_TOPIC_CONFIGS }],
      start() {
        for (const { id } of world.cluster.nodes) {
          for (let i = 0; i < PRODUCERS_PER_NODE; i++) {
            producers.push(world.spawn('producer', (client) => produceToNode(client, id, samples)))
          }
        }
      },
      async check() {
        if (!(await world.stage(Promise.all(producers), 'the producers'))) return
        await world.stage(
          world.spawn('auditor', (client) => requireResponses(client, samples)),
          'pipelines without faults',
        )
      },
    }
  },
}

/** Real ones would make a run slow. */
function treatSomeBatchesAsLarge(world: World): void {
  const chance = world.simulation.chance.split('large batches')
  world.instrument(
    replaceMethod(LargeBatches.prototype, 'mark', (_self, mark, args) => {
      mark(...args)
      for (const batch of args[0]) {
        if (batch.topic !== TOPIC || !chance.chance(LARGE_CHANCE)) continue
        batch.isLarge = true
        world.count('large batches')
      }
    }),
  )
}

function countPaths(world: World): void {
  world.instrument(
    replaceMethod(EarlyValidation.prototype, 'summaryOf', (_self, summaryOf, args) => {
      const summary = summaryOf(...args)
      if (summary !== undefined) world.count('summarized batches')
      return summary
    }),
    replaceMethod(EarlyValidation.prototype, 'mustWait', (_self, mustWait, args) => {
      const waits = mustWait(...args)
      if (waits) world.count('waits for the thread')
      return waits
    }),
    replaceMethod(SharedTasks.prototype, 'remove', (self, remove, [slot]) => {
      if (self.isQueued(slot)) world.count('tasks taken back')
      remove(slot)
    }),
  )
}

async function produceToNode(client: Client, nodeId: number, samples: readonly SampleBatch[]): Promise<void> {
  const { world, chance } = client
  const untilDisconnected = async (): Promise<void> => {
    const connection = await client.cluster.connectionTo({ host: nodeHost(nodeId), port: NODE_PORT })
    const lastOffsets = Array.from({ length: PARTITIONS }, () => -1)
    while (world.phase !== 'ending') {
      world.reach('pipeline', nodeId)
      const requests = Array.from({ length: 1 + chance.below(6) }, () =>
        Array.from({ length: 1 + chance.below(PARTITIONS) }, () => chance.pick(samples)),
      )
      const responses = Promise.all(requests.map((batches) => send(connection, batches)))
      // A connection that closes leaves its tasks behind.
      if (world.isFaulty && chance.chance(0.05)) void client.sleep(chance.between(0, 5)).then(() => connection.close())
      for (const [i, partitions] of (await responses).entries()) {
        for (const { index, errorCode, baseOffset } of partitions) {
          checkVerdict(world, nodeId, requests[i]![index]!, errorCode)
          if (errorCode !== ErrorCode.NONE) continue
          if (baseOffset <= lastOffsets[index]!) {
            const text = `offset ${baseOffset} after ${lastOffsets[index]}`
            world.report({ name: 'response-back', where: `node ${nodeId}`, text })
          }
          lastOffsets[index] = baseOffset
        }
      }
      await client.sleep(chance.between(0, 400))
    }
  }
  while (world.phase !== 'ending') {
    await ignoreTransientError(untilDisconnected())
    await client.backOff()
  }
}

/** A producer takes a timeout for a fault, and connects again. Without faults, a request that never starts is a bug. */
async function requireResponses(client: Client, samples: readonly SampleBatch[]): Promise<void> {
  const { nodes } = client.world.cluster
  await client.world.until(() => nodes.every(({ isUp }) => isUp))
  // A node that has not heard from the controller yet closes its connections.
  await client.sleep(SETTLE_MS)
  for (const { id } of nodes) {
    const connection = await client.cluster.connectionTo({ host: nodeHost(id), port: NODE_PORT })
    await Promise.all(samples.map((sample) => send(connection, [sample])))
  }
}

async function send(connection: BrokerConnection, batches: readonly SampleBatch[]) {
  const partitionData = batches.map(({ records }, index) => ({ index, records }))
  const request = { transactionalId: null, acks: -1, timeoutMs: 1_000, topicData: [{ name: TOPIC, partitionData }] }
  const { responses } = await connection.request(APIS.Produce, () => request, REQUEST_OPTIONS)
  return responses[0]!.partitionResponses
}

function checkVerdict(world: World, nodeId: number, sample: SampleBatch, errorCode: number): void {
  world.operations++
  if (!VERDICTS.has(errorCode)) return
  if (errorCode === ErrorCode.NONE) world.acknowledged++
  world.count(errorCode === ErrorCode.NONE ? 'accepted batches' : 'refused batches')
  if (errorCode === sample.errorCode) return
  const text = `a batch with ${sample.what} got error ${errorCode}, and not ${sample.errorCode}`
  world.report({ name: 'wrong-verdict', where: `node ${nodeId}`, text })
}
