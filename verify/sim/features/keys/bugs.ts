// Planted bugs of the key index.

import { AbortedBatchFilter } from '#foundation/records/aborted-batch-filter.ts'
import { KeyIndex } from '#kafka/key-index/key-index.ts'
import { KeyLookup } from '#kafka/key-index/key-lookup.ts'
import { RunDirectory } from '#kafka/key-index/runs/run-directory.ts'
import { DamagedRunError } from '#kafka/key-index/runs/run-format.ts'
import { IndexRun } from '#kafka/key-index/runs/run.ts'
import type { Bug } from '../../world/bug.ts'
import { replaceMethod } from '../../world/replace.ts'

const CALM = { tiers: false, indexFaults: [] } as const

export const KEY_BUGS: readonly Bug[] = [
  {
    name: 'aborted-keys-indexed',
    what: 'R21.1: the index takes the records of aborted transactions',
    needs: CALM,
    plant: () => replaceMethod(AbortedBatchFilter.prototype, 'isAborted', () => false),
  },
  {
    name: 'lookup-without-barrier',
    what: 'R21.2: a deposed leader answers a lookup',
    nodes: 3,
    needs: { ...CALM, faults: ['depose-leader', 'pause-leader'] },
    plant: () => replaceMethod(KeyLookup.prototype, 'confirmLeadership', () => Promise.resolve(true)),
  },
  {
    name: 'lookup-before-catch-up',
    what: 'R21.2: a lookup does not wait for the index',
    needs: CALM,
    plant: () => replaceMethod(KeyIndex.prototype, 'hasReached', () => true),
  },
  {
    name: 'lookup-passes-transaction',
    what: 'R21.2: a lookup does not wait for the marker of a transaction that has its key',
    needs: CALM,
    plant: () => replaceMethod(KeyIndex.prototype, 'unstableEndOf', () => Promise.resolve(0)),
  },
  {
    name: 'compacted-gap-ignored',
    what: 'R21.3: an index that compaction has overtaken answers before it has read the superseding records',
    needs: { tiers: false, indexFaults: ['stall'], faults: ['reset'] },
    plant: () => replaceMethod(KeyIndex.prototype, 'onGap', () => undefined),
  },
  {
    name: 'run-crc-unchecked',
    what: 'R21.5: the pages of a run are used without their CRC',
    needs: { tiers: false, indexFaults: ['flip-entry'] },
    plant: () => replaceMethod(IndexRun.prototype, 'verify', () => undefined),
  },
  {
    name: 'missing-run-skipped',
    what: 'R21.5: a lookup goes on to older runs if one is missing',
    needs: { tiers: false, indexFaults: ['delete', 'delete-all'] },
    plant: () =>
      replaceMethod(IndexRun.prototype, 'find', (_self, original, args) =>
        original(...args).catch((error: unknown) =>
          error instanceof DamagedRunError ? undefined : Promise.reject(error),
        ),
      ),
  },
  {
    name: 'older-run-wins',
    what: "R21.1: a merge keeps a key's oldest entry",
    needs: CALM,
    plant: () =>
      replaceMethod(RunDirectory.prototype, 'write', (_self, original, [plan]) =>
        original({ ...plan, inputs: plan.inputs.toReversed() }),
      ),
  },
]
