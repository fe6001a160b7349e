// The holders that the simulation does not drive, each with the rows and tests that stand for it.

import { ALWAYS_EXACT, atEveryLoss, type Cell, type ReferredRow, TELLS_OF_EVERY_GAP } from '../row.ts'

const NO_COORDINATOR: Cell = { cannotApply: 'it uses no coordinator' }

export const consoleLiveView: ReferredRow = {
  kind: 'referred',
  name: "console's live view",
  cells: TELLS_OF_EVERY_GAP,
  evidence: [
    { row: 'HTTP tail' },
    { file: 'console/live/records.test.ts', test: 'the live list starts over after a loss' },
  ],
}

export const queueRetention: ReferredRow = {
  kind: 'referred',
  name: 'retention of a queue',
  cells: ALWAYS_EXACT,
  evidence: [
    { row: 'worker of `chronik/queue`' },
    { file: 'src/kafka/share/state/state-partition.test.ts', test: 'offsets reused after an accepted data loss' },
  ],
}

export const uniqueSchedules: ReferredRow = {
  kind: 'referred',
  name: 'deduplicated and repeating schedules',
  cells: ALWAYS_EXACT,
  evidence: [
    { row: 'scheduled delivery' },
    { file: 'src/kafka/schedule/search-bounds.test.ts', test: 'after the target has lost records' },
    { file: 'src/kafka/schedule/search-bounds.test.ts', test: 'in the same partition of the same topic' },
  ],
}

export const lagTracker: ReferredRow = {
  kind: 'referred',
  name: 'lag of a group',
  cells: { ...ALWAYS_EXACT, trimmed: 'tells' },
  evidence: [
    { row: 'classic group' },
    { file: 'verify/sim/features/positions/bugs.ts', test: 'share-state-mended-late' },
    { file: 'src/kafka/lag/append-timeline.test.ts', test: 'offsets that are used again get their new time' },
    { file: 'src/kafka/lag/partition-tracker.test.ts', test: 'passing deleted records is unknown' },
  ],
}

export const keyIndex: ReferredRow = {
  kind: 'referred',
  name: 'key index',
  cells: { ...ALWAYS_EXACT, 'coordinator moved': NO_COORDINATOR },
  evidence: [
    { file: 'verify/sim/features/keys/bugs.ts', test: 'lookup-without-barrier' },
    { file: 'test/integration/keys/lookups.test.ts', test: 'after partitions were added' },
    { file: 'test/integration/keys/index-files.test.ts', test: 'runs that have outlived a rollback' },
    { file: 'test/integration/keys/index-files.test.ts', test: 'after an accepted loss' },
  ],
}

export const tieredManifest: ReferredRow = {
  kind: 'referred',
  name: 'tiered storage',
  cells: { ...ALWAYS_EXACT, 'coordinator moved': NO_COORDINATOR },
  evidence: [
    { file: 'test/integration/tiering/tiered-rollback.test.ts', test: 'serves its new records' },
    { file: 'test/integration/tiering/tiered-rollback.test.ts', test: 'a second rollback does not adopt the manifest' },
    { file: 'test/integration/tiering/tiered-loss.test.ts', test: 'tiered records survive the loss of disks' },
  ],
}

const OWN_TOPIC: Cell = { cannotApply: 'its internal topic refuses that' }

export const schemaRegistry: ReferredRow = {
  kind: 'referred',
  name: 'schema registry',
  cells: {
    ...ALWAYS_EXACT,
    'partitions added': OWN_TOPIC,
    recreated: OWN_TOPIC,
    trimmed: OWN_TOPIC,
    'coordinator moved': NO_COORDINATOR,
  },
  evidence: [
    { file: 'test/integration/storage/reissued-ids.test.ts', test: 'a declared rollback skips schema ids once' },
    { file: 'test/integration/schema-registry/schema-registry.test.ts', test: 'survive the death of the leader' },
  ],
}

export const copiedGroupOffsets: ReferredRow = {
  kind: 'referred',
  name: 'group offsets that a link copies',
  cells: { ...ALWAYS_EXACT, recreated: 'stops', ...atEveryLoss('stops') },
  evidence: [
    { row: 'cluster link' },
    { file: 'verify/sim/features/link/cases.suite.ts', test: 'group offsets follow the copy' },
    { file: 'verify/sim/features/link/bugs.ts', test: 'link-trusts-topic-name' },
  ],
}

export const jobOutcomes: ReferredRow = {
  kind: 'referred',
  name: 'stored results of jobs',
  cells: ALWAYS_EXACT,
  evidence: [
    { row: 'worker of `chronik/queue`' },
    { file: 'test/integration/jobs/job-results.test.ts', test: 'an outcome is not taken for that of a new queue' },
    { file: 'test/integration/jobs/job-results.test.ts', test: 'a reset overrides an outcome' },
  ],
}
