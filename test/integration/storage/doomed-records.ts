// A partition that is about to lose records in a rollback, and the groups that read it.

import type { Cluster } from '#clients/client/cluster.ts'
import { GroupMember } from '#clients/client/consumer/group-member.ts'
import { commitOffsets, fetchCommittedWithEpochs } from '#clients/client/consumer/group-offsets.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { asLeaderEpoch } from '#foundation/base/brand.ts'
import { epochEraOf } from '#foundation/base/era.ts'
import { offsetCommit } from '#foundation/protocol/messages/offset-commit.ts'
import { declareRollback, snapshotDisk } from '#node/server/testing/rollbacks.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

export const PARTITION = { topic: 'audit', partition: 0 }
export const WAIT_MS = 30_000

/** Node 2 has the only replica by default. Its snapshot has two records, and its log four. */
export async function withDoomedRecords(replicas = [2]) {
  const lines: string[] = []
  const cluster = SimCluster.off({
    log: (line) => lines.push(line),
    config: {
      'offsets.topic.num.partitions': '1',
      'transaction.state.log.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
    },
  })
  await cluster.boot(...cluster.ids)
  await cluster.create('audit', { assignments: [replicas] })
  await cluster.writeEach('audit', ['kept 0', 'kept 1'])
  let revert = snapshotDisk(cluster, 2)
  await cluster.writeEach('audit', ['lost 2', 'lost 3'])
  const epoch = (): number => cluster.partition(1, 'audit').leaderEpoch
  /** By default to the snapshot with two records. */
  const rollBack = async (other?: () => void): Promise<void> => {
    const before = epochEraOf(asLeaderEpoch(epoch()))
    ;(other ?? revert)()
    if (other === undefined) revert = snapshotDisk(cluster, 2)
    declareRollback(cluster, 2)
    await cluster.boot(2)
    await cluster.until(
      'the partition resumes',
      () => cluster.leaderOf('audit') !== undefined && epochEraOf(asLeaderEpoch(epoch())) > before,
      WAIT_MS,
    )
  }
  /** The groups that a node has named as possibly skipping records. */
  const warned = (): string[] => lines.flatMap((line) => /may have skipped.* group=(\S+)/.exec(line)?.[1] ?? [])
  return { cluster, client: cluster.client(), epoch, rollBack, snapshot: () => snapshotDisk(cluster, 2), warned }
}

/** Commits as a consumer with manually assigned partitions does, and returns the error code. */
export function commit(
  cluster: SimCluster,
  client: Cluster,
  groupId: string,
  committedOffset: number,
  committedLeaderEpoch = -1,
) {
  const partitions = [{ partitionIndex: 0, committedOffset, committedLeaderEpoch, committedMetadata: '' }]
  const request = { groupId, generationIdOrMemberEpoch: -1, memberId: '', topics: [{ name: 'audit', partitions }] }
  const sent = new Coordinator(client, groupId).call({ timeoutMs: WAIT_MS }, (connection) =>
    connection.request(offsetCommit, () => request, { versionMax: 9 }),
  )
  return cluster.settle(
    sent.then(({ topics }) => topics[0]!.partitions[0]!.errorCode),
    WAIT_MS,
  )
}

export async function committed(cluster: SimCluster, client: Cluster, groupId: string): Promise<number | undefined> {
  const fetched = fetchCommittedWithEpochs(new Coordinator(client, groupId), groupId, [PARTITION], WAIT_MS)
  return (await cluster.settle(fetched, WAIT_MS))[0]?.offset
}

/** Members of groups that read the partition. They commit offset 5 without a leader epoch. */
export function membersOf(cluster: SimCluster, client: Cluster) {
  const timers = { sessionTimeoutMs: 120_000, rebalanceTimeoutMs: WAIT_MS, heartbeatMs: 1_000 }
  const joined = async (groupId: string, topics = ['audit']): Promise<GroupMember> => {
    const member = new GroupMember(client, { groupId, topics, ...timers }, () => undefined)
    await cluster.settle(member.join(), WAIT_MS)
    return member
  }
  const commitAs = (member: GroupMember, groupId: string, offset = 5): Promise<void> =>
    cluster.settle(
      commitOffsets(member.coordinator, groupId, [{ ...PARTITION, offset }], member.committer, WAIT_MS),
      WAIT_MS,
    )
  return { joined, commitAs }
}

export async function restart(cluster: SimCluster): Promise<void> {
  for (const id of cluster.ids) cluster.kill(id)
  await cluster.boot(...cluster.ids)
  await cluster.until('the partition is led', () => cluster.leaderOf('audit') !== undefined)
}
