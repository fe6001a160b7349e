// A member of a share group: heartbeats, and one share session with each leader. It accepts, releases, rejects, renews and forgets records.

import type { ConnectionPoolKey } from '#clients/client/cluster.ts'
import { ErrorCode, errorName, isRetriable } from '#foundation/protocol/error-codes.ts'
import type { ResponseOf } from '#foundation/protocol/message.ts'
import { AcknowledgeType, shareAcknowledge } from '#foundation/protocol/messages/share-acknowledge.ts'
import { shareFetch } from '#foundation/protocol/messages/share-fetch.ts'
import { shareGroupHeartbeat } from '#foundation/protocol/messages/share-group-heartbeat.ts'
import type { Client, Reply } from '../../client/client.ts'
import { parseBatches } from '../../client/fetch.ts'
import type { Delivery, QueueHistory, AcknowledgementKind } from './deliveries.ts'
import type { StaleShareLeaderFault } from './stale-leader.ts'

export const SHARE_GROUP = 'sharers'
export const SHARE_TOPIC = 'jobs'
export const RECORD_LOCK_DURATION_MS = 1_000

export interface ShareMemberContext {
  readonly history: QueueHistory
  readonly staleLeader: Pick<StaleShareLeaderFault, 'strike'>
  /** True once the final check has finished, which tells the members to leave. */
  readonly isChecked: boolean
  /** Returns an id of the leader's in-memory share state, which changes whenever that state may have been lost. */
  memoryOf(topicId: string, partition: number): string
  /** Reports a failed request, after which a leader may have reloaded its state. */
  failed(): void
}

/** An acquired offset that is not acknowledged yet. */
interface Held {
  readonly partition: number
  readonly offset: number
  /** Undefined if the offset has no record. */
  readonly delivery: Delivery | undefined
}

interface Session {
  readonly nodeId: number
  epoch: number
  partitions: readonly number[]
  held: Held[]
}

type FetchedPartition = ResponseOf<typeof shareFetch>['responses'][number]['partitions'][number]

export const ACKNOWLEDGE_TYPES = {
  accept: AcknowledgeType.ACCEPT,
  release: AcknowledgeType.RELEASE,
  reject: AcknowledgeType.REJECT,
}
/** How often to fetch from a stale leader. The first fetches may only return unfinished records, which reveal nothing. */
const STALE_FETCHES = 6
const errorOf = ({ errorCode }: { readonly errorCode: number }): number => errorCode

export class ShareMember {
  readonly #client: Client
  readonly #view: ShareMemberContext
  readonly #identity: { readonly groupId: string; readonly memberId: string }
  readonly #sessions = new Map<number, Session>()
  /** A dedicated connection for the share session, which would be lost if another request's timeout closed the connection. */
  readonly #lane: ConnectionPoolKey
  #topicId = ''
  #assigned: readonly number[] = []
  #epoch = 0
  /** True if the last heartbeat failed or none was sent yet. The next heartbeat then includes the subscription. */
  #hasFailed = true
  #isLeaving = false

  constructor(client: Client, view: ShareMemberContext) {
    this.#client = client
    this.#view = view
    this.#lane = client.cluster.openLane()
    this.#identity = { groupId: SHARE_GROUP, memberId: client.name }
  }

  async run(): Promise<void> {
    await Promise.all([this.#beat(), this.#consume()])
  }

  async #beat(): Promise<void> {
    const client = this.#client
    const lane = client.cluster.openLane()
    for (;;) {
      const subscribedTopicNames = this.#hasFailed ? [SHARE_TOPIC] : null
      const isLast = this.#isLeaving
      const {
        outcome,
        isRetriable: mayPass,
        response,
      } = await client.call(shareGroupHeartbeat, {
        to: { group: SHARE_GROUP },
        version: 1,
        errorOf,
        lane,
        body: { ...this.#identity, memberEpoch: isLast ? -1 : this.#epoch, subscribedTopicNames },
      })
      if (isLast) return
      this.#hasFailed = outcome !== 'NONE'
      if (outcome === 'NONE') {
        const { memberEpoch, assignment } = response!
        this.#epoch = memberEpoch
        this.#topicId = assignment?.topicPartitions[0]?.topicId ?? this.#topicId
        if (assignment !== null) this.#assigned = assignment.topicPartitions[0]?.partitions ?? []
      } else if (['UNKNOWN_MEMBER_ID', 'FENCED_MEMBER_EPOCH'].includes(outcome)) {
        this.#epoch = 0
        this.#assigned = []
      } else if (!mayPass) {
        throw new Error(`ShareGroupHeartbeat: unexpected ${outcome}: ${response?.errorMessage}`)
      }
      await client.sleep(this.#hasFailed ? 60 : 200)
    }
  }

  async #consume(): Promise<void> {
    const client = this.#client
    while (!this.#view.isChecked && !client.misbehaves(0.015)) {
      const leaders = new Map<number, number[]>()
      for (const partition of this.#assigned) {
        const nodeId = await client.locate({ topic: SHARE_TOPIC, partition })
        if (nodeId !== undefined) leaders.set(nodeId, [...(leaders.get(nodeId) ?? []), partition])
      }
      for (const [nodeId, partitions] of leaders) {
        const session = this.#sessions.get(nodeId) ?? { nodeId, epoch: 0, partitions: [], held: [] }
        this.#sessions.set(nodeId, session)
        await this.#fetch(session, partitions)
        await this.#fetchFromStaleLeader(session)
      }
      await client.sleep(client.chance.between(10, 80))
      if (client.misbehaves(0.005)) client.world.crash(client.name)
      if (client.misbehaves(0.01)) await client.sleep(RECORD_LOCK_DURATION_MS + client.chance.between(-100, 200))
      for (const session of this.#sessions.values()) {
        if (session.held.length > 0 && client.misbehaves(0.1)) await this.#renew(session)
        // Sometimes acknowledge with a separate request. Otherwise the acknowledgements are piggybacked on the next fetch.
        const isNow = !leaders.has(session.nodeId) || client.chance.chance(0.5)
        if (session.held.length > 0 && isNow) await this.#acknowledge(session, session.epoch)
      }
    }
    client.note('closes')
    for (const session of this.#sessions.values()) await this.#acknowledge(session, -1)
    this.#isLeaving = true
  }

  async #fetchFromStaleLeader(session: Session): Promise<void> {
    const held = session.held.flatMap(({ delivery }) => delivery ?? [])
    const resumed = this.#view.staleLeader.strike(session.nodeId, held)
    if (resumed === undefined) return
    await resumed
    for (let i = 0; i < STALE_FETCHES && this.#sessions.get(session.nodeId) === session; i++) {
      // Drop the pending acknowledgements. Writing them would reveal the lost leadership, and bypass the read barrier under test.
      session.held = []
      await this.#fetch(session, session.partitions)
    }
  }

  async #fetch(session: Session, wanted: readonly number[]): Promise<void> {
    const { chance, world } = this.#client
    const { lostFetches } = this.#view.history
    const topicId = this.#topicId
    const sentMs = world.nowMs
    const held = this.#decide(session)
    const named = [...new Set([...wanted, ...held.map(({ partition }) => partition)])]
    const forgotten = session.partitions.filter((partition) => !named.includes(partition))
    const memories = new Map(named.map((one) => [one, this.#view.memoryOf(topicId, one)]))
    session.partitions = named
    for (const partition of named) lostFetches[partition]! += 1
    const reply = await this.#client.call(shareFetch, {
      to: session.nodeId,
      version: 2,
      errorOf,
      lane: this.#lane,
      moment: held.length > 0 ? 'acknowledge' : 'acquire',
      body: {
        ...this.#identity,
        shareSessionEpoch: session.epoch,
        maxWaitMs: chance.pick([0, 60]),
        minBytes: 1,
        maxRecords: chance.pick([1, 4, 50]),
        batchSize: chance.pick([1, 50]),
        shareAcquireMode: chance.below(2),
        topics: [{ topicId, partitions: named.map((partition) => batchesOf(held, partition, typeOf)) }],
        forgottenTopicsData: forgotten.length === 0 ? [] : [{ topicId, partitions: forgotten }],
      },
    })
    if (reply.outcome !== 'UNANSWERED') for (const partition of named) lostFetches[partition]! -= 1
    if (!this.#advance(session, reply)) return
    for (const data of reply.response!.responses.flatMap(({ partitions }) => partitions)) {
      this.#settle(held, data.partitionIndex, data.acknowledgeErrorCode)
      this.#expect(data.partitionIndex, data.errorCode)
      // If the leader's state changed while the request was in flight, give the delivery a unique state id.
      const memory = memories.get(data.partitionIndex)
      const isSame = memory === this.#view.memoryOf(topicId, data.partitionIndex)
      this.#take(session, data, { sentMs, memory: isSame ? memory : `${memory} until ${world.nowMs}` })
    }
  }

  #take(session: Session, data: FetchedPartition, fetch: Pick<Delivery, 'sentMs' | 'memory'>): void {
    const { world, name: member } = this.#client
    const partition = data.partitionIndex
    const entries = parseBatches(data.records).flatMap((batch) => batch.entries)
    for (const { firstOffset, lastOffset, deliveryCount: count } of data.acquiredRecords) {
      this.#client.note(
        `acquires ${partition}@${firstOffset}-${lastOffset} at node ${session.nodeId}, delivery ${count}`,
      )
      for (let offset = firstOffset; offset <= lastOffset; offset++) {
        const token = entries.find((entry) => entry.offset === offset)?.token
        const delivery =
          token === undefined ? undefined : { token, partition, offset, count, member, ...fetch, atMs: world.nowMs }
        if (delivery !== undefined) {
          this.#view.history.deliveries.push(delivery)
          world.count(count > 1 ? 'redeliveries' : 'deliveries')
        }
        // Occasionally never acknowledge a record, so that its lock has to expire.
        if (!this.#client.misbehaves(0.02)) session.held.push({ partition, offset, delivery })
      }
    }
  }

  async #acknowledge(session: Session, shareSessionEpoch: number): Promise<void> {
    const held = this.#decide(session)
    const results = await this.#sendAcknowledge(session, held, { shareSessionEpoch, isRenewAck: false })
    for (const { partitionIndex, errorCode } of results) this.#settle(held, partitionIndex, errorCode)
  }

  async #renew(session: Session): Promise<void> {
    const request = { shareSessionEpoch: session.epoch, isRenewAck: true }
    for (const { partitionIndex, errorCode } of await this.#sendAcknowledge(session, session.held, request)) {
      if (errorCode === 0) this.#client.world.count('renewals')
      else if (errorCode !== ErrorCode.INVALID_RECORD_STATE) this.#expect(partitionIndex, errorCode)
    }
  }

  async #sendAcknowledge(
    session: Session,
    held: readonly Held[],
    request: { readonly shareSessionEpoch: number; readonly isRenewAck: boolean },
  ): Promise<readonly { readonly partitionIndex: number; readonly errorCode: number }[]> {
    const type = request.isRenewAck ? () => AcknowledgeType.RENEW : typeOf
    const partitions = [...new Set(held.map(({ partition }) => partition))].map((one) => batchesOf(held, one, type))
    const topics = partitions.length === 0 ? [] : [{ topicId: this.#topicId, partitions }]
    const reply = await this.#client.call(shareAcknowledge, {
      to: session.nodeId,
      version: 2,
      errorOf,
      moment: 'acknowledge',
      lane: this.#lane,
      body: { ...this.#identity, ...request, topics },
    })
    return this.#advance(session, reply) ? reply.response!.responses.flatMap((one) => one.partitions) : []
  }

  /** Removes and returns the session's held records, each with the verdict that is about to be sent. */
  #decide(session: Session): Held[] {
    const held = session.held.splice(0)
    for (const { delivery } of held) {
      if (delivery === undefined) continue
      delivery.acknowledgement = { verdict: verdictOn(this.#client, delivery), sentMs: this.#client.world.nowMs }
    }
    return held
  }

  #settle(held: readonly Held[], partition: number, errorCode: number): void {
    const { world } = this.#client
    const ofPartition = held.filter((one) => one.partition === partition)
    if (ofPartition.length === 0) return
    const verdicts = ofPartition.map((one) => `${one.offset} ${one.delivery?.acknowledgement?.verdict ?? 'gap'}`)
    this.#client.note(`acknowledges ${partition}@[${verdicts.join(', ')}]: ${errorName(errorCode)}`)
    const isRefused = errorCode === ErrorCode.INVALID_RECORD_STATE
    if (!isRefused) this.#expect(partition, errorCode)
    for (const { delivery } of ofPartition) {
      const acknowledgement = delivery?.acknowledgement
      if (acknowledgement === undefined) continue
      acknowledgement.isRefused = isRefused
      if (errorCode === 0) acknowledgement.confirmedMs = world.nowMs
      if (errorCode === 0) world.count(`confirmed ${acknowledgement.verdict}s`)
      if (isRefused) world.count('refused acknowledgements')
    }
  }

  /** Advances the session epoch. Returns false if the session is lost, and with it the records that it held. */
  #advance(session: Session, { outcome, isRetriable: mayPass }: Reply<unknown>): boolean {
    if (outcome === 'NONE') {
      session.epoch += 1
      return true
    }
    if (!mayPass) throw new Error(`share session: unexpected ${outcome}`)
    this.#client.note(`loses its session with node ${session.nodeId}: ${outcome}`)
    this.#sessions.delete(session.nodeId)
    session.held = []
    this.#view.failed()
    for (const partition of session.partitions) this.#client.forget({ topic: SHARE_TOPIC, partition })
    return false
  }

  #expect(partition: number, errorCode: number): void {
    if (errorCode === 0) return
    if (!isRetriable(errorCode)) throw new Error(`share partition: unexpected ${errorName(errorCode)}`)
    this.#view.failed()
    this.#client.forget({ topic: SHARE_TOPIC, partition })
  }
}

export function verdictOn(client: Client, { token }: Delivery): AcknowledgementKind {
  if (token.endsWith('invalid')) return 'reject'
  return token.endsWith('poison') || client.misbehaves(0.1) ? 'release' : 'accept'
}

function typeOf({ delivery }: Held): number {
  const verdict = delivery?.acknowledgement?.verdict
  return verdict === undefined ? AcknowledgeType.GAP : ACKNOWLEDGE_TYPES[verdict]
}

/** Builds a partition's acknowledgement batches in offset order, merging consecutive offsets into one batch. */
function batchesOf(held: readonly Held[], partitionIndex: number, type: (one: Held) => number) {
  const acknowledgementBatches: { firstOffset: number; lastOffset: number; acknowledgeTypes: number[] }[] = []
  const inOrder = held.filter(({ partition }) => partition === partitionIndex).toSorted((a, b) => a.offset - b.offset)
  for (const one of inOrder) {
    const last = acknowledgementBatches.at(-1)
    if (last?.lastOffset === one.offset - 1) {
      last.lastOffset = one.offset
      last.acknowledgeTypes.push(type(one))
    } else {
      acknowledgementBatches.push({ firstOffset: one.offset, lastOffset: one.offset, acknowledgeTypes: [type(one)] })
    }
  }
  return { partitionIndex, acknowledgementBatches }
}
