// The quotas that apply to this node's clients, and their usage. As in Kafka, each node measures independently.
//
// A connection looks its quotas up once, and again after they change. If no quotas are configured, a request costs a
// single check.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { MetadataImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { Clock, Timer, Timers } from '#foundation/env/env.ts'
import {
  type ClientQuotaName,
  type CONNECTION_RATE_QUOTA,
  quotaEntityKey,
  type EffectiveQuota,
  effectiveQuotas,
} from '#foundation/security/client-quota.ts'
import type { Principal } from '#foundation/security/identity/principal.ts'
import { ConnectionMute } from './mute.ts'
import { QuotaUsage } from './quota-usage.ts'
import { RequestQuotaCharge } from './request-charge.ts'
import type { QuotaClient, ThrottledConsumer, ThrottleMetrics } from './throttle-metrics.ts'
import type { BurstSeconds } from './token-bucket.ts'

/** A client's usage trackers by quota name. A missing entry means unlimited. */
export type ClientQuotaUsages = { readonly [Name in ClientQuotaName]?: QuotaUsage }

export interface ClientQuotasOptions {
  readonly clock: Clock
  readonly timers: Timers
  readonly image: () => Pick<MetadataImage, 'clientQuotas'>
  readonly configs: BrokerConfigs
  readonly counts: ThrottleMetrics
}

/** Clients can choose any number of ids, so beyond this limit the oldest usage entry is evicted. */
const USAGES_MAX = 100_000
/** The same for the total length of their keys, because a client id may have 32,767 bytes. */
const KEY_CHARS_MAX = 8_000_000
/** How often idle usage entries are evicted. */
const EVICTION_INTERVAL_MS = 60_000

export class ClientQuotas {
  readonly #options: ClientQuotasOptions
  readonly #timeWaitMsMax: number
  readonly #usages = new Map<string, QuotaUsage>()
  #keyChars = 0
  #timer: Timer | undefined
  #hasQuotas = false
  /** Incremented to invalidate the limits that connections have cached. */
  #version = 0

  constructor(options: ClientQuotasOptions) {
    this.#options = options
    this.#timeWaitMsMax = options.configs['quota.window.size.seconds'] * 1000
    this.changed()
  }

  get size(): number {
    return this.#usages.size
  }

  get hasQuotas(): boolean {
    return this.#hasQuotas
  }

  get version(): number {
    return this.#version
  }

  /** Call when the quotas in the metadata have changed. */
  changed(): void {
    this.#version++
    this.#hasQuotas = this.#options.image().clientQuotas.size > 0
  }

  of({ name }: Principal): ConnectionQuotas {
    return new ConnectionQuotas(this, name)
  }

  find(user: string, clientId: string): ClientQuotaUsages | undefined {
    const activeQuotas = effectiveQuotas(this.#options.image().clientQuotas, user, clientId)
    if (activeQuotas.length === 0) return undefined
    return Object.fromEntries(activeQuotas.map((quota) => [quota.name, this.#usageOf(quota)]))
  }

  charge(limits: ClientQuotaUsages, producedBytes: number, client: QuotaClient): RequestQuotaCharge {
    const { clock, counts } = this.#options
    const timeWaitMsMax = this.#timeWaitMsMax
    return new RequestQuotaCharge({ limits, clock, counts, producedBytes, client, timeWaitMsMax })
  }

  /** Reports throttling to the metrics and the log, for a client that does not go through `charge`. */
  countThrottled(usage: QuotaUsage, waitMs: number): void {
    this.#options.counts.add(usage, waitMs)
  }

  throttledConsumers(): ThrottledConsumer[] {
    return this.#options.counts.throttledConsumers()
  }

  /** Creates the timer that mutes a connection while its client is throttled. */
  mute(onEnd: () => void): ConnectionMute {
    return new ConnectionMute({ ...this.#options, onEnd })
  }

  close(): void {
    this.#timer?.cancel()
  }

  #usageOf(quota: EffectiveQuota): QuotaUsage {
    const { name, value, entity, sharedBy } = quota
    const key = `${name} ${quotaEntityKey(sharedBy)}`
    const known = this.#usages.get(key)
    if (known !== undefined) {
      known.limit = value
      known.entity = entity
      return known
    }
    this.#keyChars += key.length
    while (this.#usages.size >= USAGES_MAX || this.#keyChars > KEY_CHARS_MAX)
      this.#evict(this.#usages.keys().next().value!)
    const usage = new QuotaUsage(quota, burstSecondsOf(name, this.#options.configs))
    this.#usages.set(key, usage)
    this.#timer ??= this.#options.timers.after(EVICTION_INTERVAL_MS, () => this.#evictUnused())
    return usage
  }

  #evictUnused(): void {
    const nowMs = this.#options.clock.monotonicMs()
    for (const [key, usage] of this.#usages) if (usage.isUnused(nowMs)) this.#evict(key)
    const again = (): void => this.#evictUnused()
    this.#timer = this.#usages.size === 0 ? undefined : this.#options.timers.after(EVICTION_INTERVAL_MS, again)
  }

  /**
   * Evicts a usage entry and invalidates the connections' cached limits, so that clients sharing a quota keep sharing
   * one entry.
   */
  #evict(key: string): void {
    this.#usages.delete(key)
    this.#keyChars -= key.length
    this.#version++
  }
}

/** The burst that Kafka allows a previously idle client before throttling it, in seconds of quota. */
export function burstSecondsOf(
  name: ClientQuotaName | typeof CONNECTION_RATE_QUOTA,
  configs: BrokerConfigs,
): BurstSeconds {
  if (name === 'controller_mutation_rate') {
    return configs['controller.quota.window.num'] * configs['controller.quota.window.size.seconds']
  }
  return Math.max(1, configs['quota.window.num'] - 1) * configs['quota.window.size.seconds']
}

/** Caches the quotas of one connection. The client id may change with each request, but rarely does. */
export class ConnectionQuotas {
  readonly #quotas: ClientQuotas
  readonly #user: string
  #version = -1
  #clientId = ''
  #limits: ClientQuotaUsages | undefined

  constructor(quotas: ClientQuotas, user: string) {
    this.#quotas = quotas
    this.#user = user
  }

  /** Starts tracking a request's quota usage. Returns undefined if no quota applies. */
  charge(clientId: string | null, producedBytes: number): RequestQuotaCharge | undefined {
    if (!this.#quotas.hasQuotas) return undefined
    const asked = clientId ?? ''
    if (this.#version !== this.#quotas.version || this.#clientId !== asked) {
      this.#limits = this.#quotas.find(this.#user, asked)
      this.#clientId = asked
      this.#version = this.#quotas.version
    }
    return this.#limits && this.#quotas.charge(this.#limits, producedBytes, { user: this.#user, clientId: asked })
  }
}
