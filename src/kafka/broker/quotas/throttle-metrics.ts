// Reports throttling. The metrics give the throttle time by configured quota entity, and the log occasionally names one
// of the throttled clients.

import { shortenClientText } from '#kafka/groups/rebalance-log.ts'
import { Counter, type Metrics } from '#foundation/base/metrics/registry.ts'
import type { Env } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import type { QuotaEntity } from '#foundation/security/client-quota.ts'

/** How many quotas get their own time series. The rest share one. */
const SERIES_MAX = 100
const DEFAULT = '<default>'
const OTHERS = '<others>'
/** The minimum interval between log lines about one quota type. */
const LOG_INTERVAL_MS = 600_000
/** How many throttled consumers are remembered as a cause of lag, and for how long after their wait. */
const CONSUMERS = { max: 1_000, keptMs: 30_000 }

export interface QuotaClient {
  readonly user: string
  readonly clientId: string
}

/** A client whose fetch of this topic has been throttled lately. */
export interface ThrottledConsumer extends QuotaClient {
  readonly topicId: string
  readonly quota: string
}

interface Exceeded {
  readonly name: string
  /** The entity for which the quota is configured. */
  readonly entity: QuotaEntity
  /** Identifies the clients that share the quota and exceeded it. */
  readonly sharedBy: QuotaEntity
}

export class ThrottleMetrics {
  readonly #byQuota = new Map<string, { readonly labels: readonly string[]; readonly ms: Counter }>()
  /** The number of connections that are currently muted by a quota. */
  muted = 0
  readonly #log: QuietLog
  readonly #clock: Env['clock']
  /** Least recently throttled first. */
  readonly #consumers = new Map<string, { readonly consumer: ThrottledConsumer; readonly untilMs: number }>()

  constructor(env: Pick<Env, 'clock' | 'log'>) {
    this.#clock = env.clock
    this.#log = new QuietLog({ ...env, intervalMs: LOG_INTERVAL_MS })
  }

  add({ name, entity, sharedBy }: Exceeded, waitMs: number): void {
    const { user, 'client-id': clientId, ip } = sharedBy
    const fields = { quota: name, user, clientId, ip, waitMs }
    this.#log.write('info', name, 'a client exceeded its quota and is throttled', fields)
    const own = [name, labelOf(entity, 'user'), labelOf(entity, 'client-id')]
    this.#of(own, this.#byQuota.size < SERIES_MAX ? own : [name, OTHERS, OTHERS]).add(waitMs)
  }

  throttledConsumers(): ThrottledConsumer[] {
    const nowMs = this.#clock.monotonicMs()
    for (const [key, { untilMs }] of this.#consumers) if (untilMs < nowMs) this.#consumers.delete(key)
    return Array.from(this.#consumers.values(), ({ consumer }) => consumer)
  }

  noteConsumer({ user, clientId, topicId, quota }: ThrottledConsumer, waitMs: number): void {
    const consumer = { user: shortenClientText(user), clientId: shortenClientText(clientId), topicId, quota }
    const key = JSON.stringify([consumer.user, consumer.clientId, topicId])
    this.#consumers.delete(key)
    this.#consumers.set(key, { consumer, untilMs: this.#clock.monotonicMs() + waitMs + CONSUMERS.keptMs })
    if (this.#consumers.size > CONSUMERS.max) this.#consumers.delete(this.#consumers.keys().next().value!)
  }

  #of(own: readonly string[], otherwise: readonly string[]): Counter {
    const known = this.#byQuota.get(JSON.stringify(own))
    if (known !== undefined) return known.ms
    const key = JSON.stringify(otherwise)
    const counted = this.#byQuota.getOrInsertComputed(key, () => ({ labels: otherwise, ms: new Counter() }))
    return counted.ms
  }

  declare(metrics: Metrics): void {
    const byQuota = this.#byQuota
    metrics.readEach(
      'counter',
      {
        name: 'chronik_quota_throttled_seconds_total',
        help: 'Throttle time imposed on clients, by the quota that they exceeded',
        labels: ['quota', 'user', 'client_id'],
      },
      function* () {
        for (const { labels, ms } of byQuota.values()) yield { labels, value: ms.value / 1000 }
      },
    )
    metrics.read(
      'gauge',
      { name: 'chronik_quota_throttled_connections', help: 'Connections that are currently throttled by a quota' },
      () => this.muted,
    )
  }
}

function labelOf(entity: QuotaEntity, type: 'user' | 'client-id'): string {
  const name = entity[type]
  return name === undefined ? '' : (name ?? DEFAULT)
}
