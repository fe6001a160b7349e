// The second socket of a listener that serves IPv4 and IPv6. One socket on :: would not do: it can't be limited to the
// loopback addresses, and it fails as a whole if IPv6 is off or its port is taken (decision 0217).

import { createServer, type Server, type ServerOpts, type Socket } from 'node:net'
import { isLoopback } from '#foundation/base/hosts.ts'
import { plainHost } from './plain-host.ts'

const OTHER_FAMILY: ReadonlyMap<string, string> = new Map([
  ['127.0.0.1', '::1'],
  ['::1', '127.0.0.1'],
  ['0.0.0.0', '::'],
])

export const otherFamilyOf = (address: string): string | undefined => OTHER_FAMILY.get(address)

/** The address that a local client of a second socket would have had on the first. */
const ALIAS = Symbol('alias')
type AcceptedSocket = Socket & { [ALIAS]?: string; readonly _parent?: AcceptedSocket | null }

/** Creates a server that passes its connections to `first`, so that both share its protocol, certificates and limits. */
export function serverFeeding(first: Server, firstAddress: string): Server {
  // Node keeps the options of accepted sockets as properties of the server, the delay in seconds.
  const { allowHalfOpen, pauseOnConnect, noDelay, keepAlive, keepAliveInitialDelay = 0 } = first as ServerOpts
  const options = {
    allowHalfOpen,
    pauseOnConnect,
    noDelay,
    keepAlive,
    keepAliveInitialDelay: keepAliveInitialDelay * 1000,
  }
  return createServer(options, (socket: AcceptedSocket) => {
    if (isLoopback(socket.remoteAddress ?? '')) socket[ALIAS] = firstAddress === '::1' ? '::1' : '127.0.0.1'
    first.emit('connection', socket)
  })
}

/**
 * The IP address by which ACLs, quotas and the audit log know a client. A client of `localhost` picks a family at
 * random, so it gets the same address in both. Otherwise an Allow would fail half the time, and a Deny could be evaded.
 *
 * After a connection reset the kernel no longer reports the address of a TLS client, so this falls back to the value
 * cached on the underlying TCP socket (Node's private `_parent`) when `boundHandshakes` read it.
 */
export function clientHostOf(socket: AcceptedSocket): string {
  const beneath = socket['_parent'] ?? socket
  return beneath[ALIAS] ?? plainHost(socket.remoteAddress ?? beneath.remoteAddress)
}
