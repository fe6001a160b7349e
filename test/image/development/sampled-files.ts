// The Kafka services of public compose files that were not chosen for their content: the first 20 that a search of GitHub for files
// named docker-compose.kafka.yml listed, without one that runs Redpanda and one fork. Options for the JVM are shortened.

import {
  COMBINED,
  COMMON_CLUSTER_ID,
  type ComposeFile,
  NO_DELAY,
  ONE_OFFSETS_REPLICA,
  ONE_REPLICA,
  plaintext,
  TMP,
  variables,
  ZOOKEEPER,
} from './compose-file.ts'

const CONFLUENT_DATA = '/var/lib/kafka/data'
const from = (repository: string, commit: string): string => `${repository} docker-compose.kafka.yml ${commit}`

export const SAMPLED_FILES: readonly ComposeFile[] = [
  {
    source: from('0x6143/jumper.backend', '56407dda'),
    brokers: [
      {
        name: 'kafka',
        ports: [29092, 9092],
        health: 'kafka-topics --bootstrap-server kafka:9092 --list',
        environment:
          variables(`${ZOOKEEPER} BROKER_ID=1 ${plaintext('PLAINTEXT,PLAINTEXT_HOST')} INTER_BROKER_LISTENER_NAME=PLAINTEXT
        ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092,PLAINTEXT_HOST://localhost:29092 ${ONE_OFFSETS_REPLICA}
        DELETE_TOPIC_ENABLE=true AUTO_CREATE_TOPICS_ENABLE=true SCHEMA_REGISTRY_URL=schema-registry:8081`),
      },
    ],
  },
  {
    source: from('100-hours-a-week/3-team-Tasteam-be', '3f0a623f'),
    brokers: [
      {
        name: 'kafka',
        ports: [9092, 29092],
        volume: CONFLUENT_DATA,
        health: 'kafka-topics --bootstrap-server localhost:9092 --list >/dev/null 2>&1',
        environment:
          variables(`NODE_ID=1 ${COMBINED} CONTROLLER_QUORUM_VOTERS=1@kafka:9093 INTER_BROKER_LISTENER_NAME=PLAINTEXT
        LISTENERS=PLAINTEXT://0.0.0.0:9092,CONTROLLER://0.0.0.0:9093,PLAINTEXT_HOST://0.0.0.0:29092
        ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092,PLAINTEXT_HOST://localhost:29092 ${plaintext('PLAINTEXT,CONTROLLER,PLAINTEXT_HOST')}
        ${ONE_REPLICA} ${NO_DELAY} AUTO_CREATE_TOPICS_ENABLE=true ${COMMON_CLUSTER_ID}
        JMX_PORT=9101 JMX_HOSTNAME=kafka JMX_OPTS=-Djava.rmi.server.hostname=kafka -Dcom.sun.management.jmxremote.authenticate=false`),
      },
    ],
  },
  {
    source: from('100-hours-a-week/KTB4-2nd-BE', '80eb385e'),
    brokers: [
      {
        name: 'kafka',
        ports: [9092],
        volume: CONFLUENT_DATA,
        health: ['/opt/kafka/bin/kafka-topics.sh', '--bootstrap-server', 'kafka:19092', '--list'],
        environment:
          variables(`${COMMON_CLUSTER_ID} NODE_ID=1 ${COMBINED} LISTENERS=HOST://:9092,INTERNAL://:19092,CONTROLLER://:9093
        ADVERTISED_LISTENERS=HOST://localhost:9092,INTERNAL://kafka:19092 ${plaintext('HOST,INTERNAL,CONTROLLER')}
        INTER_BROKER_LISTENER_NAME=INTERNAL CONTROLLER_QUORUM_VOTERS=1@kafka:9093 ${ONE_REPLICA}
        AUTO_CREATE_TOPICS_ENABLE=false LOG_DIRS=${CONFLUENT_DATA}`),
      },
    ],
  },
  {
    source: from('17prabhanshu/pineSAW', '427c6def'),
    brokers: [
      {
        name: 'kafka',
        ports: [9092],
        health: '/opt/kafka/bin/kafka-topics.sh --bootstrap-server localhost:9092 --list || exit 1',
        environment: variables(`NODE_ID=1 ${COMBINED} LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093
        ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092 ${plaintext('CONTROLLER,PLAINTEXT')} CONTROLLER_QUORUM_VOTERS=1@kafka:9093
        ${ONE_REPLICA} LOG_DIRS=${TMP}/kraft-combined-logs ${COMMON_CLUSTER_ID}`),
      },
    ],
  },
  {
    source: from('1Fnx/innovatech-backend-cloudnative-eft', '38b4e0dc'),
    zooKeepers: ['zookeeper-1', 'zookeeper-2', 'zookeeper-3'],
    brokers: [1, 2, 3].map((id) => ({
      name: `kafka-${id}`,
      hasHostName: true,
      ports: [9091 + id],
      volume: CONFLUENT_DATA,
      health: `kafka-broker-api-versions --bootstrap-server localhost:${9091 + id} >/dev/null 2>&1 || exit 1`,
      environment: variables(`BROKER_ID=${id} ZOOKEEPER_CONNECT=zookeeper-1:2181,zookeeper-2:2181,zookeeper-3:2181
        ${plaintext('INTERNAL,EXTERNAL')} LISTENERS=INTERNAL://0.0.0.0:29092,EXTERNAL://0.0.0.0:${9091 + id}
        ADVERTISED_LISTENERS=INTERNAL://kafka-${id}:29092,EXTERNAL://localhost:${9091 + id} INTER_BROKER_LISTENER_NAME=INTERNAL
        DEFAULT_REPLICATION_FACTOR=3 MIN_INSYNC_REPLICAS=2 NUM_PARTITIONS=3 OFFSETS_TOPIC_REPLICATION_FACTOR=3
        TRANSACTION_STATE_LOG_REPLICATION_FACTOR=3 TRANSACTION_STATE_LOG_MIN_ISR=2 AUTO_CREATE_TOPICS_ENABLE=false
        ${NO_DELAY} HEAP_OPTS=-Xms512m -Xmx512m`),
    })),
  },
  {
    source: from('1HEMi/ex-L0', 'e95d6cf0'),
    brokers: [
      {
        name: 'kafka',
        ports: [9092],
        volume: '/bitnami/kafka',
        health: 'kafka-topics.sh --bootstrap-server localhost:9092 --list >/dev/null 2>&1',
        environment: variables(
          `!KAFKA_ENABLE_KRAFT=yes NODE_ID=1 ${COMBINED} CONTROLLER_QUORUM_VOTERS=1@kafka:9093
        LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093 ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092 ${plaintext('PLAINTEXT,CONTROLLER')}
        INTER_BROKER_LISTENER_NAME=PLAINTEXT AUTO_CREATE_TOPICS_ENABLE=false !ALLOW_PLAINTEXT_LISTENER=yes`,
          'KAFKA_CFG_',
        ),
      },
    ],
  },
  {
    source: from('1KINGO1/car-rental-service', '4f1b44a7'),
    brokers: [
      {
        name: 'kafka',
        ports: [9092],
        volume: CONFLUENT_DATA,
        environment: variables(`NODE_ID=1 ${COMBINED} LISTENERS=INTERNAL://:19092,EXTERNAL://:9092,CONTROLLER://:9093
        ADVERTISED_LISTENERS=INTERNAL://kafka:19092,EXTERNAL://localhost:9092 ${plaintext('INTERNAL,EXTERNAL,CONTROLLER')}
        INTER_BROKER_LISTENER_NAME=INTERNAL CONTROLLER_QUORUM_VOTERS=1@kafka:9093 ${ONE_REPLICA}
        AUTO_CREATE_TOPICS_ENABLE=false LOG_DIRS=${CONFLUENT_DATA} ${COMMON_CLUSTER_ID}`),
      },
    ],
  },
  {
    source: from('1ambda/practical-data-pipeline-code', '2f4dd0d5'),
    brokers: [
      {
        name: 'broker',
        hasHostName: true,
        ports: [29092, 9092],
        environment:
          variables(`BROKER_ID=1 ${ZOOKEEPER} ${plaintext('PLAINTEXT,PLAINTEXT_HOST')} ${ONE_REPLICA} ${NO_DELAY}
        ADVERTISED_LISTENERS=PLAINTEXT://broker:29092,PLAINTEXT_HOST://localhost:9092
        JMX_PORT=9101 JMX_HOSTNAME=localhost JMX_OPTS=-Dcom.sun.management.jmxremote -Dcom.sun.management.jmxremote.ssl=false`),
      },
    ],
  },
  {
    source: from('3HunnaWeight/authService', '2a901e29'),
    inits: [
      {
        command: [
          '/bin/sh',
          '-c',
          `while ! kafka-topics --bootstrap-server kafka:9092 --list > /dev/null 2>&1; do sleep 2; done
      kafka-topics --create --if-not-exists --topic users.events --bootstrap-server kafka:9092 --partitions 3 --replication-factor 1`,
        ],
      },
    ],
    topics: { 'users.events': 3 },
    brokers: [
      {
        name: 'kafka',
        ports: [9092],
        environment:
          variables(`!CLUSTER_ID=hXizVQHoRI6zpBbUvB-sFQ ${COMBINED} NODE_ID=1 CONTROLLER_QUORUM_VOTERS=1@kafka:9093
        LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093 ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092 ${plaintext('CONTROLLER,PLAINTEXT')}
        INTER_BROKER_LISTENER_NAME=PLAINTEXT ${ONE_REPLICA} ${NO_DELAY} LOG_DIRS=${TMP}/kraft-combined-logs`),
      },
    ],
  },
  {
    source: from('4uvirik/my-platform', 'a70cec8c'),
    brokers: [
      {
        name: 'kafka',
        ports: [9092],
        environment: variables(`BROKER_ID=1 ${ZOOKEEPER} ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092
        LISTENERS=PLAINTEXT://0.0.0.0:9092 ${ONE_OFFSETS_REPLICA}`),
      },
    ],
  },
  {
    source: from('5-BaeChuKimParkJo/node-service', 'a124ce24'),
    brokers: [0, 1, 2].map((id) => ({
      name: `kafka${id + 1}`,
      ports: [`${9092 + id}:9092`, `${10000 + id}:10000`],
      volume: '/bitnami/kafka',
      health: ['kafka-topics.sh', '--bootstrap-server', 'localhost:9092', '--list'],
      environment: variables(
        `!KAFKA_ENABLE_KRAFT=yes BROKER_ID=${id} NODE_ID=${id} !KAFKA_KRAFT_CLUSTER_ID=HsDBs9l6UUmQq7Y5E6bNlw
        CONTROLLER_QUORUM_VOTERS=0@kafka1:9093,1@kafka2:9093,2@kafka3:9093 PROCESS_ROLES=controller,broker
        LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093,EXTERNAL://:10000 ${plaintext('PLAINTEXT,CONTROLLER,EXTERNAL')}
        ADVERTISED_LISTENERS=PLAINTEXT://kafka${id + 1}:9092,EXTERNAL://localhost:${10000 + id} CONTROLLER_LISTENER_NAMES=CONTROLLER
        AUTO_CREATE_TOPICS_ENABLE=true OFFSETS_TOPIC_REPLICATION_FACTOR=2 TRANSACTION_STATE_LOG_REPLICATION_FACTOR=2
        TRANSACTION_STATE_LOG_MIN_ISR=2 !ALLOW_PLAINTEXT_LISTENER=yes`,
        'KAFKA_CFG_',
      ),
    })),
  },
  {
    source: from('7kooter1st/Comparator', '6f9b2448'),
    brokers: [
      {
        name: 'kafka',
        ports: [9092],
        environment: variables(`NODE_ID=1 ${COMBINED} LISTENERS=PLAINTEXT://0.0.0.0:9092,CONTROLLER://0.0.0.0:9093
        ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092 ${plaintext('CONTROLLER,PLAINTEXT')} CONTROLLER_QUORUM_VOTERS=1@localhost:9093
        ${ONE_REPLICA} ${NO_DELAY} NUM_PARTITIONS=3 MESSAGE_MAX_BYTES=10485760`),
      },
    ],
  },
  {
    source: from('7on9/ftn-repo', '43f8d9cc'),
    brokers: [1, 2, 3].map((id) => ({
      name: `kafka-${id}`,
      hasHostName: true,
      ports: [9090 + 2 * id],
      volume: CONFLUENT_DATA,
      environment: variables(`KRAFT_MODE=true ${COMBINED} NODE_ID=${id}
        CONTROLLER_QUORUM_VOTERS=1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093 ${plaintext('PLAINTEXT,CONTROLLER')}
        LISTENERS=PLAINTEXT://0.0.0.0:${9090 + 2 * id},CONTROLLER://0.0.0.0:9093 INTER_BROKER_LISTENER_NAME=PLAINTEXT
        ADVERTISED_LISTENERS=PLAINTEXT://kafka-${id}:${9090 + 2 * id} LOG_DIRS=${CONFLUENT_DATA} AUTO_CREATE_TOPICS_ENABLE=true
        OFFSETS_TOPIC_REPLICATION_FACTOR=3 LOG_RETENTION_HOURS=168 ${NO_DELAY} ${COMMON_CLUSTER_ID}`),
    })),
  },
  {
    source: from('9oormthonUNIV-in-KHU/Meeting-server', '0b22712d'),
    topics: { 'test-chat': 3 },
    brokers: [
      {
        name: 'kafka',
        ports: [9092],
        advertised: 'PLAINTEXT://localhost:9092',
        environment: variables(`ADVERTISED_HOST_NAME=localhost CREATE_TOPICS=test-chat:3:1 ${ZOOKEEPER}`),
      },
    ],
  },
  {
    source: from('AI-Publishing-Hub/Walking-Library', 'b37c8551'),
    brokers: [
      {
        name: 'kafka',
        ports: [9092, 29092],
        environment:
          variables(`BROKER_ID=1 ${ZOOKEEPER} ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092,PLAINTEXT_INTERNAL://kafka:29092
        ${plaintext('PLAINTEXT,PLAINTEXT_INTERNAL')} ${ONE_REPLICA}`),
      },
    ],
  },
  {
    source: from('AIRI-Institute/gigaevo-platform', '5c004dca'),
    brokers: [
      {
        name: 'kafka',
        ports: [9092, 29092],
        health: ['kafka-broker-api-versions', '--bootstrap-server', 'localhost:9092'],
        environment:
          variables(`BROKER_ID=1 ${ZOOKEEPER} ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092,PLAINTEXT_HOST://kafka:29092
        ${plaintext('PLAINTEXT,PLAINTEXT_HOST,CONTROLLER')} INTER_BROKER_LISTENER_NAME=PLAINTEXT ${ONE_REPLICA} ${NO_DELAY}
        CONFLUENT_LICENSE_TOPIC_REPLICATION_FACTOR=1 CONFLUENT_BALANCER_TOPIC_REPLICATION_FACTOR=1 TOOLS_LOGEVENTS_ENABLE=true
        AUTO_CREATE_TOPICS_ENABLE=true ${COMBINED} NODE_ID=1 CONTROLLER_QUORUM_VOTERS=1@kafka:29093
        LISTENERS=PLAINTEXT://0.0.0.0:9092,CONTROLLER://kafka:29093,PLAINTEXT_HOST://kafka:29092`),
      },
    ],
  },
  {
    source: from('ALEZOEX/OutFitStyle', 'b26c6256'),
    brokers: [
      {
        name: 'kafka',
        hasHostName: true,
        ports: [9092, 29092],
        volume: CONFLUENT_DATA,
        health: ['kafka-broker-api-versions', '--bootstrap-server', 'localhost:9092'],
        environment:
          variables(`BROKER_ID=1 ${ZOOKEEPER} ${plaintext('INTERNAL,EXTERNAL')} INTER_BROKER_LISTENER_NAME=INTERNAL
        ADVERTISED_LISTENERS=INTERNAL://kafka:29092,EXTERNAL://localhost:9092 LISTENERS=INTERNAL://0.0.0.0:29092,EXTERNAL://0.0.0.0:9092
        NUM_PARTITIONS=3 DEFAULT_REPLICATION_FACTOR=1 ${ONE_REPLICA} LOG_RETENTION_HOURS=168 LOG_SEGMENT_BYTES=1073741824
        LOG_RETENTION_CHECK_INTERVAL_MS=300000 MESSAGE_MAX_BYTES=10485760 REPLICA_FETCH_MAX_BYTES=10485760
        AUTO_CREATE_TOPICS_ENABLE=true DELETE_TOPIC_ENABLE=true HEAP_OPTS=-Xmx256M -Xms128M`),
      },
    ],
  },
  {
    source: from('ALFACW/pedidos360', '7114317c'),
    zooKeepers: ['zookeeper1', 'zookeeper2', 'zookeeper3'],
    inits: [
      {
        command: [
          '/bin/bash',
          '-c',
          `all=kafka1:29092,kafka2:29092,kafka3:29092
        until [ "$(kafka-broker-api-versions --bootstrap-server $all 2>/dev/null | grep -c id:)" -ge 3 ]; do sleep 3; done
        kafka-topics --bootstrap-server $all --create --if-not-exists --topic pedidos360.intentos-pago.DLT --partitions 3 \\
          --replication-factor 3 --config retention.ms=1209600000`,
        ],
      },
    ],
    topics: { 'pedidos360.intentos-pago.DLT': 3 },
    // The file takes the host's address from a variable.
    brokers: [1, 2, 3].map((id) => ({
      name: `kafka${id}`,
      ports: [9091 + id],
      volume: CONFLUENT_DATA,
      environment: variables(`BROKER_ID=${id} ZOOKEEPER_CONNECT=zookeeper1:2181,zookeeper2:2181,zookeeper3:2181
        ${plaintext('PLAINTEXT,PLAINTEXT_HOST')} INTER_BROKER_LISTENER_NAME=PLAINTEXT AUTO_CREATE_TOPICS_ENABLE=false
        OFFSETS_TOPIC_REPLICATION_FACTOR=3 MIN_INSYNC_REPLICAS=2 HEAP_OPTS=-Xms384m -Xmx384m
        LISTENERS=PLAINTEXT://0.0.0.0:29092,PLAINTEXT_HOST://0.0.0.0:${9091 + id}
        ADVERTISED_LISTENERS=PLAINTEXT://kafka${id}:29092,PLAINTEXT_HOST://127.0.0.1:${9091 + id}`),
    })),
  },
  {
    source: from('ALgosZen/kafka-mini-project', 'd2acddd8'),
    brokers: [
      {
        name: 'broker',
        environment:
          variables(`BROKER_ID=1 ZOOKEEPER_CONNECT=zookeeper:32181 ADVERTISED_LISTENERS=PLAINTEXT://broker:9092
        ${ONE_OFFSETS_REPLICA}`),
      },
    ],
  },
  {
    source: from('ASM-MSG/BE', 'cbb29f0e'),
    brokers: [
      {
        name: 'kafka',
        ports: [9092],
        volume: CONFLUENT_DATA,
        environment: variables(`NODE_ID=1 ${COMBINED} CONTROLLER_QUORUM_VOTERS=1@localhost:9093 ${ONE_OFFSETS_REPLICA}
        LISTENERS=PLAINTEXT://0.0.0.0:9092,CONTROLLER://0.0.0.0:9093 ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092
        LOG_DIRS=${CONFLUENT_DATA} HEAP_OPTS=-Xms256m -Xmx256m`),
      },
    ],
  },
]
