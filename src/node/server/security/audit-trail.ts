// Copies log lines with `event=access` to the audit topic, as JSON, without ever blocking the caller. Lines that time
// out or overflow the buffer are dropped and counted.

import { ObservedLogger } from '#node/admin/watch/event-log.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { Producer } from '#clients/client/producer/producer.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Clock, LogFields, Logger } from '#foundation/env/env.ts'
import { isAuditRecord } from '#foundation/security/audit.ts'
import type { NodeClientOptions } from '../client/node-client.ts'

/** The maximum number of audit lines to buffer during startup, before the producer is available. */
const EARLY_MAX = 1_000
const BUFFER_BYTES = 4 * 1024 * 1024
const DELIVERY_MS_MAX = 600_000
const LINGER_MS = 100
/** How long to wait for a flush when the node stops. */
const FLUSH_MS_MAX = 1_000
/** An investigation can begin months later, so only the topic's size limits its records. -1 means the broker's default. */
const TOPIC_SPEC = {
  numPartitions: -1,
  replicationFactor: -1,
  assignments: [],
  configs: [
    { name: 'retention.ms', value: '-1' },
    { name: 'retention.bytes', value: String(1024 ** 3) },
  ],
}

interface Open {
  readonly cluster: Cluster
  readonly producer: Producer
}

export interface AuditTrailOptions {
  /** The audit topic. Empty disables the audit trail. */
  readonly topic: string
  readonly nodeId: number
  readonly clock: Clock
  readonly metrics: Metrics
}

export class AuditTrail {
  readonly #options: AuditTrailOptions
  readonly #dropped
  #early: Uint8Array[] = []
  #write = (line: Uint8Array): void => {
    if (this.#early.length < EARLY_MAX) this.#early.push(line)
    else this.#dropped.add()
  }

  constructor(options: AuditTrailOptions) {
    this.#options = options
    this.#dropped = options.metrics.counter({
      name: 'chronik_audit_dropped_total',
      help: 'Audit log entries that may be missing from the audit topic',
    })
  }

  /** Wraps a logger so that its audit lines also go to the audit topic. */
  watch(log: Logger): Logger {
    if (this.#options.topic === '') return log
    return new ObservedLogger(log, {}, (_level, message, fields) => this.#take(message, fields))
  }

  /** Starts producing. Call it once the node serves. Resolves with a function that flushes and closes the trail. */
  async open(options: NodeClientOptions & { readonly controller: MetadataView }): Promise<() => Promise<void>> {
    const { topic } = this.#options
    if (topic === '') return () => Promise.resolve()
    const { cluster, producer } = await openClient(options)
    const { controller, env } = options
    let creating: Promise<unknown> | undefined
    this.#write = (value) => {
      if (!controller.image.topics.has(topic)) {
        creating ??= controller.createTopics([{ ...TOPIC_SPEC, name: topic }]).finally(() => (creating = undefined))
      }
      producer.send({ topic, key: null, value }).catch(() => this.#dropped.add())
    }
    for (const line of this.#early) this.#write(line)
    this.#early = []
    return async () => {
      const timer = env.timers.after(FLUSH_MS_MAX, () => producer.abort())
      await producer.flush()
      timer.cancel()
      producer.abort()
      cluster.close()
    }
  }

  #take(message: string, line: LogFields): void {
    if (!isAuditRecord(line)) return
    const { event: _event, ...fields } = line
    const { clock, nodeId } = this.#options
    const text = JSON.stringify({ ...fields, atMs: clock.nowMs(), node: nodeId, message })
    this.#write(new TextEncoder().encode(text))
  }
}

/** Loads the client lazily, because a node without an audit trail does not need it. */
async function openClient(options: NodeClientOptions): Promise<Open> {
  const { NodeClient } = await import('../client/node-client.ts')
  const { Producer } = await import('#clients/client/producer/producer.ts')
  const cluster = new NodeClient(options).openAsNode('chronik-audit')
  const producer = new Producer(cluster, {
    lingerMs: LINGER_MS,
    bufferBytes: BUFFER_BYTES,
    deliveryTimeoutMs: DELIVERY_MS_MAX,
    autoCreateTopics: false,
  })
  return { cluster, producer }
}
