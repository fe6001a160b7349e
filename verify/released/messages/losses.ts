// The samples of the RPCs that accept a loss and that no release's conversation covers.

import { asLeaderEpoch, asLogId, asNodeId, asOffset } from '#foundation/base/brand.ts'
import { ACCEPT_LOSS_WITH_FLOORS_RPC } from '#log/replication/loss/loss-acceptance.ts'
import { exchange } from './sample.ts'

const [group, term] = [asLogId('t-0'), asLeaderEpoch(1_000_000)]

const orders = [
  { group, term, floor: { epoch: asLeaderEpoch(7), offset: asOffset(2 ** 40) } },
  { group, term, voters: [{ nodeId: asNodeId(2), directoryId: 'd2' }] },
]

export const LOSS_EXCHANGES = [exchange(ACCEPT_LOSS_WITH_FLOORS_RPC, { number: 2.25, orders }, [group])]
