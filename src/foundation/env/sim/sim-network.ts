// The simulated network: named hosts, listeners, connection setup and link faults. The byte streams are in
// `sim-connection.ts`.
// A link's shape is an injected constant delay and bandwidth limit. `chance` is the seeded random source.

import { assert } from '#foundation/base/assert.ts'
import { isIpAddress } from '#foundation/base/hosts.ts'
import {
  NetError,
  type Connection,
  type ConnectOptions,
  type ListenOptions,
  type NetAddress,
  type NetListener,
  type Network,
} from '../network.ts'
import type { LinkShape } from '../sickness.ts'
import type { Prng } from './prng.ts'
import { EVENT, type Scheduler } from './scheduler.ts'
import { SimConnection } from './sim-connection.ts'
import type { AnswerOutgoing } from './sim-outgoing-http.ts'
import type { SimProcess } from './sim-process.ts'
import { handshake, identityProblem } from './sim-tls.ts'

const CONNECT_TIMEOUT_MS = 30_000
const SYN_RETRY_MS = 250
const SLAB_BYTES = 64 << 10
const FIRST_FREE_PORT = 32_768
const LOCAL_NAMES: ReadonlySet<string> = new Set(['127.0.0.1', 'localhost', '0.0.0.0', '::', '::1'])

export interface LinkQuality {
  /** The typical one-way delay. Occasional delays are many times as long. */
  readonly latencyMs: number
  /** The rate of each connection. A backlog moves up to four times as fast, unless `isRateStrict` is set. */
  readonly bytesPerMs: number
  /** Off by default, because recorded seeds depend on the timing without it. */
  readonly isRateStrict?: boolean
}

const LINK: LinkQuality = { latencyMs: 0.2, bytesPerMs: 1_000_000 }

export interface NetHost {
  readonly name: string
  /** The host's current IP address. DNS may still return an older one. */
  address: string
  /** False while the power is off. The host then does not respond, not even with a reset. */
  powered: boolean
  readonly listeners: Map<number, Listening>
  /** The host's HTTP handlers, by port. */
  readonly http: Map<number, AnswerOutgoing>
  nextPort: number
}

interface Listening {
  readonly process: SimProcess
  readonly port: SimNetworkPort
  readonly onConnection: (connection: Connection) => void
  options: ListenOptions
}

export class SimNetwork {
  /** One callback per outgoing HTTP request that will never get a response. Calling it resets the connection. */
  readonly unanswered = new Set<() => void>()
  readonly scheduler: Scheduler
  readonly chance: Prng
  readonly #hosts = new Map<string, NetHost>()
  /** The DNS records, from name to address. An address may be stale. */
  readonly #dnsRecords = new Map<string, string>()
  /** Addresses that hosts have given up and that others may get. */
  readonly #freeAddresses: string[] = []
  #addresses = 0
  readonly #blocked = new Set<string>()
  readonly #qualities = new Map<string, LinkQuality>()
  readonly #shapes = new Map<string, LinkShape>()
  readonly #connections = new Set<SimConnection>()
  #slab = new ArrayBuffer(SLAB_BYTES)
  #slabUsed = 0

  constructor(scheduler: Scheduler, chance: Prng) {
    this.scheduler = scheduler
    this.chance = chance
  }

  addHost(name: string): NetHost {
    const host = {
      name,
      address: this.#newAddress(),
      powered: true,
      listeners: new Map(),
      http: new Map(),
      nextPort: FIRST_FREE_PORT,
    }
    this.#hosts.set(name, host)
    this.#dnsRecords.set(name, host.address)
    return host
  }

  #newAddress(): string {
    this.#addresses += 1
    return `10.0.${this.#addresses >> 8}.${this.#addresses & 255}`
  }

  /**
   * Gives the host a new IP address, possibly one that another host used before, and updates DNS after `lagMs`. Traffic
   * to the old address is dropped until another host takes that address.
   */
  renumber(name: string, lagMs: number): void {
    const host = this.#hosts.get(name)
    assert(host !== undefined, () => `no host ${name}`)
    const isUsed = this.#freeAddresses.length > 0 && this.chance.chance(0.7)
    const address = isUsed ? this.chance.pick(this.#freeAddresses) : this.#newAddress()
    if (isUsed) this.#freeAddresses.splice(this.#freeAddresses.indexOf(address), 1)
    this.#freeAddresses.push(host.address)
    host.address = address
    for (const connection of this.#connections) {
      if (connection.hostName === name) connection.vanish()
    }
    this.scheduler.after(lagMs, EVENT.network, () => {
      if (host.address === address) this.#dnsRecords.set(name, address)
    })
  }

  /** Sets the DNS record for `name`, or removes it if `address` is undefined. */
  tell(name: string, address: string | undefined): void {
    if (address === undefined) this.#dnsRecords.delete(name)
    else this.#dnsRecords.set(name, address)
  }

  addressOf(host: string): string | undefined {
    return this.#dnsRecords.get(host) ?? (isIpAddress(host) ? host : undefined)
  }

  hostAt(address: string): NetHost | undefined {
    for (const host of this.#hosts.values()) if (host.address === address) return host
    return undefined
  }

  host(name: string): NetHost | undefined {
    return this.#hosts.get(name)
  }

  /** Blocks traffic from one host to the other, but not the reverse. Segments in flight wait. */
  block(from: string, to: string): void {
    this.#blocked.add(`${from}>${to}`)
  }

  unblock(from: string, to: string): void {
    this.#blocked.delete(`${from}>${to}`)
    this.#resumeAll()
  }

  /** Blocks all traffic between different groups. Hosts in no group can still reach everyone. */
  partition(groups: readonly (readonly string[])[]): void {
    for (const group of groups) {
      for (const other of groups) {
        if (group === other) continue
        for (const from of group) for (const to of other) this.block(from, to)
      }
    }
  }

  /** Removes all blocks and slow links, and resets HTTP requests that would never get a response. */
  heal(): void {
    for (const reset of this.unanswered) reset()
    this.unanswered.clear()
    this.#blocked.clear()
    this.#qualities.clear()
    this.#shapes.clear()
    this.#resumeAll()
  }

  setLink(from: string, to: string, quality: Partial<LinkQuality>): void {
    this.#qualities.set(`${from}>${to}`, { ...LINK, ...quality })
  }

  /**
   * Shapes both directions of the links between `name` and each of `peers`, until the returned function is called.
   * Unlike the latency of `setLink`, the delay is constant, and the delays of consecutive segments overlap.
   */
  shapeLinks(name: string, peers: readonly string[], shape: LinkShape): () => void {
    const links = peers.flatMap((peer) => [`${name}>${peer}`, `${peer}>${name}`])
    for (const link of links) this.#shapes.set(link, shape)
    return () => {
      for (const link of links) this.#shapes.delete(link)
    }
  }

  shapeOf(from: string, to: string): LinkShape | undefined {
    return this.#shapes.size > 0 ? this.#shapes.get(`${from}>${to}`) : undefined
  }

  isBlocked(from: string, to: string): boolean {
    return this.#blocked.size > 0 && this.#blocked.has(`${from}>${to}`)
  }

  /** Resets each connection between two hosts with the given probability, even in the middle of a frame. */
  reset(a: string, b: string, probability = 1): void {
    for (const connection of this.#connections) {
      const [near, far] = [connection.hostName, connection.peerHostName]
      if ((near === a && far === b) || (near === b && far === a)) {
        if (this.chance.chance(probability)) connection.fail('ECONNRESET', 'connection reset')
      }
    }
  }

  delayMs(from: string, to: string, bytes: number): number {
    const special = this.#qualities.size > 0 ? this.#qualities.get(`${from}>${to}`) : undefined
    const quality = special ?? LINK
    const typical = from === to ? quality.latencyMs / 4 : quality.latencyMs
    return this.chance.latencyMs(typical) + bytes / quality.bytesPerMs
  }

  /** The delay of a segment that directly follows another, so that most of its latency has already passed. */
  backlogDelayMs(from: string, to: string, bytes: number): number {
    const delayMs = this.delayMs(from, to, bytes) / 4
    const quality = this.#qualities.size > 0 ? this.#qualities.get(`${from}>${to}`) : undefined
    return quality?.isRateStrict === true ? Math.max(delayMs, bytes / quality.bytesPerMs) : delayMs
  }

  /**
   * Allocates a zeroed buffer for a segment. Small buffers are cut from a shared slab, because allocating each one is
   * slow.
   */
  room(bytes: number): Uint8Array {
    if (bytes > SLAB_BYTES / 8) return new Uint8Array(bytes)
    if (this.#slabUsed + bytes > SLAB_BYTES) {
      this.#slab = new ArrayBuffer(SLAB_BYTES)
      this.#slabUsed = 0
    }
    const room = new Uint8Array(this.#slab, this.#slabUsed, bytes)
    this.#slabUsed += bytes
    return room
  }

  add(connection: SimConnection): void {
    this.#connections.add(connection)
  }

  remove(connection: SimConnection): void {
    this.#connections.delete(connection)
  }

  /** Closes the connections and frees the ports of a process that has died, as its kernel would. */
  killProcess(host: NetHost, process: SimProcess): void {
    for (const [port, listening] of host.listeners) {
      if (listening.process === process) host.listeners.delete(port)
    }
    for (const connection of this.#connections) {
      if (connection.process === process) connection.killOwner()
    }
  }

  /** Delivers the bytes that arrived for a process while it was paused. Called when the process resumes. */
  processReleased(process: SimProcess): void {
    for (const connection of this.#connections) {
      if (connection.process === process) connection.ownerReleased()
    }
  }

  /** Powers the host off. Its peers get no response until the host is back, and then their connections are reset. */
  cutPower(host: NetHost): void {
    host.powered = false
    host.listeners.clear()
    for (const connection of this.#connections) {
      if (connection.hostName === host.name) connection.vanish()
    }
  }

  restorePower(host: NetHost): void {
    if (host.powered) return
    host.powered = true
    this.#resumeAll()
  }

  #resumeAll(): void {
    for (const connection of this.#connections) connection.linkChanged()
  }
}

export class SimNetworkPort implements Network {
  readonly #network: SimNetwork
  readonly #host: NetHost
  readonly #process: SimProcess

  constructor(network: SimNetwork, host: NetHost, process: SimProcess) {
    this.#network = network
    this.#host = host
    this.#process = process
  }

  listen(
    address: NetAddress,
    onConnection: (connection: Connection) => void,
    options: ListenOptions = {},
  ): Promise<NetListener> {
    const { tls } = options
    return this.#later((resolve, reject) => {
      const problem = tls && identityProblem(tls.identity)
      if (problem !== undefined) return reject(problem)
      if (!LOCAL_NAMES.has(address.host) && !this.#isOwn(address.host)) {
        reject(new NetError('EADDRNOTAVAIL', `listen on ${address.host}: not an address of this host`))
        return
      }
      const port = address.port === 0 ? this.#freePort() : address.port
      const { listeners } = this.#host
      if (listeners.has(port)) {
        reject(new NetError('EADDRINUSE', `listen on ${address.host}:${port}: already in use`))
        return
      }
      const listening: Listening = { process: this.#process, port: this, onConnection, options }
      listeners.set(port, listening)
      const close = (): Promise<void> =>
        this.#later((done) => {
          if (listeners.get(port) === listening) listeners.delete(port)
          done()
        })
      const listener = { address: { host: address.host, port }, close }
      if (tls === undefined) return resolve(listener)
      const renew: NetListener['renew'] = (trust) => {
        const unfit = identityProblem(trust.identity)
        if (unfit !== undefined) throw unfit
        listening.options = { tls: { ...tls, ...trust } }
      }
      resolve({ ...listener, renew })
    })
  }

  connect(address: NetAddress, options: ConnectOptions = {}): Promise<Connection> {
    const where = `connect to ${address.host}:${address.port}`
    const deadlineMs = this.#network.scheduler.nowMs + (options.timeoutMs ?? CONNECT_TIMEOUT_MS)
    return this.#later((resolve, reject) => {
      const to = LOCAL_NAMES.has(address.host) ? this.#host.address : this.#network.addressOf(address.host)
      if (to === undefined) {
        reject(new NetError('ENOTFOUND', `${where}: no such host`))
        return
      }
      // An encrypted connection needs one more round trip before its handshake.
      let isTaken = options.tls === undefined && options.sharedKey === undefined
      const attempt = (): void => {
        const target = this.#network.hostAt(to)
        if (target !== undefined && this.#reaches(target)) {
          if (!isTaken) {
            isTaken = true
            this.#after(2 * this.#network.delayMs(this.#host.name, target.name, 0), attempt)
            return
          }
          this.#handshake(target, address, { options, resolve, reject })
        } else if (this.#network.scheduler.nowMs + SYN_RETRY_MS >= deadlineMs) {
          const leftMs = Math.max(0, deadlineMs - this.#network.scheduler.nowMs)
          const giveUp = (): void => reject(new NetError('ETIMEDOUT', `${where}: no response`))
          this.#after(leftMs, giveUp)
        } else {
          this.#after(SYN_RETRY_MS, attempt)
        }
      }
      attempt()
    })
  }

  #reaches({ name, powered }: NetHost): boolean {
    const there = !this.#network.isBlocked(this.#host.name, name)
    const back = !this.#network.isBlocked(name, this.#host.name)
    return powered && there && back
  }

  #handshake(
    target: NetHost,
    address: NetAddress,
    caller: {
      readonly options: ConnectOptions
      readonly resolve: (connection: Connection) => void
      readonly reject: (error: NetError) => void
    },
  ): void {
    const { options, resolve, reject } = caller
    const network = this.#network
    const listening = target.listeners.get(address.port)
    if (listening === undefined || !listening.process.alive) {
      const refused = `connect to ${address.host}:${address.port}: connection refused`
      this.#after(network.delayMs(target.name, this.#host.name, 0), () => reject(new NetError('ECONNREFUSED', refused)))
      return
    }
    const near = { host: this.#host.name, port: this.#freePort() }
    const far = { host: target.name, port: address.port }
    const client = new SimConnection(network, this.#process, near, far)
    const server = new SimConnection(network, listening.process, far, near)
    client.join(server)
    const outcome = handshake(options, listening.options)
    if (outcome.kind !== 'through') {
      const { reason } = outcome
      server.start({ onData: () => {}, onClose: () => {} })
      server.destroy()
      if (outcome.kind !== 'refused-by-client') {
        const { tls, sharedKey } = listening.options
        const error = new NetError(outcome.code ?? 'EPROTO', reason)
        listening.process.enter(() => {
          tls?.onRefused?.(near.host, reason)
          sharedKey?.onRefused?.(near.host, error)
        })
      }
      if (outcome.kind === 'refused-by-server') {
        this.#after(network.delayMs(target.name, this.#host.name, 0), () => resolve(client))
      } else {
        client.destroy()
        const where = `connect to ${address.host}:${address.port}`
        reject(new NetError(outcome.code ?? 'EPROTO', `${where}: ${reason}`))
      }
      return
    }
    server.peerCertificate = outcome.client
    client.peerCertificate = outcome.server
    server.hasSharedKey = client.hasSharedKey = outcome.hasSharedKey
    // The kernel accepts the connection. A paused process sees it when it resumes.
    listening.process.enter(() => listening.onConnection(server))
    this.#after(network.delayMs(target.name, this.#host.name, 0), () => resolve(client))
  }

  #isOwn(host: string): boolean {
    return this.#network.addressOf(host) === this.#host.address
  }

  #freePort(): number {
    const { listeners } = this.#host
    do {
      this.#host.nextPort = this.#host.nextPort >= 60_999 ? FIRST_FREE_PORT : this.#host.nextPort + 1
    } while (listeners.has(this.#host.nextPort))
    return this.#host.nextPort
  }

  #later<T>(body: (resolve: (value: T) => void, reject: (error: NetError) => void) => void): Promise<T> {
    return new Promise((resolve, reject) => {
      if (!this.#process.alive) return
      const delayMs = this.#network.delayMs(this.#host.name, this.#host.name, 0)
      this.#after(delayMs, () => body(resolve, reject))
    })
  }

  #after(delayMs: number, run: () => void): void {
    this.#network.scheduler.after(delayMs, EVENT.network, () => this.#process.enter(run))
  }
}
