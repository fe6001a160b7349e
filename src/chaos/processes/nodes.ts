// The nodes of one cluster as real processes on this machine: started, killed, paused, each by its id. With `proxied`, every
// node reaches each other node's Raft port through a link of its own, which can be cut in one direction or both.

import { mkdirSync } from 'node:fs'
import path from 'node:path'
import type { NetAddress } from '../../env/network.ts'
import { ChronikServer, type ServerOptions } from './server.ts'
import { over } from './over.ts'
import { Links } from './links.ts'

export interface ProcessesOptions {
  readonly directory: string
  readonly nodes: number
  /** The id of the first node; the others follow. Default: 1. */
  readonly firstId?: number
  /** The cluster uses the 120 ports from here on. */
  readonly portBase: number
  readonly proxied?: boolean
  /** Clients reach the nodes through these. */
  readonly taps?: (cluster: ClusterProcesses) => ClientTaps
  /** Further flags of every node. */
  readonly settings?: readonly string[]
  /** See ServerOptions. */
  readonly program?: readonly [program: string, ...args: string[]]
  readonly checkout?: string
}

/** What stands between clients and nodes, on the `tapPort` of each node. */
export interface ClientTaps {
  open(): Promise<void>
  close(): Promise<void>
}

/** How many ports a cluster uses. */
export const PORTS = 120
const RAFT_AT = 10
const HTTP_AT = 20
const LINKS_AT = 40
const TAPS_AT = 100
export const NODES_MAX = 7

export class ClusterProcesses {
  #ids: readonly number[] = []
  readonly #founders: readonly number[]
  /** Which ports each node has or had, from 1 on. A node that joins takes those of a retired one. */
  readonly #slots = new Map<number, number>()
  readonly #options: ProcessesOptions
  readonly #servers = new Map<number, ChronikServer>()
  readonly #starting = new Map<number, Promise<number>>()
  readonly #paused = new Set<number>()
  readonly #installed = new Map<number, ServerOptions['program']>()
  readonly #configured = new Map<number, readonly string[]>()
  readonly links: Links | undefined
  /** Where each node itself listens to clients, whatever stands before it. */
  readonly kafka = new Map<number, NetAddress>()
  readonly http = new Map<number, NetAddress>()
  readonly #taps: ClientTaps | undefined

  constructor(options: ProcessesOptions) {
    if (options.nodes < 1) throw new Error('a cluster needs a node')
    this.#options = options
    this.#founders = Array.from({ length: options.nodes }, () => this.#add())
    mkdirSync(options.directory, { recursive: true })
    process.once('exit', this.#killAll)
    if (options.proxied === true) {
      this.links = new Links(this.ids, {
        raftPort: (id) => this.raftPort(id),
        linkPort: (from, to) => options.portBase + LINKS_AT + (from - 1) * NODES_MAX + to,
      })
    }
    this.#taps = options.taps?.(this)
  }

  /** Ascending. */
  get ids(): readonly number[] {
    return this.#ids
  }

  /** Gives the next id its ports. */
  #add(): number {
    const { firstId = 1 } = this.#options
    if (this.#ids.length === NODES_MAX) throw new Error(`there are ports for ${NODES_MAX} nodes`)
    const id = firstId + this.#slots.size
    const taken = new Set(this.#ids.map((other) => this.#slots.get(other)))
    let slot = 1
    while (taken.has(slot)) slot++
    this.#slots.set(id, slot)
    this.#ids = [...this.#ids, id]
    this.kafka.set(id, { host: '127.0.0.1', port: this.kafkaPort(id) })
    this.http.set(id, { host: '127.0.0.1', port: this.httpPort(id) })
    return id
  }

  /** Starts one more node with `--join`, and resolves with its id when it responds. It has neither links nor a tap. */
  async join(): Promise<number> {
    const id = this.#add()
    await this.start(id)
    return id
  }

  /** Stops a node that the cluster has removed, and frees its ports. */
  async retire(id: number): Promise<void> {
    await this.stop(id)
    this.#ids = this.#ids.filter((other) => other !== id)
    this.kafka.delete(id)
    this.http.delete(id)
  }

  /** Every Kafka address that is in use while the cluster has at most so many nodes. */
  bootstrapFor(nodes: number): string {
    const { portBase } = this.#options
    return Array.from({ length: nodes }, (_, i) => `127.0.0.1:${portBase + 1 + i}`).join(',')
  }

  #portAt(from: number, id: number): number {
    const { portBase, firstId = 1 } = this.#options
    return portBase + from + (this.#slots.get(id) ?? 1 + id - firstId)
  }

  kafkaPort(id: number): number {
    return this.#portAt(0, id)
  }

  tapPort(id: number): number {
    return this.#portAt(TAPS_AT, id)
  }

  raftPort(id: number): number {
    return this.#portAt(RAFT_AT, id)
  }

  httpPort(id: number): number {
    return this.#portAt(HTTP_AT, id)
  }

  /** Of the process; undefined while it is down. */
  pidOf(id: number): number | undefined {
    return this.#servers.get(id)?.pid
  }

  /** Where the node keeps its data. */
  dataOf(id: number): string {
    return path.join(this.#directoryOf(id), 'data')
  }

  #directoryOf(id: number): string {
    return path.join(this.#options.directory, `node-${id}`)
  }

  /** The Kafka addresses of these nodes, or of all. */
  bootstrap(ids: readonly number[] = this.ids): string {
    const port = (id: number) => (this.#taps === undefined ? this.kafkaPort(id) : this.tapPort(id))
    return ids.map((id) => `127.0.0.1:${port(id)}`).join(',')
  }

  get up(): number[] {
    return this.ids.filter((id) => this.#servers.get(id)?.pid !== undefined)
  }

  /** Of those that are up, the ones that are not paused. */
  get running(): number[] {
    return this.up.filter((id) => !this.#paused.has(id))
  }

  /** All nodes, formed into a cluster; resolves when each of them answers. */
  async open(): Promise<void> {
    await this.#taps?.open()
    if (this.links !== undefined) {
      // All nodes must be started with one list to form a cluster; later the addresses in it may differ.
      await Promise.all(this.ids.map((id) => this.start(id, { direct: true })))
      await Promise.all(this.ids.map((id) => this.stop(id)))
      await this.links.open()
    }
    await Promise.all(this.ids.map((id) => this.start(id)))
  }

  /** From its next start on the node runs this program. */
  install(id: number, program: ServerOptions['program']): void {
    this.#installed.set(id, program)
  }

  /** From its next start on the node has these flags, beside those that all have. */
  configure(id: number, flags: readonly string[]): void {
    this.#configured.set(id, flags)
  }

  /** Resolves with the milliseconds until it answered; fails when it ends before, unless `kill` ended it. */
  start(id: number, options: { readonly direct?: boolean } = {}): Promise<number> {
    const server = this.#makeServer(id, options.direct === true)
    this.#servers.set(id, server)
    const starting = server.start()
    this.#starting.set(id, starting)
    void over(starting) // who kills it while it starts does not wait for its start
    return starting
  }

  #makeServer(id: number, direct: boolean): ChronikServer {
    const { settings = [] } = this.#options
    const program = this.#installed.get(id) ?? this.#options.program
    const seeds = this.ids.filter((to) => to !== id).map((to) => `127.0.0.1:${this.raftPort(to)}`)
    const peers = this.#founders.map((to) => {
      const port = direct ? this.raftPort(to) : (this.links?.portOf(id, to) ?? this.raftPort(to))
      return `${to}@127.0.0.1:${port}`
    })
    return new ChronikServer({
      directory: this.#directoryOf(id),
      port: this.kafkaPort(id),
      nodeId: id,
      checkout: this.#options.checkout,
      httpPort: this.httpPort(id),
      ...(program === undefined ? {} : { program }),
      settings: [
        '--raft',
        `127.0.0.1:${this.raftPort(id)}`,
        ...(this.#founders.includes(id) ? ['--peers', peers.join()] : ['--join', seeds.join()]),
        ...(this.#taps === undefined ? [] : ['--advertised-kafka', `127.0.0.1:${this.tapPort(id)}`]),
        ...settings,
        ...(this.#configured.get(id) ?? []),
      ],
    })
  }

  /** SIGKILL; resolves when the process is gone. */
  async kill(id: number): Promise<void> {
    this.#paused.delete(id)
    await this.#servers.get(id)?.kill()
    await over(this.#starting.get(id))
  }

  async stop(id: number): Promise<void> {
    await this.#servers.get(id)?.stop()
    await over(this.#starting.get(id))
  }

  pause(id: number): void {
    this.#paused.add(id)
    this.#servers.get(id)?.signal('SIGSTOP')
  }

  resume(id: number): void {
    this.#paused.delete(id)
    this.#servers.get(id)?.signal('SIGCONT')
  }

  /** Who ends the harness does not want its nodes to stay. */
  readonly #killAll = (): void => {
    for (const server of this.#servers.values()) server.signal('SIGKILL')
  }

  tail(id: number): string {
    return this.#servers.get(id)?.tail() ?? ''
  }

  async close(): Promise<void> {
    process.off('exit', this.#killAll)
    await Promise.all(this.up.map((id) => this.kill(id)))
    await this.links?.close()
    await this.#taps?.close()
  }
}
