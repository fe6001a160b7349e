// Sets up the two watchers of a `ClusterNode`: `Liveness` for its peers, and `DiskHealth` for the disks.

import type { NodeId } from '#foundation/base/brand.ts'
import type { Env } from '#foundation/env/env.ts'
import type { ClusterHandlers, ClusterNodeOptions, ClusterTiming } from './cluster-node-options.ts'
import { DiskHealth, type DiskHealthOptions } from './disk-health.ts'
import { LIVENESS_HEAD } from './frame-kinds.ts'
import { graceMsFor, stallGraceMsFor } from './grace.ts'
import type { LatePartners } from './late-partners.ts'
import { Liveness } from './liveness/liveness.ts'
import type { LivenessHandlers } from './liveness/liveness-options.ts'
import type { Partners } from './partners.ts'
import type { Rpc } from './rpc.ts'

/** Estimates a peer's replicas from its leaderships. */
const REPLICAS_PER_LEADERSHIP = 3

interface WatchingNode {
  readonly nodeId: NodeId
  readonly bootId: string
  readonly peers: readonly NodeId[]
  readonly partners: Partners
  readonly calls: Pick<Rpc, 'awaits'>
  send(to: NodeId, lane: 'control', frame: readonly Uint8Array[]): boolean
}

interface PeerWatchEvents {
  readonly handlers: LivenessHandlers
  readonly replicaCount: () => number
  readonly onInterval: () => void
  readonly latePartners: Pick<LatePartners, 'report' | 'tick'>
}

export function watchPeers(env: Env, node: WatchingNode, timing: ClusterTiming, events: PeerWatchEvents): Liveness {
  const { nodeId, bootId, partners, calls } = node
  const replicasWith = (peer: NodeId): number =>
    Math.max(events.replicaCount(), REPLICAS_PER_LEADERSHIP * liveness.claimCountOf(peer))
  const liveness: Liveness = new Liveness({
    env,
    self: { nodeId, bootId },
    peers: node.peers,
    intervalMs: timing.heartbeatMs,
    electionTimeoutMs: timing.electionTimeoutMs,
    graceMsOf: (peer) => graceMsFor(replicasWith(peer)),
    overdueMsOf: (peer) => stallGraceMsFor(replicasWith(peer), liveness.ownStalls, partners.isLarge),
    quiet: {
      mayBeQuiet: (peer) => !partners.has(peer),
      isAwaited: (peer) => calls.awaits(peer),
      onLate: (peer) => {
        if (partners.isLarge && partners.has(peer)) events.latePartners.report(peer)
      },
    },
    onInterval: () => {
      partners.review()
      events.latePartners.tick()
      events.onInterval()
    },
    send: (to, frame) => node.send(to, 'control', [LIVENESS_HEAD, ...frame]),
    handlers: events.handlers,
  })
  return liveness
}

/** Law R8: a stalled disk stops campaigns, and a stalled or full disk makes the node transfer its leaderships. */
export function watchDisk(
  { clock, timers }: Pick<Env, 'clock' | 'timers'>,
  store: ClusterNodeOptions['store'],
  handlers: ClusterHandlers,
  status: Required<Pick<DiskHealthOptions, 'say' | 'hasFindings'>>,
): DiskHealth {
  const diskHealth = new DiskHealth({
    clock,
    timers,
    flush: () => store.probe(),
    syncs: () => store.stats().syncs,
    graceMs: () => graceMsFor(handlers.replicaCount()),
    isFull: () => store.full,
    isSuspect: () => store.suspect,
    onChanged: (fit) => handlers.onFit(fit),
    onHandOver: () => handlers.onHandOver(),
    ...status,
  })
  diskHealth.start()
  return diskHealth
}
