// Measures what the process spends its time on (CPU, garbage collection and each kind of disk I/O), so that a stall can
// be explained. `DiskPool` reports its operations here, and `Host.activity` reads the totals.

import { openSync, readSync } from 'node:fs'
import { PerformanceObserver } from 'node:perf_hooks'
import type { DiskWork, ProcessActivity } from '../../activity.ts'
import { realTime } from '../real-time.ts'

/** The time during which at least one of several overlapping operations was under way. */
export class BusyTime {
  #running = 0
  #sinceMs = 0
  #totalMs = 0

  get ms(): number {
    return this.#totalMs + (this.#running === 0 ? 0 : realTime.monotonicMs() - this.#sinceMs)
  }

  begin(): void {
    if (this.#running++ === 0) this.#sinceMs = realTime.monotonicMs()
  }

  end(): void {
    if (--this.#running === 0) this.#totalMs += realTime.monotonicMs() - this.#sinceMs
  }
}

/** Classifies an operation by the name of its file (docs/internals/storage.md). */
export function diskWorkOf(operation: string, path: string): DiskWork {
  if (operation.startsWith('direct')) return 'otherDisk'
  if (path.endsWith('.journal')) return 'journal'
  if (path.endsWith('.log')) return operation === 'read' ? 'segmentRead' : 'segmentWrite'
  const name = path.slice(path.lastIndexOf('/') + 1)
  if (/^(\d+\.(time|txn)?index|txnindex\.)/.test(name)) return 'index'
  if (/^[\d-]+\.snapshot/.test(name)) return 'snapshot'
  return /^checkpoint(\.|$)/.test(name) ? 'checkpoint' : 'otherDisk'
}

export class ActivityMeter {
  /**
   * One descriptor serves all meters of a thread and stays open, because opening the file costs more than reading it.
   */
  static #schedstat: number | undefined
  readonly #schedstatText = Buffer.allocUnsafeSlow(128)
  readonly diskQueue = new BusyTime()
  readonly disk: Readonly<Record<DiskWork, BusyTime>> = {
    journal: new BusyTime(),
    segmentRead: new BusyTime(),
    segmentWrite: new BusyTime(),
    index: new BusyTime(),
    snapshot: new BusyTime(),
    checkpoint: new BusyTime(),
    otherDisk: new BusyTime(),
  }
  #gcObserver: PerformanceObserver | undefined
  #gcWatchers = 0
  #gcMs = 0
  #cpuWaitMs = 0

  /** Measures garbage collection until the returned function is called, which must happen once. */
  watchGarbageCollection(): () => void {
    const observer = (this.#gcObserver ??= new PerformanceObserver((list) => this.#addPauses(list.getEntries())))
    if (this.#gcWatchers++ === 0) observer.observe({ entryTypes: ['gc'] })
    return () => {
      if (--this.#gcWatchers === 0) observer.disconnect()
    }
  }

  async read(): Promise<ProcessActivity> {
    const { disk } = this
    const { user, system } = process.threadCpuUsage()
    const activity = {
      gc: 0,
      cpu: (user + system) / 1000,
      cpuWait: this.#readCpuWaitMs(),
      diskQueue: this.diskQueue.ms,
      journal: disk.journal.ms,
      segmentRead: disk.segmentRead.ms,
      segmentWrite: disk.segmentWrite.ms,
      index: disk.index.ms,
      snapshot: disk.snapshot.ms,
      checkpoint: disk.checkpoint.ms,
      otherDisk: disk.otherDisk.ms,
    }
    // Node.js reports a collection only in the event loop's next check phase.
    await new Promise((resolve) => {
      realTime.setImmediate(resolve)
    })
    this.#addPauses(this.#gcObserver?.takeRecords() ?? [])
    activity.gc = this.#gcMs
    return activity
  }

  #addPauses(entries: readonly { readonly duration: number }[]): void {
    for (const { duration } of entries) this.#gcMs += duration
  }

  #readCpuWaitMs(): number {
    if (process.platform !== 'linux') return 0
    try {
      ActivityMeter.#schedstat ??= openSync('/proc/thread-self/schedstat', 'r')
      const bytes = readSync(ActivityMeter.#schedstat, this.#schedstatText, { position: 0 })
      // The fields are the nanoseconds on a CPU, the nanoseconds on a run queue, and the number of time slices.
      this.#cpuWaitMs = Number(this.#schedstatText.toString('latin1', 0, bytes).split(' ')[1] ?? 0) / 1e6
    } catch {
      // A sandbox hides the file, or the process has no free descriptor. The figure is a diagnostic, so it just stops
      // growing.
    }
    return this.#cpuWaitMs
  }
}
