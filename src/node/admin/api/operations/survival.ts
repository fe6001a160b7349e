// Operations that report which failures the cluster survives: the summary in the status, and the prediction for the
// loss of chosen nodes and racks. A replica counts if it has no fault, so that a majority can rely on it.

import * as z from 'zod/mini'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { TOPICS_NAMED_MAX } from '#foundation/base/features/survival-text.ts'
import { integerField, nodeIdOrPartitionField, textField, withDescription } from '../fields.ts'
import type { Operation } from '../operation.ts'

const OFFLINE = 'Partitions that have a leader now, but might lose their majority.'
const UNDER_MIN = 'Partitions that would stay online, but refuse `acks=all`.'
const NO_CONTROLLER = 'Whether there would be no controller.'

const uncounted = () =>
  z.array(
    z.strictObject({
      nodeId: nodeIdOrPartitionField(),
      fault: withDescription('Such as `full`, `hung`, `damaged`, `suspect`, `lagging` or `unknown`.', z.string()),
      replicas: integerField(),
    }),
  )

export const survivalSchema = z.strictObject({
  racks: withDescription(
    'What the loss of each rack would do; empty if no node has a rack.',
    z.array(
      z.strictObject({
        rack: z.string(),
        survives: withDescription('Whether the metadata log and every partition would be writable.', z.boolean()),
        losesController: withDescription(NO_CONTROLLER, z.boolean()),
        offline: withDescription(OFFLINE, integerField()),
        underMinInSync: withDescription(UNDER_MIN, integerField()),
        topics: withDescription(`Up to ${TOPICS_NAMED_MAX} of the affected topics.`, z.array(z.string())),
        topicCount: withDescription('The number of affected topics.', integerField()),
      }),
    ),
  ),
  misplaced: withDescription(
    'Partitions that depend on one rack although the racks allow better. The metadata log counts as an internal one.',
    z.strictObject({ user: integerField(), internal: integerField() }),
  ),
  uncounted: withDescription(
    'The replicas on live nodes that do not count; absent if there are none.',
    z.optional(uncounted()),
  ),
  favors: withDescription(
    'If the racks allow surviving any two nodes or any rack, but not both: the loss that the metadata survives.',
    z.optional(z.enum(['nodes', 'rack'])),
  ),
  unreplicatedInternal: withDescription(
    'Partitions of internal topics with one replica, in a cluster of several machines; absent if there are none.',
    z.optional(integerField()),
  ),
  unwritable: withDescription(
    'Partitions that have a leader, but no majority that can store records; absent if there are none.',
    z.optional(integerField()),
  ),
})

const consequences = <Field extends z.ZodMiniType>(field: () => Field) => ({
  offline: withDescription(OFFLINE, field()),
  alreadyOffline: withDescription('Partitions that have no leader now.', field()),
  underMinInSync: withDescription(UNDER_MIN, field()),
  mayLoseRecords: withDescription(
    'Partitions that would keep a replica, but could lose acknowledged records with the disks.',
    field(),
  ),
  losesAllReplicas: withDescription('Partitions that have no replica on another node.', field()),
  unknownAvailability: withDescription('Those in `offline` whose fate is not known.', field()),
  unknownRecords: withDescription('Those in `mayLoseRecords` whose fate is not known.', field()),
})

const ids = () => z.array(nodeIdOrPartitionField())

export const survivalOperations = {
  whatIf: {
    method: 'GET',
    path: '/cluster/what-if',
    quota: 'request',
    needs: { request: AclOperation.describe },
    subject: 'Cluster',
    summary: 'Predicts what the loss of nodes or racks would do',
    details:
      'Without nodes and racks, it describes the present state. The totals count all topics; the list has those ' +
      'that the caller may describe.',
    query: z.strictObject({
      nodes: withDescription('Node ids, separated by commas.', z.optional(textField())),
      racks: withDescription(
        'Racks, separated by commas. Give a rack whose name has a comma alone.',
        z.optional(textField()),
      ),
      machine: withDescription("Includes all shards of the nodes' machines.", z._default(z.boolean(), false)),
    }),
    answer: z.strictObject({
      nodeId: withDescription('The responding node.', nodeIdOrPartitionField()),
      nodes: withDescription('The nodes that are assumed lost.', ids()),
      down: withDescription('Other nodes that are down. They are assumed to stay down.', ids()),
      machines: withDescription(
        'The shards of every machine. Absent without shards.',
        z.optional(z.array(z.strictObject({ machine: z.string(), nodes: ids() }))),
      ),
      staysOnline: withDescription('Whether there would be a controller, and no offline partition.', z.boolean()),
      metadata: z.strictObject({
        offline: withDescription(NO_CONTROLLER, z.boolean()),
        mayLoseRecords: withDescription('Whether metadata changes could be lost with the disks.', z.boolean()),
        unknownAvailability: withDescription('Whether `offline` is true for lack of knowledge.', z.boolean()),
        unknownRecords: withDescription('Whether `mayLoseRecords` is true for lack of knowledge.', z.boolean()),
      }),
      partitions: z.strictObject({
        total: integerField(),
        reassigning: withDescription('Moving partitions, for which the present voters count.', integerField()),
        ...consequences(integerField),
      }),
      topics: withDescription(
        'The affected topics, with the indexes of their partitions.',
        z.array(z.strictObject({ topic: z.string(), ...consequences(ids) })),
      ),
      uncounted: withDescription('The replicas on the remaining live nodes that do not count.', uncounted()),
      warnings: withDescription(
        'Why the answer may be too optimistic, as if a rack has more nodes than it seems to.',
        z.array(z.string()),
      ),
    }),
    errors: ['UNKNOWN_NODE'],
  },
} as const satisfies Record<string, Operation>
