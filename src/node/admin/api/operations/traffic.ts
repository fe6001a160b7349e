// The operation behind `chronik top`. It lists the busiest topics, partitions and clients.

import * as z from 'zod/mini'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { integerField, namedSchema, nodeIdOrPartitionField, textField, withDescription } from '../fields.ts'
import type { Operation } from '../operation.ts'

const rates = () => ({
  bytesInPerSecond: z.number(),
  recordsInPerSecond: z.number(),
  bytesOutPerSecond: z.number(),
  recordsOutPerSecond: z.number(),
})

const clientTraffic = namedSchema(
  'ClientTraffic',
  z.strictObject({
    clientId: z.string(),
    user: z.string(),
    topic: withDescription('Its busiest topic.', z.string()),
    topicCount: integerField(),
    bytesPerSecond: z.number(),
    recordsPerSecond: z.number(),
  }),
)

export const trafficOperations = {
  top: {
    method: 'GET',
    path: '/cluster/top',
    quota: 'request',
    // The handler checks the ACLs in `each` for every resource that it lists.
    needs: { each: { topic: [AclOperation.describe], cluster: [AclOperation.describeConfigs] } },
    subject: 'Watching',
    summary: 'Lists the busiest topics, partitions and clients',
    query: z.strictObject({
      topic: withDescription('Only this topic.', z.optional(textField())),
      sort: z._default(z.enum(['bytes', 'records']), 'bytes'),
      limit: withDescription('The length of each list; default 20.', z._default(integerField(1, 1000), 20)),
    }),
    answer: z.strictObject({
      windowSeconds: withDescription('Rates are averages over this time.', integerField()),
      total: z.strictObject(rates()),
      topics: z.array(z.strictObject({ topic: z.string(), ...rates() })),
      partitions: z.array(z.strictObject({ topic: z.string(), partition: nodeIdOrPartitionField(), ...rates() })),
      producers: z.array(clientTraffic),
      consumers: z.array(clientTraffic),
      isApproximate: withDescription('Whether a node left out its least busy entries.', z.boolean()),
      machines: withDescription(
        'All machines and shards that are counted, busiest first. Absent without shards.',
        z.optional(
          z.array(
            z.strictObject({
              machine: z.string(),
              ...rates(),
              shards: z.array(z.strictObject({ nodeId: nodeIdOrPartitionField(), ...rates() })),
            }),
          ),
        ),
      ),
      missingNodes: z.array(
        z.strictObject({ nodeId: nodeIdOrPartitionField(), reason: z.enum(['down', 'no-response']) }),
      ),
      warnings: withDescription(
        'What the lists lack, beginning with each missing node or machine.',
        z.array(z.string()),
      ),
    }),
    errors: ['UNKNOWN_TOPIC_OR_PARTITION'],
  },
} as const satisfies Record<string, Operation>
