// What a process has spent its time on since it started. The flight recorder, which keeps a node's recent events for
// diagnosis, explains a stall by the difference of two readings.

/**
 * The kinds of file that a disk operation can work on. `segmentWrite` includes fsyncs and so the writeback of log
 * tails.
 */
export type DiskWork = 'journal' | 'segmentRead' | 'segmentWrite' | 'index' | 'snapshot' | 'checkpoint' | 'otherDisk'

/** Milliseconds. The parts overlap, and a part that the platform cannot measure stays 0. */
export interface ProcessActivity extends Readonly<Record<DiskWork, number>> {
  /** Garbage collection pauses. */
  readonly gc: number
  /** CPU time of the event loop's thread, including garbage collection. */
  readonly cpu: number
  /** Time in which the event loop's thread was runnable but had no CPU, because of other threads or a CPU quota. */
  readonly cpuWait: number
  /** Time in which at least one disk operation waited for a place in the thread pool. */
  readonly diskQueue: number
}

export const NO_ACTIVITY: ProcessActivity = {
  gc: 0,
  cpu: 0,
  cpuWait: 0,
  diskQueue: 0,
  journal: 0,
  segmentRead: 0,
  segmentWrite: 0,
  index: 0,
  snapshot: 0,
  checkpoint: 0,
  otherDisk: 0,
}
