// Scrubbing: starting a pass on all nodes, and their progress and findings.

import * as z from 'zod/mini'
import { REPAIR_STATES, SCRUB_FINDING_KINDS } from '#foundation/base/features/scrub-terms.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { integerField, namedSchema, nodeIdOrPartitionField, withDescription } from '../fields.ts'
import type { Operation } from '../operation.ts'

const file = () =>
  withDescription(
    "The path in the node's data directory. Null if the caller may neither describe its topic nor alter the cluster.",
    z.nullable(z.string()),
  )

const pass = () => ({
  number: withDescription("Counts the node's passes.", integerField()),
  isRequested: withDescription('False for a scheduled pass.', z.boolean()),
  startedMs: z.number(),
  verifiedBytes: withDescription('The bytes of segments that the pass has verified.', integerField()),
  findingCount: withDescription('The damaged files that the pass has found, repaired or not.', integerField()),
  findings: withDescription(
    'The first 20 of them.',
    z.array(z.strictObject({ kind: z.enum(SCRUB_FINDING_KINDS), file: file() })),
  ),
})

const damage = z.strictObject({
  file: file(),
  from: withDescription(
    'The damaged offsets of a segment, excluding `to`. Null for other files.',
    z.nullable(integerField()),
  ),
  to: z.nullable(integerField()),
  state: z.enum(REPAIR_STATES),
  reason: z.string(),
})

const scrubStatus = namedSchema(
  'ScrubStatus',
  z.strictObject({
    nodes: z.array(
      z.strictObject({
        nodeId: nodeIdOrPartitionField(),
        problem: withDescription('Why `scrub` is null.', z.nullable(z.enum(['down', 'no-response']))),
        scrub: z.nullable(
          z.strictObject({
            isDirect: withDescription(
              'False if the file system lacks direct I/O, so that the scrub may read the page cache instead of the disk. Null ' +
                'if the node has scrubbed nothing since it started.',
              z.nullable(z.boolean()),
            ),
            running: z.nullable(
              z.strictObject({ ...pass(), totalBytes: withDescription('An estimate.', integerField()) }),
            ),
            last: withDescription(
              'The last complete pass.',
              z.nullable(z.strictObject({ ...pass(), endedMs: z.number() })),
            ),
            damageCount: withDescription(
              'The damaged files that are not repaired yet, whoever found them.',
              integerField(),
            ),
            damage: withDescription('The first 100 of them.', z.array(damage)),
          }),
        ),
      }),
    ),
  }),
)

export const scrubOperations = {
  scrubStatus: {
    method: 'GET',
    path: '/cluster/scrub',
    quota: 'request',
    needs: { request: AclOperation.describe },
    subject: 'Cluster',
    summary: "Shows each node's scrub progress, its findings, and the damage that is not repaired",
    answer: scrubStatus,
  },
  scrub: {
    method: 'POST',
    path: '/cluster/scrub',
    quota: 'request',
    audit: { action: 'cluster.scrub', input: [] },
    needs: { request: AclOperation.alter },
    subject: 'Cluster',
    summary: 'Starts verifying the stored data of every node',
    details:
      'Each node starts a pass at `chronik.scrub.max.bytes.per.second`, in place of a scheduled one. A node that is ' +
      'already running a requested pass continues it. The response does not wait for the passes.',
    body: z.strictObject({}),
    answer: scrubStatus,
    errors: ['INCOMPLETE'],
  },
} as const satisfies Readonly<Record<string, Operation>>
