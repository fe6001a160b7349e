// The workload of the `queues` feature on a topic that is ordered by key (law R9.23). The order is there from the start, or begins
// while the group works: on a topic that was compacted until then, or once an upgrade allows it. Some seeds then copy the topic.

import { SHARE_ORDERING_CONFIG } from '#foundation/base/config/topic/ordering-configs.ts'
import { CODECS } from '#foundation/records/codecs.ts'
import { KeyScanner } from '#kafka/share/delivery/key-scanner.ts'
import { setConfigs, TOPIC_RESOURCE_TYPE } from '../../client/admin.ts'
import type { Client } from '../../client/client.ts'
import type { Feature, FeatureHooks } from '../../world/feature.ts'
import { formatErrorStack } from '../../world/problems.ts'
import { replaceMethod } from '../../world/replace.ts'
import type { World } from '../../world/world.ts'
import { queues, QueueWorkload } from '../queues/feature.ts'
import { SHARE_TOPIC } from '../queues/share-member.ts'
import { KEY_ORDER_BUGS } from './bugs.ts'
import { checkKeyOrder } from './check.ts'
import { type CopyKind, OrderedCopy } from './copies.ts'
import { StoredProgress } from './stored-progress.ts'

export interface ForcedKeyOrderChoices {
  readonly keyOrder?: { readonly copy?: CopyKind | 'none'; readonly beginsLate?: boolean }
}

/** The first is hot, and the last is long enough to be hashed. */
const KEYS = ['hot', 'hot', 'hot', 'a', 'b', 'c', 'a key of more than 15 bytes']
const ORDERED = { 'cleanup.policy': 'delete', [SHARE_ORDERING_CONFIG]: 'key' }
const BURST_BATCHES = 8
const ENDING_MS_MAX = 80_000

export const keyOrder: Feature = {
  ...queues,
  name: 'key-order',
  bugs: KEY_ORDER_BUGS,
  counters: [
    'pairs of one key compared',
    'orders begun under load',
    'stops of reading ahead',
    'failovers of an ordered topic',
    'restores of an ordered topic',
    'groups that worked in both clusters',
    'deliveries in a copy',
    'deliveries over HTTP',
    'dead letters',
  ],
  create: createOrderedWorkload,
}

function createOrderedWorkload(world: World): FeatureHooks {
  const chance = world.simulation.chance.split('key order')
  const forced = world.spec.needs.keyOrder
  const beginsLate = forced?.beginsLate ?? chance.chance(0.3)
  const copy = world.plan.tiering ? 'none' : (forced?.copy ?? chance.pick(['none', 'failover', 'restore'] as const))
  const workload = new QueueWorkload(world, {
    settings: (drawn) => ({ ...drawn, isCompacted: drawn.isCompacted && beginsLate }),
    keyOf: (ofClient, token) => (ofClient.chance(0.15) ? token : ofClient.pick(KEYS)),
    codecOf: (ofClient) => ofClient.pick(CODECS),
    configs: beginsLate ? {} : { [SHARE_ORDERING_CONFIG]: 'key' },
    mayGrow: false,
  })
  const partitionCount = workload.topics[0]!.partitions!
  let topicId: string | undefined
  let isRestored = false
  const stored = new StoredProgress(world, (id) => !isRestored && id === (topicId ??= id))
  limitBlockedRecords(world, chance.pick([2, 8, Infinity]))
  let orderedFromMs = beginsLate ? Infinity : -Infinity
  let [loaded, copied]: Promise<unknown>[] = []
  const checked = Promise.withResolvers<void>()

  async function beginOrder(client: Client): Promise<void> {
    await client.sleep(chance.between(200, 2_000))
    await setConfigs(client, TOPIC_RESOURCE_TYPE, SHARE_TOPIC, ORDERED)
    orderedFromMs = world.nowMs
    world.note('the topic is ordered')
    world.count('orders begun under load')
  }

  async function copyTopic(kind: CopyKind): Promise<void> {
    // A restored topic has the id of its source, so the model must not see the group work in it.
    const beforeWork = async (): Promise<void> => {
      await checked.promise
      isRestored = true
    }
    await new OrderedCopy(world, workload.history, stored, partitionCount)
      .run(kind, KEYS, beforeWork)
      .catch((error: unknown) =>
        world.report({ name: 'client-failed', where: `the ${kind}`, text: formatErrorStack(error) }),
      )
  }

  return {
    topics: workload.topics,
    groups: workload.groups,
    start() {
      workload.start()
      loaded = world.spawn('orderer', async (client) => {
        if (beginsLate) await beginOrder(client)
        if (copy !== 'none') copied = copyTopic(copy)
        for (let i = 0; i < BURST_BATCHES; i++)
          while (!(await workload.produce(client, i % partitionCount))) await client.backOff()
      })
    },
    disturb: () => workload.disturb(),
    async check() {
      if (await world.stage(loaded!, 'the start of the order')) await workload.check()
      const { problems, pairs } = checkKeyOrder(workload.history, stored, orderedFromMs)
      for (const problem of problems) world.report(problem)
      world.count('pairs of one key compared', pairs)
      checked.resolve()
    },
    audit: () => world.stage(copied ?? Promise.resolve(), `the ${copy}`, ENDING_MS_MAX),
  }
}

/** The real limit is far beyond a seed's records. */
function limitBlockedRecords(world: World, limit: number): void {
  const stopped = new Set<KeyScanner>()
  world.instrument(
    replaceMethod(KeyScanner.prototype, 'blockedMax', (self, original) => {
      if (self.isStopped && !stopped.has(self)) world.count('stops of reading ahead')
      if (self.isStopped) stopped.add(self)
      return Math.min(limit, original())
    }),
  )
}
