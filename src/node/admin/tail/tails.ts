// The tails of a node: their limits, their memory and their pace. The README beside this file explains how tails share
// their work.

import { stackOfError } from '#foundation/base/error-text.ts'
import type { MemoryBudget } from '#foundation/base/memory-budget.ts'
import { JsonWriter } from '#foundation/base/text/json-writer.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import type { HttpRequest } from '#foundation/env/http.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { nextTurn, Turns } from '#foundation/env/turns.ts'
import { BadBatchError } from '#foundation/records/read.ts'
import { apiErrorOfClientError } from '../api/client-errors.ts'
import { type ApiContext, refuseIfClosing } from '../api/context.ts'
import { noLeaderError } from '../api/leaders.ts'
import { ApiError } from '../errors.ts'
import {
  TailGroup,
  tailGroupKeyOf,
  type TailGroupParts,
  type TailGroupState,
  FIRST_STATE,
  gapsText,
  readyText,
} from './tail-group.ts'
import { problemText, retryField } from './events.ts'
import { Feeds } from './feeds.ts'
import {
  BUDGET_BYTES_PER_TAIL,
  PARTITIONS_PER_TAIL,
  REQUEST_LENGTH_PER_TAIL,
  TAIL_HEARTBEAT_MS,
  TAIL_STALL_MS_MAX,
  TAIL_SWEEP_MS,
} from './limits.ts'
import { type Page, type PageLimit, type TailView, textPage } from './page.ts'
import { locate, type Located, type TailPosition, type TailStart } from './position.ts'
import { Tail, type TailCaller, type TailOwner } from './tail.ts'
import type { TailMetrics } from './tail-metrics.ts'

export interface TailsOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log' | 'random'>
  readonly context: ApiContext
  readonly memory: MemoryBudget
  readonly metrics: TailMetrics
}

export interface TailRequest {
  readonly view: TailView
  readonly start: TailStart
  readonly caller: TailCaller
  /** Absent only in tests. */
  readonly request: Pick<HttpRequest, 'query' | 'headers' | 'detach'> | undefined
}

const FULL_PAGE_BYTES = 256 * 1024
/** While stalled clients hold the memory, the tails that keep up go on with these. */
const SMALL_PAGE: PageLimit = { bytes: 8 * 1024, firstRecordBytes: 0 }
/** A write costs about the same however few records it has. So the more tails get a page, the longer the next one waits. */
const PACE = { msPerTail: 0.04, msMax: 40 }
const BUILDS_MAX = 2
/** Clients reconnect at different times within this range. */
const RETRY_MS = { min: 500, spread: 1_000 }

type LocatedStart = Located & { readonly position: TailPosition }

/** The gaps come first, because an id that has passed them must not arrive without them. */
const firstPage = (located: LocatedStart, fields = ''): Page =>
  textPage(fields + gapsText(located) + readyText(located.position), located.position)

export class Tails implements TailOwner {
  readonly clock: Env['clock']
  readonly #options: TailsOptions
  readonly #parts: TailGroupParts
  /** With the number of tails that each counts as. */
  readonly #tails = new Map<Tail, number>()
  readonly #countOfPrincipal = new Map<string, number>()
  #count = 0
  readonly #groups = new Map<string, TailGroup>()
  /** The pages that are being sent, with the number of their tails. */
  readonly #pages = new Map<Page, number>()
  #pageBytes = 0
  /** The tail groups whose next record has not fitted into their page, and when. */
  readonly #refused = new Map<TailGroup, number>()
  readonly #pageBytesMax: number
  /** Decoding waits for the registry, which must not delay the other tails. */
  readonly #builds = { plain: new Limiter(BUILDS_MAX), decoding: new Limiter(BUILDS_MAX) }
  #round: Promise<void> | undefined
  #roundMs = -Infinity
  #servedInRound = 0
  #lastJoined: { readonly position: TailPosition; readonly group: TailGroup } | undefined
  #sweeper: Timer | undefined

  constructor(options: TailsOptions) {
    const { env, context, memory } = options
    this.#options = options
    this.clock = env.clock
    this.#pageBytesMax = memory.bytesOf('http') / 2
    const feeds = new Feeds(context, memory.bytesOf('http') / 2, (work) => this.#watch(work))
    memory.track('http', () => this.#pageBytes + feeds.cache.bytes)
    const tools = { turns: new Turns(env.timers), cache: feeds.cache, out: new JsonWriter() }
    this.#parts = { context, env, feeds, tools, inTurn: (group, build) => this.#inTurn(group, build) }
  }

  /** The stream's first bytes hold its position, unless its time is yet to come. Throws ApiError and the errors of the Kafka client. */
  async open({ view, start, caller, request }: TailRequest): Promise<AsyncIterable<Uint8Array>> {
    const { env, metrics } = this.#options
    this.#requireRoom(caller, 1)
    const isEarly = (start.timeMs ?? 0) > env.clock.nowMs()
    // An early tail is located too, so that a bad request is refused before its stream begins.
    const located = await this.#locate(view, start)
    const { position } = located
    const requestLength = JSON.stringify([request?.query, request?.headers]).length
    const count =
      1 + Math.floor(position.offsets.size / PARTITIONS_PER_TAIL) + Math.floor(requestLength / REQUEST_LENGTH_PER_TAIL)
    this.#requireRoom(caller, count)
    const stream = request?.detach?.()
    const tail = new Tail(this, view, caller, stream)
    this.#tails.set(tail, count)
    this.#addCount(caller, count)
    metrics.open++
    this.#sweeper ??= env.timers.after(TAIL_SWEEP_MS, () => this.#sweep())
    const retry = retryField(RETRY_MS.min + Math.floor(env.random.float() * RETRY_MS.spread))
    const awaitStart = (signal: AbortSignal): Promise<Page> => this.#awaitStart(view, start, signal)
    tail.take(isEarly ? { ...textPage(`${retry}\n`), awaitStart } : firstPage(located, retry), FIRST_STATE)
    if (stream?.over.aborted === true) tail.end()
    stream?.over.addEventListener('abort', () => tail.end())
    return { [Symbol.asyncIterator]: () => tail }
  }

  /** Throws ApiError and the errors of the Kafka client. */
  async #locate(view: TailView, start: TailStart): Promise<LocatedStart> {
    const { context } = this.#options
    const { position, ...rest } = await locate(context, view, start)
    refuseIfClosing(context)
    if (position === undefined) throw noLeaderError({ topic: view.topic, partition: rest.silent[0]! })
    return { position, ...rest }
  }

  /** Before its time, a tail would start at the log end, and show earlier records. Until then it has no id. */
  async #awaitStart(view: TailView, start: TailStart, signal: AbortSignal): Promise<Page> {
    const { clock, timers } = this.#options.env
    // The wall clock may be set meanwhile, so no wait is long.
    for (let waitMs; !signal.aborted && (waitMs = start.timeMs! - clock.nowMs()) > 0;) {
      await sleepFor(timers, Math.min(waitMs, TAIL_HEARTBEAT_MS), signal)
    }
    if (signal.aborted) return textPage('')
    return this.#locate(view, start).then(firstPage, (error: unknown) => textPage(problemText(this.#problemOf(error))))
  }

  /** Ends all tails without waiting for their clients. */
  close(): void {
    for (const tail of this.#tails.keys()) tail.end()
  }

  join(tail: Tail, position: TailPosition, state: TailGroupState): TailGroup {
    // A position belongs to one view, and the tails of a page come one after another. That saves comparing long keys.
    const last = this.#lastJoined
    const isSame = last?.position === position && last.group.members.size > 0
    const known = isSame ? last.group : this.#groups.get(tailGroupKeyOf(tail.view, position, state))
    const group = known ?? new TailGroup(this.#parts, tail.view, position, state)
    if (!isSame) this.#lastJoined = { position, group }
    group.members.add(tail)
    if (known === undefined) {
      this.#groups.set(group.key, group)
      this.#watch(this.#serve(group))
    }
    return group
  }

  leave(tail: Tail, group: TailGroup): void {
    group.members.delete(tail)
    if (group.members.size === 0) this.#groups.delete(group.key)
  }

  hold(page: Page): void {
    const holders = this.#pages.get(page) ?? 0
    this.#pages.set(page, holders + 1)
    this.#options.metrics.sentBytes.add(page.bytes.length)
    if (holders > 0) return
    this.#pageBytes += page.bytes.length
    this.#options.metrics.encodedBytes.add(page.bytes.length)
  }

  release(page: Page): void {
    const holders = this.#pages.get(page)! - 1
    if (holders > 0) return void this.#pages.set(page, holders)
    this.#pages.delete(page)
    this.#pageBytes -= page.bytes.length
  }

  onEnd(tail: Tail): void {
    this.#addCount(tail.caller, -this.#tails.get(tail)!)
    this.#tails.delete(tail)
    this.#options.metrics.open--
    if (this.#tails.size > 0) return
    this.#sweeper?.cancel()
    this.#sweeper = undefined
    this.#parts.feeds.clear()
  }

  async #serve(group: TailGroup): Promise<void> {
    const page = await group.nextPage().catch((error: unknown) => textPage(problemText(this.#problemOf(error))))
    this.#refused.delete(group)
    if (page === undefined || group.members.size === 0) return
    this.#groups.delete(group.key)
    for (const member of group.members) member.take(page, group.state)
    group.members.clear()
  }

  /** A defect ends only this group's tails. Their clients come back to the same record, and would end the others each time. */
  #problemOf(error: unknown): ApiError {
    const refusal = error instanceof ApiError ? error : apiErrorOfClientError(error)
    if (refusal !== undefined) return refusal
    if (error instanceof BadBatchError) return new ApiError('CORRUPT_MESSAGE', error.message)
    this.#report(error)
    return new ApiError('INTERNAL', "internal error; see the node's log")
  }

  async #inTurn<T>(group: TailGroup, build: (limit: PageLimit) => Promise<T>): Promise<T> {
    await (this.#round ??= this.#nextRound())
    this.#servedInRound += group.members.size
    const builds = this.#builds[group.view.newDecoder === undefined ? 'plain' : 'decoding']
    const result = await builds.within(() => build(this.#pageLimit()))
    if (group.refusedBytes === undefined) this.#refused.delete(group)
    else this.#refused.set(group, this.clock.monotonicMs())
    return result
  }

  /** Memory that becomes free goes to the smallest waiting record, so that stalled tails of large ones can't keep taking it. */
  #pageLimit(): PageLimit {
    if (this.#pageBytes >= this.#pageBytesMax) return SMALL_PAGE
    let firstRecordBytes = Infinity
    // A tail group that has stopped asking, as while its leader is silent, holds up no other.
    const askedAfterMs = this.clock.monotonicMs() - TAIL_SWEEP_MS
    for (const [{ refusedBytes = Infinity }, askedMs] of this.#refused) {
      if (askedMs > askedAfterMs) firstRecordBytes = Math.min(firstRecordBytes, refusedBytes)
    }
    return { bytes: FULL_PAGE_BYTES, firstRecordBytes }
  }

  /** Tail groups build their pages together, so that those at different positions reach the same one. */
  async #nextRound(): Promise<void> {
    const dueMs = this.#roundMs + Math.min(PACE.msMax, this.#servedInRound * PACE.msPerTail)
    const { timers } = this.#options.env
    const waitMs = dueMs - this.clock.monotonicMs()
    // A timer takes at least a millisecond, which is longer than a page.
    await (waitMs < 1 ? nextTurn(timers) : sleepFor(timers, waitMs))
    this.#round = undefined
    this.#roundMs = this.clock.monotonicMs()
    this.#servedInRound = 0
  }

  #sweep(): void {
    const { env, metrics } = this.#options
    this.#sweeper = env.timers.after(TAIL_SWEEP_MS, () => this.#sweep())
    const isShortOfMemory = this.#pageBytes >= this.#pageBytesMax
    for (const tail of this.#tails.keys()) {
      const isEvicted = isShortOfMemory && tail.stalledMs > TAIL_STALL_MS_MAX
      if (isEvicted) metrics.evicted.add()
      if (isEvicted || !tail.caller.isAuthorized()) tail.end()
      else tail.keepAlive()
    }
    this.#parts.feeds.sweep()
  }

  #requireRoom({ principal }: TailCaller, count: number): void {
    const { context, memory, metrics } = this.#options
    const config = context.controller.brokerConfigs()
    const limits = [
      [this.#count, config['chronik.tails.max'], 'this node', 'chronik.tails.max'],
      [this.#count, Math.floor(memory.bytes / BUDGET_BYTES_PER_TAIL), 'this node', 'chronik.memory.bytes'],
      [
        this.#countOfPrincipal.get(principal) ?? 0,
        config['chronik.tails.per.principal.max'],
        principal,
        'chronik.tails.per.principal.max',
      ],
    ] as const
    for (const [open, max, who, name] of limits) {
      if (open + count <= max) continue
      metrics.refused.add()
      throw new ApiError(
        'TOO_MANY_STREAMS',
        `${who} may have ${max} tails; close some, use another node, or raise ${name}`,
      )
    }
  }

  #addCount({ principal }: TailCaller, change: number): void {
    this.#count += change
    const count = (this.#countOfPrincipal.get(principal) ?? 0) + change
    if (count === 0) this.#countOfPrincipal.delete(principal)
    else this.#countOfPrincipal.set(principal, count)
  }

  /** A failure is a defect. It ends all tails, so that their clients reconnect instead of waiting for ever. */
  #watch(work: Promise<void>): void {
    work.catch((error: unknown) => {
      this.#report(error)
      this.close()
    })
  }

  #report(error: unknown): void {
    this.#options.env.log.error('a tail failed unexpectedly; please report this', { cause: stackOfError(error) })
  }
}
