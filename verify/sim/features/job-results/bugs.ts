// Planted bugs of stored results.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { JobEndings } from '#kafka/share/delivery/job-endings.ts'
import { PendingChanges } from '#kafka/share/delivery/pending-changes.ts'
import { SharePartition } from '#kafka/share/delivery/share-partition.ts'
import { JobEventTopics } from '#kafka/share/outcomes/event-topics.ts'
import { OutcomeWriter } from '#kafka/share/outcomes/outcome-writer.ts'
import { UNBOUNDED_OFFSET } from '#kafka/share/delivery/delivery-ranges.ts'
import type { Bug } from '../../world/bug.ts'
import { replaceMethod } from '../../world/replace.ts'

const FAILOVERS = { nodes: 3, needs: { faults: ['kill-leader', 'kill-leader', 'depose-leader'] } } as const

export const JOB_RESULT_BUGS: readonly Bug[] = [
  {
    name: 'result-not-stored',
    what: 'R9.27: the share state has the acknowledgement without its result',
    ...FAILOVERS,
    plant: () =>
      replaceMethod(PendingChanges.prototype, 'add', (_self, original, [batch]) => original({ ...batch, error: '' })),
  },
  {
    name: 'outcome-before-commit',
    what: 'R9.27: a leader publishes an outcome whose acknowledgement is not committed',
    ...FAILOVERS,
    plant: () => replaceMethod(OutcomeWriter.prototype, 'commitOutcomes', async () => ErrorCode.NONE),
  },
  {
    name: 'outcome-given-up',
    what: 'R9.27: a job ends although the events topic has not taken its outcome',
    ...FAILOVERS,
    plant: () =>
      replaceMethod(JobEventTopics.prototype, 'publish', async (_self, original, args) => {
        const upTo = await original(...args)
        return typeof upTo === 'string' ? Infinity : upTo
      }),
  },
  {
    name: 'outcome-ends-others',
    what: 'R9.27: a publication also ends the jobs that have finished meanwhile',
    plant: () =>
      replaceMethod(JobEndings.prototype, 'finish', (_self, original) =>
        original({ firstOffset: 0, lastOffset: UNBOUNDED_OFFSET }),
      ),
  },
  {
    name: 'finished-before-published',
    what: 'R9.27: a lookup does not wait for the publication of an outcome',
    plant: () =>
      replaceMethod(SharePartition.prototype, 'progressAt', (_self, original, args) => {
        const progress = original(...args)
        return progress === 'publishing' ? 'finished' : progress
      }),
  },
]
