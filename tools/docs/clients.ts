// The clients that `npm run compat` runs against a node, for docs/reference/compatibility.md.

export interface ClientRow {
  readonly name: string
  readonly version: string
  readonly runs: string
}

const library = 'the basics'
const withTransactions = `${library}, transactions`

export const clients: readonly ClientRow[] = [
  {
    name: 'kcat',
    version: '1.7.1 (librdkafka 2.0.2)',
    runs: 'produce, consume, every codec, acks, metadata, offsets by time, large messages',
  },
  { name: 'confluent-kafka for Python', version: '1.7.0 (librdkafka 2.0.2)', runs: withTransactions },
  {
    name: 'confluent-kafka for Python',
    version: '2.16.2 (librdkafka 2.16.0)',
    runs: 'the consumer protocol, share groups',
  },
  { name: 'franz-go', version: '1.22.6', runs: 'transactions, the consumer protocol, share groups' },
  { name: 'kafka-python', version: '2.0.2', runs: library },
  { name: 'kafkajs', version: '2.2.4', runs: withTransactions },
  { name: '@platformatic/kafka', version: '2.20.0', runs: `${withTransactions}, the consumer protocol` },
  { name: 'Java kafka-clients', version: '4.4.0', runs: `${withTransactions}, the consumer protocol, share groups` },
  {
    name: "Kafka's own tools",
    version: '4.4.0',
    runs:
      'TopicCommand, ConfigCommand, ConsoleProducer, ConsoleConsumer, ProducerPerformance, ConsumerPerformance, ' +
      'VerifiableProducer, VerifiableConsumer, GetOffsetShell, ConsumerGroupCommand, LogDirsCommand, ' +
      'TransactionalMessageCopier, ConsoleShareConsumer, ShareGroupCommand, GroupsCommand, ' +
      'DeleteRecordsCommand, BrokerApiVersionsCommand, FeatureCommand, DumpLogSegments',
  },
  {
    name: 'MirrorMaker 2',
    version: '4.4.0',
    runs: 'replicates topics, configs, records and group offsets from a Kafka cluster, with default settings',
  },
]
