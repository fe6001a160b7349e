// Planted bugs of queues: retention, retry options, confirmations, and the hand-over of locks.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { DeliveryWindow } from '#kafka/share/delivery/delivery-window.ts'
import { QueueRpc } from '#kafka/share/queue-rpc.ts'
import { ShareManager } from '#kafka/share/share.ts'
import { ShareStateAdmin } from '#kafka/share/state/state-admin.ts'
import { ShareStateClient } from '#kafka/share/state/state-client.ts'
import type { Bug } from '../../world/bug.ts'
import { replaceMethod } from '../../world/replace.ts'
import { joinDuringOutage, keepEpochOfFirstJoin } from './interrupted-join.ts'

const FAILOVERS = { faults: ['kill-leader', 'kill-leader', 'depose-leader'] } as const

export const JOB_BUGS: readonly Bug[] = [
  {
    name: 'retention-without-proof',
    what: 'R10: retention deletes expired jobs while a share coordinator is unavailable or a group has not begun',
    plant: () =>
      replaceMethod(
        ShareManager.prototype,
        'finishedBelow',
        async (_self, original, [of, expired]) => (await original(of, expired)) || expired,
      ),
  },
  {
    name: 'retention-asks-one-group',
    what: 'R10: retention deletes the jobs that the fastest group has finished',
    plant: () =>
      replaceMethod(ShareStateAdmin.prototype, 'listReaders', async (_self, original, args) => {
        const { states } = await original(...args)
        return {
          errorCode: ErrorCode.NONE,
          grant: null,
          states: states.toSorted((a, b) => b.startOffset - a.startOffset).slice(0, 1),
        }
      }),
  },
  {
    name: 'start-passes-retry',
    what: 'the stored start offset passes a job that waits for a retry',
    plant: () =>
      replaceMethod(DeliveryWindow.prototype, 'takeUpdate', (self, original) => ({
        ...original(),
        startOffset: self.ranges[0]!.firstOffset,
      })),
  },
  {
    name: 'own-backoff-forgotten',
    what: "a new leader shortens a job's own back-off to that of its queue",
    nodes: 3,
    needs: FAILOVERS,
    plant: () =>
      replaceMethod(DeliveryWindow.prototype, 'takeUpdate', (_self, original) => {
        const update = original()
        return { ...update, stateBatches: update.stateBatches.map((batch) => ({ ...batch, ownWaitMs: 0 })) }
      }),
  },
  {
    name: 'hand-back-costs-attempt',
    what: 'a job that is handed back counts as failed',
    plant: () =>
      replaceMethod(DeliveryWindow.prototype, 'acknowledge', (_self, original, [member, all, now]) =>
        original(
          member,
          all.map((one) => ({ ...one, isUnattempted: false })),
          now,
        ),
      ),
  },
  {
    name: 'finished-job-confirmed',
    what: "R9: a worker's acknowledgement succeeds below the start offset, although another worker has finished the job",
    plant: () =>
      replaceMethod(DeliveryWindow.prototype, 'acknowledge', (_self, original, [member, all, now]) =>
        original(
          member,
          all.map((one) => ({ ...one, needsLock: false })),
          now,
        ),
      ),
  },
  {
    name: 'locks-not-stored',
    what: 'a deposed or stopping leader drops its locks',
    plant: () =>
      replaceMethod(ShareStateClient.prototype, 'send', (_self, original, [command, ...rest]) =>
        original({ ...command, locks: [] }, ...rest),
      ),
  },
  {
    name: 'hand-over-not-awaited',
    what: 'a new leader reads the state before its predecessor has stored its locks',
    nodes: 3,
    plant: () => replaceMethod(QueueRpc.prototype, 'awaitHandOver', () => Promise.resolve()),
  },
  {
    name: 'join-keeps-expired-session',
    what: 'a worker whose session expires while it looks up its first topics does not rejoin, and fails',
    nodes: 1,
    provoke: joinDuringOutage,
    plant: keepEpochOfFirstJoin,
  },
]
