// Operations on linked topics, which `chronik link` copies from another cluster. Promotion ends a topic's link and
// makes it writable.

import * as z from 'zod/mini'
import { LINK_STATES } from '#foundation/base/features/link-status.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import {
  withDescription,
  nodeIdOrPartitionField,
  namedSchema,
  nextPageField,
  paginationFields,
  integerField,
} from '../fields.ts'
import type { Operation } from '../operation.ts'

export const LINK_PROBLEMS_MAX = 10

const linkRow = namedSchema(
  'LinkedTopic',
  z.strictObject({
    topic: z.string(),
    sourceClusterId: z.string(),
    state: withDescription(
      '`copying` until the first copy is complete; `inactive` without a link process; `stopped` if a partition has stopped.',
      z.enum(LINK_STATES),
    ),
    partitions: integerField(),
    lagRecords: withDescription(
      "Offsets still to copy, as of the link's last report; null before the first report.",
      z.nullable(integerField()),
    ),
    lagSeconds: withDescription(
      'How far the copy is behind; null before the first copy is complete, and after promotion.',
      z.nullable(z.number()),
    ),
    missedRecords: withDescription('Offsets that the source deleted before they were copied.', integerField()),
    reportedAtMs: withDescription('When the link last reported, in milliseconds since 1970.', integerField()),
    problems: withDescription(
      `The first ${LINK_PROBLEMS_MAX}, by partition.`,
      z.array(z.strictObject({ partition: nodeIdOrPartitionField(), message: z.string() })),
    ),
  }),
)

const problemRow = namedSchema(
  'LinkProblem',
  z.strictObject({
    sourceClusterId: z.string(),
    kind: withDescription('`topic`, `config`, `group`, `acl`, `quota`, `schema` or `transaction`.', z.string()),
    severity: withDescription(
      '`error` if something is missing or stale here; `warning` if it differs from the source by design.',
      z.string(),
    ),
    message: z.string(),
    names: withDescription('The first of the affected items.', z.array(z.string())),
    count: withDescription('The number of affected items; 0 if the problem concerns all of its kind.', integerField()),
  }),
)

export const linkOperations = {
  links: {
    method: 'GET',
    path: '/links',
    quota: 'request',
    needs: {
      each: {
        topic: [AclOperation.describe],
        group: [AclOperation.describe],
        cluster: [AclOperation.describe, AclOperation.describeConfigs],
      },
    },
    subject: 'Topics',
    summary: 'Lists linked and promoted topics with their lag, sorted by name',
    query: z.strictObject({
      search: withDescription(
        'Only topics whose name contains this text; case-insensitive.',
        z.optional(z.string().check(z.maxLength(249))),
      ),
      ...paginationFields(100, 1000),
    }),
    answer: z.strictObject({
      topics: z.array(linkRow),
      next: nextPageField(),
      total: withDescription('The number of topics on all pages.', integerField()),
      problems: withDescription('What the link processes could not copy; the same on every page.', z.array(problemRow)),
      unreportedSources: withDescription(
        "The sources of this page's topics whose problems are not known, because no link has reported them.",
        z.array(z.string()),
      ),
    }),
  },
} as const satisfies Readonly<Record<string, Operation>>
