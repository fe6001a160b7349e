// Opens and closes the pod networks of one machine at the request of the CNI plugin (pod-network-plugin.ts).

import { createServer, type Server, type Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import type { Machine, KubeTestCluster, PodNetwork } from '../plane/plane.ts'

export interface PodNetworkRequest {
  readonly what: 'open' | 'close'
  /** The id of the pod's pause container, which owns the network. */
  readonly container: string
  readonly podUid: string
}

export interface PodNetworkSetupResult {
  readonly file?: string
  readonly address?: string
  readonly error?: string
}

export class MachinePodNetworks {
  readonly #plane: KubeTestCluster
  readonly #machine: Machine
  /** The open networks, keyed by pause container id. */
  readonly #open = new Map<string, { readonly podUid: string; readonly network: PodNetwork }>()
  readonly #server: Server

  constructor(plane: KubeTestCluster, machine: Machine, socketFile: string) {
    this.#plane = plane
    this.#machine = machine
    // Allow half-open sockets, because the plugin closes its write side before it reads the response.
    this.#server = createServer({ allowHalfOpen: true }, (socket) => void this.#serve(socket))
    this.#server.listen(socketFile)
  }

  /** Whether any of these pods still has a network. A pod's network is closed only after its containers have exited. */
  hasAny(podUids: ReadonlySet<string>): boolean {
    return [...this.#open.values()].some(({ podUid }) => podUids.has(podUid))
  }

  async close(): Promise<void> {
    this.#server.close()
    await Promise.all([...this.#open.values()].map(({ network }) => network.close()))
    this.#open.clear()
  }

  async #serve(socket: Socket): Promise<void> {
    let answer: PodNetworkSetupResult
    try {
      // By default, reading to the end destroys the socket.
      const request = await text(socket.iterator({ destroyOnReturn: false }))
      answer = await this.#answer(JSON.parse(request) as PodNetworkRequest)
    } catch (error) {
      answer = { error: error instanceof Error ? error.message : String(error) }
    }
    socket.on('error', () => {}) // ignore errors, which occur when the machine has lost power
    socket.end(JSON.stringify(answer))
  }

  async #answer({ what, container, podUid }: PodNetworkRequest): Promise<PodNetworkSetupResult> {
    if (what === 'open') {
      const network = await this.#plane.openPodNetwork(this.#machine, podUid)
      this.#open.set(container, { podUid, network })
      return { file: network.file, address: network.address }
    }
    // Tolerate an unknown container, because containerd may request the same close several times.
    await this.#open.get(container)?.network.close()
    this.#open.delete(container)
    return {}
  }
}
