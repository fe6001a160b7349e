// Cluster-wide operations: status and partition leadership.

import * as z from 'zod/mini'
import { AclOperation } from '../../../security/rights.ts'
import { about, index, named, next, page, text, whole } from '../fields.ts'
import type { Operation } from '../operation.ts'

export const PAGE_LIMIT_DEFAULT = 500
export const PAGE_LIMIT_MAX = 5000

export const partition = z.strictObject({
  partition: index(),
  leader: about('The node id of the leader; null if no leader is known.', z.nullable(index())),
  leaderEpoch: z.int(),
  replicas: about(
    'Node ids, the preferred leader first. During a reassignment: the target, then the replicas that are being removed.',
    z.array(index()),
  ),
  switching: about(
    'Present while a change of voters leaves the partition without a leader for a moment. It does not count as offline.',
    z.optional(z.boolean()),
  ),
  reassignment: about(
    'Absent unless the partition is being reassigned.',
    z.optional(
      z.strictObject({
        voters: about('The replicas that count towards a majority.', z.array(index())),
        target: z.array(index()),
      }),
    ),
  ),
  isr: about('The in-sync replicas.', z.array(index())),
  minInSync: about(
    'The ISR size that `acks=all` requires: `min.insync.replicas`, or the replication factor if that is lower.',
    whole(),
  ),
  highWatermark: about(
    'The high watermark; null if the responding node holds no replica of the partition.',
    z.nullable(whole()),
  ),
  logEnd: about('The log end offset of the replica that reported the high watermark.', z.nullable(whole())),
})

const node = named(
  'Node',
  z.strictObject({
    nodeId: index(),
    rack: z.nullable(z.string()),
    machine: about(
      'The machine of the node, named by the node id of its first shard; absent if no node of the cluster is a shard.',
      z.optional(z.string()),
    ),
    up: about('Whether the responding node has heard from this node within the election timeout.', z.boolean()),
    bootId: about('Identifies the running process; null if unknown.', z.nullable(z.string())),
    version: about(
      'The Chronik version; null if the version is unknown, or if the node runs 0.1, which does not report its version.',
      z.optional(z.nullable(z.string())),
    ),
    draining: about('Whether the node is being drained, so that partition leadership moves away from it.', z.boolean()),
    role: about(
      'Whether the node votes on the metadata or only follows it; absent from versions in which every node is a voter.',
      z.optional(z.enum(['voter', 'learner'])),
    ),
    leaving: about('True while the node is being removed; otherwise absent.', z.optional(z.boolean())),
    encrypted: about(
      'Whether all traffic between this node and the responding node uses TLS; absent for the responding node itself, and ' +
        'if the two are not connected.',
      z.optional(z.boolean()),
    ),
    trouble: about(
      'A human-readable reason why the responding node cannot reach this node; absent if this node is reachable or is the responding node.',
      z.optional(z.string()),
    ),
    kafka: about('Addresses for Kafka clients, by listener name.', z.record(z.string(), z.string())),
    raft: z.nullable(z.string()),
    http: z.nullable(z.string()),
    leaders: about('The number of partitions that the node leads.', whole()),
    replicas: about('The number of replicas that the node holds.', whole()),
    behind: about("How many of the node's replicas are out of sync.", whole()),
  }),
)

const clusterStatus = {
  clusterId: z.string(),
  nodeId: about('The responding node.', index()),
  controller: z.strictObject({
    leader: about('The node id of the leader; null if no leader is known.', z.nullable(index())),
    epoch: z.int(),
  }),
  nodes: z.array(node),
  joining: about(
    'The ids of nodes that were admitted and are still catching up with the metadata; absent if there are none.',
    z.optional(z.array(index())),
  ),
  level: about(
    'The feature level: the version of the storage and wire formats. The feature level is raised after all nodes have been upgraded.',
    z.optional(
      z.strictObject({
        inForce: about('The active feature level; nodes write no format of a higher level.', whole()),
        known: about('The highest feature level that the responding node supports.', whole()),
      }),
    ),
  ),
  suspects: about(
    'Replicas on the responding node that may have lost data, and neither vote in elections nor count towards a majority ' +
      'until they recover; absent if there are none.',
    z.optional(
      z.strictObject({
        replicas: whole(),
        stuck: about('How many of the replicas that may have lost data cannot recover automatically.', whole()),
      }),
    ),
  ),
  partitions: z.strictObject({
    topics: whole(),
    total: whole(),
    underReplicated: about(
      'Partitions with a replica outside the ISR, not counting new replicas of a reassignment.',
      whole(),
    ),
    underMinInSync: about('Partitions whose ISR is too small for `acks=all`.', whole()),
    offline: about('Partitions without a leader, which serve neither reads nor writes.', whole()),
    reassigning: about('Partitions that are being reassigned; absent if there are none.', z.optional(whole())),
  }),
  spareNodes: about('How many more nodes, whichever they are, can fail while every partition stays writable.', whole()),
}

const partitionName = { topic: text(), partition: index() }

const LOSS_DETAILS =
  'The request also works on a node that is waiting for a controller to be elected. Before a data loss can be ' +
  'accepted, every replica of the partition must respond, because an unreachable replica may hold more records than ' +
  'the others.'

export const clusterOperations = {
  cluster: {
    method: 'GET',
    path: '/cluster',
    quota: 'request',
    needs: { request: AclOperation.describe },
    subject: 'Cluster',
    summary: 'Describes the cluster',
    details: 'With `partitions=true`, the response also holds a page of partitions, sorted by topic name.',
    query: z.strictObject({
      partitions: about('Whether partitions are listed.', z._default(z.boolean(), false)),
      topic: about('Lists only the partitions of this topic.', z.optional(text())),
      ...page(PAGE_LIMIT_DEFAULT, PAGE_LIMIT_MAX),
    }),
    answer: named(
      'ClusterStatus',
      z.strictObject({
        ...clusterStatus,
        page: z.optional(
          z.strictObject({ partitions: z.array(z.extend(partition, { topic: z.string() })), next: next() }),
        ),
      }),
    ),
  },
  transferLeader: {
    method: 'POST',
    path: '/cluster/transfer-leader',
    quota: 'request',
    audit: { action: 'leader.elect', input: ['topic', 'partition', 'to'] },
    needs: { request: AclOperation.alter },
    subject: 'Cluster',
    summary: 'Transfers the leadership of a partition',
    details: 'The node responds when the new leader has taken over, or when the transfer is known to have failed.',
    body: z.strictObject({
      topic: text(),
      partition: index(),
      to: about(
        'The new leader. By default, leadership moves to the preferred replica or, if that replica already leads, to the ' +
          'most up-to-date replica.',
        z.optional(index()),
      ),
    }),
    answer: z.strictObject({ leader: index(), leaderEpoch: z.int() }),
    errors: [
      'UNKNOWN_TOPIC_OR_PARTITION',
      'UNKNOWN_NODE',
      'NOT_A_REPLICA',
      'TARGET_UNFIT',
      'NOT_LEADER',
      'NO_LEADER',
      'TIMED_OUT',
    ],
  },
  drain: {
    method: 'POST',
    path: '/cluster/drain',
    quota: 'request',
    audit: { action: 'node.drain', input: ['node', 'undo'] },
    needs: { request: AclOperation.alter },
    subject: 'Cluster',
    summary: 'Drains a node of its leaderships, or undoes the drain',
    details:
      'The cluster metadata records that a node is drained, so the drain survives restarts. `GET /cluster` shows how many ' +
      'partitions a drained node still leads. With shards, all nodes of its machine are drained.',
    body: z.strictObject({
      node: index(),
      undo: about('Lets the node lead partitions again.', z._default(z.boolean(), false)),
    }),
    answer: z.strictObject({ leaderships: about('How many partitions the node leads at the moment.', whole()) }),
    errors: ['UNKNOWN_NODE', 'TARGET_UNFIT', 'NOT_LEADER', 'NO_LEADER', 'TIMED_OUT'],
  },
  upgrade: {
    method: 'POST',
    path: '/cluster/upgrade',
    quota: 'request',
    audit: { action: 'feature.upgrade' },
    needs: { request: AclOperation.alter },
    subject: 'Cluster',
    summary: 'Raises the feature level to the highest that all nodes support',
    details:
      'Once the feature level is raised, no node can be downgraded to a version that does not support the new level. If ' +
      'nobody requests it, the feature level is raised automatically when `chronik.upgrade.delay.ms` has passed since the ' +
      'last node was upgraded.',
    body: z.strictObject({
      dryRun: about('Only checks whether the feature level can be raised.', z._default(z.boolean(), false)),
    }),
    answer: z.strictObject({
      before: about('The previous feature level.', whole()),
      level: about('The new feature level; in a dry run, the level that the cluster could be raised to.', whole()),
    }),
    errors: ['UPGRADE_BLOCKED', 'NO_LEADER', 'TIMED_OUT'],
  },
  metadataCopy: {
    method: 'GET',
    path: '/cluster/metadata',
    quota: 'request',
    needs: { request: AclOperation.clusterAction },
    subject: 'Cluster',
    summary: 'Returns a snapshot of the cluster metadata, for a backup',
    details: 'The metadata snapshot has the same format in which the nodes store it.',
    query: z.strictObject({
      after: about(
        'The `offset` of an earlier response; the metadata is sent only if it has changed since.',
        z.optional(whole()),
      ),
      secrets: about(
        'Includes the stored SCRAM credentials. Only an authenticated caller can request the credentials.',
        z._default(z.boolean(), false),
      ),
    }),
    answer: z.strictObject({
      clusterId: z.string(),
      offset: about('The metadata offset, which increases with every metadata change.', whole()),
      metadata: about('The metadata snapshot in base64; null if the metadata has not changed.', z.nullable(z.string())),
      secrets: z.optional(z.string()),
      deletedTopics: about(
        'The ids of the last 10,000 topics that were deleted since this node started. Sent with the snapshot.',
        z.optional(z.array(z.string())),
      ),
    }),
    errors: ['NO_LEADER'],
  },
  losses: {
    method: 'GET',
    path: '/cluster/losses',
    quota: 'request',
    needs: { request: AclOperation.describe },
    subject: 'Cluster',
    summary: 'Lists offline partitions, and which of them lost a majority of their replicas',
    details: LOSS_DETAILS,
    answer: z.strictObject({
      newDisks: about(
        'Nodes whose replacement disks cannot join the cluster yet, because too few intact nodes remain to confirm what the ' +
          'lost disks held.',
        z.array(index()),
      ),
      partitions: about(
        'While the metadata log has no leader, only `__cluster_metadata` is listed.',
        z.array(
          z.strictObject({
            ...partitionName,
            replicas: z.array(
              z.strictObject({
                node: index(),
                lost: about(
                  'Whether the replica lost its data; null if the replica does not respond.',
                  z.nullable(z.boolean()),
                ),
                logEnd: about('The log end offset of the replica.', z.nullable(whole())),
              }),
            ),
            why: about(
              'The reason why the data loss cannot be accepted, and what to do instead; null if the loss can be accepted.',
              z.nullable(z.string()),
            ),
          }),
        ),
      ),
    }),
    errors: ['NO_LEADER'],
  },
  acceptLoss: {
    method: 'POST',
    path: '/cluster/accept-loss',
    quota: 'request',
    audit: { action: 'loss.accept', input: ['newDisks', 'partitions'], list: 'partitions' },
    needs: { request: AclOperation.alter },
    subject: 'Cluster',
    summary: 'Accepts data loss in partitions that lost a majority of their replicas',
    details:
      'Each partition whose data loss is accepted gets a leader again, and continues from the replica with the longest ' +
      `log. Records that only the lost replicas held cannot be recovered by any means. ${LOSS_DETAILS}`,
    body: z.strictObject({
      newDisks: about(
        'The ids of the nodes whose replacement disks are to take the place of their lost disks immediately.',
        z._default(z.array(index()), []),
      ),
      partitions: z._default(z.array(z.strictObject(partitionName)), []),
    }),
    answer: z.strictObject({
      newDisks: z.array(index()),
      partitions: z.array(
        z.strictObject({
          ...partitionName,
          epoch: about('The next leader epoch of the partition will be higher than this value.', z.int()),
        }),
      ),
      refused: about(
        'Partitions whose loss was not accepted, with the reason and what to do instead.',
        z.array(z.strictObject({ ...partitionName, why: z.string() })),
      ),
    }),
    errors: ['NO_LEADER'],
  },
} as const satisfies Readonly<Record<string, Operation>>
