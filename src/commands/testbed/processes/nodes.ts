// Runs the nodes of one cluster as local processes that can be started, killed and paused by id. With `proxied`, each
// node reaches each peer's Raft port through its own link, which can be cut in one or both directions.

import { mkdirSync } from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import type { NetAddress } from '#foundation/env/network.ts'
import { INITIAL_PEERS_MAX } from '#node/server/members/cluster-options.ts'
import { nodeJsLoadDriverCommand } from '../clients/load-clients.ts'
import { ChronikServer, type ServerOptions } from './server.ts'
import { waitUntilSettled } from './settled.ts'
import { RaftLinkProxies } from './links.ts'

export interface ClusterProcessesOptions {
  readonly directory: string
  readonly nodes: number
  /** The id of the first node. The others are consecutive. Default: 1. */
  readonly firstId?: number
  /** The first of the 120 ports that the cluster uses. */
  readonly portBase: number
  /**
   * With 'by the program', the nodes get the direct peer list, and their program redirects its connections to `links`.
   */
  readonly proxied?: boolean | 'by the program'
  /** Whether the nodes' disks can be made to hang or fail. `program` must then begin with Node.js. */
  readonly sickDisks?: boolean
  /** The module that `sickDisks` preloads. Default: `clients/sick-disk.ts`, built if this module is. */
  readonly sickDiskModule?: string
  /** Creates proxies through which clients reach the nodes. */
  readonly taps?: ((cluster: ClusterProcesses) => ClientProxies) | undefined
  /** Called if a node exits by itself after it has started. `how` is its exit code or signal. */
  readonly onCrash?: (id: number, how: string) => void
  /** Extra command-line flags for every node. */
  readonly settings?: readonly string[]
  /** See ServerOptions. */
  readonly program?: readonly [program: string, ...args: string[]]
  readonly checkout?: string
  readonly sharesProcessGroup?: boolean
  readonly startMsMax?: number
}

/** Proxies between clients and nodes, listening on each node's `tapPort`. */
export interface ClientProxies {
  open(): Promise<void>
  close(): Promise<void>
}

/** How many ports a cluster uses. */
export const PORTS_PER_CLUSTER = 120
const RAFT_AT = 10
const HTTP_AT = 20
const REGISTRY_AT = 30
const LINKS_AT = 40
const TAPS_AT = 100
const NODES_MAX = 9
/** Each pair of proxied nodes needs two ports between `LINKS_AT` and `TAPS_AT`. */
const PROXIED_NODES_MAX = 7

export class ClusterProcesses {
  #ids: readonly number[] = []
  /** The nodes that form the cluster with `--peers`. The others join it. */
  readonly #founders: readonly number[]
  /**
   * Maps each node id, including removed ones, to the index (from 1) that selects its ports. New nodes reuse freed
   * indexes.
   */
  readonly #slots = new Map<number, number>()
  readonly #options: ClusterProcessesOptions
  readonly #servers = new Map<number, ChronikServer>()
  readonly #starting = new Map<number, Promise<number>>()
  readonly #paused = new Set<number>()
  readonly #installed = new Map<number, ServerOptions['program']>()
  readonly #configured = new Map<number, readonly string[]>()
  readonly links: RaftLinkProxies | undefined
  /** Each node's own Kafka listener, bypassing any proxy. */
  readonly kafka = new Map<number, NetAddress>()
  readonly http = new Map<number, NetAddress>()
  readonly taps: ClientProxies | undefined

  constructor(options: ClusterProcessesOptions) {
    if (options.nodes < 1) throw new Error('a cluster needs a node')
    this.#options = options
    this.#founders = Array.from({ length: options.nodes }, () => this.#add()).slice(0, INITIAL_PEERS_MAX)
    mkdirSync(options.directory, { recursive: true })
    process.once('exit', this.#killAll)
    if (options.proxied !== undefined && options.proxied !== false) {
      if (options.nodes > PROXIED_NODES_MAX) throw new Error(`there are ports for ${PROXIED_NODES_MAX} proxied nodes`)
      this.links = new RaftLinkProxies(this.ids, {
        raftPort: (id) => this.raftPort(id),
        linkPort: (from, to) => options.portBase + LINKS_AT + (from - 1) * PROXIED_NODES_MAX + to,
      })
    }
    this.taps = options.taps?.(this)
  }

  get directory(): string {
    return this.#options.directory
  }

  /** The ids of the current nodes, in ascending order. */
  get ids(): readonly number[] {
    return this.#ids
  }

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

  /**
   * Starts an additional node with `--join` and returns its id once it responds. No Raft or client proxies are set up
   * for it.
   */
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

  /** A bootstrap string with every Kafka address that a cluster of up to `nodes` nodes can use. */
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

  /** A port for `chronik.schema.registry.address`, which is not set by default. */
  registryPort(id: number): number {
    return this.#portAt(REGISTRY_AT, id)
  }

  /** The node's process id, or undefined while it is down. */
  pidOf(id: number): number | undefined {
    return this.#servers.get(id)?.pid
  }

  /** Where the node keeps its data. */
  dataOf(id: number): string {
    return path.join(this.directoryOf(id), 'data')
  }

  /** The node's working directory, which holds its log and its data directory. */
  directoryOf(id: number): string {
    return path.join(this.#options.directory, `node-${id}`)
  }

  /** The Kafka addresses of these nodes, or of all. */
  bootstrap(ids: readonly number[] = this.ids): string {
    const port = (id: number) => (this.taps === undefined ? this.kafkaPort(id) : this.tapPort(id))
    return ids.map((id) => `127.0.0.1:${port(id)}`).join(',')
  }

  get up(): number[] {
    return this.ids.filter((id) => this.#servers.get(id)?.pid !== undefined)
  }

  get running(): number[] {
    return this.up.filter((id) => !this.#paused.has(id))
  }

  /** Starts all nodes as one cluster, and resolves when each responds. */
  async open(): Promise<void> {
    await this.taps?.open()
    if (this.#options.proxied === true) {
      // A cluster forms only if all nodes start with the same peer list, so start them once without the proxies.
      await Promise.all(this.ids.map((id) => this.start(id, { direct: true })))
      await Promise.all(this.ids.map((id) => this.stop(id)))
    }
    await this.links?.open()
    await Promise.all(this.#founders.map((id) => this.start(id)))
    for (const id of this.ids.slice(INITIAL_PEERS_MAX)) await this.start(id)
  }

  /** Sets the program that the node runs from its next start. */
  install(id: number, program: ServerOptions['program']): void {
    this.#installed.set(id, program)
  }

  /** Sets extra flags for the node's next start, in addition to the cluster-wide ones. */
  configure(id: number, flags: readonly string[]): void {
    this.#configured.set(id, flags)
  }

  /** Starts the node and returns the milliseconds until it responded. Rejects if the node exits during startup. */
  start(id: number, options: { readonly direct?: boolean } = {}): Promise<number> {
    const server = this.#makeServer(id, options.direct === true || this.#options.proxied === 'by the program')
    this.#servers.set(id, server)
    const starting = server.start()
    this.#starting.set(id, starting)
    void waitUntilSettled(starting) // avoid an unhandled rejection if the caller kills the node during startup and never awaits `starting`
    return starting
  }

  #makeServer(id: number, direct: boolean): ChronikServer {
    const { settings = [], sickDisks = false } = this.#options
    const program = this.#installed.get(id) ?? this.#options.program
    const seeds = this.ids.filter((to) => to !== id).map((to) => `127.0.0.1:${this.raftPort(to)}`)
    const peers = this.#founders.map((to) => {
      const port = direct ? this.raftPort(to) : (this.links?.portOf(id, to) ?? this.raftPort(to))
      return `${to}@127.0.0.1:${port}`
    })
    return new ChronikServer({
      directory: this.directoryOf(id),
      port: this.kafkaPort(id),
      nodeId: id,
      checkout: this.#options.checkout,
      sharesProcessGroup: this.#options.sharesProcessGroup,
      startMsMax: this.#options.startMsMax,
      httpPort: this.httpPort(id),
      onCrash: (how) => this.#options.onCrash?.(id, how),
      ...(program === undefined
        ? {}
        : { program: sickDisks ? withSickDisk(program, this.#options.sickDiskModule) : program }),
      // Gives the node the extra pipe that the preloaded module needs.
      hasEcho: sickDisks,
      settings: [
        '--raft',
        `127.0.0.1:${this.raftPort(id)}`,
        ...(this.#founders.includes(id) ? ['--peers', peers.join()] : ['--join', seeds.join()]),
        ...(this.taps === undefined ? [] : ['--advertised-kafka', `127.0.0.1:${this.tapPort(id)}`]),
        ...settings,
        ...(this.#configured.get(id) ?? []),
      ],
    })
  }

  /** SIGKILL; resolves when the process is gone. */
  async kill(id: number): Promise<void> {
    this.#paused.delete(id)
    await this.#servers.get(id)?.kill()
    await waitUntilSettled(this.#starting.get(id))
  }

  async stop(id: number): Promise<void> {
    await this.#servers.get(id)?.stop()
    await waitUntilSettled(this.#starting.get(id))
  }

  /** Announces that the node may exit by itself, so that its exit is not a crash. */
  expectExit(id: number): void {
    this.#servers.get(id)?.expectExit()
  }

  pause(id: number): void {
    this.#paused.add(id)
    this.#servers.get(id)?.signal('SIGSTOP')
  }

  resume(id: number): void {
    this.#paused.delete(id)
    this.#servers.get(id)?.signal('SIGCONT')
  }

  /** Sends a signal, without recording the node as paused or stopped. */
  signal(id: number, name: NodeJS.Signals): void {
    this.#servers.get(id)?.signal(name)
  }

  /** Kills all nodes when the harness exits, so that none is left behind. */
  readonly #killAll = (): void => {
    for (const server of this.#servers.values()) server.signal('SIGKILL')
  }

  tail(id: number): string {
    return this.#servers.get(id)?.tail() ?? ''
  }

  async close(): Promise<void> {
    process.off('exit', this.#killAll)
    await Promise.all(this.ids.map((id) => this.kill(id)))
    await this.links?.close()
    await this.taps?.close()
  }
}

function withSickDisk(
  [node, ...args]: readonly [string, ...string[]],
  preload: string = nodeJsLoadDriverCommand('sick-disk')[1],
): [string, ...string[]] {
  // With a heap limit of its own, the node does not replace its process, which would close the preload's pipe.
  return [node, '--max-old-space-size=4096', '--import', pathToFileURL(preload).href, ...args]
}
