// The Kafka client with which a node calls its cluster's brokers, including itself. It connects as a node, bypassing
// listener authentication, and reaches itself without a socket. A request of the HTTP API has the permissions
// of its caller, or may only describe and read (law R19 in docs/laws.md).

import type { ClusterAdmin } from '#node/admin/cluster-admin.ts'
import { assert } from '#foundation/base/assert.ts'
import { asNodeId, type NodeId } from '#foundation/base/brand.ts'
import { hostPort, isWildcardAddress, parseHostPort } from '#foundation/base/hosts.ts'
import { Cluster } from '#clients/client/cluster.ts'
import type { Env } from '#foundation/env/env.ts'
import type { NetAddress, Network } from '#foundation/env/network.ts'
import type { InternalConnector } from './internal-connector.ts'
import type { NodeListener } from '../metadata/registration.ts'
import type { CommandCaller } from '#kafka/controller/command-caller.ts'
import { withOverrides } from '#foundation/base/with-overrides.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import { encodeRequester } from '#foundation/security/acls/relayed-requester.ts'
import { readOnlyNodePrincipal } from '#foundation/security/identity/principal.ts'

export const NODE_CLIENT_TIMEOUT_MS = 5_000
const CONNECT_MS_MAX = 1_000

export interface NodeClientOptions {
  readonly env: Env
  readonly admin: Pick<ClusterAdmin, 'view'>
  readonly nodeId: number
  /** This node's listeners. The first is used, and other nodes are addressed by their listener of the same name. */
  readonly listeners: readonly NodeListener[]
  readonly own: InternalConnector
}

export class NodeClient {
  readonly #options: NodeClientOptions
  readonly #listener: NodeListener

  constructor(options: NodeClientOptions) {
    const [listener] = options.listeners
    assert(listener !== undefined, 'a node has at least one listener')
    this.#options = options
    this.#listener = listener
  }

  /** Without `requester`, the client may only describe and read. The caller must close it. */
  open(clientId: string, requester: Requester = this.#readOnly): Cluster {
    return this.#open(clientId, this.#network(this.#options.env.network), requester)
  }

  /** Opens a client with the node's permissions, for the node's own writes. Never use it for an HTTP request. */
  openAsNode(clientId: string): Cluster {
    return this.#open(clientId, this.#network(this.#options.env.network), undefined)
  }

  /**
   * A view of `shared` that sends the requests for the controller on behalf of `caller`. They always go through this
   * node, because no other node can check the caller's credential.
   */
  withCommandsOf(caller: CommandCaller, shared: Cluster): { readonly cluster: Cluster; close(): void } {
    const { env, own } = this.#options
    let home: Cluster | undefined
    let isClosed = false
    // The client is opened on first use, because most requests that move records send no command.
    const controllerConnection = (): ReturnType<Cluster['connectionTo']> => {
      home ??= this.#open(
        shared.connectionOptions.clientId,
        {
          listen: (address, accept, options) => env.network.listen(address, accept, options),
          connect: () => own.connectFor(caller),
        },
        this.#readOnly,
      )
      if (isClosed) home.close()
      return home.connectionTo(this.#own)
    }
    const close = (): void => {
      isClosed = true
      home?.close()
    }
    return { cluster: withOverrides(shared, { controllerConnection }), close }
  }

  #open(clientId: string, network: Network, requester: Requester | undefined): Cluster {
    return new Cluster(
      { ...this.#options.env, network },
      {
        bootstrap: [this.#own],
        // Requests that any node can serve go to this node first.
        homeFirst: true,
        clientId,
        ...(requester && { onBehalfOf: encodeRequester(requester) }),
        requestTimeoutMs: NODE_CLIENT_TIMEOUT_MS,
        connectTimeoutMs: CONNECT_MS_MAX,
      },
    )
  }

  addressOf(nodeId: number): NetAddress | undefined {
    const { admin, nodeId: own } = this.#options
    if (nodeId === own) return this.#own
    const node = admin.view().nodes.find((node) => node.nodeId === nodeId)
    const address = node?.kafka[this.#listener.name]
    return node?.up === true && address !== undefined ? parseHostPort(address) : undefined
  }

  get #readOnly(): Requester {
    return { principal: readOnlyNodePrincipal(this.#options.nodeId), clientHost: '', listener: this.#listener.name }
  }

  get #own(): NetAddress {
    const { host, port } = this.#listener
    return { host: isWildcardAddress(host) ? 'localhost' : host, port }
  }

  /**
   * Connects to nodes through the inter-node transport. Their advertised listeners may require authentication or be
   * unreachable from here, for example behind port forwarding.
   */
  #network(network: Network): Network {
    return {
      listen: (address, accept, options) => network.listen(address, accept, options),
      connect: async (address, options) => {
        const to = this.#nodeAt(address)
        if (to === undefined) return network.connect(address, options)
        return this.#options.own.connect(to, options?.timeoutMs ?? CONNECT_MS_MAX)
      },
    }
  }

  #nodeAt(address: NetAddress): NodeId | undefined {
    const { admin, nodeId } = this.#options
    const text = hostPort(address)
    const { advertisedHost: host, advertisedPort: port } = this.#listener
    if (text === hostPort(this.#own) || text === hostPort({ host, port })) return asNodeId(nodeId)
    const { nodes } = admin.view()
    const found = nodes.find(({ kafka }) => kafka[this.#listener.name] === text)
    return found === undefined ? undefined : asNodeId(found.nodeId)
  }
}
