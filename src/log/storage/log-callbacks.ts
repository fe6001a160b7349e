// Routes the calls that a log makes to its store (`local-store.ts`) to the components that all logs share.

import type { JournalCommitter } from './journal/committer.ts'
import type { LogStoreCallbacks } from './log/log-store-callbacks.ts'
import type { SegmentRepairs } from './recovery/repair.ts'
import type { CleanerCheckpoints } from './segments/cleaner-checkpoints.ts'
import type { CompactionRewrites } from './segments/rewrites.ts'
import type { SegmentRollScheduler } from './segments/segment-rolls.ts'
import type { DiskSpaceManager } from './directory/space.ts'

interface SharedComponents {
  readonly committer: JournalCommitter
  readonly space: DiskSpaceManager
  readonly rolls: SegmentRollScheduler
  readonly repairs: SegmentRepairs
  readonly rewrites: CompactionRewrites
  readonly cleaned: CleanerCheckpoints
}

export function logCallbacksOf(components: SharedComponents): LogStoreCallbacks {
  const { committer, space, rolls, repairs, rewrites, cleaned } = components
  return {
    wake: (log) => committer.wake(log),
    admit: (bytes, priority, origin) => space.admit(bytes, priority, origin),
    queued: (bytes) => space.queued(bytes),
    segmentMsChanged: (log) => rolls.reschedule(log),
    roll: (log) => rolls.rollNow(log),
    repair: (log, batches, summary) => repairs.repair(log, batches, summary),
    damageChanged: (log) => repairs.changed(log),
    cleanerFiles: (log) => ({
      loadCheckpoint: () => cleaned.load(log.state),
      saveCheckpoint: (checkpoint) => cleaned.save(log.state, checkpoint),
      openScratch: () => rewrites.openScratch(log),
    }),
    rewrite: (log, range) => space.measureIfNearlyFull().then(() => rewrites.begin(log, range)),
  }
}
