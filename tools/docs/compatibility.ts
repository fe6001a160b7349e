// Generates docs/reference/compatibility.md from the broker's API table and the list of tested clients.

import { API_KEYS } from '#foundation/protocol/api-keys.ts'
import { API_NOTES_PAGE, apisByKey } from './api-notes.ts'
import { clients } from './clients.ts'
import { clientDefects } from '../../harness/docs/client-defects.ts'
import { type ClientAuthSupport, clientAuthSupport, CLIENT_AUTH_METHODS } from '../../harness/docs/client-logins.ts'
import { markdownTable } from '../../harness/docs/markdown.ts'

export function compatibilityPage(): string {
  const apis = apisByKey()
  return `${[
    '# Compatibility',
    '*Generated from the source code (`npm run docs`); do not edit.*',
    intro,
    '## The ISR',
    isr,
    '## What an application may notice',
    markdownTable(['subject', 'in Chronik'], noticeable),
    furtherReading,
    '## APIs',
    markdownTable(
      ['API', 'versions'],
      apis.map(({ name, minVersion, maxVersion, advertisedMinVersion }) => {
        const served = minVersion === maxVersion ? String(minVersion) : `${minVersion}–${maxVersion}`
        const rejected = `${advertisedMinVersion}–${minVersion - 1} are advertised but rejected`
        return [name, advertisedMinVersion < minVersion ? `${served}; ${rejected}` : served]
      }),
    ),
    '## Unsupported APIs',
    notServed(apis.map(({ key }) => key)),
    '## Clients',
    clientsIntro,
    markdownTable(
      ['client', 'version', 'what is tested'],
      clients.map(({ name, version, runs }) => [name, version, runs]),
    ),
    '### Known defects of clients',
    defectsIntro,
    markdownTable(
      ['client', 'defect', 'remedy'],
      Object.values(clientDefects).map(({ client, what, remedy }) => [client, what, remedy]),
    ),
    '### Authentication',
    loginsText(),
    'GSSAPI ([Kerberos](../operations/authentication.md#kerberos)) is tested only with ' +
      'Java kafka-clients and kcat (librdkafka).',
  ].join('\n\n')}\n`
}

const intro = [
  'Chronik implements the wire protocol of Apache Kafka 4.4, with the APIs and versions below.',
  'A request for an unsupported API or version closes the connection, as in Kafka. Segments and committed',
  'offsets are stored in Kafka’s formats, so Kafka’s `DumpLogSegments` can read them.',
].join('\n')

const isr = [
  'A record is committed once [a majority has fsynced it](../concepts/guarantees.md), whatever the in-sync replica set (ISR) is.',
  'The reported ISR holds the leader, and the followers that are reachable and have caught up',
  'within `replica.lag.time.max.ms`. With `acks=all`, `min.insync.replicas` is checked against it as an additional condition.',
].join('\n')

/** The handlers' notes that matter to an application or an admin tool. */
const noticeable = [
  ['`acks=1`', 'It waits for a majority of the replicas like `acks=all`, but does not check `min.insync.replicas`.'],
  [
    'reused sequences',
    'A batch with the sequences of a stored batch, but other records, gets `OUT_OF_ORDER_SEQUENCE_NUMBER`. ' +
      'Kafka acknowledges and drops it.',
  ],
  [
    'large batches',
    'A batch is rejected if it decompresses to more than `max.message.bytes` and [a fixed limit](configuration.md#fixed-limits).',
  ],
  ['fetch sizes', 'A response is smaller than requested while the node is short of [memory](../operations/memory.md).'],
  ['static members', 'A member of a classic group that returns with other topics starts a rebalance.'],
  [
    'share groups',
    '`share.partition.max.record.locks` counts only unfinished records, so one slow record does not stall ' +
      'its partition. Locks survive a planned leader change.',
  ],
  ['quotas', 'A client without a client id gets the default client id quota. IP quotas take no host names.'],
  ['delegation tokens', 'A principal that requested a token for another owner needs an ACL to describe it.'],
  [
    'the Kafka version',
    'A broker reports it as the read-only config `inter.broker.protocol.version`, which Kafka 4 has dropped. ' +
      'There is no feature `metadata.version`.',
  ],
  ['log directories', 'A node has one, so AlterReplicaLogDirs moves nothing.'],
  [
    'unclean elections',
    'They are rejected. Use [`chronik cluster accept-loss`](../operations/lost-disks.md#most-replicas-are-lost).',
  ],
  [
    'membership',
    'AddRaftVoter and RemoveRaftVoter are always rejected, and so is UnregisterBroker for a running node. ' +
      "Use [Chronik's commands](../operations/scaling.md). A Kafka broker can't join a cluster.",
  ],
  ['controller endpoints', 'They are not supported (KIP-919), because every node is both broker and controller.'],
]

const furtherReading = [
  'For authors of clients, there are [the responses that differ](kafka-differences.md),',
  `[notes on each API](../../${API_NOTES_PAGE}), and the results of`,
  "[Kafka's own tests](../../verify/kafka-suite/README.md#results).",
].join('\n')

const clientsIntro = [
  '`npm run compat` runs the clients in the following table, unmodified, against a node started from this repository.',
  'Records that one client produces, with each codec, are consumed by the others. *The basics* are producing and consuming with every',
  'codec, groups, offsets and the admin API.',
].join('\n')

const defectsIntro = [
  'These defects occur with Apache Kafka 4.4 as with Chronik, unless their row says otherwise. Those in bold raise no error.',
  '`node verify/clients/defects/main.ts` [reproduces each](../../verify/clients/README.md#defects-of-clients) on both systems,',
  'without and with its remedy.',
].join('\n')

/** Nearly every client supports everything, so the text names only the exceptions. */
function loginsText(): string {
  const rows: readonly ClientAuthSupport[] = Object.values(clientAuthSupport)
  const namesOf = (some: readonly ClientAuthSupport[]): string => some.map(({ client }) => client).join(', ')
  const methods = CLIENT_AUTH_METHODS.map((way) => {
    const name = way === 'certificate' ? 'mTLS' : way
    const lacking = rows.filter(({ ways }) => !ways.includes(way))
    return lacking.length === 0 ? name : `${name} (except ${namesOf(lacking)})`
  })
  return [
    'On a [secured](../operations/security.md) node, each of these clients authenticates, produces a record and consumes it as a group',
    `member: ${namesOf(rows)}. Each is tested with ${methods.join(', ')}.`,
    '',
    'When `connections.max.reauth.ms` requires it, most of them re-authenticate on the same connection (KIP-368).',
    `These reconnect instead: ${namesOf(rows.filter(({ again }) => !again))}.`,
  ].join('\n')
}

/** Groups API keys by subject, for the list of APIs that are not served. */
const subjects: readonly (readonly [subject: string, keys: readonly number[]])[] = [
  ['Transactions', [24, 25, 26, 27, 28, 61, 65, 66]],
  ['SASL and delegation tokens', [17, 36, 38, 39, 40, 41, 50, 51]],
  ['Quotas', [48, 49]],
  ['The consumer group protocol of KIP-848', [68, 69]],
  ['Share groups', [76, 77, 78, 79, 90, 91, 92]],
  ['Topology descriptions of streams groups, which need a Java plugin', [93]],
  ['Replica reassignment', [34, 43, 45, 46]],
  ['Changes to the cluster membership', [55, 57, 64, 80, 81]],
  ['Client telemetry', [71, 72]],
]

/** APIs that are used only between Kafka's own brokers and controllers. */
const internal = [52, 53, 54, 56, 58, 59, 62, 63, 67, 70, 73, 82, 83, 84, 85, 86, 87]

function notServed(served: readonly number[]): string {
  const missing = Object.entries(API_KEYS).filter(([, { key }]) => !served.includes(key) && !internal.includes(key))
  const listed = subjects.flatMap(([, keys]) => keys)
  const named = (keys: readonly number[]): string[] =>
    missing.filter(([, { key }]) => keys.includes(key)).map(([name]) => name)
  const rest = missing.filter(([, { key }]) => !listed.includes(key)).map(([name]) => name)
  const rows = [...subjects.map(([subject, keys]) => [subject, named(keys)] as const), ['Others', rest] as const]
  return [
    'The following APIs are not implemented, and ApiVersions does not advertise them:',
    '',
    ...rows.filter(([, names]) => names.length > 0).map(([subject, names]) => `- ${subject}: ${names.join(', ')}`),
  ].join('\n')
}
