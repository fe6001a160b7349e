// TCP proxies between the nodes' Raft ports, for simulating network partitions and slow links. Each ordered pair of
// nodes has its own proxy port, which identifies both ends of a connection. A cut direction buffers bytes until it is
// restored, as packet loss appears to TCP. New connections stall while either direction is cut.

import { connect, createServer } from 'node:net'
import type { Server, Socket } from 'node:net'
import { Writable } from 'node:stream'
import type { LinkShape } from '#foundation/env/sickness.ts'
import { type Receiver, SlowNetworkLink } from './slow-line.ts'

export interface RaftLinkProxyPorts {
  raftPort(id: number): number
  linkPort(from: number, to: number): number
}

/** One proxied connection: `accepted` is the socket from the dialling node, and `forwarded` goes to the target. */
interface Pair {
  readonly dialler: number
  readonly target: number
  readonly accepted: Socket
  forwarded: Socket | undefined
}

export class RaftLinkProxies {
  readonly #ids: readonly number[]
  readonly #ports: RaftLinkProxyPorts
  /** The listeners, keyed like `#cut`. */
  readonly #servers = new Map<string, Server>()
  readonly #pairs = new Set<Pair>()
  /** The blocked directions, as `<from> <to>`. */
  readonly #cut = new Set<string>()
  /** The slow directions, keyed like `#cut`. */
  readonly #slow = new Map<string, SlowNetworkLink>()
  /** A slow link keeps the order of bytes for each receiver, so a socket must always have the same one. */
  readonly #receivers = new WeakMap<Socket, Receiver>()

  constructor(ids: readonly number[], ports: RaftLinkProxyPorts) {
    this.#ids = ids
    this.#ports = ports
  }

  /** The port at which `from` reaches `to`. A node reaches itself at its own Raft port. */
  portOf(from: number, to: number): number {
    return from === to ? this.#ports.raftPort(to) : this.#ports.linkPort(from, to)
  }

  async open(): Promise<void> {
    for (const from of this.#ids) {
      for (const to of this.#ids) if (from !== to) await this.listen(from, to)
    }
  }

  cut(from: number, to: number): void {
    this.#cut.add(`${from} ${to}`)
    this.#apply()
  }

  /** Cuts both directions between the node and all others. */
  isolate(id: number): void {
    for (const other of this.#ids) {
      if (other === id) continue
      this.#cut.add(`${id} ${other}`)
      this.#cut.add(`${other} ${id}`)
    }
    this.#apply()
  }

  /** Restores the links to and from the node, except those with the nodes in `except`. */
  rejoin(id: number, except: readonly number[] = []): void {
    for (const cut of this.#cut) {
      const ends = cut.split(' ').map(Number)
      if (ends.includes(id) && !ends.some((end) => except.includes(end))) this.#cut.delete(cut)
    }
    this.#apply()
  }

  /** Shapes both directions between the node and all others, until the returned function is called. */
  shape(id: number, { delayMs, bytesPerMs }: LinkShape): () => void {
    const directions = this.#ids.flatMap((other) => (other === id ? [] : [`${id} ${other}`, `${other} ${id}`]))
    const quality = { latencyMs: delayMs, bitsPerSecond: bytesPerMs * 8_000 }
    for (const direction of directions) this.#slow.set(direction, new SlowNetworkLink(quality))
    this.#apply()
    return () => {
      for (const direction of directions) {
        this.#slow.get(direction)?.flush()
        this.#slow.delete(direction)
      }
      this.#apply()
    }
  }

  async close(): Promise<void> {
    for (const { accepted, forwarded } of this.#pairs) {
      accepted.destroy()
      forwarded?.destroy()
    }
    await Promise.all([...this.#servers.values()].map((server) => new Promise((resolve) => server.close(resolve))))
  }

  /** Closes the connections that `from` has opened to `to`. */
  disconnect(from: number, to: number): void {
    for (const { dialler, target, accepted, forwarded } of this.#pairs) {
      if (dialler !== from || target !== to) continue
      accepted.destroy()
      forwarded?.destroy()
    }
  }

  /** Refuses new connections from `from` to `to`, until the next `listen`. */
  refuse(from: number, to: number): void {
    this.#servers.get(`${from} ${to}`)?.close()
    this.#servers.delete(`${from} ${to}`)
  }

  /** Opens the proxy for one ordered pair. */
  listen(dialler: number, target: number): Promise<void> {
    const server = createServer({ noDelay: true, pauseOnConnect: true }, (accepted) => {
      const pair: Pair = { dialler, target, accepted, forwarded: undefined }
      this.#pairs.add(pair)
      accepted.on('error', () => this.#end(pair))
      accepted.on('close', () => this.#end(pair))
      this.#applyTo(pair)
    })
    this.#servers.set(`${dialler} ${target}`, server)
    return new Promise((resolve, reject) => {
      server.once('error', reject)
      server.listen(this.#ports.linkPort(dialler, target), '127.0.0.1', () => {
        server.off('error', reject) // a later error must not vanish in the settled promise
        resolve()
      })
    })
  }

  #isCut(from: number, to: number): boolean {
    return this.#cut.has(`${from} ${to}`)
  }

  #apply(): void {
    for (const pair of this.#pairs) this.#applyTo(pair)
  }

  #applyTo(pair: Pair): void {
    const { dialler, target, accepted } = pair
    const outward = this.#isCut(dialler, target)
    const inward = this.#isCut(target, dialler)
    if (accepted.destroyed || pair.forwarded?.destroyed === true) {
      this.#end(pair)
      return
    }
    if (pair.forwarded === undefined) {
      if (outward || inward) return
      pair.forwarded = this.#dial(pair)
    }
    this.#flow(accepted, pair.forwarded, `${dialler} ${target}`)
    this.#flow(pair.forwarded, accepted, `${target} ${dialler}`)
  }

  #flow(from: Socket, to: Socket, direction: string): void {
    from.unpipe()
    const slow = this.#slow.get(direction)
    if (this.#cut.has(direction)) from.pause()
    else from.pipe(slow === undefined ? to : this.#intakeOf(slow, to))
  }

  /** A stream that sends its bytes over the slow link to the socket. */
  #intakeOf(link: SlowNetworkLink, to: Socket): Writable {
    const receiver = this.#receiverOf(to)
    return new Writable({
      write(bytes: Buffer, _encoding, done) {
        link.send(receiver, bytes)
        done()
      },
    })
  }

  #receiverOf(to: Socket): Receiver {
    const receiver =
      this.#receivers.get(to) ?? ((bytes): void => void (bytes === null ? to.destroySoon() : to.write(bytes)))
    this.#receivers.set(to, receiver)
    return receiver
  }

  #dial(pair: Pair): Socket {
    const forwarded = connect({ port: this.#ports.raftPort(pair.target), host: '127.0.0.1', noDelay: true })
    forwarded.on('error', () => this.#end(pair))
    forwarded.on('close', () => this.#end(pair))
    return forwarded
  }

  /**
   * After one socket has closed, closes the other behind the bytes that are on their way. A cut link defers that until
   * it is restored.
   */
  #end(pair: Pair): void {
    const { dialler, target, accepted, forwarded } = pair
    if (this.#isCut(dialler, target) || this.#isCut(target, dialler)) return
    const open = accepted.destroyed ? forwarded : accepted
    if (open === undefined || open.destroyed) return void this.#pairs.delete(pair)
    // Discard what the open socket still receives. Unread bytes would turn its close into a reset.
    open.unpipe().resume()
    const slow = this.#slow.get(open === accepted ? `${target} ${dialler}` : `${dialler} ${target}`)
    if (slow === undefined) open.destroySoon()
    else slow.send(this.#receiverOf(open), null)
  }
}
