// Cluster-wide operations: status, partition leadership, draining a node, and accepting a loss. The reach of ACLs is
// what they deny beyond what they name.

import * as z from 'zod/mini'
import { REPAIR_STATES } from '#foundation/base/features/scrub-terms.ts'
import { REPORTED_CAUSES } from '#log/health/verdict.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import {
  withDescription,
  nodeIdOrPartitionField,
  namedSchema,
  nextPageField,
  paginationFields,
  textField,
  integerField,
} from '../fields.ts'
import type { Operation } from '../operation.ts'
import { survivalSchema } from './survival.ts'
import { bucketFindings } from './tiers.ts'

export const PAGE_LIMIT_DEFAULT = 500
export const PAGE_LIMIT_MAX = 5000

export const partitionViewSchema = z.strictObject({
  partition: nodeIdOrPartitionField(),
  leader: withDescription("The leader's node id; null if unknown.", z.nullable(nodeIdOrPartitionField())),
  leaderEpoch: z.int(),
  replicas: withDescription(
    'Node ids, the preferred leader first. During a reassignment: the target, then the replicas that are being removed.',
    z.array(nodeIdOrPartitionField()),
  ),
  switching: withDescription(
    'Present while a change of voters leaves the partition without a leader for a moment. It does not count as offline.',
    z.optional(z.boolean()),
  ),
  reassignment: withDescription(
    'Absent unless the partition is being reassigned.',
    z.optional(
      z.strictObject({
        voters: withDescription('The replicas that count towards a majority.', z.array(nodeIdOrPartitionField())),
        target: z.array(nodeIdOrPartitionField()),
      }),
    ),
  ),
  isr: withDescription('The in-sync replicas.', z.array(nodeIdOrPartitionField())),
  minInSync: withDescription('The ISR size that `acks=all` requires.', integerField()),
  highWatermark: withDescription('Null if the responding node holds no replica.', z.nullable(integerField())),
  logEnd: withDescription(
    'The log end offset of the replica that reported the high watermark.',
    z.nullable(integerField()),
  ),
})

const health = z.strictObject({
  isDemoted: withDescription('Whether the node transfers its leaderships and receives none.', z.boolean()),
  isBackingOff: withDescription(
    'Whether the node is demoted only until its back-off ends. Such a node is ready, and serves clients.',
    z.boolean(),
  ),
  causes: withDescription(
    'Empty on a healthy node. A node can have causes without being demoted, for example if all nodes have them.',
    z.array(
      z.strictObject({
        cause: withDescription(`One of ${REPORTED_CAUSES.map((cause) => `\`${cause}\``).join(', ')}.`, z.string()),
        detail: withDescription('The measurement, for a person to read.', z.string()),
      }),
    ),
  ),
})

const rollback = z.strictObject({
  detectedAtMs: withDescription("When it was detected, by the node's clock.", integerField()),
  detectedBy: withDescription(
    'The node that had seen a later state; null if an operator declared the rollback.',
    z.nullable(z.int()),
  ),
  shortened: withDescription(
    "The node's single-replica partitions, which have lost any records written after the snapshot; null until they are known.",
    z.nullable(
      z.strictObject({
        count: integerField(),
        partitions: withDescription(
          'The first 20.',
          z.array(
            z.strictObject({
              topic: withDescription('Null if the caller may not describe the topic.', z.nullable(z.string())),
              partition: nodeIdOrPartitionField(),
              endOffset: withDescription(
                'The log end offset in the snapshot; null if it is unknown.',
                z.nullable(integerField()),
              ),
            }),
          ),
        ),
      }),
    ),
  ),
})

const damage = z.strictObject({
  replicas: withDescription('The number of damaged replicas.', integerField()),
  ranges: withDescription(
    'Up to ten damaged offset ranges, beginning with the unrepairable ones.',
    z.array(
      z.strictObject({
        topic: withDescription(
          'Null if the topic is unknown, or if the caller may not describe it.',
          z.nullable(z.string()),
        ),
        partition: nodeIdOrPartitionField(),
        from: integerField(),
        to: withDescription('The offset after the last damaged one.', integerField()),
        state: withDescription('With `unrepairable`, no replica can supply the records.', z.enum(REPAIR_STATES)),
      }),
    ),
  ),
  hasMore: withDescription('Whether the node has further ranges, which the scrub status lists.', z.boolean()),
})

const node = namedSchema(
  'Node',
  z.strictObject({
    nodeId: nodeIdOrPartitionField(),
    rack: z.nullable(z.string()),
    machine: withDescription(
      "Its machine, named by its first shard's id; absent without shards.",
      z.optional(z.string()),
    ),
    up: withDescription(
      'Whether the responding node has heard from this node within the election timeout.',
      z.boolean(),
    ),
    bootId: withDescription('Identifies the running process; null if unknown.', z.nullable(z.string())),
    version: withDescription('The Chronik version; null if unknown.', z.optional(z.nullable(z.string()))),
    draining: withDescription('Whether leadership is kept away from the node.', z.boolean()),
    role: withDescription(
      'Whether the node votes on the metadata or only follows it.',
      z.optional(z.enum(['voter', 'learner'])),
    ),
    leaving: withDescription('True while the node is being removed; otherwise absent.', z.optional(z.boolean())),
    encrypted: withDescription(
      'Whether all traffic between this node and the responding node uses TLS; absent unless the two are connected.',
      z.optional(z.boolean()),
    ),
    founders: withDescription(
      'The number of founders with which the node would found a new cluster on an empty data directory; absent if ' +
        'it would not, or is down.',
      z.optional(z.int()),
    ),
    trouble: withDescription('Why the responding node cannot reach this one.', z.optional(z.string())),
    health: withDescription("The node's health verdict; absent if the node is down.", z.optional(health)),
    damage: withDescription(
      'Corrupt or unreadable records on the node that are not repaired yet; absent if it reports none.',
      z.optional(damage),
    ),
    rollback: withDescription(
      "A rollback of the node's data directory to an older copy; absent once it is handled and 24 hours old.",
      z.optional(rollback),
    ),
    bucket: withDescription(
      "The findings of the node's automatic check of tiered storage; absent if there are none.",
      z.optional(bucketFindings),
    ),
    kafka: withDescription('Addresses for Kafka clients, by listener name.', z.record(z.string(), z.string())),
    raft: z.nullable(z.string()),
    http: z.nullable(z.string()),
    leaders: withDescription('Partitions that the node leads.', integerField()),
    replicas: withDescription('Replicas that the node holds.', integerField()),
    behind: withDescription("How many of the node's replicas are out of sync.", integerField()),
  }),
)

const clusterStatus = {
  clusterId: z.string(),
  nodeId: withDescription('The responding node.', nodeIdOrPartitionField()),
  controller: z.strictObject({
    leader: withDescription("The leader's node id; null if unknown.", z.nullable(nodeIdOrPartitionField())),
    epoch: z.int(),
  }),
  nodes: z.array(node),
  joining: withDescription(
    'The ids of nodes that were admitted and are still catching up with the metadata; absent if there are none.',
    z.optional(z.array(nodeIdOrPartitionField())),
  ),
  level: withDescription(
    'The feature level: the version of the storage and wire formats.',
    z.optional(
      z.strictObject({
        inForce: withDescription('The active level.', integerField()),
        known: withDescription('The highest that the responding node supports.', integerField()),
      }),
    ),
  ),
  acls: withDescription(
    'The reach of the ACLs (`chronik.acl.reach`); absent if it is strict, or if the responding node has no authorizer.',
    z.optional(z.strictObject({ reach: z.enum(['direct', 'copies']), warning: z.string() })),
  ),
  validatesPayloads: withDescription(
    'Present if a topic validates its payloads; `GET /cluster/payloads` has the findings.',
    z.optional(z.literal(true)),
  ),
  suspects: withDescription(
    'Replicas on the responding node that may have lost data, and do not vote until they recover; absent if there ' +
      'are none.',
    z.optional(
      z.strictObject({
        replicas: integerField(),
        stuck: withDescription('Those that cannot recover automatically.', integerField()),
      }),
    ),
  ),
  partitions: z.strictObject({
    topics: integerField(),
    total: integerField(),
    underReplicated: withDescription(
      'Partitions with a replica outside the ISR, not counting new replicas of a reassignment.',
      integerField(),
    ),
    underMinInSync: withDescription('Partitions whose ISR is too small for `acks=all`.', integerField()),
    offline: withDescription('Partitions without a leader.', integerField()),
    reassigning: withDescription(
      'Partitions that are being reassigned; absent if there are none.',
      z.optional(integerField()),
    ),
    twoReplicas: withDescription(
      'Partitions with replication factor 2, which tolerate no failure; absent if there are none.',
      z.optional(integerField()),
    ),
  }),
  spareNodes: withDescription(
    'How many more nodes, whichever they are, can fail while every partition stays writable.',
    integerField(),
  ),
  survival: withDescription(
    'Which racks the cluster can lose, and which replicas do not count.',
    z.optional(survivalSchema),
  ),
}

const partitionName = { topic: textField(), partition: nodeIdOrPartitionField() }

const LOSS_DETAILS =
  'This also works without a controller. A loss can be accepted only if every replica of the partition responds.'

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
      partitions: withDescription('Whether partitions are listed.', z._default(z.boolean(), false)),
      topic: withDescription('Only this topic.', z.optional(textField())),
      ...paginationFields(PAGE_LIMIT_DEFAULT, PAGE_LIMIT_MAX),
    }),
    answer: namedSchema(
      'ClusterStatus',
      z.strictObject({
        ...clusterStatus,
        page: z.optional(
          z.strictObject({
            partitions: z.array(z.extend(partitionViewSchema, { topic: z.string() })),
            next: nextPageField(),
          }),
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
    details: 'The node responds when the transfer has succeeded or failed.',
    body: z.strictObject({
      topic: textField(),
      partition: nodeIdOrPartitionField(),
      to: withDescription(
        'The new leader: by default the preferred replica or, if that already leads, the most up-to-date one.',
        z.optional(nodeIdOrPartitionField()),
      ),
    }),
    answer: z.strictObject({ leader: nodeIdOrPartitionField(), leaderEpoch: z.int() }),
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
      'The drain survives restarts. `GET /cluster` shows how many partitions a drained node still leads. With ' +
      'shards, all nodes of its machine are drained.',
    body: z.strictObject({
      node: nodeIdOrPartitionField(),
      undo: withDescription('Lets the node lead partitions again.', z._default(z.boolean(), false)),
    }),
    answer: z.strictObject({
      leaderships: withDescription('How many partitions the node leads at the moment.', integerField()),
      warnings: withDescription(
        'Warnings of partitions with two replicas, which stopping the node takes offline; absent if there are none.',
        z.optional(z.array(z.string())),
      ),
    }),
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
    details: 'Afterwards, no node can be downgraded. It also happens automatically after `chronik.upgrade.delay.ms`.',
    body: z.strictObject({
      dryRun: withDescription('Only checks whether the feature level can be raised.', z._default(z.boolean(), false)),
    }),
    answer: z.strictObject({
      before: withDescription('The previous feature level.', integerField()),
      level: withDescription('The new feature level, or in a dry run the possible one.', integerField()),
      warnings: z.optional(withDescription('What the new level changes for clients.', z.array(z.string()))),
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
    details: 'The snapshot has the format in which the nodes store it.',
    query: z.strictObject({
      after: withDescription(
        'The `offset` of an earlier response; the metadata is sent only if it has changed since.',
        z.optional(integerField()),
      ),
      secrets: withDescription(
        'Includes the stored SCRAM credentials, for an authenticated caller.',
        z._default(z.boolean(), false),
      ),
    }),
    answer: z.strictObject({
      clusterId: z.string(),
      offset: withDescription('The metadata offset, which increases with every metadata change.', integerField()),
      metadata: withDescription('The snapshot in base64; null if it has not changed.', z.nullable(z.string())),
      secrets: z.optional(z.string()),
      revocations: withDescription(
        'A snapshot of the revoked users in base64, if there are any.',
        z.optional(z.string()),
      ),
      deletedTopics: withDescription(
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
      newDisks: withDescription(
        'Nodes whose replacement disks cannot join yet, because too few intact nodes remain.',
        z.array(nodeIdOrPartitionField()),
      ),
      partitions: withDescription(
        'While the metadata log has no leader, only `__cluster_metadata` is listed.',
        z.array(
          z.strictObject({
            ...partitionName,
            replicas: z.array(
              z.strictObject({
                node: nodeIdOrPartitionField(),
                lost: withDescription(
                  'Whether the replica lost its data; null if it does not respond.',
                  z.nullable(z.boolean()),
                ),
                logEnd: withDescription('The log end offset of the replica.', z.nullable(integerField())),
              }),
            ),
            why: withDescription(
              'Why the loss cannot be accepted, and what to do instead; null if it can.',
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
      'Each partition continues from the replica with the longest log. Records that only the lost replicas held ' +
      `are gone for good. ${LOSS_DETAILS}`,
    body: z.strictObject({
      newDisks: withDescription(
        'The nodes whose replacement disks take the place of their lost ones at once.',
        z._default(z.array(nodeIdOrPartitionField()), []),
      ),
      partitions: z._default(z.array(z.strictObject(partitionName)), []),
    }),
    answer: z.strictObject({
      newDisks: z.array(nodeIdOrPartitionField()),
      partitions: z.array(
        z.strictObject({
          ...partitionName,
          epoch: withDescription("The partition's next leader epoch will be higher.", z.int()),
        }),
      ),
      refused: withDescription(
        'Partitions whose loss was not accepted, with the reason and what to do instead.',
        z.array(z.strictObject({ ...partitionName, why: z.string() })),
      ),
    }),
    errors: ['INCOMPLETE', 'NO_LEADER'],
  },
} as const satisfies Readonly<Record<string, Operation>>
