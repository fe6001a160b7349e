// The Kafka services of public compose files that were chosen because they are well known or difficult: TLS, SASL, ACLs, several
// brokers, and commands of their own. Passwords are the suite's.

import {
  COMBINED,
  COMMON_CLUSTER_ID,
  type ComposeFile,
  NO_DELAY,
  ONE_REPLICA,
  plaintext,
  TMP,
  variables,
  ZOOKEEPER,
} from './compose-file.ts'
import { STORE_PASSWORD } from './world.ts'

const APACHE_EXAMPLES = 'apache/kafka docker/examples/docker-compose-files'
const APACHE = `!CLUSTER_ID=4L6g3nShT-eMCtK--X86sw ${ONE_REPLICA} ${NO_DELAY} LOG_DIRS=${TMP}/kraft-combined-logs
  SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR=1 SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR=1`
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
const SCRAM = 'org.apache.kafka.common.security.scram.ScramLoginModule required'
const BITNAMI_JAAS = '/opt/bitnami/kafka/config/kafka_jaas.conf'
const login = { username: 'admin', password: 'of-admin' }

export const CHOSEN_FILES: readonly ComposeFile[] = [
  {
    source: `${APACHE_EXAMPLES}/cluster/combined/plaintext/docker-compose.yml 5c1644fc`,
    brokers: [1, 2, 3].map((id) => ({
      name: `kafka-${id}`,
      hasHostName: true,
      ports: [`${19092 + id * 10000}:9092`],
      environment: variables(`NODE_ID=${id} ${COMBINED} ${plaintext('CONTROLLER,PLAINTEXT,PLAINTEXT_HOST')} ${APACHE}
        CONTROLLER_QUORUM_VOTERS=1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093 INTER_BROKER_LISTENER_NAME=PLAINTEXT
        LISTENERS=PLAINTEXT://:19092,CONTROLLER://:9093,PLAINTEXT_HOST://:9092
        ADVERTISED_LISTENERS=PLAINTEXT://kafka-${id}:19092,PLAINTEXT_HOST://localhost:${19092 + id * 10000}`),
    })),
  },
  {
    source: `${APACHE_EXAMPLES}/cluster/isolated/plaintext/docker-compose.yml 00f0a476`,
    refusal: /every Chronik node is both broker and controller; remove the services that are only controllers/,
    brokers: [
      {
        name: 'controller-1',
        environment:
          variables(`NODE_ID=1 PROCESS_ROLES=controller CONTROLLER_LISTENER_NAMES=CONTROLLER LISTENERS=CONTROLLER://:9093
        CONTROLLER_QUORUM_VOTERS=1@controller-1:9093,2@controller-2:9093,3@controller-3:9093 ${APACHE}`),
      },
    ],
  },
  {
    source: `${APACHE_EXAMPLES}/single-node/ssl/docker-compose.yml 66be499c`,
    secrets: {
      keystore: 'kafka01.keystore.jks',
      truststore: 'kafka.truststore.jks',
      passwords: ['kafka_keystore_creds', 'kafka_ssl_key_creds', 'kafka_truststore_creds'],
    },
    brokers: [
      {
        name: 'broker',
        hasHostName: true,
        ports: [9093],
        environment:
          variables(`NODE_ID=1 LISTENER_SECURITY_PROTOCOL_MAP=SSL:SSL,CONTROLLER:PLAINTEXT,SSL-INTERNAL:SSL ${APACHE}
        ADVERTISED_LISTENERS=SSL://localhost:9093,SSL-INTERNAL://broker:19093 ${COMBINED} CONTROLLER_QUORUM_VOTERS=1@broker:29093
        LISTENERS=SSL://:9093,CONTROLLER://:29093,SSL-INTERNAL://:19093 INTER_BROKER_LISTENER_NAME=SSL-INTERNAL
        SSL_KEYSTORE_FILENAME=kafka01.keystore.jks SSL_KEYSTORE_CREDENTIALS=kafka_keystore_creds SSL_KEY_CREDENTIALS=kafka_ssl_key_creds
        SSL_TRUSTSTORE_FILENAME=kafka.truststore.jks SSL_TRUSTSTORE_CREDENTIALS=kafka_truststore_creds SSL_CLIENT_AUTH=required
        SSL_ENDPOINT_IDENTIFICATION_ALGORITHM=`),
      },
    ],
  },
  {
    source: 'bitnami/containers bitnami/kafka/docker-compose-cluster.yml 043f89c8',
    brokers: [0, 1, 2].map((id) => ({
      name: `kafka-${id}`,
      volume: '/bitnami/kafka',
      advertised: `PLAINTEXT://kafka-${id}:9092`,
      environment: variables(
        `NODE_ID=${id} PROCESS_ROLES=controller,broker !KAFKA_KRAFT_CLUSTER_ID=abcdefghijklmnopqrstuv
        CONTROLLER_QUORUM_VOTERS=0@kafka-0:9093,1@kafka-1:9093,2@kafka-2:9093 LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093
        ADVERTISED_LISTENERS=PLAINTEXT://:9092 ${plaintext('PLAINTEXT,CONTROLLER')} CONTROLLER_LISTENER_NAMES=CONTROLLER
        INTER_BROKER_LISTENER_NAME=PLAINTEXT OFFSETS_TOPIC_REPLICATION_FACTOR=3 TRANSACTION_STATE_LOG_REPLICATION_FACTOR=3
        TRANSACTION_STATE_LOG_MIN_ISR=2`,
        'KAFKA_CFG_',
      ),
    })),
  },
  {
    source: 'confluentinc/cp-all-in-one cp-all-in-one/docker-compose.yml eecbbd3d',
    brokers: [
      {
        name: 'broker',
        hasHostName: true,
        ports: [9092],
        // Five of the file's thirteen settings of Confluent's telemetry.
        environment:
          variables(`NODE_ID=1 ${plaintext('CONTROLLER,PLAINTEXT,PLAINTEXT_HOST')} ${ONE_REPLICA} ${NO_DELAY} ${COMBINED}
        ADVERTISED_LISTENERS=PLAINTEXT://broker:29092,PLAINTEXT_HOST://localhost:9092 CONTROLLER_QUORUM_VOTERS=1@broker:29093
        LISTENERS=PLAINTEXT://broker:29092,CONTROLLER://broker:29093,PLAINTEXT_HOST://0.0.0.0:9092 INTER_BROKER_LISTENER_NAME=PLAINTEXT
        CONFLUENT_LICENSE_TOPIC_REPLICATION_FACTOR=1 CONFLUENT_BALANCER_TOPIC_REPLICATION_FACTOR=1 JMX_PORT=9101 JMX_HOSTNAME=localhost
        CONFLUENT_SCHEMA_REGISTRY_URL=schema-registry:8081 METRIC_REPORTERS=io.confluent.telemetry.reporter.TelemetryReporter
        LOG_DIRS=${TMP}/kraft-combined-logs ${COMMON_CLUSTER_ID} !CONFLUENT_METRICS_ENABLE=true CONFLUENT_CONSUMER_LAG_EMITTER_ENABLED=true
        CONFLUENT_TELEMETRY_EXPORTER_C3PLUSPLUS_TYPE=http CONFLUENT_TELEMETRY_EXPORTER_C3PLUSPLUS_ENABLED=true
        CONFLUENT_TELEMETRY_EXPORTER_C3PLUSPLUS_API_KEY=dummy CONFLUENT_TELEMETRY_EXPORTER_C3PLUSPLUS_API_SECRET=dummy
        CONFLUENT_TELEMETRY_REMOTECONFIG_CONFLUENT_ENABLED=false`),
      },
    ],
  },
  {
    source: 'provectus/kafka-ui documentation/compose/kafka-ui-sasl.yaml 297a1d96',
    files: {
      '/etc/kafka/jaas/kafka_server.conf': `KafkaServer { ${PLAIN} username="admin" password="of-admin" user_admin="of-admin"; };
        KafkaClient { ${PLAIN} user_admin="of-admin"; }; Client {};`,
    },
    login,
    denied: ['PLAINTEXT_HOST'],
    brokers: [
      {
        name: 'kafka',
        hasHostName: true,
        ports: [9092],
        environment:
          variables(`BROKER_ID=1 ${ZOOKEEPER} ${ONE_REPLICA} ${NO_DELAY} JMX_PORT=9997 JMX_HOSTNAME=localhost NODE_ID=1
        LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
        ADVERTISED_LISTENERS=SASL_PLAINTEXT://kafka:29092,PLAINTEXT_HOST://localhost:9092 CONTROLLER_QUORUM_VOTERS=1@kafka:29093
        OPTS=-Djava.security.auth.login.config=/etc/kafka/jaas/kafka_server.conf
        AUTHORIZER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer
        LISTENERS=SASL_PLAINTEXT://kafka:29092,CONTROLLER://kafka:29093,PLAINTEXT_HOST://0.0.0.0:9092
        INTER_BROKER_LISTENER_NAME=SASL_PLAINTEXT SASL_ENABLED_MECHANISMS=PLAIN SASL_MECHANISM_INTER_BROKER_PROTOCOL=PLAIN
        SECURITY_PROTOCOL=SASL_PLAINTEXT SUPER_USERS=User:admin`),
      },
    ],
  },
  {
    source: 'provectus/kafka-ui documentation/compose/kafka-ui-arm64.yaml 12efde11',
    files: {
      // The file mounts a script of its own, which was not available. This one makes the edits that Testcontainers makes to that image.
      [`${TMP}/update_run.sh`]: `sed -i '/KAFKA_ZOOKEEPER_CONNECT/d' /etc/confluent/docker/configure
        echo "kafka-storage format --ignore-formatted -t $(kafka-storage random-uuid) -c /etc/kafka/kafka.properties" \\
          >> /etc/confluent/docker/ensure`,
      '/data/message.json': '{}\n',
    },
    inits: [
      {
        command: [
          'bash',
          '-c',
          `cub kafka-ready -b kafka0:29092 1 30 &&
      kafka-topics --create --topic second.users --partitions 3 --replication-factor 1 --if-not-exists --bootstrap-server kafka0:29092 &&
      kafka-console-producer --bootstrap-server kafka0:29092 --topic second.users < /data/message.json`,
        ],
      },
    ],
    topics: { 'second.users': 3 },
    brokers: [
      {
        name: 'kafka0',
        hasHostName: true,
        ports: [9092],
        command: ['bash', '-c', `${TMP}/update_run.sh && /etc/confluent/docker/run`],
        environment:
          variables(`BROKER_ID=1 ${plaintext('PLAINTEXT,CONTROLLER,PLAINTEXT_HOST')} INTER_BROKER_LISTENER_NAME=PLAINTEXT
        ADVERTISED_LISTENERS=PLAINTEXT://kafka0:29092,PLAINTEXT_HOST://localhost:9092 ${ONE_REPLICA} ${NO_DELAY} ${COMBINED} NODE_ID=1
        LISTENERS=PLAINTEXT://kafka0:29092,CONTROLLER://kafka0:29093,PLAINTEXT_HOST://0.0.0.0:9092
        CONTROLLER_QUORUM_VOTERS=1@kafka0:29093 LOG_DIRS=${TMP}/kraft-combined-logs JMX_PORT=9997 JMX_OPTS=-Dcom.sun.management.jmxremote`),
      },
    ],
  },
  {
    source: 'segmentio/kafka-go docker-compose.yml 3ce29796',
    login,
    brokers: [
      {
        name: 'kafka',
        ports: [9092, 9093],
        command: [
          '/bin/bash',
          '-c',
          `echo 'KafkaServer { ${SCRAM}; ${PLAIN} user_admin="of-admin"; };' > ${BITNAMI_JAAS}
        /opt/bitnami/kafka/bin/kafka-configs.sh --zookeeper zookeeper:2181 --alter --add-config "SCRAM-SHA-256=[password=a]" \\
          --entity-type users --entity-name adminscram
        exec /entrypoint.sh /run.sh`,
        ],
        environment: variables(
          `BROKER_ID=1 DELETE_TOPIC_ENABLE=true ADVERTISED_HOST_NAME=localhost ADVERTISED_PORT=9092 ${ZOOKEEPER}
        AUTO_CREATE_TOPICS_ENABLE=true MESSAGE_MAX_BYTES=200000000 LISTENERS=PLAINTEXT://:9092,SASL_PLAINTEXT://:9093
        ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092,SASL_PLAINTEXT://localhost:9093
        SASL_ENABLED_MECHANISMS=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512 AUTHORIZER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer
        ALLOW_EVERYONE_IF_NO_ACL_FOUND=true !KAFKA_OPTS=-Djava.security.auth.login.config=${BITNAMI_JAAS}
        !ALLOW_PLAINTEXT_LISTENER=yes`,
          'KAFKA_CFG_',
        ),
      },
    ],
  },
  {
    source: 'segmentio/kafka-go docker-compose.yml 0ea8d5da',
    topics: { 'test-writer-0': 3, 'test-writer-1': 3 },
    brokers: [
      {
        name: 'kafka',
        ports: [9092],
        advertised: 'PLAINTEXT://localhost:9092',
        environment:
          variables(`VERSION=0.10.1.0 CREATE_TOPICS=test-writer-0:3:1,test-writer-1:3:1 ADVERTISED_HOST_NAME=localhost
        ADVERTISED_PORT=9092 ${ZOOKEEPER} AUTO_CREATE_TOPICS_ENABLE=true`),
      },
    ],
  },
  {
    source: 'apache/apisix ci/pod/docker-compose.last.yml f519a0f0',
    secrets: {
      directory: '/opt/bitnami/kafka/config/certs',
      keystore: 'kafka.keystore.jks',
      truststore: 'kafka.truststore.jks',
      isTruststoreCopy: true,
      isOneWay: true,
      passwords: [],
    },
    files: { [BITNAMI_JAAS]: `KafkaServer { ${PLAIN} username="admin" password="of-admin" user_admin="of-admin"; };` },
    login,
    // The first of two brokers that differ only in their ZooKeeper.
    brokers: [
      {
        name: 'kafka-server1',
        ports: [9092, 9093, 9094],
        environment: variables(
          `!ALLOW_PLAINTEXT_LISTENER=yes AUTO_CREATE_TOPICS_ENABLE=false ZOOKEEPER_CONNECT=zookeeper-server1:2181
        LISTENERS=PLAINTEXT://0.0.0.0:9092,SSL://0.0.0.0:9093,SASL_PLAINTEXT://0.0.0.0:9094 SSL_ENDPOINT_IDENTIFICATION_ALGORITHM=
        ADVERTISED_LISTENERS=PLAINTEXT://127.0.0.1:9092,SSL://127.0.0.1:9093,SASL_PLAINTEXT://127.0.0.1:9094
        SSL_KEYSTORE_LOCATION=/opt/bitnami/kafka/config/certs/kafka.keystore.jks
        SSL_KEYSTORE_PASSWORD=${STORE_PASSWORD} SSL_KEY_PASSWORD=${STORE_PASSWORD}`,
          'KAFKA_CFG_',
        ),
      },
    ],
  },
  {
    source: 'open-telemetry/opentelemetry-demo src/kafka/Dockerfile 008d65a0',
    brokers: [
      {
        name: 'kafka',
        user: 'appuser',
        health: 'nc -z kafka 9092',
        environment:
          variables(`LISTENERS=PLAINTEXT://0.0.0.0:9092,CONTROLLER://0.0.0.0:9093 ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092
        CONTROLLER_QUORUM_VOTERS=1@0.0.0.0:9093 ${COMBINED} ${plaintext('CONTROLLER,PLAINTEXT')} ${NO_DELAY} NODE_ID=1 ${ONE_REPLICA}
        METADATA_LOG_SEGMENT_MS=15000 METADATA_MAX_RETENTION_MS=60000 METADATA_LOG_MAX_RECORD_BYTES_BETWEEN_SNAPSHOTS=2800
        AUTO_CREATE_TOPICS_ENABLE=true OPTS=-javaagent:opentelemetry-javaagent.jar !CLUSTER_ID=ckjPoprWQzOf0-FuNkGfFQ`),
      },
    ],
  },
  {
    source: 'debezium/debezium-examples tutorial/docker-compose-mysql.yaml 90c3e426',
    brokers: [
      {
        name: 'kafka',
        user: 'kafka',
        ports: [9092, 9093],
        environment: variables(
          `!CLUSTER_ID=oh-sxaDRTcyAr6pFRbXyzA !NODE_ID=1 !NODE_ROLE=combined CONTROLLER_QUORUM_VOTERS=1@kafka:9093
        LISTENERS=PLAINTEXT://kafka:9092,CONTROLLER://kafka:9093 ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092`,
        ),
      },
    ],
  },
  {
    source: 'quarkusio/quarkus-quickstarts kafka-quickstart/docker-compose.yaml ddfa3a6c',
    brokers: [
      {
        name: 'kafka',
        user: 'kafka',
        ports: [9092],
        command: [
          'sh',
          '-c',
          `./bin/kafka-storage.sh format --standalone -t $(./bin/kafka-storage.sh random-uuid) -c ./config/server.properties &&
          ./bin/kafka-server-start.sh ./config/server.properties --override advertised.listeners=$KAFKA_ADVERTISED_LISTENERS`,
        ],
        environment: variables(`!LOG_DIR=${TMP}/logs ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092`),
      },
    ],
  },
]
