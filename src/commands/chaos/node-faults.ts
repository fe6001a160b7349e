// The faults that can be injected into a node, and their repairs. The names are also the arguments of
// `--fault-command`. Narrow links have little bandwidth, and a flapping node freezes repeatedly.

import type { NodeDowntime, FaultKind } from './report-data.ts'

interface Kind {
  readonly kind: FaultKind
  /** The description that follows the node's name, as in `node 2 killed`. */
  readonly text: string
  /** The repair that undoes the fault, or null if the fault is permanent. */
  readonly mend: RepairName | null
  /** How the report labels the node's downtime, or null if the node keeps running. */
  readonly down: NodeDowntime['how'] | null
  /** True if the node keeps running but is not notified that it has lost leadership. */
  readonly deposed?: boolean
}

export type RepairName = 'restart' | 'resume' | 'heal' | 'free-disk' | 'cure'

const table = {
  /** SIGKILL. */
  kill: { kind: 'kill', text: 'killed', mend: 'restart', down: 'killed' },
  /** SIGTERM, so that the node hands over leadership first. */
  stop: { kind: 'stop', text: 'stopped', mend: 'restart', down: 'stopped' },
  /** SIGSTOP. */
  pause: { kind: 'pause', text: 'paused', mend: 'resume', down: 'paused', deposed: true },
  /** Blocks all traffic between the node and its peers. Clients can still reach it. */
  'cut-off': { kind: 'partition', text: 'isolated', mend: 'heal', down: 'cut off', deposed: true },
  /** Blocks traffic from the node to its peers. */
  mute: { kind: 'partition', text: 'isolated (outbound blocked)', mend: 'heal', down: 'cut off', deposed: true },
  /** Blocks traffic from its peers to the node. */
  deafen: { kind: 'partition', text: 'isolated (inbound blocked)', mend: 'heal', down: 'cut off', deposed: true },
  'fill-disk': { kind: 'disk-full', text: 'has a full disk', mend: 'free-disk', down: null },
  /** SIGKILL, then corrupts bytes of the node's files before it restarts. */
  corrupt: { kind: 'corruption', text: 'killed, files corrupted', mend: 'restart', down: 'killed' },
  /** Like `corrupt`, but always hits a journal frame that recovery needs. */
  'corrupt-journal': { kind: 'corruption', text: 'killed, journal corrupted', mend: 'restart', down: 'killed' },
  /** Corrupts bytes of the node's files while it runs. */
  rot: { kind: 'corruption', text: 'has corrupted files', mend: null, down: null },
  /** SIGKILL, then replaces the node's data directory with its snapshot (`LocalChaosCluster.takeSnapshot`). */
  'roll-back': { kind: 'rollback', text: 'killed, disk rolled back', mend: 'restart', down: 'killed' },
  /** SIGKILL, then deletes the node's files permanently. */
  destroy: { kind: 'destruction', text: 'destroyed', mend: null, down: 'killed' },
  // The gray failures of `env/sickness.ts`. They can be injected only into a cluster that the run starts itself.
  'hung-writes': { kind: 'sickness', text: 'has hung writes', mend: 'cure', down: null },
  'hung-reads': { kind: 'sickness', text: 'has hung reads', mend: 'cure', down: null },
  'read-errors': { kind: 'sickness', text: 'has read errors', mend: 'cure', down: null },
  'slow-cpu': { kind: 'sickness', text: 'has a tenth of a CPU', mend: 'cure', down: null },
  'slow-links': { kind: 'sickness', text: 'has slow links', mend: 'cure', down: null },
  'narrow-links': { kind: 'sickness', text: 'has narrow links', mend: 'cure', down: null },
  flapping: { kind: 'sickness', text: 'is flapping', mend: 'cure', down: null },
} as const satisfies Readonly<Record<string, Kind>>

export type NodeFaultName = keyof typeof table

export const nodeFaults: Readonly<Record<NodeFaultName, Kind>> = table
