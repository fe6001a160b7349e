// The transport for RPCs between nodes. It carries request and response bytes over the control lane. Modules use it
// through their RPC definitions (`define-rpc.ts`). Raft's frequent messages have their own frame kinds.
//
// CALL: u8 kind, u32 call id, u16 method, body.
// ANSWER: u8 kind, u32 call id, u8 status, body (status 0: the result; 1: the error text).
// Each side numbers its own calls. A response without a pending call is dropped.

import { assert, isDefect } from '#foundation/base/assert.ts'
import type { NodeId } from '#foundation/base/brand.ts'
import { messageOfError, stackOfError } from '#foundation/base/error-text.ts'
import type { Host, Logger, Timer, Timers } from '#foundation/env/env.ts'
import { DEFECT_MESSAGE } from '#foundation/env/halt-on-defects.ts'
import type { Reader } from '#foundation/protocol/reader.ts'
import { Writer } from '#foundation/protocol/writer.ts'
import { FrameKind } from './frame-kinds.ts'
import { REPLICATION_RPC_IDS } from './methods.ts'
import type { Lane } from './transport/transport.ts'

/**
 * The node was unreachable, disconnected, timed out or sent no valid response, so the outcome of the call is unknown.
 */
export class CallError extends Error {
  override readonly name = 'CallError'
}

/**
 * Whether the error means that the peer's build lacks the method. This is detected from the error text, so that text is
 * part of the protocol and must never change.
 */
export function isUnsupportedRpcError(error: unknown, method: number): boolean {
  return error instanceof CallError && error.message === noMethod(method)
}

const noMethod = (method: number): string => `no method ${method} here yet`

export type RawRpcHandler = (from: NodeId, body: Uint8Array) => Promise<Uint8Array>

export interface RpcTransport {
  /** Fails with CallError. */
  call(to: NodeId, method: number, body: Uint8Array, timeoutMs: number): Promise<Uint8Array>
  /** With `kind`, the handler gets only the requests that begin with that byte. */
  handle(method: number, handler: RawRpcHandler, kind?: number): void
  reportMalformed?(peer: NodeId, method: number, error: CallError): void
}

export interface RpcOptions {
  readonly timers: Timers
  readonly log?: Pick<Logger, 'error'> | undefined
  readonly host?: Pick<Host, 'fatal'> | undefined
  /** `method` is absent for a response. */
  readonly send: (to: NodeId, frame: readonly Uint8Array[], lane: Lane, method?: number) => boolean
}

interface Pending {
  readonly to: NodeId
  readonly timer: Timer
  readonly resolve: (body: Uint8Array) => void
  readonly reject: (error: Error) => void
}

const CLOSING = 'this node is closing'
/** The most calls from one peer that this node handles concurrently. */
const IN_FLIGHT_MAX = 256

export class Rpc implements RpcTransport {
  /**
   * Sends its requests behind the log entries that are queued for the peer. The responses still use the control lane.
   */
  readonly onDataLane: RpcTransport = {
    call: (to, method, body, timeoutMs) => this.#call(to, method, body, { timeoutMs, lane: 'data' }),
    handle: (method, handler, kind) => this.handle(method, handler, kind),
  }
  readonly #timers: Timers
  readonly #log: RpcOptions['log']
  readonly #host: RpcOptions['host']
  readonly #send: RpcOptions['send']
  /** Keyed by method, then by kind. */
  readonly #handlers = new Map<number, Map<number | undefined, RawRpcHandler>>()
  /** The methods for which each peer has sent a malformed body in its current session. */
  readonly #malformed = new Map<NodeId, Set<number>>()
  /** The kind of error that each method has logged since it last succeeded. Callers retry, and would flood the log. */
  readonly #failures = new Map<number, string>()
  readonly #pending = new Map<number, Pending>()
  /** How many of `#pending` go to each peer. */
  readonly #pendingCounts = new Map<NodeId, number>()
  readonly #inFlight = new Map<NodeId, number>()
  /** The number of sessions with each peer that have ended. */
  readonly #sessions = new Map<NodeId, number>()
  #next = 1
  #closed = false

  constructor(options: RpcOptions) {
    this.#timers = options.timers
    this.#log = options.log
    this.#host = options.host
    this.#send = options.send
  }

  handle(method: number, handler: RawRpcHandler, kind?: number): void {
    const kinds = this.#handlers.get(method) ?? new Map()
    assert(kind === undefined || !kinds.has(kind), 'an RPC is served twice')
    this.#handlers.set(method, kinds.set(kind, handler))
  }

  /** Logs a malformed message only once per method and session, because callers retry and would flood the log. */
  reportMalformed(peer: NodeId, method: number, error: CallError): void {
    const methods = this.#malformed.get(peer) ?? new Set()
    if (methods.has(method)) return
    this.#malformed.set(peer, methods.add(method))
    this.#log?.error('a peer sent a malformed RPC message; please report this', { peer, error: error.message })
  }

  call(to: NodeId, method: number, body: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    return this.#call(to, method, body, { timeoutMs, lane: 'control' })
  }

  #call(
    to: NodeId,
    method: number,
    body: Uint8Array,
    { timeoutMs, lane }: { readonly timeoutMs: number; readonly lane: Lane },
  ): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const id = this.#next++ % 0xffff_ffff
      const writer = new Writer(16)
      writer.int8(FrameKind.CALL)
      writer.uint32(id)
      writer.uint16(method)
      writer.bytes(body)
      if (!this.#send(to, writer.finish(), lane, method)) {
        reject(new CallError(`node ${to} can't be reached`))
        return
      }
      const timer = this.#timers.after(timeoutMs, () =>
        this.#settle(id)?.reject(new CallError(`node ${to} did not respond within ${timeoutMs} ms`)),
      )
      this.#pending.set(id, { to, timer, resolve, reject })
      this.#pendingCounts.set(to, (this.#pendingCounts.get(to) ?? 0) + 1)
    })
  }

  awaits(peer: NodeId): boolean {
    return (this.#pendingCounts.get(peer) ?? 0) > 0
  }

  /** Throws ProtocolError. */
  receive(from: NodeId, kind: number, reader: Reader): void {
    const id = reader.uint32()
    if (kind === FrameKind.CALL) {
      void this.#serve(from, id, reader.uint16(), reader.rest())
      return
    }
    const status = reader.uint8()
    const body = reader.rest()
    const pending = this.#pending.get(id)
    if (pending === undefined || pending.to !== from) return
    this.#settle(id)
    if (status === 0) pending.resolve(body)
    else pending.reject(new CallError(new TextDecoder().decode(body)))
  }

  peerDown(node: NodeId): void {
    for (const [id, { to }] of this.#pending) {
      if (to === node) this.#settle(id)?.reject(new CallError(`node ${node} disconnected`))
    }
  }

  /**
   * Called when the peer's connections have closed. Responses to the peer's earlier calls are no longer sent, because a
   * new process could mistake them for its own.
   */
  sessionEnded(node: NodeId): void {
    this.#sessions.set(node, this.#sessionOf(node) + 1)
    this.#malformed.delete(node)
    this.peerDown(node)
  }

  #sessionOf(node: NodeId): number {
    return this.#sessions.get(node) ?? 0
  }

  close(): void {
    this.#closed = true
    for (const id of [...this.#pending.keys()]) {
      this.#settle(id)?.reject(new CallError(CLOSING))
    }
  }

  #settle(id: number): Pending | undefined {
    const pending = this.#pending.get(id)
    if (pending === undefined) return undefined
    this.#pending.delete(id)
    this.#pendingCounts.set(pending.to, this.#pendingCounts.get(pending.to)! - 1)
    pending.timer.cancel()
    return pending
  }

  async #serve(from: NodeId, id: number, method: number, body: Uint8Array): Promise<void> {
    if (this.#closed) return this.#respond(from, id, 1, text(CLOSING))
    const inWork = this.#inFlight.get(from) ?? 0
    const kinds = this.#handlers.get(method)
    if (kinds === undefined) return this.#respond(from, id, 1, text(noMethod(method)))
    const handler = kinds.get(undefined) ?? kinds.get(body[0])
    if (handler === undefined) return this.#respond(from, id, 1, text(`the kind of RPC ${body[0]} is unknown`))
    if (inWork >= IN_FLIGHT_MAX) return this.#respond(from, id, 1, text('too many calls in work'))
    this.#inFlight.set(from, inWork + 1)
    const session = this.#sessionOf(from)
    const answer = (status: number, result: Uint8Array): void => {
      if (this.#sessionOf(from) === session) this.#respond(from, id, status, result)
    }
    try {
      answer(0, await handler(from, body))
      this.#failures.delete(method)
    } catch (error) {
      this.#reportFailure(from, method, error)
      answer(1, text(messageOfError(error)))
    } finally {
      this.#inFlight.set(from, (this.#inFlight.get(from) ?? 1) - 1)
    }
  }

  #reportFailure(peer: NodeId, method: number, error: unknown): void {
    if (isDefect(error) && REPLICATION_RPC_IDS.has(method)) this.#host?.fatal(DEFECT_MESSAGE, error)
    // A CallError is a refusal, or a malformed request that is already logged.
    if (error instanceof CallError || (this.#closed && !isDefect(error))) return
    const kind = error instanceof Error ? error.name : typeof error
    if (this.#failures.get(method) === kind) return
    this.#failures.set(method, kind)
    this.#log?.error('an RPC failed unexpectedly', { peer, method, error: stackOfError(error) })
  }

  /** Sends a response. If that fails, the caller notices through the lost connection or its timeout. */
  #respond(to: NodeId, id: number, status: number, body: Uint8Array): void {
    const writer = new Writer(16)
    writer.int8(FrameKind.ANSWER)
    writer.uint32(id)
    writer.int8(status)
    writer.bytes(body)
    this.#send(to, writer.finish(), 'control')
  }
}

const text = (message: string): Uint8Array => new TextEncoder().encode(message)
