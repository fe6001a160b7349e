// The planted bugs of quiet peers. Each removes one of the ways in which a node learns of a peer that it does not watch.

import { ClusterNode } from '#log/peers/cluster-node.ts'
import { HistoryCheck } from '#log/peers/history/history-check.ts'
import { LatePartners } from '#log/peers/late-partners.ts'
import { PeerHeartbeatState } from '#log/peers/liveness/peer.ts'
import { FrameKind } from '#log/peers/frame-kinds.ts'
import { GroupPeers } from '#log/replication/group/group-peers.ts'
import type { Bug } from '../../world/bug.ts'
import { replaceGetter, replaceMethod } from '../../world/replace.ts'
import { cellOf } from './fleet.ts'
import type { IncidentName } from './incidents.ts'

const only = (incident: IncidentName) => ({ cells: { incidents: [incident], isUpgraded: false } })

export const CELL_BUGS: readonly Bug[] = [
  {
    name: 'quiet-partner',
    what: 'the voters of a group are quiet if they are in different cells',
    needs: only('leader-across-cells'),
    plant: () => replaceGetter(GroupPeers.prototype, 'partners', () => []),
  },
  {
    name: 'late-partner-ignored',
    what: "a node ignores the report that a peer's partner is late",
    needs: only('power-cut'),
    plant: () => replaceMethod(LatePartners.prototype, 'receive', () => undefined),
  },
  {
    name: 'quiet-history-skipped',
    what: 'a node skips the histories that a peer has of nodes in other cells',
    needs: only('rollback-without-partners'),
    plant: () =>
      replaceMethod(HistoryCheck.prototype, 'compareAndAdopt', (_self, original, [peer, theirs]) =>
        original(
          peer,
          theirs.filter(({ node }) => cellOf(node) === cellOf(peer.node)),
        ),
      ),
  },
  {
    name: 'quiet-progress-unsent',
    what: 'a node tells its quiet peers nothing of its progress',
    needs: only('rollback-without-partners'),
    plant: () =>
      replaceMethod(ClusterNode.prototype, 'send', (node, original, args) => {
        const [to, , [head]] = args
        return (head?.[0] === FrameKind.PROGRESS && node.liveness!.isQuiet(to)) || original(...args)
      }),
  },
  {
    name: 'quiet-probe-unawaited',
    what: 'a quiet peer need not reply to a probe',
    needs: only('broken-quiet-link'),
    plant: () => replaceGetter(PeerHeartbeatState.prototype, 'awaitsReply', () => false),
  },
  {
    name: 'quiet-findings-unfetched',
    what: "a node never fetches a quiet peer's health report",
    needs: only('sick-shard'),
    plant: () => replaceMethod(ClusterNode.prototype, 'hasFindings', () => false),
  },
]
