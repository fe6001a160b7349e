// The broker configs. They use Kafka's names and defaults where Kafka has them (KafkaConfig and related classes);
// Chronik's own have the prefix `chronik.`. The defaults of topic configs (`log.retention.ms` and so on) are derived
// from the topic config table, so that the two cannot drift apart.

import {
  type AnyConfigDefinition,
  booleanConfig,
  type ConfigDefinition,
  type ConfigTable,
  type ConfigValue,
  type ConfigValues,
  enumConfig,
  intConfig,
  listConfig,
  longConfig,
  stringConfig,
} from '../definition.ts'
import { MEMORY_BUDGET_BYTES_MIN } from '../../memory-budget.ts'
import { balanceConfigs } from './balance-configs.ts'
import { foundingConfigs } from './founding-configs.ts'
import { tlsConfigs } from '../security/tls-configs.ts'
import { authenticationConfigs } from '../security/authentication-configs.ts'
import { authorizationConfigs } from '../authorization-configs.ts'
import { objectStoreConfigs } from '../object-store/object-store-configs.ts'
import { quotaConfigs } from './quota-configs.ts'
import { reassignmentConfigs } from './reassignment-configs.ts'
import { scheduleBrokerConfigs } from '../topic/schedule-configs.ts'
import { scrubConfigs } from './scrub-configs.ts'
import { replicaSelectorConfigs } from './replica-selector-configs.ts'
import { tieredUploadConfigs } from '../object-store/tier-copying-configs.ts'
import { tieredReadConfigs } from '../object-store/tier-reading-configs.ts'
import { topicConfigs } from '../topic/topic-configs.ts'
import { icebergBrokerConfigs } from '../topic/iceberg-configs.ts'
import { internalTopicConfigs } from './internal-topic-configs.ts'
import { transactionConfigs } from './transaction-configs.ts'
import { consumerGroupConfigs } from '../group/consumer-group-configs.ts'
import { streamsGroupConfigs } from '../group/streams-group-configs.ts'
import { schemaRegistryConfigs } from './schema-registry-configs.ts'
import { shareGroupConfigs } from '../group/share-group-configs.ts'
import { sharePartitionConfigs } from '../group/share-partition-configs.ts'
import { sqlConfigs } from './sql-configs.ts'
import { tailConfigs } from './tail-configs.ts'

const MIB = 1024 * 1024
const AUTO_OR_POSITIVE = (value: number): string | undefined =>
  value === 0 ? 'give a positive replication factor, or -1 to derive it from the cluster size' : undefined

export const brokerConfigs = {
  'node.id': intConfig({
    default: 1,
    min: 0,
    importance: 'high',
    documentation: 'The id of this node, unique within its cluster.',
  }),
  'log.dirs': stringConfig({
    default: 'chronik-data',
    importance: 'high',
    documentation: 'The data directory of this node.',
    refuse: (path) => (path === '' || path.includes(',') ? 'only one data directory is supported' : undefined),
  }),
  listeners: listConfig({
    default: ['PLAINTEXT://127.0.0.1:9092'],
    importance: 'high',
    documentation:
      'The Kafka listeners, each as NAME://host:port. 127.0.0.1 and localhost mean both loopback addresses, and an ' +
      'empty host means all IPv4 and IPv6 addresses.',
  }),
  'advertised.listeners': listConfig({
    default: [],
    importance: 'high',
    documentation:
      'The addresses that the node advertises to clients, each as NAME://host:port; by default, those in listeners.',
  }),
  'listener.security.protocol.map': listConfig({
    default: ['PLAINTEXT:PLAINTEXT', 'SSL:SSL', 'SASL_PLAINTEXT:SASL_PLAINTEXT', 'SASL_SSL:SASL_SSL'],
    importance: 'high',
    documentation:
      'The security protocol of each listener, as NAME:PROTOCOL. Any other listener uses the protocol that it is ' +
      'named after, or else PLAINTEXT.',
  }),
  ...tlsConfigs,
  'broker.rack': stringConfig({
    default: '',
    documentation: 'The rack of this node. Replicas are spread across racks.',
  }),
  ...replicaSelectorConfigs,
  'num.partitions': intConfig({
    default: 1,
    min: 1,
    documentation: 'The default number of partitions of a new topic.',
  }),
  'auto.create.topics.enable': booleanConfig({
    default: true,
    importance: 'high',
    documentation: 'Whether a topic is created automatically when a client requests an unknown one.',
  }),
  'delete.topic.enable': booleanConfig({
    default: true,
    importance: 'high',
    documentation: 'Whether topics can be deleted, by any client or tool.',
  }),
  'default.replication.factor': intConfig({
    default: -1,
    min: -1,
    documentation:
      'The default replication factor of a new topic. With -1, it is three, or the number of nodes in a smaller ' +
      'cluster.',
    refuse: AUTO_OR_POSITIVE,
  }),
  'chronik.replication.factor.raise.two': booleanConfig({
    default: false,
    documentation:
      'Whether a new topic with replication factor 2 gets three replicas instead, if the cluster has at least ' +
      'three machines. Manual assignments are exempt. Set it on every node.',
  }),
  'replica.lag.time.max.ms': longConfig({
    default: 30_000,
    min: 1,
    importance: 'high',
    documentation:
      'A follower that has not caught up with its leader for this long leaves the ISR. An unreachable one leaves ' +
      'it immediately.',
  }),
  'auto.leader.rebalance.enable': booleanConfig({
    default: true,
    importance: 'high',
    documentation:
      'Whether leadership returns automatically to the preferred (first) replica of a partition once that replica can lead.',
  }),
  'leader.imbalance.check.interval.seconds': longConfig({
    default: 10,
    min: 1,
    importance: 'high',
    documentation: 'How often the node checks whether leaders need to be rebalanced.',
  }),
  ...authorizationConfigs,
  'socket.request.max.bytes': intConfig({
    default: 100 * MIB,
    min: 1024,
    importance: 'high',
    documentation: 'The maximum size of a request. A larger one closes the connection.',
  }),
  'queued.max.requests': intConfig({
    default: 16,
    min: 1,
    importance: 'high',
    documentation:
      'The maximum number of in-flight requests per connection. At the limit, the node stops reading from the ' +
      'socket, so a fast producer sends larger batches.',
  }),
  'max.connections': intConfig({
    default: 10_000,
    min: 0,
    dynamic: 'cluster-wide',
    documentation:
      'The maximum number of connections across all listeners. Further ones are closed immediately. A low limit on ' +
      'open files (ulimit -n) lowers the default.',
  }),
  'max.connections.per.ip': intConfig({
    default: 2 ** 31 - 1,
    min: 0,
    dynamic: 'cluster-wide',
    documentation: 'The maximum number of connections from one IP address. Further ones are closed immediately.',
  }),
  'connections.max.idle.ms': longConfig({
    default: 600_000,
    min: -1,
    documentation: 'A connection that is idle for this long is closed. A negative value turns that off.',
  }),
  'fetch.max.bytes': intConfig({
    default: 55 * MIB,
    min: 1024,
    documentation: 'The maximum size of a fetch response. The first batch is returned even if it is larger.',
  }),
  'max.incremental.fetch.session.cache.slots': intConfig({
    default: 1000,
    min: 0,
    documentation: 'The maximum number of cached incremental fetch sessions (KIP-227).',
  }),
  'log.cleaner.backoff.ms': longConfig({
    default: 15_000,
    min: 0,
    dynamic: 'cluster-wide',
    documentation: 'How often the log cleaner checks whether a compacted log has enough new data to be compacted.',
  }),
  'log.retention.check.interval.ms': longConfig({
    default: 300_000,
    min: 1,
    documentation: 'How often segments are checked for deletion.',
  }),
  'producer.id.expiration.ms': intConfig({
    default: 86_400_000,
    min: 1,
    importance: 'low',
    dynamic: 'cluster-wide',
    documentation: 'How long the state of an idle producer id is kept.',
  }),
  'producer.id.expiration.check.interval.ms': intConfig({
    default: 600_000,
    min: 1,
    importance: 'low',
    documentation: 'How often the state of idle producer ids is checked for expiry.',
  }),
  'chronik.producer.id.expiration.min.ms': intConfig({
    default: 3_600_000,
    min: 1,
    importance: 'low',
    documentation:
      'How long a producer must be idle before its state may be evicted because chronik.producer.state.bytes is nearly full. ' +
      'A retry by an evicted producer is refused until producer.id.expiration.ms has passed.',
  }),
  'chronik.producer.state.bytes': longConfig({
    default: -1,
    min: -1,
    importance: 'low',
    documentation:
      'The memory for the state of idempotent and transactional producers, over all replicas of the node. With -1, ' +
      'it derives from chronik.memory.bytes.',
    refuse: (bytes) => (bytes === -1 || bytes >= 1024 ? undefined : 'give -1, or at least 1024'),
  }),
  'group.min.session.timeout.ms': intConfig({
    default: 6_000,
    min: 0,
    documentation: 'The minimum session timeout that a group member may request.',
  }),
  'group.max.session.timeout.ms': intConfig({
    default: 1_800_000,
    min: 0,
    documentation: 'The maximum session timeout that a group member may request.',
  }),
  'group.initial.rebalance.delay.ms': intConfig({
    default: 3_000,
    min: 0,
    documentation: 'How long the first rebalance of a new or empty group waits for more members to join.',
  }),
  'group.max.size': intConfig({
    default: 2 ** 31 - 1,
    min: 1,
    documentation: 'The maximum number of members in a consumer group.',
  }),
  'offsets.topic.num.partitions': intConfig({
    default: 50,
    min: 1,
    importance: 'high',
    documentation: 'The number of partitions of __consumer_offsets. It applies when the topic is created.',
  }),
  'offsets.topic.replication.factor': intConfig({
    default: -1,
    min: -1,
    importance: 'high',
    documentation:
      'The replication factor of __consumer_offsets. A positive value applies only when the topic is created. With ' +
      '-1, it is five, three in a cluster of three or four nodes, and otherwise the number of nodes, and it ' +
      'follows the cluster as nodes join and leave. chronik.survival.priority may keep it at three.',
    refuse: AUTO_OR_POSITIVE,
  }),
  'offset.metadata.max.bytes': intConfig({
    default: 4096,
    min: 0,
    importance: 'high',
    documentation: 'The maximum size of the metadata string of a committed offset.',
  }),
  'offsets.commit.timeout.ms': intConfig({
    default: 5_000,
    min: 1,
    importance: 'high',
    documentation:
      'How long the group coordinator waits for an offset commit, or another write, to be replicated. A write that ' +
      'times out may still take effect.',
  }),
  'offsets.retention.minutes': intConfig({
    default: 10_080,
    min: 1,
    importance: 'high',
    documentation: 'How long committed offsets are retained after their group was last active.',
  }),
  'offsets.retention.check.interval.ms': longConfig({
    default: 600_000,
    min: 1,
    importance: 'high',
    documentation: 'How often committed offsets are checked for expiry.',
  }),
  'chronik.memory.bytes': longConfig({
    default: -1,
    min: -1,
    importance: 'high',
    documentation:
      "The memory budget for caches, buffers and client state. With -1, it is three quarters of the container's " +
      "memory limit, or of the machine's memory.",
    refuse: (bytes) =>
      bytes === -1 || bytes >= MEMORY_BUDGET_BYTES_MIN
        ? undefined
        : `a node needs at least ${MEMORY_BUDGET_BYTES_MIN} (${MEMORY_BUDGET_BYTES_MIN / MIB} MiB)`,
  }),
  'chronik.connection.inflight.bytes.max': intConfig({
    default: 128 * MIB,
    min: 1024,
    documentation:
      'The maximum size of the in-flight requests of one connection. At the limit, the node stops reading from the ' +
      'socket.',
  }),
  'chronik.produce.coalesce.ms': intConfig({
    default: 15,
    min: 0,
    max: 100,
    documentation:
      'The longest time that a produce request of up to 32 KiB waits for the earlier ones of its connection, so that it can ' +
      'share fsyncs and replication with the next ones. It applies to requests for two or more partitions, and only while ' +
      'a busy CPU or disk makes the earlier ones late. 0 turns this off.',
  }),
  'chronik.inflight.bytes.max': intConfig({
    default: 256 * MIB,
    min: 1024,
    documentation:
      'The maximum size of all in-flight requests of the node. At the limit, it stops reading from client sockets. ' +
      'A small chronik.memory.bytes lowers the default.',
  }),
  'chronik.tail.cache.bytes': intConfig({
    default: 64 * MIB,
    min: MIB,
    documentation:
      'The size of the memory cache for the newest records of all partitions. A small chronik.memory.bytes lowers the default.',
  }),
  'chronik.open.files.max': intConfig({
    default: 2048,
    min: 16,
    documentation:
      'The maximum number of open segment files. A low limit on open files (ulimit -n) lowers the default.',
  }),
  'chronik.topics.max': intConfig({
    default: 20_000,
    min: 1,
    max: 1_000_000,
    documentation: 'The maximum number of topics in the cluster.',
  }),
  'chronik.partitions.max': intConfig({
    default: 50_000,
    min: 1,
    max: 1_000_000,
    documentation:
      "The maximum number of partitions in the cluster. A node's memory budget also limits its replicas, unless " +
      'this config is set higher.',
  }),
  'metadata.log.max.record.bytes.between.snapshots': longConfig({
    default: 20 * MIB,
    min: 1,
    documentation:
      'The number of bytes appended to the metadata log between two snapshots. The last two snapshots are kept, ' +
      'with the log after the older one.',
  }),
  'chronik.metadata.snapshot.records': intConfig({
    default: 50_000,
    min: 1,
    documentation:
      'The maximum number of records appended to the metadata log between two snapshots, regardless of their size.',
  }),
  'chronik.upgrade.delay.ms': longConfig({
    default: 24 * 3_600_000,
    min: -1,
    documentation:
      'How long the cluster waits, after a rolling upgrade of all nodes, before it raises the feature level ' +
      'automatically. With -1, only `chronik cluster upgrade` raises it.',
  }),
  'chronik.health.demotion.enable': booleanConfig({
    default: true,
    documentation:
      'Whether a slow or failing node is demoted. With false, the cause is still reported, and a node with stale ' +
      'metadata still refuses clients.',
  }),
  'chronik.health.link.latency.ms': intConfig({
    default: 100,
    min: 1,
    documentation:
      "The round-trip time to most other nodes from which a node is demoted, if it is also five times its peers'.",
  }),
  'chronik.stall.threshold.ms': intConfig({
    default: 100,
    min: 1,
    documentation: 'The duration from which the flight recorder counts a delay as a stall.',
  }),
  'chronik.stop.wait.ms': intConfig({
    default: 0,
    min: 0,
    documentation:
      'How long a stopping node keeps serving while partitions would be unavailable without it (controlled ' +
      'shutdown). With 0, it waits only for its peers to take over its leaderships. With a higher value, the ' +
      "supervisor's stop timeout must be at least 5 s longer, or 25 s if the node has more than 10,000 replicas.",
  }),
  ...foundingConfigs,
  'chronik.cluster.encryption': enumConfig({
    default: 'auto',
    values: ['auto', 'accepted', 'preferred', 'required'],
    documentation:
      'Whether traffic between nodes uses TLS, with a key derived from the cluster secret. With `accepted`, the ' +
      'node uses it only with peers that require it, and with `preferred` with all that support it. With ' +
      '`required`, it refuses the others. `auto` means `preferred` if this node has a TLS listener, and `accepted` ' +
      'otherwise.',
  }),
  ...authenticationConfigs,
  ...quotaConfigs,
  ...reassignmentConfigs,
  ...scrubConfigs,
  ...scheduleBrokerConfigs,
  ...objectStoreConfigs,
  ...tieredUploadConfigs,
  ...tieredReadConfigs,
  ...internalTopicConfigs,
  ...transactionConfigs,
  ...consumerGroupConfigs,
  ...streamsGroupConfigs,
  ...shareGroupConfigs,
  ...sharePartitionConfigs,
  ...schemaRegistryConfigs,
  ...sqlConfigs,
  ...tailConfigs,
  ...icebergBrokerConfigs,
  ...balanceConfigs,
  'chronik.groups.max': intConfig({
    default: 20_000,
    min: 1,
    documentation: 'The maximum number of consumer groups that this node coordinates.',
  }),
  'chronik.metrics.group.series.max': intConfig({
    default: 60_000,
    min: 0,
    documentation:
      'The maximum number of series that this node exports for groups: three for each group, and one for each ' +
      'committed offset.',
  }),
}

export type BrokerConfigs = ConfigValues<typeof brokerConfigs>

/** The broker configs that give topics their defaults, by name: derived from the synonyms of the topic configs. */
export const topicDefaultConfigs: ConfigTable = deriveTopicDefaults()

/** Every config that a broker has. */
export const allBrokerConfigs: ConfigTable = { ...topicDefaultConfigs, ...brokerConfigs }

function deriveTopicDefaults(): ConfigTable {
  const table: Record<string, AnyConfigDefinition> = {}
  for (const [topicName, definition] of Object.entries(topicConfigs)) {
    for (const { name, scale } of definition.synonyms) {
      table[name] = derive(topicName, definition, scale)
    }
  }
  return table
}

function derive(topicName: string, of: AnyConfigDefinition, scale: number): AnyConfigDefinition {
  const unit = scale === 3_600_000 ? ', in hours' : scale === 60_000 ? ', in minutes' : ''
  const shared = {
    documentation: `The default of the topic config ${topicName}${unit}.`,
    dynamic: 'cluster-wide' as const,
    synonyms: [],
  }
  if (scale === 1) return { ...of, ...shared }
  const scaled = of as ConfigDefinition<number>
  const value = Math.floor(scaled.default / scale)
  return {
    ...scaled,
    ...shared,
    type: 'int',
    default: value,
    defaultText: String(value),
    min: scaled.min === undefined || scaled.min <= 0 ? scaled.min : 1,
    max: Math.floor(Number.MAX_SAFE_INTEGER / scale),
    refuse: (value: ConfigValue) => scaled.refuse(Number(value) * scale),
  }
}
