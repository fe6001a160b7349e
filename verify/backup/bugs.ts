// Planted bugs of the backup simulation. Each removes one safeguard of decision 0124.

import { ContinuousPartition } from '../../src/backup/continuity.ts'
import { SinceCut } from '../../src/backup/cuts/since-cut.ts'
import { PartitionHistory } from '../../src/backup/partition-history.ts'
import { replaceMethod } from '../sim/world/replace.ts'

interface BackupBug {
  readonly name: string
  /** The failure that counts as finding the bug. */
  readonly symptom: RegExp
  /** Returns a function that removes the bug. */
  plant(): () => void
}

const continuity = ContinuousPartition.prototype

export const BUGS: readonly BackupBug[] = [
  {
    name: 'holes-hide-no-tombstone',
    symptom: /the live keys differ/,
    plant: () => replaceMethod(continuity, 'keepsTombstones', () => true),
  },
  {
    name: 'compacted-anchor-continues',
    symptom: /the live keys differ/,
    plant: () =>
      replaceMethod(continuity, 'compare', (_self, compare, args) =>
        compare(...args) === 'lost' ? 'lost' : 'continues',
      ),
  },
  {
    name: 'compaction-is-loss',
    symptom: /a loss is reported/,
    plant: () => replaceMethod(continuity, 'startOver', (_self, startOver, [logStart]) => startOver(logStart, 'lost')),
  },
  {
    name: 'unfinished-recopy-restored',
    symptom: /unchanged key/,
    plant: () =>
      replaceMethod(PartitionHistory.prototype, 'add', (_self, add, [piece, chunk]) =>
        add({ ...piece, recopy: null }, chunk),
      ),
  },
  {
    name: 'cut-ignores-compaction',
    symptom: /plain record/,
    // To a cut, the recopy that follows a hole is a loss.
    plant: () =>
      replaceMethod(SinceCut.prototype, 'add', (_self, add, [effect]) =>
        add({ ...effect, hasHole: false, hasLoss: false }),
      ),
  },
]
