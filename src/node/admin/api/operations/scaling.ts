// Moving partitions between nodes: reassignments, balancing, and the removal of a node.

import * as z from 'zod/mini'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { withDescription, nodeIdOrPartitionField, namedSchema, textField, integerField } from '../fields.ts'
import type { Operation } from '../operation.ts'

export const MOVES_LISTED_MAX = 100_000
const NODES_MAX = 64

const nodeIds = (description: string) => withDescription(description, z.array(nodeIdOrPartitionField()))
const limit = () =>
  withDescription(
    'The maximum number of partitions to list; default 500. The totals count all of them.',
    z._default(integerField(0, MOVES_LISTED_MAX), 500),
  )

const move = () => ({
  topic: z.string(),
  partition: nodeIdOrPartitionField(),
  replicas: nodeIds('The replicas before the move, the preferred leader first.'),
  target: nodeIds('The replicas after the move, the preferred leader first.'),
  bytes: withDescription('The bytes to copy, over all new replicas.', integerField()),
})

const reassignment = namedSchema(
  'Reassignment',
  z.strictObject({
    ...move(),
    bytesCopied: integerField(),
    state: withDescription(
      '`queued`: it waits for other moves. `copying`: a new replica is catching up. `switching`: the voters are changing. ' +
        '`blocked`: it cannot continue; see `obstacle`.',
      z.enum(['queued', 'copying', 'switching', 'blocked']),
    ),
    obstacle: z.nullable(z.string()),
    startedMs: withDescription('When it was requested, in milliseconds since 1970.', integerField()),
    secondsRemaining: withDescription(
      'An estimate; null unless it is copying faster than producers write.',
      z.nullable(integerField()),
    ),
  }),
)

const progress = namedSchema(
  'ReassignmentProgress',
  z.strictObject({
    partitions: withDescription('How many partitions are being reassigned.', integerField()),
    blocked: withDescription('How many of them cannot continue.', integerField()),
    obstacle: withDescription('Why one of the blocked ones cannot continue.', z.nullable(z.string())),
    bytesRemaining: integerField(),
    bytesPerSecond: integerField(),
    secondsRemaining: withDescription('An estimate; null while there is none.', z.nullable(integerField())),
    throttle: withDescription(
      '`chronik.reassignment.max.bytes.per.second`; null if there is no limit.',
      z.nullable(integerField()),
    ),
  }),
)

const load = namedSchema(
  'NodeLoad',
  z.strictObject({
    replicas: integerField(),
    leaders: withDescription('Partitions whose preferred leader the node is.', integerField()),
    bytes: integerField(),
  }),
)

const deniedOperations = () =>
  withDescription(
    'What the caller lacks on the cluster: `Alter` to carry this out, `AlterConfigs` to set a throttle.',
    z.optional(z.array(z.enum(['Alter', 'AlterConfigs']))),
  )

const balancePlan = namedSchema(
  'BalancePlan',
  z.strictObject({
    partitions: withDescription('How many partitions the plan changes; 0 if the cluster is balanced.', integerField()),
    copies: withDescription('How many new replicas the plan creates.', integerField()),
    bytes: withDescription('The bytes to copy.', integerField()),
    nodes: z.array(
      z.strictObject({ nodeId: nodeIdOrPartitionField(), rack: z.nullable(z.string()), before: load, after: load }),
    ),
    moves: z.array(
      z.strictObject({
        ...move(),
        reason: withDescription(
          'A move for `leaders` only reorders the replicas.',
          z.enum(['machines', 'racks', 'replicas', 'bytes', 'leaders']),
        ),
      }),
    ),
    notes: withDescription('Why a node gets no replicas.', z.array(z.string())),
    deniedOperations: deniedOperations(),
  }),
)

const removal = namedSchema(
  'Removal',
  z.strictObject({
    clusterId: z.string(),
    node: nodeIdOrPartitionField(),
    state: withDescription(
      '`leaving`: its replicas are moving away. `removed`: it can be switched off.',
      z.enum(['member', 'leaving', 'removed']),
    ),
    up: z.boolean(),
    metadataVoter: withDescription('Whether the node votes on the metadata.', z.boolean()),
    replicas: withDescription('How many replicas the node holds.', integerField()),
    bytes: withDescription('Of a member: the bytes that its removal would copy.', integerField()),
    moves: withDescription('Of a member: the moves that its removal would start.', z.array(z.strictObject(move()))),
    obstacles: withDescription(
      'Why the node cannot be removed, or why its removal cannot finish.',
      z.array(z.string()),
    ),
    warnings: withDescription(
      'Of a member: what the cluster would survive no longer; absent if there is nothing.',
      z.optional(z.array(z.string())),
    ),
    progress,
    deniedOperations: deniedOperations(),
  }),
)

const machine = () =>
  withDescription('Includes all shards of the machine whose first shard it is.', z._default(z.boolean(), false))

const FAILURES = ['NO_LEADER', 'TIMED_OUT'] as const

export const scalingOperations = {
  reassignments: {
    method: 'GET',
    path: '/cluster/reassignments',
    quota: 'request',
    needs: { request: AclOperation.describe },
    subject: 'Cluster',
    summary: 'Lists the partitions that are being reassigned, with their progress',
    details:
      'Blocked moves come first, and queued ones last. A change of the metadata voters is listed as ' +
      '`__cluster_metadata`.',
    query: z.strictObject({ topic: withDescription('Only this topic.', z.optional(textField())), limit: limit() }),
    answer: z.strictObject({ progress, moves: z.array(reassignment) }),
  },
  reassign: {
    method: 'POST',
    path: '/cluster/reassign',
    quota: 'request',
    audit: { action: 'partitions.reassign', input: ['topic', 'partition', 'replicas'] },
    needs: { request: AclOperation.alter },
    subject: 'Cluster',
    summary: 'Reassigns a partition to other nodes',
    details: 'The node responds when the target is recorded; the replicas move afterwards.',
    body: z.strictObject({
      topic: textField(),
      partition: nodeIdOrPartitionField(),
      replicas: withDescription(
        'The target, the preferred leader first.',
        z.array(nodeIdOrPartitionField()).check(z.minLength(1), z.maxLength(NODES_MAX)),
      ),
    }),
    answer: z.strictObject({
      replicas: nodeIds('The replicas before the move.'),
      warnings: withDescription(
        'Warnings of a target with two replicas or with a drained node; absent if there are none.',
        z.optional(z.array(z.string())),
      ),
    }),
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_REPLICA_ASSIGNMENT', ...FAILURES],
  },
  cancelReassignments: {
    method: 'POST',
    path: '/cluster/cancel-reassignments',
    quota: 'request',
    audit: { action: 'partitions.reassign', input: ['topic', 'partition'] },
    needs: { request: AclOperation.alter },
    subject: 'Cluster',
    summary: 'Cancels reassignments, so that the partitions return to their original replicas',
    body: z.strictObject({
      topic: withDescription('Default: all topics.', z.optional(textField())),
      partition: withDescription('Default: all partitions of the topic.', z.optional(nodeIdOrPartitionField())),
    }),
    answer: z.strictObject({ cancelled: integerField() }),
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_REPLICA_ASSIGNMENT', ...FAILURES],
  },
  balancePlan: {
    method: 'GET',
    path: '/cluster/balance',
    quota: 'request',
    needs: { request: AclOperation.describe },
    subject: 'Cluster',
    summary: 'Plans the moves that would balance racks, replicas, bytes and preferred leaders',
    query: z.strictObject({ limit: limit() }),
    answer: balancePlan,
    errors: ['BALANCE_BLOCKED', 'NO_LEADER'],
  },
  balance: {
    method: 'POST',
    path: '/cluster/balance',
    quota: 'request',
    audit: { action: 'cluster.balance' },
    needs: { request: AclOperation.alter },
    subject: 'Cluster',
    summary: 'Balances the cluster',
    details: 'The node makes a plan and starts its moves. It is safe to repeat.',
    body: z.strictObject({ limit: limit() }),
    answer: balancePlan,
    errors: ['BALANCE_BLOCKED', 'INVALID_REPLICA_ASSIGNMENT', ...FAILURES],
  },
  removal: {
    method: 'GET',
    path: '/cluster/removal',
    quota: 'request',
    needs: { request: AclOperation.describe },
    subject: 'Cluster',
    summary: 'Shows what the removal of a node would move, or how far it is',
    query: z.strictObject({
      node: nodeIdOrPartitionField(),
      machine: machine(),
      waitMs: withDescription(
        'While the node is leaving, waits up to this long for its removal before responding.',
        z._default(integerField(0, 5_000), 0),
      ),
      limit: limit(),
    }),
    answer: removal,
    errors: ['UNKNOWN_NODE', 'NO_LEADER'],
  },
  removeNode: {
    method: 'POST',
    path: '/cluster/remove',
    quota: 'request',
    audit: { action: 'node.remove', input: ['node', 'machine', 'undo'] },
    needs: { request: AclOperation.alter },
    subject: 'Cluster',
    summary: 'Starts the removal of a node, or cancels it',
    details:
      'The controller moves the replicas of a leaving node away, and then removes the node permanently. The request ' +
      'is safe to repeat.',
    body: z.strictObject({
      node: nodeIdOrPartitionField(),
      machine: machine(),
      undo: withDescription(
        'Keeps the node, and cancels the moves away from it unless it is down. Replicas that have moved stay where they are.',
        z._default(z.boolean(), false),
      ),
    }),
    answer: z.strictObject({ state: z.enum(['member', 'leaving', 'removed']) }),
    errors: ['UNKNOWN_NODE', 'REMOVAL_BLOCKED', ...FAILURES],
  },
} as const satisfies Readonly<Record<string, Operation>>
