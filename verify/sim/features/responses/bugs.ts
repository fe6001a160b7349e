// Planted bugs that break law R15.

import { ClusterView } from '#kafka/broker/cluster-view.ts'
import { ResponseQueue } from '#kafka/broker/connection/response-queue.ts'
import { FetchEntry } from '#kafka/broker/fetch/fetch-entry.ts'
import { Partition } from '#kafka/partition/partition.ts'
import { PeerDoubts } from '#log/peers/peer-doubts.ts'
import type { Bug } from '../../world/bug.ts'
import { replaceGetter, replaceMethod } from '../../world/replace.ts'

export const RESPONSE_BUGS: readonly Bug[] = [
  {
    name: 'read-overtakes-produce',
    what: 'R15.1: a read starts before the Produce requests in front of it are answered',
    plant: () => replaceGetter(ResponseQueue.prototype, 'requests', () => []),
  },
  {
    name: 'leaderless-without-epoch',
    what: 'R15.3: a partition without a leader is reported with epoch -1',
    nodes: 3,
    plant: () =>
      replaceMethod(ClusterView.prototype, 'presumedLeadership', (_self, leadership, args) => {
        const known = leadership(...args)
        return known.leaderId < 0 ? { ...known, leaderEpoch: -1 } : known
      }),
  },
  {
    name: 'doubt-reported-as-down',
    what: 'R15.5: a node reports every peer that it does not reach as down',
    nodes: 3,
    plant: () => replaceMethod(PeerDoubts.prototype, 'doubtOf', () => undefined),
  },
  {
    name: 'empty-fetch-hides-record',
    what: 'R15.7: a fetch whose records are not ready is answered with no records, no error and the high watermark',
    plant: () => replaceMethod(FetchEntry.prototype, 'withholdsRecords', () => false),
  },
  {
    name: 'election-looks-like-truncation',
    what: 'R15.8: librdkafka is told where an epoch ended, although no record was lost there',
    plant: () =>
      replaceMethod(Partition.prototype, 'endOfEpoch', (_self, endOfEpoch, [request]) =>
        endOfEpoch({ ...request, reportsOnlyLosses: false }),
      ),
  },
]
