// Generates the table of non-configurable limits in docs/reference/configuration.md from the program's constants.

import { BLOCKED_RECORDS_MAX } from '#foundation/base/features/order-terms.ts'
import { EVENT_STREAM_READERS_MAX } from '#node/admin/watch/feed.ts'
import {
  BODY_VALUES_MAX,
  EVENT_LINES_MAX,
  PRODUCE_BODY_BYTES_MAX,
  PRODUCE_RECORDS_MAX,
} from '#node/admin/api/record-limits.ts'
import { RECEIVES_MAX } from '#node/admin/queues/limits.ts'
import { HTTP_BODY_BYTES_MAX, HTTP_CONNECTIONS_MAX } from '#foundation/env/http.ts'
import { BATCH_BYTES_MAX } from '#foundation/records/batch-header.ts'
import { CHECKED_UNCOMPRESSED_BYTES_MAX, UNCOMPRESSED_BYTES_MAX } from '#foundation/records/codecs.ts'
import { INITIAL_PEERS_MAX } from '#node/server/members/cluster-options.ts'
import { MEMBER_DETAILS_LENGTH_MAX } from '#kafka/groups/streams/heartbeat-request.ts'
import { TASK_OFFSETS_MAX } from '#kafka/groups/streams/task-offsets.ts'
import { TOPOLOGY_LIMITS } from '#kafka/groups/streams/topology.ts'
import { markdownTable } from '../../harness/docs/markdown.ts'

const MIB = 1024 * 1024

export function fixedLimitsTable(): string {
  return markdownTable(
    ['what', 'at most', 'beyond the limit'],
    [
      [
        'A record batch, decompressed',
        `${UNCOMPRESSED_BYTES_MAX / MIB} MiB`,
        'The batch is rejected; lower `batch.size` in the producer.',
      ],
      [
        'The same in a queue, a schedule topic, or a topic that validates schema ids or deduplicates webhooks',
        `${CHECKED_UNCOMPRESSED_BYTES_MAX / MIB} MiB`,
        'The same. A larger `max.message.bytes` raises both limits.',
      ],
      [
        'A record batch, as sent',
        `${BATCH_BYTES_MAX / MIB} MiB`,
        'The batch is rejected, regardless of `max.message.bytes`.',
      ],
      [
        "A streams group's topology",
        `${TOPOLOGY_LIMITS.subtopologies} subtopologies with ids of ${TOPOLOGY_LIMITS.idLength} characters, ` +
          `${TOPOLOGY_LIMITS.topics} topics, ${TOPOLOGY_LIMITS.settings} topic configs and copartition groups, ` +
          `${TOPOLOGY_LIMITS.bytes} bytes`,
        'The join is rejected with `STREAMS_INVALID_TOPOLOGY`.',
      ],
      [
        "A stream thread's process id, endpoint and tags",
        `${MEMBER_DETAILS_LENGTH_MAX} characters`,
        'The heartbeat is rejected with `INVALID_REQUEST`.',
      ],
      [
        "A stream thread's task offsets",
        String(TASK_OFFSETS_MAX),
        'The assignor ignores the rest, and all of them once half of the memory for members is in use.',
      ],
      [
        'Connections to the HTTP port',
        String(HTTP_CONNECTIONS_MAX),
        'Connections beyond the limit can request only `/livez` and `/readyz`; other requests get status 503 `TOO_MANY_CONNECTIONS`. ' +
          'Open [tails](tail.md#limits) do not count.',
      ],
      ['The body of an HTTP request', `${HTTP_BODY_BYTES_MAX / 1024} KiB`, 'The request is rejected with status 413.'],
      [
        'An HTTP request that produces',
        `${PRODUCE_BODY_BYTES_MAX / MIB} MiB, ${PRODUCE_RECORDS_MAX} records, ${BODY_VALUES_MAX} JSON values`,
        'The request is rejected with status 413 or 400.',
      ],
      [
        'A body of posted events',
        `${PRODUCE_BODY_BYTES_MAX / MIB} MiB, ${EVENT_LINES_MAX} lines`,
        'The request is [rejected](webhooks.md#limits) with status 413.',
      ],
      [
        'Records of a share partition that wait for their key',
        BLOCKED_RECORDS_MAX.toLocaleString('en-US'),
        'The leader [stops reading ahead](../guides/ordered-queues.md).',
      ],
      [
        'HTTP receives in progress on a node',
        String(RECEIVES_MAX),
        'A further one gets status 503 `TOO_MANY_RECEIVES`.',
      ],
      [
        "Clients of a node's event stream, including open consoles",
        String(EVENT_STREAM_READERS_MAX),
        'A further request for the event stream gets status 503 `TOO_MANY_STREAMS`; use another node.',
      ],
      [
        'Nodes that found a cluster',
        String(INITIAL_PEERS_MAX),
        'The node refuses to start; add further nodes with `--join`.',
      ],
    ],
  )
}
