// The Kafka services of the compose files of 20 well-known projects. test/image/README.md says how they were chosen. The
// scripts are condensed to their calls of Kafka's tools, long lists of options are shortened, and the passwords are the suite's.

import { type ComposeFile, TMP, variables } from './compose-file.ts'

const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
const OAUTH = 'org.apache.kafka.common.security.oauthbearer'

export const PROJECT_FILES: readonly ComposeFile[] = [
  {
    source: 'aklivity/zilla-examples http.kafka.proto.oneway/compose.yaml 7a5307d9',
    inits: [
      {
        user: 'root',
        awaitsHealth: true,
        command: [
          'bash',
          '-ec',
          `for topic in my-requests; do
            /opt/bitnami/kafka/bin/kafka-topics.sh --bootstrap-server kafka.examples.dev:29092 --topic $topic \\
              --create --if-not-exists; done`,
        ],
      },
    ],
    topics: { 'my-requests': 1 },
    brokers: [
      {
        name: 'kafka.examples.dev',
        aliases: ['kafka'],
        hasHostName: true,
        ports: [9092],
        health:
          '/opt/bitnami/kafka/bin/kafka-cluster.sh cluster-id --bootstrap-server kafka.examples.dev:29092 || exit 1',
        environment: variables(
          `!ALLOW_PLAINTEXT_LISTENER=yes NODE_ID=1 BROKER_ID=1 GROUP_INITIAL_REBALANCE_DELAY_MS=0
        CONTROLLER_QUORUM_VOTERS=1@127.0.0.1:9093
        LISTENER_SECURITY_PROTOCOL_MAP=CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
        CONTROLLER_LISTENER_NAMES=CONTROLLER LOG_DIRS=${TMP}/logs PROCESS_ROLES=broker,controller
        LISTENERS=CLIENT://:9092,INTERNAL://:29092,CONTROLLER://:9093 INTER_BROKER_LISTENER_NAME=INTERNAL
        ADVERTISED_LISTENERS=CLIENT://localhost:9092,INTERNAL://kafka.examples.dev:29092 AUTO_CREATE_TOPICS_ENABLE=true`,
          'KAFKA_CFG_',
        ),
      },
    ],
  },
  {
    source: 'apache/skywalking-python tests/plugin/data/sw_kafka/docker-compose.yml 88d30abf',
    brokers: [
      {
        name: 'kafka-server',
        hasHostName: true,
        ports: [9092],
        health: ['bash', '-c', 'cat < /dev/null > /dev/tcp/127.0.0.1/9092'],
        advertised: 'PLAINTEXT://kafka-server:9092',
        environment: variables(`ZOOKEEPER_CONNECT=zookeeper-server:2181 BROKER_ID=1 !ALLOW_PLAINTEXT_LISTENER=yes
        LISTENERS=PLAINTEXT://0.0.0.0:9092`),
      },
    ],
  },
  {
    source: 'cadence-workflow/cadence docker/github_actions/docker-compose.yml 5bc96221',
    brokers: [
      {
        name: 'kafka',
        hasHostName: true,
        ports: [9092],
        health: 'kafka-topics.sh --bootstrap-server localhost:9092 --list',
        environment: variables(
          `NODE_ID=0 PROCESS_ROLES=controller,broker CONTROLLER_QUORUM_VOTERS=0@kafka:9093
        LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093 ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092
        LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT CONTROLLER_LISTENER_NAMES=CONTROLLER
        INTER_BROKER_LISTENER_NAME=PLAINTEXT AUTO_CREATE_TOPICS_ENABLE=true`,
          'KAFKA_CFG_',
        ),
      },
    ],
  },
  {
    source: 'confluentinc/kafka-streams-examples docker-compose.yml 7b8c2520',
    inits: [
      {
        command: [
          'bash',
          '-ec',
          `cub kafka-ready -b kafka:29092 1 20
            for topic in play-events play-events-per-session song-feed; do
            kafka-topics --bootstrap-server kafka:29092 --topic $topic \\
              --create --if-not-exists --replication-factor 1 --partitions 4; done`,
        ],
      },
    ],
    topics: { 'play-events': 4, 'play-events-per-session': 4, 'song-feed': 4 },
    brokers: [
      {
        name: 'kafka',
        hasHostName: true,
        ports: [9092, 29092],
        environment: variables(`BROKER_ID=1 ZOOKEEPER_CONNECT=zookeeper:32181
        LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT OFFSETS_TOPIC_REPLICATION_FACTOR=1
        INTER_BROKER_LISTENER_NAME=PLAINTEXT ADVERTISED_LISTENERS=PLAINTEXT://kafka:29092,PLAINTEXT_HOST://localhost:9092
        AUTO_CREATE_TOPICS_ENABLE=false METRIC_REPORTERS=io.confluent.metrics.reporter.ConfluentMetricsReporter
        !CONFLUENT_METRICS_REPORTER_BOOTSTRAP_SERVERS=kafka:29092
        !CONFLUENT_METRICS_REPORTER_ZOOKEEPER_CONNECT=zookeeper:32181 !CONFLUENT_METRICS_REPORTER_TOPIC_REPLICAS=1
        !CONFLUENT_METRICS_ENABLE=true !CONFLUENT_SUPPORT_CUSTOMER_ID=anonymous`),
      },
    ],
  },
  {
    source: 'dapr/components-contrib tests/certification/pubsub/kafka/docker-compose.auth.yml c23900d2',
    refusal: /JWKS_ENDPOINT_URL: .* use https/,
    brokers: [
      {
        name: 'kafka_oidc_with_certificates',
        hasHostName: true,
        ports: [9092],
        health: 'kafka-topics --bootstrap-server kafka_oidc_with_certificates:29092 --list',
        advertised: 'PLAIN9092://localhost:9092',
        environment: variables(`NODE_ID=0 PROCESS_ROLES=broker,controller CONTROLLER_LISTENER_NAMES=CONTROLLER
        CONTROLLER_QUORUM_VOTERS=0@kafka_oidc_with_certificates:29093 !CLUSTER_ID=JikQ_wHyRRSqpLUFRjMqwA
        MIN_INSYNC_REPLICAS=1 DEFAULT_REPLICATION_FACTOR=1 OFFSETS_TOPIC_REPLICATION_FACTOR=1
        TRANSACTION_STATE_LOG_MIN_ISR=1 TRANSACTION_STATE_LOG_REPLICATION_FACTOR=1
        LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAIN9092:SASL_PLAINTEXT
        LISTENERS=PLAINTEXT://0.0.0.0:29092,CONTROLLER://0.0.0.0:29093,PLAIN9092://0.0.0.0:9092
        INTER_BROKER_LISTENER_NAME=PLAINTEXT ADVERTISED_LISTENERS=PLAINTEXT://localhost:29092,PLAIN9092://localhost:9092
        SASL_ENABLED_MECHANISMS=OAUTHBEARER
        SASL_OAUTHBEARER_JWKS_ENDPOINT_URL=http://keycloak:8080/realms/local/protocol/openid-connect/certs
        SASL_OAUTHBEARER_EXPECTED_ISSUER=http://keycloak:8080/realms/local SSL_ENDPOINT_IDENTIFICATION_ALGORITHM=HTTPS
        LISTENER_NAME_PLAIN9092_SASL_ENABLED_MECHANISMS=OAUTHBEARER
        LISTENER_NAME_PLAIN9092_OAUTHBEARER_SASL_SERVER_CALLBACK_HANDLER_CLASS=${OAUTH}.OAuthBearerValidatorCallbackHandler
        LISTENER_NAME_PLAIN9092_OAUTHBEARER_SASL_JAAS_CONFIG=${OAUTH}.OAuthBearerLoginModule required
          unsecuredLoginStringClaim_sub="thePrincipalName" oauth.client.id="kafka-broker";`),
      },
    ],
  },
  {
    source: 'deviceinsight/kafkactl docker/docker-compose.yml 9005d01a',
    zooKeepers: ['zookeeper'],
    login: { username: 'admin', password: 'of-admin' },
    files: {
      '/opt/security/kafka-server.jaas': `KafkaServer { ${PLAIN} username="admin" password="of-admin" user_admin="of-admin"; };`,
      '/opt/security/admin-client.properties': `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN
        sasl.jaas.config=${PLAIN} username="admin" password="of-admin";`,
    },
    inits: [
      {
        command: [
          'bash',
          '-ec',
          'cub kafka-ready --config /opt/security/admin-client.properties -b kafka1:9092,kafka2:9092,kafka3:9092 3 480',
        ],
      },
    ],
    brokers: [
      {
        name: 'kafka1',
        hasHostName: true,
        ports: [19092, 19093],
        advertised: 'IN_DOCKER_SASL://kafka1:9092,HOST_SASL://localhost:19092,HOST_PLAIN://localhost:19093',
        environment: variables(`BROKER_ID=101 ZOOKEEPER_CONNECT=zookeeper:2181 OFFSETS_TOPIC_REPLICATION_FACTOR=2
        GROUP_INITIAL_REBALANCE_DELAY_MS=0 CONFLUENT_LICENSE_TOPIC_REPLICATION_FACTOR=1 AUTO_CREATE_TOPICS_ENABLE=false
        CONFLUENT_SUPPORT_METRICS_ENABLE=false CONFLUENT_BALANCER_ENABLE=false INTER_BROKER_LISTENER_NAME=IN_DOCKER_SASL
        ADVERTISED_LISTENERS=IN_DOCKER_SASL://kafka1:9092,HOST_SASL://localhost:19092,
          HOST_PLAIN://localhost:19093,HOST_SCRAM://localhost:19094
        LISTENER_SECURITY_PROTOCOL_MAP=IN_DOCKER_SASL:SASL_PLAINTEXT,HOST_SASL:SASL_PLAINTEXT,HOST_PLAIN:PLAINTEXT,HOST_SCRAM:SASL_PLAINTEXT
        LISTENER_NAME_IN_DOCKER_SASL_SASL_ENABLED_MECHANISMS=PLAIN LISTENER_NAME_HOST_SASL_SASL_ENABLED_MECHANISMS=PLAIN
        LISTENER_NAME_HOST_SCRAM_SASL_ENABLED_MECHANISMS=SCRAM-SHA-256,SCRAM-SHA-512
        SASL_MECHANISM_INTER_BROKER_PROTOCOL=PLAIN SASL_ENABLED_MECHANISMS=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
        AUTHORIZER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer SUPER_USERS=User:admin
        ALLOW_EVERYONE_IF_NO_ACL_FOUND=true ZOOKEEPER_SET_ACL=true
        OPTS=-Djava.security.auth.login.config=/opt/security/kafka-server.jaas`),
      },
      {
        name: 'kafka2',
        hasHostName: true,
        ports: [29092, 29093],
        advertised: 'IN_DOCKER_SASL://kafka2:9092,HOST_SASL://localhost:29092,HOST_PLAIN://localhost:29093',
        environment: variables(`BROKER_ID=102 ZOOKEEPER_CONNECT=zookeeper:2181 OFFSETS_TOPIC_REPLICATION_FACTOR=2
        GROUP_INITIAL_REBALANCE_DELAY_MS=0 CONFLUENT_LICENSE_TOPIC_REPLICATION_FACTOR=1 AUTO_CREATE_TOPICS_ENABLE=false
        CONFLUENT_SUPPORT_METRICS_ENABLE=false CONFLUENT_BALANCER_ENABLE=false INTER_BROKER_LISTENER_NAME=IN_DOCKER_SASL
        ADVERTISED_LISTENERS=IN_DOCKER_SASL://kafka2:9092,HOST_SASL://localhost:29092,
          HOST_PLAIN://localhost:29093,HOST_SCRAM://localhost:29094
        LISTENER_SECURITY_PROTOCOL_MAP=IN_DOCKER_SASL:SASL_PLAINTEXT,HOST_SASL:SASL_PLAINTEXT,HOST_PLAIN:PLAINTEXT,HOST_SCRAM:SASL_PLAINTEXT
        LISTENER_NAME_IN_DOCKER_SASL_SASL_ENABLED_MECHANISMS=PLAIN LISTENER_NAME_HOST_SASL_SASL_ENABLED_MECHANISMS=PLAIN
        LISTENER_NAME_HOST_SCRAM_SASL_ENABLED_MECHANISMS=SCRAM-SHA-256,SCRAM-SHA-512
        SASL_MECHANISM_INTER_BROKER_PROTOCOL=PLAIN SASL_ENABLED_MECHANISMS=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
        AUTHORIZER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer SUPER_USERS=User:admin
        ALLOW_EVERYONE_IF_NO_ACL_FOUND=true ZOOKEEPER_SET_ACL=true
        OPTS=-Djava.security.auth.login.config=/opt/security/kafka-server.jaas`),
      },
      {
        name: 'kafka3',
        hasHostName: true,
        ports: [39092, 39093],
        advertised: 'IN_DOCKER_SASL://kafka3:9092,HOST_SASL://localhost:39092,HOST_PLAIN://localhost:39093',
        environment: variables(`BROKER_ID=103 ZOOKEEPER_CONNECT=zookeeper:2181 OFFSETS_TOPIC_REPLICATION_FACTOR=2
        GROUP_INITIAL_REBALANCE_DELAY_MS=0 CONFLUENT_LICENSE_TOPIC_REPLICATION_FACTOR=1 AUTO_CREATE_TOPICS_ENABLE=false
        CONFLUENT_SUPPORT_METRICS_ENABLE=false CONFLUENT_BALANCER_ENABLE=false INTER_BROKER_LISTENER_NAME=IN_DOCKER_SASL
        ADVERTISED_LISTENERS=IN_DOCKER_SASL://kafka3:9092,HOST_SASL://localhost:39092,
          HOST_PLAIN://localhost:39093,HOST_SCRAM://localhost:39094
        LISTENER_SECURITY_PROTOCOL_MAP=IN_DOCKER_SASL:SASL_PLAINTEXT,HOST_SASL:SASL_PLAINTEXT,HOST_PLAIN:PLAINTEXT,HOST_SCRAM:SASL_PLAINTEXT
        LISTENER_NAME_IN_DOCKER_SASL_SASL_ENABLED_MECHANISMS=PLAIN LISTENER_NAME_HOST_SASL_SASL_ENABLED_MECHANISMS=PLAIN
        LISTENER_NAME_HOST_SCRAM_SASL_ENABLED_MECHANISMS=SCRAM-SHA-256,SCRAM-SHA-512
        SASL_MECHANISM_INTER_BROKER_PROTOCOL=PLAIN SASL_ENABLED_MECHANISMS=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
        AUTHORIZER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer SUPER_USERS=User:admin
        ALLOW_EVERYONE_IF_NO_ACL_FOUND=true ZOOKEEPER_SET_ACL=true
        OPTS=-Djava.security.auth.login.config=/opt/security/kafka-server.jaas`),
      },
    ],
  },
  {
    source: 'elastic/apm-agent-nodejs test/docker-compose.yml eb6d6255',
    brokers: [
      {
        name: 'kafka',
        ports: [9094],
        health: './opt/kafka/bin/kafka-broker-api-versions.sh --bootstrap-server localhost:9092 > /dev/null 2>&1',
        advertised: 'EXTERNAL://localhost:9094',
        environment:
          variables(`NODE_ID=1 PROCESS_ROLES=broker,controller LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093,EXTERNAL://:9094
        ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092,EXTERNAL://localhost:9094
        LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,EXTERNAL:PLAINTEXT
        CONTROLLER_QUORUM_VOTERS=1@localhost:9093 CONTROLLER_LISTENER_NAMES=CONTROLLER OFFSETS_TOPIC_REPLICATION_FACTOR=1
        TRANSACTION_STATE_LOG_REPLICATION_FACTOR=1 TRANSACTION_STATE_LOG_MIN_ISR=1 !KAFKAJS_NO_PARTITIONER_WARNING=1`),
      },
    ],
  },
  {
    source: 'Farfetch/kafkaflow docker-compose.yml 45d4498e',
    brokers: [
      {
        name: 'broker',
        hasHostName: true,
        ports: [9092, 9101],
        health: ['kafka-topics', '--bootstrap-server', 'broker:9092', '--list'],
        environment: variables(`BROKER_ID=1 ZOOKEEPER_CONNECT=zookeeper:2181
        LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
        ADVERTISED_LISTENERS=PLAINTEXT://broker:29092,PLAINTEXT_HOST://localhost:9092
        METRIC_REPORTERS=io.confluent.metrics.reporter.ConfluentMetricsReporter OFFSETS_TOPIC_REPLICATION_FACTOR=1
        GROUP_INITIAL_REBALANCE_DELAY_MS=0 CONFLUENT_LICENSE_TOPIC_REPLICATION_FACTOR=1
        CONFLUENT_BALANCER_TOPIC_REPLICATION_FACTOR=1 TRANSACTION_STATE_LOG_MIN_ISR=1
        TRANSACTION_STATE_LOG_REPLICATION_FACTOR=1 JMX_PORT=9101 JMX_HOSTNAME=localhost
        CONFLUENT_SCHEMA_REGISTRY_URL=schema-registry:8081
        !CONFLUENT_METRICS_REPORTER_BOOTSTRAP_SERVERS=broker:29092 !CONFLUENT_METRICS_REPORTER_TOPIC_REPLICAS=1
        !CONFLUENT_METRICS_ENABLE=true !CONFLUENT_SUPPORT_CUSTOMER_ID=anonymous`),
      },
    ],
  },
  {
    source: 'getsentry/self-hosted docker-compose.yml 89a143f8',
    brokers: [
      {
        name: 'kafka',
        volume: '/var/lib/kafka/data',
        health: 'nc -z localhost 9092',
        advertised: 'INTERNAL://kafka:9093,EXTERNAL://kafka:9092',
        environment: variables(`PROCESS_ROLES=broker,controller CONTROLLER_QUORUM_VOTERS=1001@127.0.0.1:29093
        CONTROLLER_LISTENER_NAMES=CONTROLLER NODE_ID=1001 !CLUSTER_ID=MkU3OEVBNTcwNTJENDM2Qk
        LISTENERS=PLAINTEXT://0.0.0.0:29092,INTERNAL://0.0.0.0:9093,EXTERNAL://0.0.0.0:9092,CONTROLLER://0.0.0.0:29093
        ADVERTISED_LISTENERS=PLAINTEXT://127.0.0.1:29092,INTERNAL://kafka:9093,EXTERNAL://kafka:9092
        LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
        INTER_BROKER_LISTENER_NAME=PLAINTEXT OFFSETS_TOPIC_REPLICATION_FACTOR=1 OFFSETS_TOPIC_NUM_PARTITIONS=1
        LOG_RETENTION_HOURS=3 MESSAGE_MAX_BYTES=50000000 MAX_REQUEST_SIZE=50000000
        !CONFLUENT_SUPPORT_METRICS_ENABLE=false
        LOG4J_LOGGERS=kafka.cluster=WARN
        LOG4J_ROOT_LOGLEVEL=WARN TOOLS_LOG4J_LOGLEVEL=WARN`),
      },
    ],
  },
  {
    source: 'hazelcast/hazelcast-code-samples jet-payments-kotlin/kafka/docker-compose.yaml 631acd49',
    brokers: [
      {
        name: 'kafka',
        hasHostName: true,
        ports: [9092],
        environment:
          variables(`BROKER_ID=1 ZOOKEEPER_CONNECT=zookeeper:2181 LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT
        ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092 OFFSETS_TOPIC_REPLICATION_FACTOR=1`),
      },
    ],
  },
  {
    source: 'jaegertracing/jaeger docker-compose/kafka/v3/docker-compose.yml 8498073f',
    brokers: [
      {
        name: 'kafka',
        hasHostName: true,
        ports: [9092],
        volume: '/var/lib/kafka/data',
        health: '/opt/kafka/bin/kafka-topics.sh --list --bootstrap-server localhost:9092',
        environment: variables(`NODE_ID=1 PROCESS_ROLES=broker,controller CONTROLLER_QUORUM_VOTERS=1@kafka:9094
        LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9094 ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092
        LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT CONTROLLER_LISTENER_NAMES=CONTROLLER
        INTER_BROKER_LISTENER_NAME=PLAINTEXT AUTO_CREATE_TOPICS_ENABLE=true OFFSETS_TOPIC_REPLICATION_FACTOR=1
        TRANSACTION_STATE_LOG_REPLICATION_FACTOR=1 TRANSACTION_STATE_LOG_MIN_ISR=1 !CLUSTER_ID=test_kafka_cluster_id`),
      },
    ],
  },
  {
    source: 'kafka4beam/brod contrib/examples/elixir/docker-compose.yaml 33075eb5',
    brokers: [
      {
        name: 'kafka',
        ports: [2181, 9092],
        environment: variables(`LISTENERS=INTERNAL://:29092,EXTERNAL://:9092
        ADVERTISED_LISTENERS=INTERNAL://kafka:29092,EXTERNAL://localhost:9092
        LISTENER_SECURITY_PROTOCOL_MAP=INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT INTER_BROKER_LISTENER_NAME=INTERNAL
        ZOOKEEPER_SESSION_TIMEOUT=6000 RESTART_ATTEMPTS=10 RESTART_DELAY=5 !ZOOKEEPER_AUTOPURGE_PURGE_INTERVAL=0`),
      },
    ],
  },
  {
    source: 'karafka/karafka docker-compose.multi-broker.yml 65f74b77',
    brokers: [1, 2, 3].map((id) => ({
      name: `kafka${id}`,
      ports: [9091 + id],
      health: `kafka-broker-api-versions --bootstrap-server localhost:${9091 + id} || exit 1`,
      environment:
        variables(`!CLUSTER_ID=kafka-docker-cluster-multi NODE_ID=${id} BROKER_ID=${id} PROCESS_ROLES=broker,controller
        LISTENERS=INTERNAL://:${29091 + id},EXTERNAL://:${9091 + id},CONTROLLER://:19092
        ADVERTISED_LISTENERS=INTERNAL://kafka${id}:${29091 + id},EXTERNAL://127.0.0.1:${9091 + id}
        LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT
        INTER_BROKER_LISTENER_NAME=INTERNAL CONTROLLER_LISTENER_NAMES=CONTROLLER
        CONTROLLER_QUORUM_VOTERS=1@kafka1:19092,2@kafka2:19092,3@kafka3:19092 OFFSETS_TOPIC_REPLICATION_FACTOR=3
        TRANSACTION_STATE_LOG_REPLICATION_FACTOR=3 TRANSACTION_STATE_LOG_MIN_ISR=2 DEFAULT_REPLICATION_FACTOR=1
        MIN_INSYNC_REPLICAS=1 AUTO_CREATE_TOPICS_ENABLE=true !ALLOW_PLAINTEXT_LISTENER=yes`),
    })),
  },
  {
    source: 'mitch-seymour/mastering-kafka-streams-and-ksqldb chapter-05/docker-compose.yml 924bc71b',
    inits: [
      {
        command: [
          'bash',
          '-ec',
          `cub kafka-ready -b kafka:9092 1 20
            for topic in pulse-events body-temp-events alerts; do
            kafka-topics --bootstrap-server kafka:9092 --topic $topic \\
              --create --replication-factor 1 --partitions 4; done`,
        ],
      },
    ],
    topics: { 'pulse-events': 4, 'body-temp-events': 4, alerts: 4 },
    brokers: [
      {
        name: 'kafka',
        hasHostName: true,
        ports: [29092],
        environment: variables(`BROKER_ID=1 ZOOKEEPER_CONNECT=zookeeper:32181
        LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
        ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092,PLAINTEXT_HOST://localhost:29092 OFFSETS_TOPIC_REPLICATION_FACTOR=1
        GROUP_INITIAL_REBALANCE_DELAY_MS=0 TRANSACTION_STATE_LOG_MIN_ISR=1 TRANSACTION_STATE_LOG_REPLICATION_FACTOR=1`),
      },
    ],
  },
  {
    source: 'mojaloop/central-ledger docker-compose.yml ddc7fe3a',
    inits: [
      {
        awaitsHealth: true,
        command: [
          'bash',
          '-ec',
          `kafka-topics.sh --bootstrap-server kafka:29092 --list
            for topic in topic-transfer-prepare topic-bulk-get; do
            kafka-topics.sh --bootstrap-server kafka:29092 --topic $topic \\
              --create --if-not-exists --replication-factor 1 --partitions 1; done`,
        ],
      },
    ],
    topics: { 'topic-transfer-prepare': 1, 'topic-bulk-get': 1 },
    brokers: [
      {
        name: 'kafka',
        aliases: ['cl_kafka'],
        ports: [9092],
        health: ['/opt/bitnami/kafka/bin/kafka-broker-api-versions.sh', '--bootstrap-server', 'kafka:29092'],
        environment: variables(
          `!ALLOW_PLAINTEXT_LISTENER=yes !KAFKA_ADVERTISED_HOST_NAME=kafka
        LISTENERS=CONTROLLER://:9093,LISTENER_DOCKER://:29092,LISTENER_EXTERN://:9092
        ADVERTISED_LISTENERS=LISTENER_DOCKER://kafka:29092,LISTENER_EXTERN://localhost:9092
        LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,LISTENER_DOCKER:PLAINTEXT,LISTENER_EXTERN:PLAINTEXT
        INTER_BROKER_LISTENER_NAME=LISTENER_DOCKER !KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1 MESSAGE_MAX_BYTES=200000000
        NODE_ID=1 PROCESS_ROLES=broker,controller CONTROLLER_LISTENER_NAMES=CONTROLLER
        CONTROLLER_QUORUM_VOTERS=1@127.0.0.1:9093 !KAFKA_AUTO_CREATE_TOPICS_ENABLE=true !KAFKA_ENABLE_KRAFT=true`,
          'KAFKA_CFG_',
        ),
      },
    ],
  },
  {
    source: 'netsampler/goflow2 compose/kcg/docker-compose.yml 6d92c9e4',
    brokers: [
      {
        name: 'kafka',
        ports: [9092],
        advertised: 'BROKER://kafka:9092,IB://kafka:9094',
        environment: variables(`!ALLOW_PLAINTEXT_LISTENER=yes DELETE_TOPIC_ENABLE=true BROKER_ID=1 NODE_ID=1
        CONTROLLER_QUORUM_VOTERS=1@kafka:9093 CONTROLLER_LISTENER_NAMES=CONTROLLER INTER_BROKER_LISTENER_NAME=IB
        PROCESS_ROLES=broker,controller LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,BROKER:PLAINTEXT,IB:PLAINTEXT
        LISTENERS=CONTROLLER://:9093,BROKER://:9092,IB://:9094 ADVERTISED_LISTENERS=BROKER://kafka:9092,IB://:9094`),
      },
    ],
  },
  {
    source: 'openimsdk/open-im-server docker-compose.yml 7848d7c7',
    brokers: [
      {
        name: 'kafka',
        ports: ['19094:9094'],
        volume: '/bitnami/kafka',
        user: 'root',
        command: ['/bin/sh', '-c', 'exec /opt/bitnami/scripts/kafka/entrypoint.sh /opt/bitnami/scripts/kafka/run.sh'],
        environment: variables(
          `!TZ=Asia/Shanghai NODE_ID=0 PROCESS_ROLES=controller,broker CONTROLLER_QUORUM_VOTERS=0@kafka:9093
        CONTROLLER_LISTENER_NAMES=CONTROLLER !KAFKA_NUM_PARTITIONS=8 AUTO_CREATE_TOPICS_ENABLE=true
        LISTENERS=INTERNAL://:9092,CONTROLLER://:9093,EXTERNAL://:9094
        ADVERTISED_LISTENERS=INTERNAL://kafka:9092,EXTERNAL://localhost:19094
        LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,EXTERNAL:PLAINTEXT,INTERNAL:PLAINTEXT
        INTER_BROKER_LISTENER_NAME=INTERNAL`,
          'KAFKA_CFG_',
        ),
      },
    ],
  },
  {
    source: 'openmeterio/openmeter docker-compose.base.yaml 7e57a394',
    brokers: [
      {
        name: 'kafka',
        health: 'JMX_PORT=9998 kafka-topics --bootstrap-server kafka:9092 --list',
        advertised: 'INTERNAL://kafka:9092',
        environment:
          variables(`!CLUSTER_ID=ca497efe-9f82-4b84-890b-d9969a9a2e1c BROKER_ID=0 PROCESS_ROLES=broker,controller
        CONTROLLER_QUORUM_VOTERS=0@kafka:9093 CONTROLLER_LISTENER_NAMES=CONTROLLER INTER_BROKER_LISTENER_NAME=INTERNAL
        LISTENER_SECURITY_PROTOCOL_MAP=INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
        ADVERTISED_LISTENERS=INTERNAL://kafka:9092,EXTERNAL://localhost:29092
        LISTENERS=INTERNAL://kafka:9092,EXTERNAL://0.0.0.0:29092,CONTROLLER://kafka:9093
        OFFSETS_TOPIC_REPLICATION_FACTOR=1 GROUP_INITIAL_REBALANCE_DELAY_MS=0 TRANSACTION_STATE_LOG_MIN_ISR=1
        TRANSACTION_STATE_LOG_REPLICATION_FACTOR=1 AUTO_CREATE_TOPICS_ENABLE=false
        LOG_MESSAGE_TIMESTAMP_AFTER_MAX_MS=9223372036854775807 !JMX_PORT=9997
        JMX_OPTS=-Dcom.sun.management.jmxremote`),
      },
    ],
  },
  {
    source: 'ThreeDotsLabs/watermill _examples/pubsubs/kafka/docker-compose.yml c9b951f7',
    brokers: [
      {
        name: 'kafka',
        environment:
          variables(`ZOOKEEPER_CONNECT=zookeeper:2181 ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092 OFFSETS_TOPIC_REPLICATION_FACTOR=1
        AUTO_CREATE_TOPICS_ENABLE=true`),
      },
    ],
  },
  {
    source: 'Trendyol/kafka-konsumer examples/with-grafana/docker-compose.yml b9c0b2bf',
    zooKeepers: ['zookeeper'],
    inits: [
      {
        command: [
          'bash',
          '-ec',
          `cub kafka-ready -b kafka:9092 1 20
            for topic in konsumer konsumer-retry; do
            kafka-topics --zookeeper zookeeper:2181 --topic $topic \\
              --create --if-not-exists --replication-factor 1 --partitions 1; done`,
        ],
      },
    ],
    topics: { konsumer: 1, 'konsumer-retry': 1 },
    brokers: [
      {
        name: 'kafka',
        ports: [9092, 29092],
        environment: variables(`BROKER_ID=1 ZOOKEEPER_CONNECT=zookeeper:2181
        LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
        ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092,PLAINTEXT_HOST://localhost:29092 OFFSETS_TOPIC_REPLICATION_FACTOR=1
        GROUP_INITIAL_REBALANCE_DELAY_MS=0 TRANSACTION_STATE_LOG_MIN_ISR=1 TRANSACTION_STATE_LOG_REPLICATION_FACTOR=1`),
      },
    ],
  },
]
