// Implements the `Network` interface with node:net. The TLS code is loaded on first use.
// With `sharedKey`, TLS uses a pre-shared key instead of certificates, as it does between nodes.

import * as net from 'node:net'
import type { Connection, ConnectOptions, ListenOptions, NetAddress, NetListener, Network } from '../../network.ts'
import { HostNames } from './host-names.ts'
import { NodeConnection } from './node-connection.ts'
import { connected, listening, SOCKET_OPTIONS } from './node-sockets.ts'
import { admittingOwnUser } from './own-user.ts'

const CONNECT_TIMEOUT_MS = 30_000

export class NodeNetwork implements Network {
  readonly #names: HostNames

  constructor(names = new HostNames()) {
    this.#names = names
  }

  async listen(
    address: NetAddress,
    onConnection: (connection: Connection) => void,
    { tls, sharedKey, onOtherUser }: ListenOptions = {},
  ): Promise<NetListener> {
    if (sharedKey !== undefined) {
      const { listenWithKey } = await import('../tls/node-shared-key.ts')
      return listenWithKey(address, sharedKey, onConnection)
    }
    if (tls !== undefined) {
      const { listenEncrypted } = await import('../tls/node-tls.ts')
      return listenEncrypted(address, tls, onConnection)
    }
    const accept = onOtherUser === undefined ? onConnection : admittingOwnUser(onConnection, onOtherUser)
    const server = net.createServer({ ...SOCKET_OPTIONS, pauseOnConnect: true }, (socket) =>
      accept(new NodeConnection(socket)),
    )
    return listening(server, address)
  }

  async connect(
    address: NetAddress,
    { tls, sharedKey, signal, keepsProcess = false, timeoutMs = CONNECT_TIMEOUT_MS }: ConnectOptions = {},
  ): Promise<Connection> {
    const to = await this.#names.destination(address, timeoutMs)
    if (sharedKey !== undefined) {
      const { connectWithKey } = await import('../tls/node-shared-key.ts')
      return connectWithKey(to, { key: sharedKey, timeoutMs, keepsProcess })
    }
    if (tls !== undefined) {
      const { connectEncrypted } = await import('../tls/node-tls.ts')
      return connectEncrypted(to, { tls, timeoutMs, signal })
    }
    return connected(net.connect({ ...SOCKET_OPTIONS, ...to }), {
      address,
      timeoutMs,
      signal,
      event: 'connect',
      make: (socket) => new NodeConnection(socket),
    })
  }
}
