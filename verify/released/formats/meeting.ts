// The formats of the connection handshake between nodes, and of cluster formation.

import { asNodeId } from '#foundation/base/brand.ts'
import { createLogger } from '#foundation/env/node/logger.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { ClusterFormation, type ClusterFormationOptions } from '#log/peers/formation.ts'
import {
  decodeFormationStatus,
  encodeFormationStatus,
  type FormationStatus,
  FORMATION_STATUS_VERSION,
} from '#log/peers/formation-status.ts'
import { AcceptorHandshake, DiallerHandshake } from '#log/peers/transport/handshake.ts'
import {
  decodeHandshakeMessage,
  encodeHandshakeMessage,
  type HandshakeMessage,
} from '#log/peers/transport/handshake-messages.ts'
import type { PeerAddress } from '#log/peers/transport/transport.ts'
import { type Format, format } from './format.ts'

const [one, two] = [asNodeId(1), asNodeId(2 ** 31 - 1)]
const identity = { nodeId: one, directoryId: 'F5cW+1.q0Xe', bootId: 'boot' }
const nonce = Uint8Array.from({ length: 32 }, (_, i) => 255 - i)

const handshakeMessages: {
  readonly [Kind in HandshakeMessage['kind']]: readonly (HandshakeMessage & { readonly kind: Kind })[]
} = {
  hello: [
    { kind: 'hello', lane: 'control', hasSecret: true, from: identity, to: two, nonce },
    { kind: 'hello', lane: 'data', hasSecret: false, from: identity, to: two, nonce },
  ],
  welcome: [{ kind: 'welcome', hasSecret: true, from: identity, nonce, proof: nonce }],
  proof: [{ kind: 'proof', proof: nonce }],
  accepted: [{ kind: 'accepted' }],
  refused: (
    [
      'other',
      'version',
      'wrong-node',
      'unknown-node',
      'own-id',
      'secret-one-sided',
      'secret-mismatch',
      'occupied',
      'control-first',
      'superseded',
      'malformed',
    ] as const
  ).map((cause) => ({ kind: 'refused', cause, reason: 'for this reason' })),
}

const handshakeMessage = format<HandshakeMessage>({
  name: 'handshake message',
  values: Object.values(handshakeMessages).flat(),
  write: encodeHandshakeMessage,
  read: (bytes) => {
    const decoded = decodeHandshakeMessage(bytes)
    return decoded.kind === 'message' ? decoded.message : decoded
  },
})

type Secret = 'with a secret' | 'without'

const accepting = { nodeId: two, directoryId: 'directory of the other', bootId: 'its boot' }

/** Creates both sides of a handshake with a fixed nonce. */
function sides(secret: Secret): { readonly dialler: DiallerHandshake; readonly acceptor: AcceptorHandshake } {
  const known = secret === 'without' ? undefined : Buffer.from('known to all nodes')
  const options = { secret: known, nonce }
  return {
    dialler: new DiallerHandshake({ ...options, self: identity, to: two, lane: 'data' }),
    acceptor: new AcceptorHandshake({ ...options, self: accepting, isPeer: () => true }),
  }
}

function sentOf(step: { readonly kind: string; readonly send?: Uint8Array }): Uint8Array {
  if (step.send === undefined) throw new Error(`nothing to send: ${step.kind}`)
  return step.send
}

/** The handshake's authentication proofs from the acceptor and the dialler. Each side must verify the other's. */
const proofs = (['with a secret', 'without'] as const).flatMap((secret) => {
  const welcome = (): Uint8Array => {
    const { dialler, acceptor } = sides(secret)
    return sentOf(acceptor.receive(dialler.hello))
  }
  return [
    format<Secret>({
      name: `welcome ${secret}`,
      values: [secret],
      write: welcome,
      read: (bytes) => {
        const { kind, ...step } = sides(secret).dialler.receive(bytes)
        return [kind, 'peer' in step ? step.peer : step]
      },
      means: () => ['verified', accepting],
    }),
    format<Secret>({
      name: `proof ${secret}`,
      values: [secret],
      write: () => sentOf(sides(secret).dialler.receive(welcome())),
      read: (bytes) => {
        const { dialler, acceptor } = sides(secret)
        acceptor.receive(dialler.hello)
        return acceptor.receive(bytes)
      },
      means: () => ({ kind: 'verified', peer: identity, lane: 'data' }),
    }),
  ]
})

const emptyStatus: FormationStatus = {
  version: FORMATION_STATUS_VERSION,
  peers: '1@a:1,2@b:2',
  lost: false,
  formed: null,
  whole: false,
  replaced: [],
  asks: null,
}

const formation = format<FormationStatus>({
  name: 'word of a node while its cluster forms',
  values: [
    emptyStatus,
    { ...emptyStatus, lost: true, replaced: ['F5cW+1.q0Xe', 'x+2.y'], asks: 'F5cW+2.9aLm' },
    { ...emptyStatus, whole: true, formed: { clusterId: 'kX3tPq9WQ0mZr5uYf2bN1A', voters: [[1, 'F5cW']] } },
  ],
  write: encodeFormationStatus,
  read: decodeFormationStatus,
})

/** The peer list must be formatted identically in all builds, because nodes compare it as a string when they form a cluster. */
const peers = format<readonly PeerAddress[]>({
  name: 'list of peers',
  values: [
    [
      { nodeId: two, host: '::1', port: 9192 },
      { nodeId: one, host: 'Node-a', port: 1 },
    ],
  ],
  write: (list) => {
    const said: Uint8Array[] = []
    const node = new ClusterFormation({
      peers: list,
      timers: new FakeClock(),
      log: createLogger({ level: 'silent' }),
      // Release 0.8.0 calls it `presentId`.
      self: { nodeId: one, directoryId: 'x', advertisedId: 'x', presentId: 'x' },
      formed: undefined,
      store: { replacedDirectories: { all: [] } },
      send: (_: number, body: Uint8Array) => said.push(body) > 0,
    } as unknown as ClusterFormationOptions)
    // Do not await `run`, which never resolves because no peer responds.
    void node.run()
    return said[0]!
  },
  read: (bytes) => decodeFormationStatus(bytes).peers,
  means: () => '1@Node-a:1,2147483647@::1:9192',
})

export const meeting: readonly Format[] = [handshakeMessage, ...proofs, formation, peers]
