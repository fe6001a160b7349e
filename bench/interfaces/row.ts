// A row of `bench/interfaces.ts`: one job, done through one of Chronik's interfaces and by a peer.

import type { InterfaceRig } from './rig.ts'

export interface RoundCost {
  readonly seconds: number
  readonly clientCpuSeconds: number
  /** Of the node, or of the peer's own server. */
  readonly serverCpuSeconds: number
}

/** Each call does the job once, and checks its result after the measured time. */
export interface Contest extends AsyncDisposable {
  chronik(): Promise<RoundCost>
  peer(): Promise<RoundCost>
}

export interface InterfaceRow {
  /** Selects the row on the command line. */
  readonly name: string
  readonly title: string
  readonly peer: string
  /** Bounds the large input of a job that is slow for each record. */
  readonly largeRecordsMax?: number
  /** Whether a small input would show nothing new. */
  readonly hasOneSize?: boolean
  prepare(rig: InterfaceRig, records: number): Promise<Contest>
}

export function contestOf(
  sides: Pick<Contest, 'chronik' | 'peer'>,
  close: () => Promise<unknown> = () => Promise.resolve(),
): Contest {
  return { ...sides, [Symbol.asyncDispose]: async () => void (await close()) }
}
