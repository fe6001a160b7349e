// Lets HTTP callers consume from share groups (decision 0113). They have no Kafka session, so the node joins the group
// and acquires records for them. A receive returns each record with a receipt, so the caller can acknowledge at any
// node.
//
// This file owns the node's group memberships and the memory of unsent responses. The HTTP handlers check ACLs and
// quotas, and the records are read with the caller's ACLs.

import type { NodeId } from '#foundation/base/brand.ts'
import { scheduleTargetOf } from '#foundation/base/config/topic/schedule-configs.ts'
import type { MemoryBudget } from '#foundation/base/memory-budget.ts'
import type { Cluster, ConnectionPoolKey } from '#clients/client/cluster.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Timer } from '#foundation/env/env.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import type { QueueId } from '#kafka/share/receipts/receipt-rpc.ts'
import type { ShareManager } from '#kafka/share/share.ts'
import { isRequestFailure } from '#clients/client/client-error.ts'
import { ApiError } from '../errors.ts'
import { acknowledgeAtLeaders, type AcknowledgedReceipt, type AcknowledgeResult } from './acknowledge.ts'
import { JOB_WAITS_MAX, MEMBERSHIPS_MAX, RECEIVES_MAX } from './limits.ts'
import { type NamedQueue, QueueMembership } from './queue-membership.ts'
import { Receive, type ReceiveRequest, type ReceiveResult, type ReceiveServices } from './receive.ts'

export interface HttpQueuesOptions extends Pick<ReceiveServices, 'leaders' | 'addressOf'> {
  /** Its client id must be HTTP_RECEIVER_CLIENT_ID. `close` closes it. */
  readonly cluster: Cluster
  readonly controller: Pick<MetadataView, 'image' | 'groupConfigs'>
  readonly share: Pick<ShareManager, 'receipts' | 'describe' | 'describeQueues' | 'queues'>
  readonly memory: Pick<MemoryBudget, 'bytesOf' | 'track'>
}

const READS_PER_LEADER_MAX = 4
/** Smaller responses are bounded by the number of receives. */
const UNLIMITED_RESPONSE_BYTES = 64 * 1024
/** A record is held as text, and again as JSON while it is sent. */
const MEMORY_PER_BYTE = 2
const SWEEP_INTERVAL_MS = 1_000

const keyOf = ({ groupId, topicId }: QueueId): string => `${topicId} ${groupId}`
const stopping = (): ApiError => new ApiError('NOT_READY', 'the node is stopping; ask another node')

export class HttpQueues {
  /** The requests that wait for a job to finish. */
  readonly jobWaits = new Limiter(JOB_WAITS_MAX)
  readonly #options: HttpQueuesOptions
  /** The set of connections for reading records, apart from those of the memberships. */
  readonly #lane: ConnectionPoolKey
  readonly #memberships = new Map<string, QueueMembership>()
  readonly #reads = new Map<NodeId, Limiter>()
  /** Aborting one ends its receive as if the caller had gone. */
  readonly #receives = new Map<AbortController, Promise<unknown>>()
  #heldBytes = 0
  #sweep: Timer | undefined
  #isClosed = false

  constructor(options: HttpQueuesOptions) {
    this.#options = options
    this.#lane = options.cluster.openLane()
    options.memory.track('http', () => this.#heldBytes * MEMORY_PER_BYTE)
    options.leaders.onRecordsAvailable = (queue) => this.#memberships.get(keyOf(queue))?.onRecordsAvailable()
  }

  get share(): HttpQueuesOptions['share'] {
    return this.#options.share
  }

  /** Throws ApiError, or KafkaError or RequestError if the node cannot join the group. */
  async receive(request: ReceiveRequest): Promise<ReceiveResult> {
    const { groupId, topic, signal } = request
    const membership = this.#membership({ groupId, topic, topicId: this.#admit(topic) })
    const ending = new AbortController()
    let heldBytes = 0
    const onOver = (): void => {
      ending.abort()
      this.#heldBytes -= heldBytes
    }
    if (signal.aborted) onOver()
    else signal.addEventListener('abort', onOver, { once: true })
    const services: ReceiveServices = {
      ...this.#options,
      lane: this.#lane,
      readsAt: (leader) => this.#reads.getOrInsertComputed(leader, () => new Limiter(READS_PER_LEADER_MAX)),
      reserve: (bytes) => {
        if (signal.aborted || !this.#hasMemoryFor(bytes, heldBytes)) return false
        heldBytes += bytes
        this.#heldBytes += bytes
        return true
      },
    }
    membership.users++
    const running = new Receive(services, membership, { ...request, signal: ending.signal }).run()
    this.#receives.set(ending, running)
    try {
      return await running
    } catch (error) {
      throw this.#isClosed && isRequestFailure(error) ? stopping() : error
    } finally {
      this.#receives.delete(ending)
      membership.users--
      this.#keep(membership)
    }
  }

  /** Returns a result for each record, in order. No record may be named twice. */
  async acknowledge(groupId: string, records: readonly AcknowledgedReceipt[]): Promise<AcknowledgeResult[]> {
    const { cluster, leaders, controller } = this.#options
    const results = await acknowledgeAtLeaders(cluster.env, leaders, groupId, records)
    const renewed = records.filter(({ type }, i) => type === AcknowledgeType.RENEW && results[i]!.status === 'done')
    // Stay in the group for as long as the renewed locks last.
    for (const topicId of new Set(renewed.map((record) => record.topicId))) {
      const topic = controller.image.topicsById.get(topicId)?.name
      if (topic === undefined || this.#isClosed) continue
      const membership = this.#membership({ groupId, topicId, topic })
      this.#keep(membership)
      membership.join().catch((error: unknown) => {
        // The renewal is valid without the membership. An offset reset would fence the lock, so that its next
        // acknowledgement fails.
        if (!isRequestFailure(error)) throw error
      })
    }
    return results
  }

  /** Waiting receives respond without records. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#sweep?.cancel()
    for (const receive of this.#receives.keys()) receive.abort()
    await Promise.all(Array.from(this.#memberships.values(), (membership) => membership.leave()))
    this.#options.cluster.close()
    await Promise.allSettled(this.#receives.values())
  }

  /** Returns the topic's id, or throws ApiError. */
  #admit(topic: string): string {
    const { image } = this.#options.controller
    if (this.#isClosed) throw stopping()
    if (this.#receives.size >= RECEIVES_MAX) {
      const message = `${RECEIVES_MAX} receives are in progress on this node; ask for more records at once, or ask another node`
      throw new ApiError('TOO_MANY_RECEIVES', message, { headers: { 'retry-after': '1' } })
    }
    const found = image.topics.get(topic)
    if (found === undefined) throw new ApiError('UNKNOWN_TOPIC_OR_PARTITION', `there is no topic ${topic}`)
    const target = scheduleTargetOf(found.configs)
    if (target === '') return found.id
    throw new ApiError('BAD_REQUEST', `${topic} holds jobs that are not due yet; receive them from ${target}`)
  }

  /** A first record of any size is admitted while half of the memory is free. */
  #hasMemoryFor(bytes: number, responseBytes: number): boolean {
    if (responseBytes + bytes <= UNLIMITED_RESPONSE_BYTES) return true
    const bytesMax = this.#options.memory.bytesOf('http') / MEMORY_PER_BYTE
    return this.#heldBytes + bytes <= bytesMax || (responseBytes === 0 && this.#heldBytes <= bytesMax / 2)
  }

  #membership(queue: NamedQueue): QueueMembership {
    return this.#memberships.getOrInsertComputed(keyOf(queue), () => {
      if (this.#memberships.size >= MEMBERSHIPS_MAX) {
        const idle = [...this.#memberships.values()].filter(({ users }) => users === 0)
        this.#leave(idle.reduce((oldest, membership) => (membership.untilMs < oldest.untilMs ? membership : oldest)))
      }
      return new QueueMembership(this.#options.cluster, queue)
    })
  }

  /** Keeps the membership until any lock that was just granted has expired. */
  #keep(membership: QueueMembership): void {
    const { cluster, controller } = this.#options
    const lockMs = controller.groupConfigs(membership.queue.groupId)['share.record.lock.duration.ms']
    membership.untilMs = cluster.env.clock.monotonicMs() + lockMs
    this.#sweepLater()
  }

  #sweepLater(): void {
    if (this.#isClosed || this.#memberships.size === 0) return
    const { clock, timers } = this.#options.cluster.env
    this.#sweep ??= timers.after(SWEEP_INTERVAL_MS, () => {
      this.#sweep = undefined
      for (const membership of this.#memberships.values()) {
        if (membership.users === 0 && membership.untilMs <= clock.monotonicMs()) this.#leave(membership)
      }
      this.#sweepLater()
    })
  }

  #leave(membership: QueueMembership): void {
    this.#memberships.delete(keyOf(membership.queue))
    void membership.leave()
  }
}
