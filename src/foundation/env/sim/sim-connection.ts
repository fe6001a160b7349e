// One end of a simulated TCP connection. Bytes are delivered in order, in segments of random size. If the receiver
// stops reading, its TCP window fills and the sender stalls. Segments are held back while the link is blocked.
//
// A link's shape is an injected delay and bandwidth limit. A `held` process is paused, as by SIGSTOP. A process has a
// `cpu` only if the test models CPU time. `chance` is the seeded random source.

import { copyOf } from '#foundation/base/copy-bytes.ts'
import { assert } from '#foundation/base/assert.ts'
import { NetError, type Connection, type ConnectionHandlers, type NetAddress } from '../network.ts'
import { EVENT } from './scheduler.ts'
import type { SimNetwork } from './sim-network.ts'
import type { SimProcess } from './sim-process.ts'

const HIGH_MARK_BYTES = 1 << 20
const LOW_MARK_BYTES = 256 << 10
const WINDOW_BYTES = 256 << 10
const SEGMENT_BYTES_MAX = 64 << 10
/** A segment occupies a narrow link for at most this long, so that the receiver sees bytes trickle in. */
const SHAPED_SEGMENT_MS_MAX = 50
/** How long a closed connection waits for the peer to close its side. */
const LINGER_MS = 1_000
/** The maximum delay before delivery resumes on an unblocked link, which models TCP's retransmission timer. */
const RETRANSMISSION_MS_MAX = 200

type Segment =
  | { readonly kind: 'data'; readonly bytes: Uint8Array }
  | { readonly kind: 'end' }
  | { readonly kind: 'reset' }

const bytesOf = (segment: Segment): number => (segment.kind === 'data' ? segment.bytes.byteLength : 0)

export class SimConnection implements Connection {
  readonly local: NetAddress
  readonly remote: NetAddress
  readonly process: SimProcess
  peerCertificate: Uint8Array | undefined
  hasSharedKey = false
  readonly #network: SimNetwork
  #peer: SimConnection | undefined
  /** The peer's IP address at connect time. Segments are delivered only while the peer still has it. */
  #peerAddress: string | undefined
  #handlers: ConnectionHandlers | undefined

  // Send side: bytes move from the queue over the link into the peer's `#arrived`.
  #queue: Uint8Array[] = []
  #queuedBytes = 0
  /** The total bytes ever written, including those still queued. */
  #writtenBytes = 0
  /** The pending `onTaken` callbacks in order, each with the byte total at which it is due. */
  #awaiting: { readonly bytes: number; readonly onTaken: () => void }[] = []
  #windowUsed = 0
  #link: { readonly segment: Segment; readonly sentMs: number }[] = []
  #deliveredMs = 0
  #linkBusy = false
  #pumping = false
  #wantsDrain = false
  /** True if a FIN is to be sent once the queue is empty. */
  #ending = false
  #endSent = false

  // Receive side.
  #arrived: Segment[] = []
  #delivering = false
  #paused = false
  /** If true, incoming bytes are acknowledged but dropped. */
  #discardsInput = false
  #closed = false
  #error: NetError | undefined

  constructor(network: SimNetwork, process: SimProcess, local: NetAddress, remote: NetAddress) {
    this.#network = network
    this.process = process
    this.local = local
    this.remote = remote
    network.add(this)
  }

  join(peer: SimConnection): void {
    this.#peer = peer
    peer.#peer = this
    this.#peerAddress = this.#network.host(this.peerHostName)?.address
    peer.#peerAddress = this.#network.host(this.hostName)?.address
  }

  get hostName(): string {
    return this.local.host
  }

  get peerHostName(): string {
    return this.remote.host
  }

  start(handlers: ConnectionHandlers): void {
    if (!this.process.alive) return
    assert(this.#handlers === undefined, 'a connection is started once')
    if (this.#closed) return this.#later(() => handlers.onClose(this.#error))
    this.#handlers = handlers
    this.#deliverSoon()
  }

  get pendingBytes(): number {
    return this.#queuedBytes
  }

  write(chunks: readonly Uint8Array[], onTaken?: () => void): boolean {
    if (!this.process.alive || this.#ending || this.#closed) return true
    for (const chunk of chunks) {
      if (chunk.byteLength === 0) continue
      this.#queue.push(chunk)
      this.#queuedBytes += chunk.byteLength
      this.#writtenBytes += chunk.byteLength
      this.#network.scheduler.runningCpu?.chargeSocket(chunk.byteLength)
    }
    if (onTaken !== undefined) this.#awaiting.push({ bytes: this.#writtenBytes, onTaken })
    // Usually send immediately, as write(2) does. The occasional delay exposes callers that reuse their buffers too
    // early. With a finite CPU, a delayed write would wait for the next turn.
    const isPrompt = (): boolean => this.process.cpu !== undefined || this.#network.chance.chance(0.75)
    const atOnce = !this.#pumping && !this.#wantsDrain && isPrompt()
    if (atOnce) this.#pump()
    else this.#pumpSoon()
    if (this.#queuedBytes <= HIGH_MARK_BYTES) return true
    this.#wantsDrain = true
    return false
  }

  pause(): void {
    this.#paused = true
  }

  resume(): void {
    this.#paused = false
    this.#deliverSoon()
  }

  close(): void {
    if (!this.process.alive || this.#ending || this.#closed) return
    this.#ending = true
    this.#discardsInput = true
    this.#pumpSoon()
    this.#deliverSoon()
  }

  destroy(): void {
    if (!this.process.alive || this.#closed) return
    this.#discardsInput = true
    this.#dropQueue()
    // A real kernel sends a FIN, or a reset if there is unread data. Peers must handle both, so choose at random.
    this.#send(this.#network.chance.chance(0.5) ? { kind: 'end' } : { kind: 'reset' })
    this.#later(() => this.#finish())
  }

  /** Breaks the connection at both ends. */
  fail(code: string, message: string): void {
    for (const end of [this, this.#peer]) {
      if (end === undefined) continue
      end.#dropQueue()
      end.#link = []
      // Discard further writes, which would otherwise be delivered after the bytes that were just dropped.
      end.#endSent = true
      end.#later(() => end.#finish(new NetError(code, message)))
    }
  }

  /** Called when the owning process dies. Bytes already in the kernel are still sent, followed by a FIN or a reset. */
  killOwner(): void {
    this.#dropQueue()
    if (!this.#endSent) {
      this.#send(this.#network.chance.chance(0.5) ? { kind: 'end' } : { kind: 'reset' })
    }
    this.#handlers = undefined
    this.#closed = true
    if (this.#link.length === 0) this.#network.remove(this)
  }

  /** Called when the owning process resumes after a pause. */
  ownerReleased(): void {
    this.#deliverSoon()
  }

  /** Called when the host loses power. Nothing more is sent, not even a reset. */
  vanish(): void {
    this.#dropQueue()
    this.#link = []
    this.#handlers = undefined
    this.#closed = true
    this.#network.remove(this)
  }

  linkChanged(): void {
    if (this.#link.length > 0 && !this.#linkBusy) {
      this.#linkBusy = true
      this.#carry(this.#network.chance.float() * RETRANSMISSION_MS_MAX)
    }
  }

  #pumpSoon(): void {
    if (this.#pumping) return
    this.#pumping = true
    this.#after(this.#network.chance.float() * 0.02, () => {
      this.#pumping = false
      this.#pump()
    })
  }

  get #windowBytes(): number {
    return this.#network.shapeOf(this.hostName, this.peerHostName)?.windowBytes ?? WINDOW_BYTES
  }

  #pump(): void {
    while (this.#queuedBytes > 0 && this.#windowUsed < this.#windowBytes) {
      const bytes = this.#cutSegment()
      this.#windowUsed += bytes.byteLength
      this.#send({ kind: 'data', bytes })
    }
    while ((this.#awaiting[0]?.bytes ?? Infinity) <= this.#writtenBytes - this.#queuedBytes) {
      this.#later(this.#awaiting.shift()!.onTaken)
    }
    if (this.#wantsDrain && this.#queuedBytes <= LOW_MARK_BYTES && !this.#ending) {
      this.#wantsDrain = false
      this.#handlers?.onDrain?.()
    }
    if (this.#ending && !this.#endSent && this.#queuedBytes === 0 && !this.#closed) {
      this.#send({ kind: 'end' })
      this.#after(LINGER_MS, () => this.#finish())
    }
  }

  /**
   * Copies the next segment out of the queue, across write boundaries. It is usually as large as possible and sometimes
   * tiny.
   */
  #cutSegment(): Uint8Array {
    const { chance } = this.#network
    const bytesPerMs = this.#network.shapeOf(this.hostName, this.peerHostName)?.bytesPerMs ?? Infinity
    const bytesMax = Math.min(SEGMENT_BYTES_MAX, Math.ceil(bytesPerMs * SHAPED_SEGMENT_MS_MAX))
    const most = Math.min(this.#queuedBytes, bytesMax, this.#windowBytes - this.#windowUsed)
    const size = chance.chance(0.85) ? most : chance.between(1, chance.pick([16, 512, most]))
    const segment = this.#network.room(Math.min(size, most))
    let filled = 0
    let taken = 0
    while (filled < segment.byteLength) {
      const chunk = this.#queue[taken]
      assert(chunk !== undefined, 'the queue holds fewer bytes than counted')
      const left = segment.byteLength - filled
      // Copy the chunk directly if it fits, because creating a subarray costs more than the copy itself.
      if (chunk.byteLength <= left) {
        segment.set(chunk, filled)
        filled += chunk.byteLength
        taken += 1
      } else {
        segment.set(chunk.subarray(0, left), filled)
        filled += left
        this.#queue[taken] = chunk.subarray(left)
      }
    }
    if (taken === this.#queue.length) this.#queue = []
    else if (taken > 0) this.#queue = this.#queue.slice(taken)
    this.#queuedBytes -= segment.byteLength
    return segment
  }

  #send(segment: Segment): void {
    if (this.#endSent) return
    if (segment.kind !== 'data') this.#endSent = true
    // A reset discards the segments that have not been delivered yet.
    if (segment.kind === 'reset') this.#link = []
    this.#link.push({ segment, sentMs: this.#network.scheduler.nowMs })
    if (this.#linkBusy) return
    this.#linkBusy = true
    this.#carry(this.#network.delayMs(this.hostName, this.peerHostName, bytesOf(segment)))
  }

  /**
   * Delivers in-flight segments to the peer one by one. This models the kernel, so it continues after the process dies.
   */
  #carry(delayMs: number): void {
    this.#network.scheduler.after(delayMs, EVENT.network, () => {
      this.#linkBusy = false
      const [first] = this.#link
      if (first === undefined || this.#peer === undefined) return
      if (this.#network.isBlocked(this.hostName, this.peerHostName)) return
      const host = this.#network.host(this.peerHostName)
      if (host?.powered !== true || host.address !== this.#peerAddress) return
      const { nowMs } = this.#network.scheduler
      const dueMs = this.#shapedArrivalMs(first.segment, first.sentMs)
      if (dueMs > nowMs) {
        this.#linkBusy = true
        // The extra microsecond keeps rounding from ending the wait early.
        return this.#carry(dueMs - nowMs + 0.001)
      }
      this.#link.shift()
      this.#deliveredMs = nowMs
      this.#peer.#arrive(first.segment)
      const [next] = this.#link
      if (next !== undefined) {
        this.#linkBusy = true
        this.#carry(this.#network.backlogDelayMs(this.hostName, this.peerHostName, bytesOf(next.segment)))
      } else if (this.#closed) {
        this.#network.remove(this)
      }
    })
  }

  /** The earliest time at which the next segment may arrive. `sentMs` lies ahead if a long task wrote the segment. */
  #shapedArrivalMs(segment: Segment, sentMs: number): number {
    const shape = this.#network.shapeOf(this.hostName, this.peerHostName)
    if (shape === undefined) return sentMs
    return Math.max(sentMs + shape.delayMs, this.#deliveredMs) + bytesOf(segment) / shape.bytesPerMs
  }

  #arrive(segment: Segment): void {
    this.#network.scheduler.trace(segment.kind === 'data' ? segment.bytes.byteLength : 0)
    if (this.#closed) {
      // The socket is closed, so the kernel responds to data with a reset.
      if (segment.kind === 'data') this.#answerWithReset()
      return
    }
    if (segment.kind === 'reset') {
      this.#arrived = []
      this.#dropQueue()
      this.#finish(new NetError('ECONNRESET', 'connection reset by peer'))
      return
    }
    this.#arrived.push(segment)
    if (this.process.cpu === undefined) this.#deliver()
    else this.#deliverSoon()
  }

  #answerWithReset(): void {
    const delayMs = this.#network.delayMs(this.hostName, this.peerHostName, 0)
    this.#network.scheduler.after(delayMs, EVENT.network, () => {
      if (this.#network.isBlocked(this.hostName, this.peerHostName)) return
      this.#toPeer((peer) => peer.#arrive({ kind: 'reset' }))
    })
  }

  #deliverSoon(): void {
    if (this.#delivering || this.#arrived.length === 0) return
    this.#delivering = true
    this.#after(0, () => {
      this.#delivering = false
      this.#deliver()
    })
  }

  #deliver(): void {
    if (this.process.held || (this.#handlers === undefined && !this.#discardsInput)) return
    while (this.#arrived.length > 0 && !this.#closed && (this.#discardsInput || !this.#paused)) {
      const segment = this.#arrived.shift()
      if (segment?.kind === 'data') {
        const { byteLength } = segment.bytes
        this.#toPeer((peer) => peer.#acknowledge(byteLength))
        if (!this.#discardsInput) this.#deliverData(segment.bytes)
      } else if (this.#endSent) {
        this.#finish()
      } else {
        this.#peerEnded()
      }
    }
  }

  /**
   * Lends the bytes if the receiver allows that, and overwrites them afterwards, so that any later use of them fails.
   */
  #deliverData(bytes: Uint8Array): void {
    this.process.cpu?.chargeSocket(bytes.length)
    const chunk = this.#placed(bytes)
    if (chunk !== bytes || this.#handlers?.takesBorrowedChunks !== true) return this.#handlers?.onData(chunk)
    const borrowed = copyOf(bytes)
    this.#handlers.onData(borrowed, true)
    borrowed.fill(0xdb)
  }

  /** Copies the bytes into the receiver's own buffer, if it supplies one. */
  #placed(bytes: Uint8Array): Uint8Array {
    const room = this.#handlers?.room?.(bytes.length)
    if (room === undefined) return bytes
    room.set(bytes)
    return room.subarray(0, bytes.length)
  }

  /** Handles the peer's FIN: calls `onClose` immediately, sends any queued bytes, and then closes this side. */
  #peerEnded(): void {
    this.#discardsInput = true
    this.#ending = true
    this.#pumpSoon()
    const handlers = this.#handlers
    this.#handlers = undefined
    handlers?.onClose()
  }

  #acknowledge(bytes: number): void {
    this.#windowUsed -= bytes
    if (this.#queuedBytes > 0) this.#pumpSoon()
  }

  #dropQueue(): void {
    this.#queue = []
    this.#queuedBytes = 0
    this.#awaiting = []
  }

  #finish(error?: NetError): void {
    if (this.#closed) return
    this.#closed = true
    this.#error = error
    this.#arrived = []
    this.#dropQueue()
    if (this.#link.length === 0) this.#network.remove(this)
    // The peer may keep this end for long, which must not keep the owning process alive.
    const handlers = this.#handlers
    this.#handlers = undefined
    this.process.enter(() => handlers?.onClose(error))
  }

  #toPeer(run: (peer: SimConnection) => void): void {
    if (this.#peer !== undefined) run(this.#peer)
  }

  #later(run: () => void): void {
    this.#after(this.#network.chance.float() * 0.05, run)
  }

  #after(delayMs: number, run: () => void): void {
    this.#network.scheduler.after(delayMs, EVENT.network, () => this.process.enter(run))
  }
}
