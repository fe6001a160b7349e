// Checks that no documented limit is left untested. A limit is a config with `max` or `limit` in its name, or a row of one of the tables in
// `TABLES`. It needs a row in `limit-table.ts`, or an entry here that names its test.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { test } from 'node:test'
import { ROOT } from '../../../harness/paths.ts'
import { LIMITS } from './limit-table.ts'

const CONFIGURATION = 'docs/reference/configuration.md'
/** Pages and headings. */
const TABLES = [
  [CONFIGURATION, 'Fixed limits'],
  ['docs/operations/memory.md', 'Limits of one request'],
  ['docs/reference/client-state.md', 'Groups'],
] as const

/** By file, and by a part of the test's name. */
const TESTED_ELSEWHERE: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  'test/integration/limits/limit-table.ts': {
    'bytes of a decompressed batch': ['A record batch, decompressed'],
    'bytes of a decompressed batch of jobs': [
      'The same in a queue, a schedule topic, or a topic that validates schema ids or deduplicates webhooks',
    ],
    'bytes of a schema': ['chronik.schema.registry.schema.bytes.max'],
    'offset.metadata.max.bytes': ['metadata of an offset'],
  },
  'test/integration/limits/node-limits.test.ts': {
    'socket.request.max.bytes and fetch.max.bytes': ['socket.request.max.bytes', 'fetch.max.bytes'],
    'holds back only its own connection': ['chronik.connection.inflight.bytes.max'],
    'chronik.schema.registry.bytes.max': ['chronik.schema.registry.bytes.max'],
    'chronik.share.partitions.max': ['chronik.share.partitions.max', 'share partitions'],
    'the size of a record batch': ['A record batch, as sent'],
    'the nodes that found a cluster': ['Nodes that found a cluster'],
    'overlapping DeleteAcls filters': ['ACLs that the filters of one DeleteAcls request match repeatedly'],
  },
  'test/integration/http/tail-limits.test.ts': {
    'and EventSource is told to try again': ['chronik.tails.max', 'chronik.tails.per.principal.max'],
  },
  'test/integration/limits/memory-budget.test.ts': {
    'one request may name every partition': ['array elements'],
    'a repeated name is answered once': ['a response, without records', 'a name that a describing request repeats'],
  },
  'src/kafka/broker/connection/client-connection.test.ts': {
    'connections are bounded, and idle ones are closed': ['max.connections', 'connections.max.idle.ms'],
    'connections per IP address are limited': ['max.connections.per.ip'],
    'requests in flight are bounded per connection': ['queued.max.requests'],
    'in-flight request bytes are bounded': ['chronik.inflight.bytes.max'],
  },
  'src/kafka/broker/login/login.test.ts': {
    'an oversized request before authentication': ['sasl.server.max.receive.size'],
    'an expiring session is re-authenticated': ['connections.max.reauth.ms'],
  },
  'test/integration/security/quotas.test.ts': { 'creation rate are delayed': ['max.connection.creation.rate'] },
  'src/kafka/broker/fetch/fetch-sessions.test.ts': {
    'a full cache creates no session': ['max.incremental.fetch.session.cache.slots'],
  },
  'src/foundation/records/validate.test.ts': {
    'errors for out-of-range timestamps': ['message.timestamp.after.max.ms', 'message.timestamp.before.max.ms'],
  },
  'src/log/storage/open-store.test.ts': { 'the journal stays within its bound': ['chronik.open.files.max'] },
  'src/kafka/controller/token-commands.test.ts': {
    'the number of tokens': ['chronik.delegation.tokens.max', 'delegation.token.max.lifetime.ms'],
  },
  'src/kafka/controller/reassignment/reassignment.test.ts': {
    'only a few partitions per node move': ['chronik.reassignment.partitions.per.node.max'],
  },
  'src/kafka/transactions/transaction-coordinator.test.ts': {
    'ids, partitions and timeouts have limits': ['chronik.transactional.ids.max', 'chronik.transaction.partitions.max'],
  },
  'src/kafka/groups/membership.test.ts': {
    'at most chronik.groups.max groups': ['chronik.groups.max', 'groups'],
    'at most group.max.size members': ['group.max.size', 'members of a group'],
  },
  'src/kafka/groups/group-limits.test.ts': {
    'at the limit for offsets': ['committed offsets, on leaders and followers'],
    'a flood of classic members': ['members with their subscriptions and assignments, on leaders and followers'],
    'at most 5,000 member ids': ['member ids that a classic group has issued and no client has joined with'],
    'the metrics keep groups with members first': ['chronik.metrics.group.series.max', 'series in /metrics'],
  },
  'src/kafka/groups/streams/limits.test.ts': {
    'the size of a topology': ["A streams group's topology"],
    'members, their details and their task offsets': [
      'group.streams.max.size',
      "A stream thread's process id, endpoint and tags",
      "A stream thread's task offsets",
    ],
  },
  'src/kafka/groups/share/share-group.test.ts': { 'too many members': ['group.share.max.size'] },
  'test/integration/groups/http-queues.test.ts': {
    'receives and memberships are limited': ['HTTP receives in progress on a node'],
  },
  'test/integration/http/post-events.test.ts': { 'the limits of a body': ['A body of posted events'] },
  'test/integration/http/queues.test.ts': { 'a produce request is limited': ['An HTTP request that produces'] },
  'test/integration/schedules/refusals.test.ts': {
    'the delay, the id and the copy have limits': ['chronik.schedule.delay.max.ms'],
    'at the pending limit only new ids are refused': [
      'chronik.schedule.pending.max',
      'chronik.schedule.node.pending.max',
    ],
  },
  'test/integration/jobs/job-limits.test.ts': {
    'the concurrency limit holds': ['chronik.share.concurrency.limit'],
    'the rate limit holds': ['chronik.share.rate.limit'],
  },
  'src/kafka/share/share-metrics.test.ts': { 'newest share partitions have series': ['share partitions in /metrics'] },
  'src/kafka/share/delivery/key-order.test.ts': {
    'reading ahead stops at its limit': ['Records of a share partition that wait for their key'],
  },
  'src/kafka/share/delivery/delivery-window.test.ts': { 'the lock limit counts': ['share.partition.max.record.locks'] },
  'test/integration/groups/share-poison.test.ts': { 'with a delivery limit of two': ['share.delivery.count.limit'] },
  'src/kafka/share/fetch/share-limits.test.ts': {
    'use up all share sessions': [
      'share sessions',
      'group.share.max.share.sessions',
      'chronik.share.sessions.per.principal.max',
    ],
    'use up all session partitions': [
      'chronik.share.session.partitions.max',
      'chronik.share.session.partitions.per.principal.max',
    ],
  },
  'src/foundation/env/node/http/node-http.test.ts': {
    'a request body may have': ['The body of an HTTP request'],
    'pipelined requests': ['pipelined HTTP requests'],
  },
  'test/timing/http-timeouts.test.ts': { 'other clients hold all connections': ['Connections to the HTTP port'] },
  'src/node/admin/watch/feed.test.ts': {
    'the number of readers is limited': ["Clients of a node's event stream, including open consoles"],
  },
  'src/node/admin/sql/sql-service.test.ts': {
    'two queries at a time': ['chronik.sql.queries.max', 'chronik.sql.queries.per.principal.max'],
  },
  'verify/query/answers.suite.ts': {
    'only the row limit truncates': ['chronik.sql.result.rows.max', 'chronik.sql.result.bytes.max'],
  },
}

/** These refuse nothing. They set a rate, a delay or a threshold, or are the default or the minimum of another config. */
const NOT_LIMITS: readonly (string | RegExp)[] = [
  /\.max\.bytes\.per\.second$/,
  /\.backoff\.max\.ms$/,
  /^group\.share\.min\./,
  'group.share.delivery.count.limit',
  'group.share.partition.max.record.locks',
  'max.compaction.lag.ms',
  'metadata.log.max.record.bytes.between.snapshots',
  'remote.fetch.max.wait.ms',
  'replica.lag.time.max.ms',
]

const read = (file: string): string => readFileSync(path.join(ROOT, file), 'utf8')

/** The first cell of each row, without the headers. */
function rowsOf(markdown: string): string[] {
  const lines = markdown.split('\n')
  const rows = lines.filter(
    (line, i) => line.startsWith('|') && ![line, lines[i + 1]].some((one) => /^\| ?--/.test(one ?? '')),
  )
  return rows.map((row) => row.split('|')[1]!.replaceAll('`', '').trim())
}

function documentedLimits(): Set<string> {
  const [supported = ''] = read(CONFIGURATION).split("\n## Kafka's other settings\n")
  const configs = rowsOf(supported).filter((name) => /^[a-z.]+$/.test(name) && /\b(max|limit)\b/.test(name))
  const rows = TABLES.flatMap(([page, heading]) => rowsOf(read(page).split(`\n## ${heading}\n`)[1]!.split('\n## ')[0]!))
  return new Set([...configs, ...rows])
}

test('every documented limit has a test', () => {
  const untested = documentedLimits()
  for (const { what } of LIMITS) untested.delete(what)
  for (const [file, tests] of Object.entries(TESTED_ELSEWHERE)) {
    const lines = read(file).split('\n')
    for (const [name, limits] of Object.entries(tests)) {
      assert.ok(
        lines.some((line) => /test\(|what:/.test(line) && line.includes(name)),
        `${file} has no test "${name}"`,
      )
      for (const limit of limits) assert.ok(untested.delete(limit), `${limit} is not documented, or is listed twice`)
    }
  }
  const isLimit = (name: string): boolean =>
    !NOT_LIMITS.some((other) => (typeof other === 'string' ? other === name : other.test(name)))
  assert.deepEqual([...untested].filter(isLimit), [])
})
