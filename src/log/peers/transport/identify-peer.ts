// Finds out which process runs at a peer's address, with the first half of a handshake. The caller sends no proof, so
// the peer begins no session and keeps those that it has. Every released version answers this.

import type { Env } from '#foundation/env/env.ts'
import { HandshakeError, HandshakeTimeout } from './client-lane.ts'
import { withClusterMark } from './cluster-mark.ts'
import { encryptedConnectionOptions, transportEncryption } from './encryption.ts'
import { DiallerHandshake } from './handshake.ts'
import { NONCE_BYTES } from './handshake-messages.ts'
import type { NodeIdentity, PeerAddress } from './transport.ts'

const ANSWER_MS_MAX = 3_000

interface Caller {
  readonly env: Pick<Env, 'network' | 'timers' | 'random'>
  readonly self: NodeIdentity
  readonly secret: Uint8Array | undefined
  readonly clusterId: string | undefined
}

/** Fails with NetError, which is a HandshakeError if the other side refused or is not that peer. */
export async function identifyPeer(caller: Caller, to: PeerAddress): Promise<NodeIdentity> {
  try {
    // Begin in plaintext, because the earliest versions cannot encrypt. The hello holds no secret.
    return await greet(caller, to, { encrypts: false })
  } catch (error) {
    if (!(error instanceof HandshakeError) || error.fault !== 'unencrypted') throw error
    return greet(caller, to, { encrypts: true })
  }
}

async function greet(
  { env, self, secret, clusterId }: Caller,
  to: PeerAddress,
  { encrypts }: { readonly encrypts: boolean },
): Promise<NodeIdentity> {
  const name = `node ${to.nodeId}`
  const key = encryptedConnectionOptions(transportEncryption('accepted', secret), encrypts)
  // The node listens on no port yet, so nothing else keeps its process alive.
  const connection = await env.network.connect(to, { timeoutMs: ANSWER_MS_MAX, keepsProcess: true, ...key })
  const nonce = withClusterMark(env.random.bytes(NONCE_BYTES), clusterId)
  const handshake = new DiallerHandshake({ self, to: to.nodeId, lane: 'control', secret, nonce })
  const { promise, resolve, reject } = Promise.withResolvers<NodeIdentity>()
  const timeout = env.timers.after(ANSWER_MS_MAX, () => reject(new HandshakeTimeout(name, ANSWER_MS_MAX)))
  connection.start({
    onData: (chunk) => {
      const step = handshake.receive(chunk)
      if (step.kind === 'verified') resolve(step.peer)
      if (step.kind === 'failed') reject(new HandshakeError(name, step.fault, step.detail))
    },
    onClose: (error) => reject(new HandshakeError(name, 'closed', error?.message ?? 'it ended the connection')),
  })
  connection.write([handshake.hello])
  try {
    return await promise
  } finally {
    timeout.cancel()
    connection.destroy()
  }
}
