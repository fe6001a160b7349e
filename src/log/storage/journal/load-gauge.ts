// Decides when a node has outgrown the small journal files with which it starts (decision 0257).

import type { Clock } from '#foundation/env/env.ts'
import type { DiskSpaceManager } from '../directory/space.ts'
import type { StoreOptions } from '../options.ts'
import type { JournalSlots } from './journal-slots.ts'
import type { JournaledLogState } from './log-state.ts'

export const LIGHT_LOAD = {
  /** With more logs, a checkpoint for each small file would be a large share of the journal's writes. */
  logsMax: 1_000,
  /** The free disk space, in disk reserves. With less, the full-size files are allocated while they still fit. */
  reservesMin: 8,
}

export interface LoadGaugeDeps {
  readonly clock: Clock
  readonly options: StoreOptions
  readonly slots: Pick<JournalSlots, 'fileBytes' | 'canGrow' | 'journaledBytes'>
  readonly space: Pick<DiskSpaceManager, 'freeBytes'>
  readonly state: { readonly logs: ReadonlyMap<number, Pick<JournaledLogState, 'segments' | 'tailBytes'>> }
}

export class LoadGauge {
  readonly #deps: LoadGaugeDeps
  #interval = { fromMs: -Infinity, journaledBytes: 0 }

  constructor(deps: LoadGaugeDeps) {
    this.#deps = deps
  }

  /** Called after each group commit, until it returns true. */
  needsFullSize(): boolean {
    const { clock, options, slots, space, state } = this.#deps
    if (state.logs.size > LIGHT_LOAD.logsMax || !slots.canGrow) return true
    if (space.freeBytes < LIGHT_LOAD.reservesMin * options.freeBytesMin) return true
    // A burst is noticed while most of the small files' space is left, which lasts until a full-size file is ready.
    if (slots.journaledBytes - this.#interval.journaledBytes >= slots.fileBytes / 2) return true
    const nowMs = clock.monotonicMs()
    if (nowMs - this.#interval.fromMs < options.probeMs) return false
    this.#interval = { fromMs: nowMs, journaledBytes: slots.journaledBytes }
    // On a full disk, a spare file makes room for the snapshots without which retention can't delete these bytes.
    return this.#storedBytes() >= options.journalFileBytes
  }

  #storedBytes(): number {
    let sum = 0
    for (const { segments, tailBytes } of this.#deps.state.logs.values()) {
      sum += tailBytes
      for (const { bytes } of segments) sum += bytes
    }
    return sum
  }
}
