// The producers of a node's HTTP callers (decision 0239). A broker authorizes a batch as a whole, so callers can't share
// one. A caller has a producer only while its records are in flight. The next caller takes it over with its producer
// id, so the brokers' producer state grows with the concurrent callers, not with all callers.

import type { Cluster } from '#clients/client/cluster.ts'
import type { ProduceOutcome } from '#clients/client/producer/submission.ts'
import { type ProducedRecordMetadata, ProduceError } from '#clients/client/producer/produce-batch.ts'
import { ProducerBuffer } from '#clients/client/producer/producer-buffer.ts'
import { PRODUCER_DEFAULTS, type ProducerOptions } from '#clients/client/producer/producer-options.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import type { ProducerRecord } from '#clients/client/producer/record-partitioner.ts'
import { HTTP_CONNECTIONS_MAX } from '#foundation/env/http.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import type { Broker } from '#kafka/broker/broker.ts'

/** Each connection can have another caller. */
export const PRODUCING_CALLERS_MAX = HTTP_CONNECTIONS_MAX

interface Lease {
  readonly producer: Producer
  caller: RelayedCaller
}

/** A requester with the text by which a request names it (`encodeRequester`). */
export interface RelayedCaller {
  readonly requester: Requester
  readonly encoded: string
}

export interface OwnBroker {
  readonly nodeId: number
  readonly broker: Pick<Broker, 'openLocalProduce'>
}

export class CallerProducers {
  readonly #cluster: Cluster
  readonly #local: OwnBroker
  readonly #options: Partial<ProducerOptions>
  /** By caller, the oldest lease first. */
  readonly #leases = new Map<string, Lease>()
  #isAborted = false

  /** `options.bufferBytes` limits the records of all callers together. */
  constructor(cluster: Cluster, options: Partial<ProducerOptions>, local: OwnBroker) {
    this.#cluster = cluster
    this.#local = local
    const sharedBuffer = new ProducerBuffer(options.bufferBytes ?? PRODUCER_DEFAULTS.bufferBytes)
    this.#options = { ...options, sharedBuffer }
  }

  /** See `Producer.send`. */
  send(caller: RelayedCaller, record: ProducerRecord): Promise<ProducedRecordMetadata> {
    const producer = this.#producerOf(caller)
    return producer instanceof ProduceError ? Promise.reject(producer) : producer.send(record)
  }

  sendAll(caller: RelayedCaller, records: readonly ProducerRecord[]): Promise<readonly ProduceOutcome[]> {
    const producer = this.#producerOf(caller)
    return producer instanceof ProduceError ? Promise.resolve(records.map(() => producer)) : producer.sendAll(records)
  }

  #producerOf(caller: RelayedCaller): Producer | ProduceError {
    if (this.#isAborted) return new ProduceError('refused', 'the node is stopping')
    return (
      (this.#leases.get(caller.encoded) ?? this.#lease(caller))?.producer ??
      new ProduceError(
        'refused',
        `${PRODUCING_CALLERS_MAX} other callers have records in flight on this node; try again`,
      )
    )
  }

  abort(): void {
    this.#isAborted = true
    for (const { producer } of this.#leases.values()) producer.abort()
  }

  #lease(caller: RelayedCaller): Lease | undefined {
    const idle = [...this.#leases.values()].find(({ producer }) => producer.bufferedBytes === 0)
    if (idle !== undefined) this.#leases.delete(idle.caller.encoded)
    else if (this.#leases.size >= PRODUCING_CALLERS_MAX) return undefined
    const lease: Lease = idle ?? { producer: this.#openProducer(() => lease.caller), caller }
    lease.caller = caller
    this.#leases.set(caller.encoded, lease)
    return lease
  }

  #openProducer(caller: () => RelayedCaller): Producer {
    const { nodeId, broker } = this.#local
    const session = broker.openLocalProduce(this.#cluster.connectionOptions.clientId)
    return new Producer(this.#cluster, {
      ...this.#options,
      onBehalfOf: () => caller().encoded,
      localBroker: { nodeId, produce: (request, waitMsMax) => session.produce(request, caller().requester, waitMsMax) },
    })
  }
}
