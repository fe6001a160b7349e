// Planted bugs in the mending of groups' positions (law R17).

import { LossTerms } from '#node/admin/loss-terms.ts'
import { GroupOffsetStore } from '#kafka/groups/group-offset-store.ts'
import { OffsetMender } from '#kafka/groups/offset-mender.ts'
import { RaftLogHost } from '#log/replicated-log/raft-log-host.ts'
import { KnownEras } from '#log/replication/loss/log-eras.ts'
import type { Bug } from '../../world/bug.ts'
import { replaceMethod } from '../../world/replace.ts'

const ROLLBACK = { loss: 'rollback of its only replica', rounds: 2, hasFaults: false, snapshots: 'first' } as const
const NAIVE = { kind: 'classic', client: 'no epoch' } as const

export const POSITION_BUGS: readonly Bug[] = [
  {
    name: 'era-used-again',
    what: 'R17: a second rollback to one snapshot begins the era of the first',
    needs: { positions: ROLLBACK },
    plant: () => replaceMethod(LossTerms.prototype, 'choose', (_self, _original, [lowest]) => Promise.resolve(lowest)),
  },
  {
    name: 'ancestry-not-stored',
    what: 'R17: a position does not keep where its era began, so a newer snapshot after an older one hides records',
    needs: { positions: { ...ROLLBACK, rounds: 3, snapshots: 'any', group: { ...NAIVE, life: 'running' } } },
    plant: () =>
      replaceMethod(GroupOffsetStore.prototype, 'apply', (_self, original, [record, producerId]) =>
        original(
          { ...record, entry: record.entry && { ...record.entry, ancestry: [{ era: 2_000, startOffset: 0 }] } },
          producerId,
        ),
      ),
  },
  {
    name: 'cut-unnoticed',
    what: 'R17: the group coordinator never learns that a log lost records',
    needs: { positions: { ...ROLLBACK, group: { kind: 'consumer', life: 'stopped' } } },
    plant: () => replaceMethod(KnownEras.prototype, 'notice', () => undefined),
  },
  {
    name: 'share-state-mended-late',
    what: "R17: a share group's state is mended only when a consumer returns, so its lag is wrong until then",
    needs: { positions: { ...ROLLBACK, group: { kind: 'share', life: 'stopped' } } },
    plant: () => replaceMethod(KnownEras.prototype, 'onNewEra', () => () => undefined),
  },
  {
    name: 'members-keep-positions',
    what: 'R17: offsets are mended, but the members stay in their group',
    needs: { positions: { ...ROLLBACK, group: { ...NAIVE, life: 'running' } } },
    plant: () => replaceMethod(OffsetMender.prototype, 'removeMembers', () => true),
  },
  {
    name: 'first-commit-trusted',
    what: "R17: a member's first commit after a loss counts as checked, although it read the partition before",
    needs: { positions: { ...ROLLBACK, rounds: 1, group: { ...NAIVE, life: 'silent' } } },
    plant: () =>
      replaceMethod(OffsetMender.prototype, 'stamp', (_self, original, [commit, offsets]) =>
        original({ ...commit, generationIdOrMemberEpoch: -1 }, offsets),
      ),
  },
  {
    name: 'reset-taken-for-stale',
    what: "R17: an operator's reset after a loss is moved back to the loss offset",
    needs: { positions: { ...ROLLBACK, rounds: 3, group: { ...NAIVE, life: 'reset' } } },
    plant: () => replaceMethod(OffsetMender.prototype, 'stamp', (_self, _original, [, offsets]) => offsets),
  },
  {
    name: 'mended-to-log-end',
    what: 'R17: a position is compared with the log end offset, so a log that has regrown hides the loss',
    needs: { positions: { ...ROLLBACK, hasFaults: true } },
    plant: () =>
      replaceMethod(RaftLogHost.prototype, 'readEras', async (_self, original, args) => {
        const found = Array.from(await original(...args), ([id, logEras]) => {
          const eraStarts = logEras.eraStarts.map((start) => ({ ...start, startOffset: logEras.logEnd }))
          return [id, { ...logEras, eraStarts }] as const
        })
        return new Map(found)
      }),
  },
]
