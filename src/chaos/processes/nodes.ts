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
const NODES_MAX = 7

export class ClusterProcesses {
  readonly ids: readonly number[]
  readonly #options: ProcessesOptions
  readonly #servers = new Map<number, ChronikServer>()
  readonly #starting = new Map<number, Promise<number>>()
  readonly #paused = new Set<number>()
  readonly #installed = new Map<number, ServerOptions['program']>()
  readonly #configured = new Map<number, readonly string[]>()
  readonly links: Links | undefined
  /** Where each node itself listens to clients, whatever stands before it. */
  readonly kafka: ReadonlyMap<number, NetAddress>
  readonly http: ReadonlyMap<number, NetAddress>
  readonly #taps: ClientTaps | undefined

  constructor(options: ProcessesOptions) {
    if (options.nodes < 1 || options.nodes > NODES_MAX) throw new Error('1 to 7 nodes')
    this.#options = options
    const { firstId = 1 } = options
    this.ids = Array.from({ length: options.nodes }, (_, i) => firstId + i)
    const at = (port: number): NetAddress => ({ host: '127.0.0.1', port })
    this.kafka = new Map(this.ids.map((id) => [id, at(this.kafkaPort(id))]))
    this.http = new Map(this.ids.map((id) => [id, at(this.httpPort(id))]))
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

  #portAt(from: number, id: number): number {
    const { portBase, firstId = 1 } = this.#options
    return portBase + from + 1 + id - firstId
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
    const peers = this.ids.map((to) => {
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
        '--peers',
        peers.join(','),
        ...(this.#taps === undefined
          ? []
          : ['--advertised-kafka', `127.0.0.1:${this.tapPort(id)}`]),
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
