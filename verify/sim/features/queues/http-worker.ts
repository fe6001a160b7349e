// A worker that receives and acknowledges as the HTTP API does, each time through another node. It disconnects, forgets records and
// reuses receipts.

import { ApiError } from '#node/admin/errors.ts'
import type { AcknowledgeResult } from '#node/admin/queues/acknowledge.ts'
import type { HttpQueues } from '#node/admin/queues/http-queues.ts'
import { decodeReceipt, type Receipt } from '#node/admin/queues/receipt.ts'
import type { ReceivedRecord } from '#node/admin/queues/receive.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import { SharePartition } from '#kafka/share/delivery/share-partition.ts'
import { ReceiptLocks } from '#kafka/share/receipts/receipt-locks.ts'
import { ClientError, KafkaError, RequestError } from '#clients/client/client-error.ts'
import type { Client } from '../../client/client.ts'
import { tokenOf } from '../../client/fetch.ts'
import { inEachBuild } from '../../cluster/builds.ts'
import { replaceMethod } from '../../world/replace.ts'
import type { World } from '../../world/world.ts'
import type { Delivery, QueueHistory } from './deliveries.ts'
import {
  ACKNOWLEDGE_TYPES,
  RECORD_LOCK_DURATION_MS,
  SHARE_GROUP,
  SHARE_TOPIC,
  type ShareMemberContext,
  verdictOn,
} from './share-member.ts'

const TIMEOUT_MS = 2_000

/** Counts an acquisition as a lost fetch from when a leader makes it until a worker sees its records or it is undone. */
export class UnseenAcquisitions {
  /** Callers that disconnect as soon as any leader has acquired records. */
  readonly disconnecting = new Set<AbortController>()
  readonly #history: QueueHistory
  readonly #unseen = new Set<string>()

  constructor(world: World, history: QueueHistory) {
    this.#history = history
    const watchAcquire = ({ prototype }: typeof ReceiptLocks): (() => void) =>
      replaceMethod(prototype, 'acquire', async (_self, original, args) => {
        const response = await original(...args)
        for (const { partition } of response.acquired) {
          this.#unseen.add(`${args[0].holder} ${partition}`)
          history.lostFetches[partition]! += 1
          for (const caller of this.disconnecting) caller.abort()
        }
        return response
      })
    const watchUndo = ({ prototype }: typeof SharePartition): (() => void) =>
      replaceMethod(prototype, 'undoAcquire', (self, original, args) => {
        if (self.hasLocksOf(args[0]) && this.settle(args[0], self.id.partition)) world.count('undone acquisitions')
        const held = self.jobs(true, Infinity)
        original(...args)
        // The history rarely shows this, because any lost fetch of the partition explains one more attempt.
        for (const { offset, deliveryCount } of self.jobs(false, Infinity)) {
          if (!held.some((one) => one.offset === offset && one.deliveryCount === deliveryCount)) continue
          world.report({ name: 'attempt-lost', where: `offset ${offset}`, text: 'an undone acquisition was counted' })
        }
      })
    world.instrument(
      ...inEachBuild(world.plan, ReceiptLocks, 'kafka/share/receipts/receipt-locks.ts').map(watchAcquire),
      ...inEachBuild(world.plan, SharePartition, 'kafka/share/delivery/share-partition.ts').map(watchUndo),
    )
  }

  settle(holder: string, partition: number): boolean {
    const wasUnseen = this.#unseen.delete(`${holder} ${partition}`)
    if (wasUnseen) this.#history.lostFetches[partition]! -= 1
    return wasUnseen
  }
}

interface Held {
  readonly receipt: Receipt
  readonly delivery: Delivery
}

export class HttpWorker {
  readonly #client: Client
  readonly #view: ShareMemberContext
  readonly #acquisitions: UnseenAcquisitions

  constructor(client: Client, view: ShareMemberContext, acquisitions: UnseenAcquisitions) {
    this.#client = client
    this.#view = view
    this.#acquisitions = acquisitions
  }

  async run(): Promise<void> {
    const client = this.#client
    while (!this.#view.isChecked) {
      const held = (await this.#receive()).filter(() => !client.misbehaves(0.02))
      await client.sleep(client.chance.between(10, 80))
      if (held.length === 0) continue
      if (client.misbehaves(0.02)) await client.sleep(RECORD_LOCK_DURATION_MS + client.chance.between(-100, 200))
      if (client.misbehaves(0.1)) await this.#send(held, () => AcknowledgeType.RENEW)
      const confirmed = await this.#acknowledge(held)
      if (client.misbehaves(0.3)) await this.#reuse(confirmed)
    }
  }

  async #receive(): Promise<Held[]> {
    const client = this.#client
    const { chance, world } = client
    const sentMs = world.nowMs
    const exchange = new AbortController()
    if (client.misbehaves(0.2)) this.#acquisitions.disconnecting.add(exchange)
    const limits = { limit: chance.pick([1, 4, 50]), waitMs: chance.pick([0, 300]) }
    const request = {
      groupId: SHARE_GROUP,
      topic: SHARE_TOPIC,
      ...limits,
      signal: exchange.signal,
      admit: () => undefined,
    }
    const result = await this.#call('acquire done', (queues) => queues.receive(request))
    const records = exchange.signal.aborted ? [] : (result?.records ?? [])
    this.#acquisitions.disconnecting.delete(exchange)
    exchange.abort()
    return records.map((record) => this.#take(record, sentMs))
  }

  #take({ partition, offset, deliveryCount: count, value, ...record }: ReceivedRecord, sentMs: number): Held {
    const { world, name: member } = this.#client
    const receipt = decodeReceipt(record.receipt)!
    const token = tokenOf(value && ('text' in value ? Buffer.from(value.text) : Buffer.from(value.base64, 'base64')))
    // The worker cannot tell which state of the leader served it, so no other delivery shares its state id.
    const delivery = { token, partition, offset, count, member, sentMs, atMs: world.nowMs, memory: receipt.holder }
    this.#client.note(`receives ${partition}@${offset}, delivery ${count}`)
    this.#acquisitions.settle(receipt.holder, partition)
    this.#view.history.deliveries.push(delivery)
    world.count('deliveries over HTTP')
    return { receipt, delivery }
  }

  /** Returns the records whose acknowledgement was confirmed. */
  async #acknowledge(held: readonly Held[]): Promise<Held[]> {
    const { world } = this.#client
    for (const { delivery } of held) {
      delivery.acknowledgement = { verdict: verdictOn(this.#client, delivery), sentMs: world.nowMs }
    }
    const results = await this.#send(held, (delivery) => ACKNOWLEDGE_TYPES[delivery.acknowledgement!.verdict])
    for (const [i, { status }] of results.entries()) {
      const { offset, partition, acknowledgement } = held[i]!.delivery
      this.#client.note(`acknowledges ${partition}@${offset} ${acknowledgement!.verdict}: ${status}`)
      acknowledgement!.isRefused = status === 'stale' || status === 'unavailable'
      if (status === 'done') acknowledgement!.confirmedMs = world.nowMs
      if (status === 'unknown') this.#view.failed()
    }
    return held.filter((_, i) => results[i]?.status === 'done')
  }

  async #reuse(confirmed: readonly Held[]): Promise<void> {
    const { world } = this.#client
    for (const [i, { status }] of (await this.#send(confirmed, () => AcknowledgeType.ACCEPT)).entries()) {
      const where = confirmed[i]!.delivery.token
      if (status === 'stale') world.count('stale receipts')
      if (status === 'done') world.report({ name: 'stale-receipt', where, text: 'its receipt was confirmed twice' })
    }
  }

  async #send(held: readonly Held[], typeOf: (delivery: Delivery) => number): Promise<AcknowledgeResult[]> {
    const records = held.map(({ receipt, delivery }) => ({ ...receipt, type: typeOf(delivery) }))
    return (await this.#call('acknowledge done', (queues) => queues.acknowledge(SHARE_GROUP, records))) ?? []
  }

  #call<T>(moment: string, call: (queues: HttpQueues) => Promise<T>): Promise<T | undefined> {
    return callHttpQueues(this.#client, moment, call, () => this.#view.failed())
  }
}

/** Calls any node. Returns undefined if it fails, dies or does not respond. */
export async function callHttpQueues<T>(
  client: Client,
  moment: string,
  call: (queues: HttpQueues) => Promise<T>,
  onFailure?: () => void,
): Promise<T | undefined> {
  const { world, chance } = client
  const node = chance.pick(world.cluster.nodes)
  const open = node.isUp ? node.running?.queues : undefined
  if (open === undefined) return undefined
  const { starts } = node
  world.operations += 1
  const called = open()
    .then(call)
    .catch((error: unknown) => {
      if (inEachBuild(world.plan, ApiError, 'node/admin/errors.ts').some((type) => error instanceof type))
        return undefined
      const failures = [KafkaError, RequestError, ClientError].flatMap((type) =>
        inEachBuild(world.plan, type, 'clients/client/client-error.ts'),
      )
      if (failures.some((type) => error instanceof type)) return undefined
      throw error
    })
  const result = await Promise.race([called, client.sleep(TIMEOUT_MS).then(() => undefined)])
  if (result === undefined || !node.runs(starts)) {
    onFailure?.()
    return undefined
  }
  world.reach(moment, node.id)
  return result
}
