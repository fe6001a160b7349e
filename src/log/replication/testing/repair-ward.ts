// Test support: one node's repairer, with one replica and scripted peers.

import assert from 'node:assert/strict'
import { asNodeId, asOffset, type NodeId } from '#foundation/base/brand.ts'
import { nextTurns } from '#foundation/env/node/testing/event-loop.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { RpcMethodId } from '#log/peers/methods.ts'
import type { RawRpcHandler } from '#log/peers/rpc.ts'
import { Writer } from '#foundation/protocol/writer.ts'
import { DISCARD_PERMIT_RPC, type DiscardAnswer } from '../loss/discard-permits.ts'
import { ReplicaRepairer } from '../loss/healing.ts'
import { buildSingleRecordBatch } from './fake-log.ts'
import { RaftGroupHarness } from './group-harness.ts'

/** The size of a response's header, before its batches. */
const HEAD_BYTES = 9

/** One node with one replica that may be damaged. Its leader is reached through `call`. */
export class Ward {
  readonly group: RaftGroupHarness
  readonly healing: ReplicaRepairer
  /** The replica that the node returns for the group's id. */
  present: RaftGroupHarness | undefined
  /** The repair requests sent, as strings with the offset range and the target node. */
  readonly asked: string[] = []
  answer: (body: Uint8Array) => Promise<Uint8Array> = () => Promise.resolve(new Uint8Array())
  /** The value that every scripted response reports. */
  tombstonesRemovedBelow = 0
  elsewhere = false
  /** The flag with which version 0.8.0 permits a discard to a peer whose build it does not know yet. */
  reservedFlag = 0
  snapshotAnswer: () => Promise<Uint8Array> = () => Promise.resolve(new Uint8Array())
  mayHaveDiverged = false
  /** The peers that report corruption of their own. */
  readonly corrupt = new Set<number>()
  /** The leader's answer to a request for a permit. */
  permit = (): Promise<DiscardAnswer> => Promise.resolve('refused')
  handedOver = 0
  /** The nodes to which the last handover was allowed. */
  successors: readonly number[] = []
  failed: (what: string) => void = (what) => assert.fail(what)
  readonly log = new FakeLogger()
  readonly time = new FakeClock()
  readonly handlers = new Map<number, RawRpcHandler>()

  constructor(group: RaftGroupHarness) {
    this.group = group
    this.present = group
    group.toleratesDamage = (activity) => this.healing.toleratesDamage(group.group, activity)
    this.healing = new ReplicaRepairer({
      env: { timers: this.time, log: this.log },
      calls: {
        handle: (method, handler) => void this.handlers.set(method, handler),
        call: (to, method, body) => {
          if (method === RpcMethodId.SNAPSHOT) return this.#snapshotAsked(to)
          if (method === RpcMethodId.DISCARD_PERMIT) return this.#permitAsked(to)
          const view = new DataView(body.buffer, body.byteOffset, body.byteLength)
          const [from, until] = [view.getBigInt64(body.length - 16), view.getBigInt64(body.length - 8)]
          this.asked.push(`${from} to ${until} of ${to}`)
          return this.answer(body).then((bytes) => Buffer.concat([this.#head(to), bytes]))
        },
      },
      groupOf: () => this.present?.group,
      mayHaveDiverged: () => this.mayHaveDiverged,
      handOver: (_, allowed = () => true) => {
        this.handedOver++
        this.successors = [2, 3].map(asNodeId).filter(allowed)
      },
      failed: (what) => this.failed(what),
    })
  }

  #head(peer: NodeId): Uint8Array {
    const writer = new Writer(16)
    writer.int64(this.tombstonesRemovedBelow)
    writer.int8(this.reservedFlag + (this.elsewhere ? 2 : 0) + (this.corrupt.has(peer) ? 4 : 0))
    return Buffer.concat(writer.finish())
  }

  #snapshotAsked(to: number): Promise<Uint8Array> {
    this.asked.push(`snapshot of ${to}`)
    return this.snapshotAnswer()
  }

  async #permitAsked(to: number): Promise<Uint8Array> {
    this.asked.push(`permit of ${to}`)
    return DISCARD_PERMIT_RPC.response.encode(await this.permit())
  }

  async retry(count = 1): Promise<void> {
    for (let i = 0; i < count; i++) {
      this.time.fireNext()
      await nextTurns(3)
    }
  }

  async heal(): Promise<void> {
    this.healing.heal(this.group.group)
    await nextTurns(3)
  }

  /** Requests the range, and returns how many bytes the response has, if any. */
  async serve(from: number, to: number, more = 0): Promise<number[]> {
    const { length } = await this.#answerTo(from, to, more)
    return length === HEAD_BYTES ? [] : [length]
  }

  /**
   * Returns a response's header: the offset below which tombstones were removed, and whether node 3 may discard its
   * log.
   */
  async head(): Promise<number[]> {
    const answer = Buffer.from(await this.#answerTo(10, 11, 0))
    return [Number(answer.readBigInt64BE()), answer[8]!]
  }

  async askForSnapshot(from: number): Promise<void> {
    const writer = new Writer(64)
    writer.string(this.group.group.id, false)
    const body = Buffer.concat(writer.finish())
    await this.handlers.get(RpcMethodId.SNAPSHOT)!(asNodeId(from), body)
  }

  #answerTo(from: number, to: number, more: number): Promise<Uint8Array> {
    const writer = new Writer(64)
    writer.string(this.group.group.id, false)
    writer.int64(from)
    writer.int64(to)
    for (let i = 0; i < more; i++) writer.int8(0)
    const body = Buffer.concat(writer.finish())
    const answer = this.handlers.get(RpcMethodId.FETCH_RANGE)!(asNodeId(3), body)
    return Promise.race([answer, nextTurns(3).then(() => assert.fail('it waits for the disk'))])
  }
}

/** A response with one batch of epoch 1 for each offset. */
export const records = (...offsets: number[]): Promise<Uint8Array> =>
  Promise.resolve(Buffer.concat(offsets.map((offset) => buildSingleRecordBatch(1, offset))))

/** A follower of node 2, with the range from 2 to 4 damaged. */
export function sick(): Ward {
  const group = new RaftGroupHarness()
  group.append()
  group.log.damaged(2, 4)
  group.takeTrace()
  return new Ward(group)
}

/** A follower with three damaged ranges of one record each. `repair` decides what becomes of the one at an offset. */
export function thriceSick(repair: (from: number) => void = () => {}) {
  const ward = sick()
  const { log } = ward.group
  const left = new Set([1, 3, 5])
  const ranges = () => [...left].map((from) => ({ from, to: from + 1 }))
  Object.defineProperties(log, { damagedRanges: { get: ranges }, damage: { get: () => ranges()[0] } })
  log.repair = async (_, [batch]) => {
    repair(batch!.baseOffset)
    left.delete(batch!.baseOffset)
    return asOffset(batch!.baseOffset + 1)
  }
  const askedFrom = (): number => parseInt(ward.asked.at(-1)!)
  ward.answer = () => records(askedFrom())
  const run = async (retries: number): Promise<number[]> => {
    await ward.heal()
    await ward.retry(retries)
    return [...left]
  }
  return { ward, askedFrom, run }
}
