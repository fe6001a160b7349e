// The client and server of the RPCs in `messages.ts`. Items sent to a node in one event loop turn share a frame, and
// items for this node are handled directly. There is no linger time: items wait, and batches grow, only while the limit
// of in-flight frames is reached.

import type { NodeId } from '#foundation/base/brand.ts'
import { CallError, type RpcTransport } from '#log/peers/rpc.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import type { BatchedRpcSpec } from './messages.ts'

/** Resolves with the spec's `unknown` result if the node is unreachable or times out. */
export type BatchedRpcSender<Item, Result> = (to: NodeId, item: Item) => Promise<Result>

/** Returns one promise per item, in the same order. */
type HandleItems<Item, Result> = (items: readonly Item[]) => readonly Promise<Result>[]

export interface BatchedRpcsOptions {
  readonly env: Pick<Env, 'timers' | 'log'>
  readonly nodeId: NodeId
  /** Undefined if there are no other nodes. */
  readonly calls: RpcTransport | undefined
}

interface Outbox<Item, Result> {
  readonly queued: { readonly item: Item; readonly resolve: (result: Result) => void }[]
  inFlight: number
  isScheduled: boolean
}

/** Frames are kept small, because they share their connection with Raft votes and heartbeats. */
const FRAME_BYTES_MAX = 64 * 1024
/** The limit per RPC and peer. A peer serves 256 calls at once, and the controller needs some of those. */
const FRAMES_IN_FLIGHT_MAX = 40
/**
 * After this time a frame is answered with the results so far, so that one stuck item does not block the others
 * forever.
 */
const HANDLE_MS_MAX = 3_000
const CALL_MS_MAX = 5_000

export class BatchedRpcs {
  readonly #options: BatchedRpcsOptions
  readonly #deadlines = new Set<() => void>()
  #closed = false

  constructor(options: BatchedRpcsOptions) {
    this.#options = options
  }

  /** Serves the RPC on this node, and returns the function that sends it to any node. */
  open<Item, Result>(
    spec: BatchedRpcSpec<Item, Result>,
    handle: HandleItems<Item, Result>,
  ): BatchedRpcSender<Item, Result> {
    this.#serve(spec, handle)
    const outboxes = new Map<NodeId, Outbox<Item, Result>>()
    const flush = (to: NodeId, outbox: Outbox<Item, Result>): void => {
      if (to === this.#options.nodeId) {
        const batch = outbox.queued.splice(0)
        const items = batch.map(({ item }) => item)
        return this.#handle(spec, handle, items, (i, result) => batch[i]!.resolve(result))
      }
      while (outbox.queued.length > 0 && outbox.inFlight < FRAMES_IN_FLIGHT_MAX) {
        const batch = outbox.queued.splice(0, countForFrame(spec, outbox))
        const items = batch.map(({ item }) => item)
        outbox.inFlight++
        void this.#call(spec, to, items).then((results) => {
          outbox.inFlight--
          for (const [i, { resolve }] of batch.entries()) resolve(results[i] ?? spec.unknown)
          return flush(to, outbox)
        })
      }
    }
    return (to, item) =>
      new Promise((resolve) => {
        const outbox = outboxes.getOrInsertComputed(to, () => ({ queued: [], inFlight: 0, isScheduled: false }))
        outbox.queued.push({ item, resolve })
        if (outbox.isScheduled) return
        outbox.isScheduled = true
        this.#options.env.timers.soon(() => {
          outbox.isScheduled = false
          flush(to, outbox)
        })
      })
  }

  close(): void {
    this.#closed = true
    for (const expire of this.#deadlines) expire()
  }

  /** Returns an empty array if the outcome is unknown. */
  async #call<Item, Result>(
    spec: BatchedRpcSpec<Item, Result>,
    to: NodeId,
    items: readonly Item[],
  ): Promise<readonly Result[]> {
    const { calls, env } = this.#options
    if (calls === undefined || this.#closed) return []
    try {
      return (await spec.rpc.call(calls, to, { items }, CALL_MS_MAX)).items
    } catch (error) {
      if (!(error instanceof CallError)) throw error
      env.log.debug('a transaction RPC failed', { rpc: spec.rpc.name, node: to, error: error.message })
      return []
    }
  }

  #serve<Item, Result>(spec: BatchedRpcSpec<Item, Result>, handle: HandleItems<Item, Result>): void {
    spec.rpc.serve(this.#options.calls, async ({ items }) => {
      const results: Result[] = []
      let missing = items.length
      await new Promise<void>((resolve) => {
        if (missing === 0) return resolve()
        this.#handle(spec, handle, items, (i, result) => {
          results[i] = result
          if (--missing === 0) resolve()
        })
      })
      return { items: results }
    })
  }

  /** Calls `onResult` exactly once for each item, within HANDLE_MS_MAX. */
  #handle<Item, Result>(
    spec: BatchedRpcSpec<Item, Result>,
    handle: HandleItems<Item, Result>,
    items: readonly Item[],
    onResult: (index: number, result: Result) => void,
  ): void {
    const pending = new Set(items.keys())
    const settle = (index: number, result: Result): void => {
      if (!pending.delete(index)) return
      onResult(index, result)
      if (pending.size > 0) return
      timer.cancel()
      this.#deadlines.delete(expire)
    }
    const expire = (): void => {
      for (const index of pending) settle(index, spec.unknown)
    }
    const timer: Timer = this.#options.env.timers.after(HANDLE_MS_MAX, expire)
    this.#deadlines.add(expire)
    if (this.#closed) return expire()
    for (const [index, result] of handle(items).entries()) {
      void result.then((value) => settle(index, value))
    }
  }
}

/** Returns how many queued items go into the next frame, which is at least one. */
function countForFrame<Item, Result>(spec: BatchedRpcSpec<Item, Result>, { queued }: Outbox<Item, Result>): number {
  let count = 0
  for (let bytes = 0; count < queued.length && bytes < FRAME_BYTES_MAX; count++) {
    bytes += spec.bytesOf(queued[count]!.item)
  }
  return count
}
