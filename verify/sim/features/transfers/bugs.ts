// Planted bugs of the cut. Each breaks one rule of law R13.

import { CutGate } from '#side-processes/backup/cuts/cut-gate.ts'
import { type OffsetChange, OffsetsReplay } from '#side-processes/cluster-reader/offsets-replay.ts'
import { SinceCut } from '#side-processes/backup/cuts/since-cut.ts'
import { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { decodeGroupRecord } from '#kafka/groups/group-records.ts'
import { CommitGate } from '#side-processes/link/cut/commit-gate.ts'
import { CutStager } from '#side-processes/link/cut/cut-stager.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { isTransactionalOrControlAt } from '#foundation/records/markers.ts'
import { recordsOf } from '#foundation/records/read.ts'
import { CutAborter } from '#side-processes/restore/cut-aborter.ts'
import { MarkerGate } from '#kafka/transactions/marker-gate.ts'
import type { Bug } from '../../world/bug.ts'
import { replaceMethod } from '../../world/replace.ts'

export const TRANSFER_BUGS: readonly Bug[] = [
  {
    name: 'cut-without-hold',
    what: 'R13.2: a coordinator keeps sending commit markers after it has returned its position',
    nodes: 3,
    plant: () =>
      replaceMethod(MarkerGate.prototype, 'hold', (_self, begin) => {
        const hold = begin()
        hold.release()
        return hold
      }),
  },
  {
    name: 'cut-not-closed',
    what: 'R13.4: a cut is returned before the markers below its positions are committed',
    plant: () =>
      replaceMethod(MarkerGate.prototype, 'hold', (_self, begin) => ({
        ...begin(),
        close: () => Promise.resolve({ errorCode: ErrorCode.NONE, waitsFor: null }),
      })),
  },
  {
    name: 'cut-stored-early',
    what: 'R13.5: a backup stores a cut before it has the records from before the closing',
    needs: { copier: 'backup', trimShare: 0 },
    plant: () =>
      replaceMethod(CutGate.prototype, 'release', (_self, release) =>
        release({ allMs: Infinity, currentMs: Infinity }),
      ),
  },
  {
    name: 'offsets-beyond-cut',
    what: 'R13.6: the offsets of a cut include those of later transactions',
    needs: { copier: 'backup', trimShare: 0 },
    plant: () =>
      replaceMethod(OffsetsReplay.prototype, 'changesAt', (_self, changesAt, [query]) =>
        changesAt({ ...query, cut: { ...query.cut, clusterId: 'another' } }),
      ),
  },
  {
    name: 'link-drops-cut-offsets',
    what: 'R13.6: a link stages a cut without its group offsets',
    needs: { copier: 'link' },
    plant: () =>
      replaceMethod(CutStager.prototype, 'stage', (_self, stage, [closed, ...rest]) =>
        stage({ ...closed, offsets: [] }, ...rest),
      ),
  },
  {
    name: 'plain-commit-after-hold',
    what: 'R13.7: the offsets of a cut include the plain commits until it is stored',
    needs: { copier: 'backup', trimShare: 0 },
    plant: countLatePlainCommits,
  },
  {
    name: 'cut-ignores-holes',
    what: 'R13.8: a backup keeps a cut although records were compacted before it read them',
    needs: { copier: 'backup', trimShare: 0, compactsAtOnce: true },
    plant() {
      const undo = [
        replaceMethod(SinceCut.prototype, 'add', (_self, add, [effect]) => add({ ...effect, hasHole: false })),
        replaceMethod(CutGate.prototype, 'take', (_self, take, [of, piece, readUpToMs]) =>
          take(of, { ...piece, isCompacted: false }, readUpToMs),
        ),
      ]
      return () => undo.forEach((one) => one())
    },
  },
  {
    name: 'cut-survives-loss',
    what: 'R13.9: a restore trusts a cut although a partition has lost records since',
    needs: { losesPartition: true },
    plant: () => replaceMethod(SinceCut.prototype, 'add', (_self, add, [effect]) => add({ ...effect, hasLoss: false })),
  },
  {
    name: 'restore-keeps-later-commits',
    what: 'R13.10: a restore leaves the commit markers beyond the cut as they are',
    needs: { copier: 'backup', trimShare: 0 },
    plant: () => replaceMethod(CutAborter.prototype, 'rewrite', (_self, _rewrite, [batches]) => batches),
  },
  {
    name: 'restore-keeps-later-trims',
    what: 'R13.10: a restored partition starts at the log start offset of the end of the backup',
    needs: { copier: 'backup', trimShare: 0.03 },
    plant: () =>
      replaceMethod(PointInTimeBackupView.prototype, 'withCut', (_self, withCut, [cut]) =>
        withCut({ ...cut, since: new Map() }),
      ),
  },
  {
    name: 'link-passes-later-commits',
    what: 'R13.10: a link appends the commit markers beyond its cut',
    needs: { copier: 'link' },
    plant: () => replaceMethod(CommitGate.prototype, 'endOf', (_self, _endOf, [, goal]) => goal),
  },
]

function countLatePlainCommits(): () => void {
  const commits = new Map<string, OffsetChange>()
  const undo = [
    replaceMethod(OffsetsReplay.prototype, 'add', (_self, add, [bytes, at]) => {
      add(bytes, at)
      for (const stored of isTransactionalOrControlAt(bytes, at) ? [] : recordsOf(bytes, at)) {
        const record = decodeGroupRecord(stored)
        if (record.type !== 'offset' || record.entry === null) continue
        const { group, topic, partition, entry } = record
        const change = {
          group,
          topic,
          topicId: ZERO_UUID,
          partition,
          offset: entry.offset,
          leaderEpoch: -1,
          metadata: null,
        }
        // Change the object that the pending cuts refer to.
        Object.assign(
          commits.getOrInsertComputed(`${group} ${topic} ${partition}`, () => change),
          change,
        )
      }
    }),
    replaceMethod(OffsetsReplay.prototype, 'changesAt', (_self, changesAt, [query]) =>
      changesAt(query)?.concat([...commits.values()]),
    ),
  ]
  return () => undo.forEach((one) => one())
}
