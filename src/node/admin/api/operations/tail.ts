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
    details: [
      'The stream starts at the end of the topic, or at `offset`, `time` or `from`. The header `Last-Event-ID` overrides these, and',
      'resumes exactly after that event, on any node. An id is a cursor like the `next` of a page of records.',
      '',
      'The data of a `message` event is a Record. `ready` says that the start is fixed, `gaps` has `{"gaps": […]}` with a RecordGap for',
      'whatever was missed, and `problem` has the `code` and `message` of an error that may pass.',
      'If the request has `Accept: text/event-stream`, such an error is sent with status 200, so that EventSource reconnects.',
    ].join('\n'),
    query: z.strictObject({
      ...shared,
      batch: withDescription(
        'With `true`, a message is `{"records": […], "scanned": N}`, with the counts of the filters as in a page of records. ' +
          'That saves an id for each record, which matters with many partitions.',
        z.optional(z.boolean()),
      ),
    }),
    text: EVENT_STREAM_TYPE,
    streamsBytes: true,
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'LEADER_NOT_AVAILABLE', 'TOO_MANY_STREAMS'],
  },
} as const satisfies Readonly<Record<string, Operation>>
