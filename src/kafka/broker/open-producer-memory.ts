// Creates the node's budget for producer state and the throttle for new producer ids, with their metrics and warnings.

import type { MemoryBudget } from '#foundation/base/memory-budget.ts'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Env } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { ProducerMemory } from '#kafka/partition/producers/producer-memory.ts'
import { truncateForAudit } from '#foundation/security/audit.ts'
import { principalText } from '#foundation/security/identity/principal.ts'
import { ProducerIdThrottle } from './producer-id-throttle.ts'

const LOG_INTERVAL_MS = 3_600_000

export function openProducerMemory(options: {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>
  readonly controller: Pick<MetadataView, 'brokerConfigs'>
  readonly memory: MemoryBudget
  readonly metrics?: Metrics | undefined
}): { readonly producerMemory: ProducerMemory; readonly producerIdThrottle: ProducerIdThrottle } {
  const { env, controller, memory, metrics = new Metrics() } = options
  const bytesMax = memory.bytesOf('producerState')
  const log = new QuietLog({ ...env, intervalMs: LOG_INTERVAL_MS })
  const limit = { setting: 'chronik.producer.state.bytes', max: bytesMax }
  const expired = metrics.counter({
    name: 'chronik_producers_expired_early_total',
    help: 'Idle transactional producers that expired before producer.id.expiration.ms to free memory; once per replica',
  })
  const evicted = metrics.counter({
    name: 'chronik_producers_evicted_total',
    help:
      'Idempotent producers whose state was evicted to free memory, so that their retries are refused; once per ' +
      'replica',
  })
  const throttled = metrics.counter({
    name: 'chronik_producer_ids_throttled_total',
    help:
      'InitProducerId requests and first batches of producers that were throttled because the memory for producer ' +
      'state is nearly full',
  })
  const producerMemory = new ProducerMemory({
    clock: env.clock,
    bytesMax,
    idleMsMin: controller.brokerConfigs()['chronik.producer.id.expiration.min.ms'],
    onRefused() {
      throttled.add()
      log.warn('the memory for producer state is full, so new producers are refused', limit)
    },
    onForgotten(kind, entries) {
      if (kind === 'transactional') return expired.add(entries)
      evicted.add(entries)
      log.warn('the memory for producer state is nearly full, so the longest idle producers are evicted', limit)
    },
  })
  memory.track('producerState', () => producerMemory.bytes)
  // If the config sets the size, this part of the memory budget neither lends nor borrows.
  memory.fixWhile('producerState', () => controller.brokerConfigs()['chronik.producer.state.bytes'] !== -1)
  const producerIdThrottle = new ProducerIdThrottle({
    env,
    // From 0, while no throttling is needed, to 1, when the memory is nearly full.
    pressure: () => producerMemory.pressure(),
    onThrottled({ principal, clientHost, clientId }) {
      throttled.add()
      const client = {
        principal: principalText(principal),
        client: clientHost,
        clientId: truncateForAudit(clientId ?? ''),
      }
      log.warn('a client creates too many producers and is throttled; it should reuse one producer', {
        ...limit,
        ...client,
      })
    },
  })
  return { producerMemory, producerIdThrottle }
}
