// Validates the transport's configuration before the Raft port opens.

import { hostPort, isLoopback } from '#foundation/base/hosts.ts'
import { isValidHandshakeId } from './handshake-messages.ts'
import type { TransportOptions } from './transport.ts'

/** The transport's configuration is invalid. The message tells the operator what is wrong. */
export class TransportConfigError extends Error {
  override readonly name = 'TransportConfigError'
}

/**
 * Throws TransportConfigError. Without a cluster secret, anyone who can reach the port could join the cluster, so every
 * address must then be a loopback address.
 */
export function checkTransportConfig(options: TransportOptions): void {
  const { self, listen, peers, secret } = options
  if (!isValidHandshakeId(self.directoryId) || !isValidHandshakeId(self.bootId)) {
    throw new TransportConfigError('directory id and boot id must have 1 to 64 bytes')
  }
  const seen = new Set([self.nodeId])
  for (const { nodeId } of peers) {
    if (seen.has(nodeId)) {
      throw new TransportConfigError(
        nodeId === self.nodeId ? `node ${nodeId} is listed as a peer of itself` : `node ${nodeId} is listed twice`,
      )
    }
    seen.add(nodeId)
  }
  if (secret !== undefined) {
    if (secret.byteLength === 0) throw new TransportConfigError('the cluster secret is empty')
    return
  }
  const open = [listen, ...peers].find(({ host }) => !isLoopback(host))
  if (open !== undefined) {
    throw new TransportConfigError(`a cluster secret is required: ${hostPort(open)} is not a loopback address`)
  }
}
