// The audit trail: the lines of the log with `event=access` also go to a topic, as JSON. Nobody ever waits for that. What can't be written
// for too long, or is more than there is room for, is dropped and counted.

import { WatchedLogger } from '../admin/watch/event-log.ts'
import type { Metrics } from '../base/metrics/registry.ts'
import type { Cluster } from '../client/cluster.ts'
import type { Producer } from '../client/producer/producer.ts'
import type { MetadataView } from '../controller/metadata/metadata-view.ts'
import type { Clock, LogFields, Logger } from '../env/env.ts'
import type { NodeClientOptions } from './node-client.ts'

/** Before the node serves. */
const EARLY_MAX = 1_000
const BUFFER_BYTES = 4 * 1024 * 1024
const DELIVERY_MS_MAX = 600_000
const LINGER_MS = 100
/** When the node stops. */
const FLUSH_MS_MAX = 1_000

interface Open {
  readonly cluster: Cluster
  readonly producer: Producer
}

export interface AuditTrailOptions {
  /** Empty: there is none. */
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

  /** A logger that does what the given one does, and passes on what belongs here. */
  watch(log: Logger): Logger {
    if (this.#options.topic === '') return log
    return new WatchedLogger(log, {}, (_level, message, fields) => this.#take(message, fields))
  }

  /** The node serves. Resolves with what ends the trail. */
  async open(options: NodeClientOptions & { readonly controller: MetadataView }): Promise<() => Promise<void>> {
    const { topic } = this.#options
    if (topic === '') return () => Promise.resolve()
    const { cluster, producer } = await openClient(options)
    const { controller, env } = options
    let creating: Promise<unknown> | undefined
    this.#write = (value) => {
      if (!controller.image.topics.has(topic)) {
        creating ??= controller.autoCreateTopics([topic]).finally(() => (creating = undefined))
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

  #take(message: string, { event, ...fields }: LogFields): void {
    if (event !== 'access') return
    const { clock, nodeId } = this.#options
    const text = JSON.stringify({ ...fields, atMs: clock.nowMs(), node: nodeId, message })
    this.#write(new TextEncoder().encode(text))
  }
}

/** A node without an audit trail does without a client. */
async function openClient(options: NodeClientOptions): Promise<Open> {
  const { NodeClient } = await import('./node-client.ts')
  const { Producer } = await import('../client/producer/producer.ts')
  const cluster = new NodeClient(options).open('chronik-audit')
  const producer = new Producer(cluster, {
    lingerMs: LINGER_MS,
    bufferBytes: BUFFER_BYTES,
    deliveryTimeoutMs: DELIVERY_MS_MAX,
    autoCreateTopics: false,
  })
  return { cluster, producer }
}
