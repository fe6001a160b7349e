// A stand-in for a shard, for `bench/quiet-peers.ts`. It has a node's transport and heartbeats, and answers and makes the calls
// of an idle node, but it has no logs and connects only to the real nodes.

import type { NodeId } from '#foundation/base/brand.ts'
import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { VERSION } from '#foundation/base/version.ts'
import type { Env } from '#foundation/env/env.ts'
import { Reader } from '#foundation/protocol/reader.ts'
import { HEALTH_REPORT_RPC, type HealthReport } from '#log/health/health-rpc.ts'
import { HEALTHY } from '#log/health/verdict.ts'
import { FrameKind, LIVENESS_HEAD } from '#log/peers/frame-kinds.ts'
import { HISTORY_RPC } from '#log/peers/history/history-messages.ts'
import type { RunHistory } from '#log/peers/history/run-history.ts'
import { Liveness } from '#log/peers/liveness/liveness.ts'
import { PeerBuildTracker } from '#log/peers/peer-build-tracker.ts'
import { Rpc } from '#log/peers/rpc.ts'
import { type PeerAddress, Transport } from '#log/peers/transport/transport.ts'
import { LIVE_PEERS_RPC } from '#log/peers/witness-rpc.ts'

export interface ScriptedPeerOptions {
  readonly env: Env
  readonly self: PeerAddress & { readonly directoryId: string }
  readonly secret: Uint8Array
  readonly clusterId: string
  readonly real: readonly PeerAddress[]
  /** The real node in this peer's cell, if there is one. */
  readonly partner: NodeId | undefined
  readonly metadataVoter: NodeId
  readonly histories: readonly RunHistory[]
}

const SIGNALS = { 'metadata-lag': 0, pauses: 0, 'link-latency': 0, 'link-backlog': 0, flapping: 0 }
const REPORT: HealthReport = {
  signals: SIGNALS,
  current: SIGNALS,
  urgency: 0,
  verdict: HEALTHY,
  isStale: false,
  metadataOffset: 0,
  isController: false,
  loopLagMs: 0,
  peakBytesPerSecond: 0,
  caller: { backlogMs: 0, outages: 0, backOffMs: 0 },
}
const PARTNER_POLL_MS = 1_000
const VOTER_POLL_MS = 4_000
const ignore = (): void => {}

export async function startScriptedPeer(options: ScriptedPeerOptions): Promise<Liveness> {
  const { env, self, real, partner, histories } = options
  const identity = {
    nodeId: self.nodeId,
    directoryId: self.directoryId,
    bootId: `boot-of-node-${self.nodeId}`.padEnd(22, '-'),
  }
  const calls = new Rpc({ timers: env.timers, send: (to, frame, lane) => transport.send(to, lane, frame) })
  const own = { levels: SUPPORTED_FEATURE_LEVELS, version: VERSION, replicasMax: 0, founders: 0, knownForMs: () => 0 }
  const builds = new PeerBuildTracker({ ...env, calls, own })
  HISTORY_RPC.serve(calls, () => ({ histories, isActive: true, unheard: [], refusal: null }))
  HEALTH_REPORT_RPC.serve(calls, () => REPORT)
  LIVE_PEERS_RPC.serve(calls, () => [])
  const liveness = new Liveness({
    env,
    self: identity,
    // With this many peers, heartbeats have the rate of a large cluster. The others never connect.
    peers: [
      ...real.map(({ nodeId }) => nodeId),
      ...histories
        .map(({ node }) => node)
        .filter((node) => node !== self.nodeId)
        .slice(0, 3),
    ],
    quiet: { mayBeQuiet: (peer) => peer !== partner, isAwaited: (peer) => calls.awaits(peer), onLate: ignore },
    send: (to, frame) => transport.send(to, 'control', [LIVENESS_HEAD, ...frame]),
    handlers: {
      onPeerUp: ignore,
      onPeerDown: (peer) => calls.peerDown(peer),
      onClaim: ignore,
      onClaimGone: ignore,
      onHigherEpoch: ignore,
      onStatus: ignore,
      epochOf: () => undefined,
    },
  })
  const transport: Transport = await Transport.open({
    env,
    self: identity,
    listen: self,
    peers: real,
    secret: options.secret,
    encryption: 'required',
    clusterId: () => options.clusterId,
    frameBytesMax: 16 << 20,
    partners: { isLarge: true, count: 1, has: (peer) => peer === partner },
    isQuiet: (peer) => liveness.isQuiet(peer),
    handlers: {
      onPeerUp: (peer) => {
        builds.peerUp(peer.nodeId)
        liveness.transportUp(peer)
      },
      onPeerDown: ({ nodeId }) => {
        builds.peerDown(nodeId)
        calls.sessionEnded(nodeId)
        liveness.transportDown(nodeId)
      },
      onDrain: ignore,
      onFrame: (from, _lane, frame) => {
        const reader = new Reader(frame)
        const kind = reader.uint8()
        if (kind === FrameKind.LIVENESS) liveness.receive(from, reader.rest())
        else if (kind === FrameKind.CALL || kind === FrameKind.ANSWER) calls.receive(from.nodeId, kind, reader)
      },
    },
  })
  liveness.start()
  const keepPolling = (peer: NodeId, intervalMs: number, delayMs = env.random.below(intervalMs)): void =>
    void env.timers.after(delayMs, () => {
      void HEALTH_REPORT_RPC.tryCall(calls, peer, null, intervalMs)
      keepPolling(peer, intervalMs, intervalMs)
    })
  if (partner !== undefined) keepPolling(partner, PARTNER_POLL_MS)
  if (partner !== options.metadataVoter) keepPolling(options.metadataVoter, VOTER_POLL_MS)
  return liveness
}
