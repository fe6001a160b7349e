// An in-process network without sockets, for a node that acts as its own client. It is unreachable from outside.

import { assert } from '#foundation/base/assert.ts'
import type { Timer, Timers } from './env.ts'
import {
  NetError,
  type Connection,
  type ConnectionHandlers,
  type NetAddress,
  type NetListener,
  type Network,
} from './network.ts'

const HIGH_MARK_BYTES = 1 << 20
const LOW_MARK_BYTES = 256 << 10
/** How long a closing connection waits for a peer that is not reading. */
const LINGER_MS = 1_000

export class InnerNetwork implements Network {
  readonly #timers: Timers
  readonly #listeners = new Map<number, (connection: Connection) => void>()
  #lastPort = 0

  constructor(timers: Timers) {
    this.#timers = timers
  }

  listen({ host, port }: NetAddress, onConnection: (connection: Connection) => void): Promise<NetListener> {
    const taken = port === 0 ? this.#nextPort() : port
    if (this.#listeners.has(taken)) {
      const message = `listen on ${host}:${taken}: already in use`
      return Promise.reject(new NetError('EADDRINUSE', message))
    }
    this.#listeners.set(taken, onConnection)
    const close = (): Promise<void> => {
      if (this.#listeners.get(taken) === onConnection) this.#listeners.delete(taken)
      return Promise.resolve()
    }
    return Promise.resolve({ address: { host, port: taken }, close })
  }

  connect(address: NetAddress): Promise<Connection> {
    const { host, port } = address
    return new Promise((resolve, reject) => {
      this.#timers.soon(() => {
        const accept = this.#listeners.get(port)
        if (accept === undefined) {
          reject(new NetError('ECONNREFUSED', `connect to ${host}:${port}: nobody listens`))
          return
        }
        const [near, far] = pair(this.#timers, { host, port: this.#nextPort() }, address)
        accept(far)
        resolve(near)
      })
    })
  }

  #nextPort(): number {
    do this.#lastPort++
    while (this.#listeners.has(this.#lastPort))
    return this.#lastPort
  }
}

/** Creates two connected ends: bytes written to one are received by the other. */
function pair(timers: Timers, near: NetAddress, far: NetAddress): readonly [Connection, Connection] {
  const ends = [new InnerConnection(timers, near, far), new InnerConnection(timers, far, near)] as const
  ends[0].join(ends[1])
  return ends
}

interface Written {
  readonly chunks: readonly Uint8Array[]
  readonly bytes: number
  readonly onTaken: (() => void) | undefined
}

class InnerConnection implements Connection {
  readonly local: NetAddress
  readonly remote: NetAddress
  readonly #timers: Timers
  #peer: InnerConnection | undefined
  #handlers: ConnectionHandlers | undefined
  /** Writes that the peer has not read yet. */
  #queue: Written[] = []
  #pendingBytes = 0
  #pumping = false
  #wantsDrain = false
  #paused = false
  /** True once closing has begun: further writes are ignored and incoming data is dropped. */
  #ending = false
  #closed = false
  #closeNotified = false
  #lingerTimer: Timer | undefined

  constructor(timers: Timers, local: NetAddress, remote: NetAddress) {
    this.#timers = timers
    this.local = local
    this.remote = remote
  }

  join(peer: InnerConnection): void {
    this.#peer = peer
    peer.#peer = this
  }

  start(handlers: ConnectionHandlers): void {
    assert(this.#handlers === undefined, 'a connection is started once')
    this.#handlers = handlers
    if (this.#closed) this.#timers.soon(() => this.#notifyClosed())
    else this.#other.#pumpSoon()
  }

  get pendingBytes(): number {
    return this.#pendingBytes
  }

  write(chunks: readonly Uint8Array[], onTaken?: () => void): boolean {
    if (this.#ending || this.#closed) return true
    const bytes = chunks.reduce((sum, chunk) => sum + chunk.byteLength, 0)
    this.#queue.push({ chunks, bytes, onTaken })
    this.#pendingBytes += bytes
    this.#pumpSoon()
    if (this.#pendingBytes <= HIGH_MARK_BYTES) return true
    this.#wantsDrain = true
    return false
  }

  pause(): void {
    this.#paused = true
  }

  resume(): void {
    this.#paused = false
    this.#other.#pumpSoon()
  }

  close(): void {
    if (this.#ending || this.#closed) return
    this.#ending = true
    this.#pumpSoon()
    // Drain and discard whatever the peer still sends.
    this.#other.#pumpSoon()
    this.#linger(-1)
  }

  destroy(): void {
    this.#ending = true
    this.#drop()
    this.#timers.soon(() => this.#end())
  }

  #linger(left: number): void {
    this.#lingerTimer = this.#timers.after(LINGER_MS, () => {
      if (this.#pendingBytes === left) this.#end()
      else this.#linger(this.#pendingBytes)
    })
  }

  #pumpSoon(): void {
    if (this.#pumping || this.#closed) return
    this.#pumping = true
    this.#timers.soon(() => {
      this.#pumping = false
      this.#pump()
    })
  }

  #pump(): void {
    const peer = this.#other
    while (peer.#takes) {
      const next = this.#queue.shift()
      if (next === undefined) break
      this.#pendingBytes -= next.bytes
      // Deliver a copy, because the writer may reuse its memory and the reader may keep the chunk.
      if (!peer.#ending && next.bytes > 0) peer.#handlers?.onData(Buffer.concat(next.chunks))
      next.onTaken?.()
    }
    if (this.#ending) {
      if (this.#queue.length === 0) this.#end()
    } else if (this.#wantsDrain && this.#pendingBytes <= LOW_MARK_BYTES) {
      this.#wantsDrain = false
      this.#handlers?.onDrain?.()
    }
  }

  get #other(): InnerConnection {
    assert(this.#peer !== undefined, 'a connection has two ends')
    return this.#peer
  }

  get #takes(): boolean {
    return this.#ending || (this.#handlers !== undefined && !this.#paused)
  }

  #drop(): void {
    this.#queue = []
    this.#pendingBytes = 0
  }

  #end(): void {
    for (const side of [this.#other, this]) {
      if (side.#closed) continue
      side.#closed = true
      side.#ending = true
      side.#lingerTimer?.cancel()
      side.#drop()
      side.#notifyClosed()
    }
  }

  #notifyClosed(): void {
    if (this.#closeNotified || this.#handlers === undefined) return
    this.#closeNotified = true
    this.#handlers.onClose()
  }
}
