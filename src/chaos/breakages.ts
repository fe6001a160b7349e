// What can be done to a node, and how it is taken back. The names are also what a `--fault-command` is called with.

import type { DownSpan, FaultKind } from './report-data.ts'

interface Kind {
  readonly kind: FaultKind
  /** After the name of the node: `node 2 killed`. */
  readonly text: string
  /** What takes it back; null: nothing does. The cluster has to live with it, or is gone. */
  readonly mend: MendName | null
  /** How its time is told; null: the node goes on. */
  readonly down: DownSpan['how'] | null
  /** It lives on, and does not know that others lead by now. */
  readonly deposed?: boolean
}

export type MendName = 'restart' | 'resume' | 'heal' | 'free-disk'

const table = {
  /** SIGKILL. */
  kill: { kind: 'kill', text: 'killed', mend: 'restart', down: 'killed' },
  /** SIGTERM, so that it hands over first. */
  stop: { kind: 'stop', text: 'stopped', mend: 'restart', down: 'stopped' },
  /** SIGSTOP. */
  pause: { kind: 'pause', text: 'paused', mend: 'resume', down: 'paused', deposed: true },
  /** Nothing passes between it and the other nodes. Clients still reach it. */
  'cut-off': { kind: 'partition', text: 'isolated', mend: 'heal', down: 'cut off', deposed: true },
  /** What it sends reaches no other node. */
  mute: { kind: 'partition', text: 'isolated (outbound blocked)', mend: 'heal', down: 'cut off', deposed: true },
  /** What the others send does not reach it. */
  deafen: { kind: 'partition', text: 'isolated (inbound blocked)', mend: 'heal', down: 'cut off', deposed: true },
  /** Its disk takes no more. */
  'fill-disk': { kind: 'disk-full', text: 'has a full disk', mend: 'free-disk', down: null },
  /** SIGKILL, and bytes of its files are others when it starts again. */
  corrupt: { kind: 'corruption', text: 'killed, files corrupted', mend: 'restart', down: 'killed' },
  /** Bytes of its files are others while it runs. */
  rot: { kind: 'corruption', text: 'has corrupted files', mend: null, down: null },
  /** SIGKILL, and its files are gone for ever. */
  destroy: { kind: 'destruction', text: 'destroyed', mend: null, down: 'killed' },
} as const satisfies Readonly<Record<string, Kind>>

export type BreakageName = keyof typeof table

export const breakages: Readonly<Record<BreakageName, Kind>> = table
