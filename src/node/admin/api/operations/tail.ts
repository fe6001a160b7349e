// The operation that streams a topic's records as server-sent events. It selects and decodes records as a page does.

import * as z from 'zod/mini'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { EVENT_STREAM_TYPE } from '../../tail/events.ts'
import { withDescription } from '../fields.ts'
import type { Operation } from '../operation.ts'
import { recordOperations } from './records.ts'

const {
  latest: _latest,
  before: _before,
  until: _until,
  limit: _limit,
  ...shared
} = recordOperations.records.query.shape

export const tailOperations = {
  tail: {
    method: 'GET',
    path: '/topics/{name}/events',
    quota: 'fetch',
    needs: { named: { topic: AclOperation.read } },
    subject: 'Records',
    summary: 'Streams records of a topic as server-sent events',
    details: 'See [live tail](tail.md) for its events, and how to resume it.',
    query: z.strictObject({
      ...shared,
      batch: withDescription(
        'A message is `{"records": […], "scanned": N}`, with the counts of the filters as in a page of records.',
        z.optional(z.boolean()),
      ),
    }),
    text: EVENT_STREAM_TYPE,
    streamsBytes: true,
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'LEADER_NOT_AVAILABLE', 'TOO_MANY_STREAMS'],
  },
} as const satisfies Readonly<Record<string, Operation>>
