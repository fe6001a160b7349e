// Java frameworks and other Kafka versions. Each program has its own class path, because each brings its own Kafka client.

import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { mavenJars } from './provide.ts'
import { cacheDirectory } from './cache.ts'

const kafka = (name: string, version = '4.4.0'): string => `org.apache.kafka:${name}:${version}`
const flink = (name: string): string => `org.apache.flink:${name}:2.2.1`
const debezium = (name: string): string => `io.debezium:${name}:3.8.0.Final`
const spark = (name: string): string => `org.apache.spark:${name}_2.13:4.3.0`
const iceberg = (name: string, version = '1.12.0'): string => `org.apache.iceberg:iceberg-${name}:${version}`
const apacheds = (name: string): string => `org.apache.directory.server:apacheds-${name}:2.0.0-M24`
const HADOOP = ['api', 'runtime'].map((name) => `org.apache.hadoop:hadoop-client-${name}:3.5.0`)
const LOG4J = ['log4j-slf4j-impl', 'log4j-core'].map((name) => `org.apache.logging.log4j:${name}:2.26.1`)

/** What Kafka's tests and their runner need beside Kafka's jars. `junit` is the version of JUnit after the "5.". */
const testLibraries = (junit: string): string[] => [
  ...['junit-jupiter', 'junit-jupiter-api'].map((name) => `org.junit.jupiter:${name}:5.${junit}`),
  `org.junit.platform:junit-platform-launcher:1.${junit}`,
  'org.mockito:mockito-junit-jupiter:5.20.0',
  'org.hamcrest:hamcrest:3.0',
  'org.bouncycastle:bcpkix-jdk18on:1.87',
  ...['api', 'simple'].map((name) => `org.slf4j:slf4j-${name}:1.7.36`),
  'org.javassist:javassist:3.33.0-GA',
]

/** Kafka's test jars, and what they need. `fixtures` is the classifier of the jars with the helpers of its tests. */
const kafkaTests = (version: string, fixtures: string, junit: string): string[] => [
  ...['kafka_2.13', 'kafka-tools', 'kafka-streams'].map((name) => kafka(name, version)),
  ...['runtime', 'internal-api'].map((name) => kafka(`kafka-test-common-${name}`, version)),
  ...['kafka_2.13', 'kafka-tools', 'kafka-server'].map((name) => kafka(name, `${version}:test`)),
  ...['clients', 'server-common', 'metadata', 'storage'].map((name) =>
    kafka(`kafka-${name}`, `${version}:${fixtures}`),
  ),
  ...testLibraries(junit),
]

/** Maven coordinates, with an optional classifier. docs/guides/ecosystem.md and verify/iceberg/README.md name these versions. */
const libraries = {
  streams: [kafka('kafka-clients'), kafka('kafka-streams'), ...LOG4J],
  'streams-tests': [
    ...['4.4.0', '4.4.0:test-fixtures'].flatMap((jar) => [kafka('kafka-clients', jar), kafka('kafka-streams', jar)]),
    kafka('kafka-streams', '4.4.0:test'),
    ...LOG4J,
  ],
  // The file connectors work only with the Connect of their own version.
  connect: [...['kafka-clients', 'connect-runtime', 'connect-file'].map((name) => kafka(name)), ...LOG4J],
  mirror: [...['kafka-clients', 'connect-runtime', 'connect-mirror'].map((name) => kafka(name)), ...LOG4J],
  'oldest-kafka': [kafka('kafka_2.13', '2.8.2'), 'org.slf4j:slf4j-simple:1.7.30'],
  'kafka-tests-4.4.0': [
    ...kafkaTests('4.4.0', 'test-fixtures', '14.5'),
    ...['kafka-server', 'kafka-group-coordinator', 'kafka-streams'].map((name) => kafka(name, '4.4.0:test-fixtures')),
    'no.nav.security:mock-oauth2-server:2.2.1',
  ],
  'kafka-tests-4.0.2': [...kafkaTests('4.0.2', 'test', '10.2'), 'org.apache.logging.log4j:log4j-core:2.26.1'],
  'kafka-tests-connect': [
    ...kafkaTests('4.4.0', 'test-fixtures', '14.5'),
    ...['4.4.0', '4.4.0:test', '4.4.0:test-fixtures'].map((version) => kafka('connect-runtime', version)),
    ...LOG4J,
  ],
  'kafka-tests-streams': [
    ...['kafka_2.13', 'kafka-clients', 'kafka-server-common', 'kafka-streams'].flatMap((name) =>
      ['3.9.1', '3.9.1:test'].map((version) => kafka(name, version)),
    ),
    ...['kafka-tools', 'kafka-streams-test-utils'].map((name) => kafka(name, '3.9.1')),
    ...testLibraries('10.2'),
  ],
  // The Kafka connector has no build for a Flink after 2.2.
  flink: [
    ...['flink-clients', 'flink-streaming-java', 'flink-connector-base'].map(flink),
    'org.apache.flink:flink-connector-kafka:5.0.0-2.2',
    'org.slf4j:slf4j-simple:1.7.36',
  ],
  spring: [kafka('kafka-clients'), 'org.springframework.kafka:spring-kafka:4.2.1', 'org.slf4j:slf4j-simple:2.0.20'],
  debezium: ['debezium-embedded', 'debezium-connector-postgres'].map(debezium),
  // Confluent's converters are not on Maven Central. Apicurio's maps Connect's types to Avro with a fork of the same code.
  'debezium-avro': [
    ...['debezium-embedded', 'debezium-connector-postgres'].map(debezium),
    kafka('connect-json'),
    'io.apicurio:apicurio-registry-utils-converter:2.6.13.Final',
    'org.slf4j:slf4j-simple:1.7.36',
  ],
  spark: ['spark-sql', 'spark-sql-kafka-0-10'].map(spark),
  // Apache Directory's Kerberos server, which the MiniKdc of Kafka's tests starts.
  'mini-kdc': [
    ...['core-api', 'interceptor-kerberos', 'protocol-shared', 'protocol-kerberos', 'protocol-ldap'].map(apacheds),
    ...['ldif-partition', 'mavibot-partition', 'jdbm-partition'].map(apacheds),
    'org.apache.directory.api:api-ldap-codec-standalone:1.0.0',
  ],
  'iceberg-spark': ['spark-runtime-4.1_2.13', 'aws-bundle'].map((name) => iceberg(name)),
  'iceberg-catalog': [
    ...['1.11.0', '1.11.0:tests'].map((version) => iceberg('core', version)),
    iceberg('open-api', '1.11.0:test-fixtures'),
    'org.eclipse.jetty.ee10:jetty-ee10-servlet:12.1.16',
    ...['server', 'gzip'].map((name) => `org.eclipse.jetty.compression:jetty-compression-${name}:12.1.16`),
    'org.xerial:sqlite-jdbc:3.55.0.0',
    'org.slf4j:slf4j-simple:2.0.20',
    ...HADOOP,
  ],
  'iceberg-connect': [
    ...['kafka-clients', 'connect-runtime'].map((name) => kafka(name, '4.3.1')),
    ...LOG4J,
    ...['kafka-connect', 'parquet'].map((name) => iceberg(name)),
    ...HADOOP,
  ],
}

export type Library = keyof typeof libraries

/** Downloads the jars unless they are cached, and returns their directory. */
export async function jarsOf(library: Library): Promise<string> {
  const hash = createHash('sha256').update(libraries[library].join()).digest('hex').slice(0, 12)
  const directory = path.join(cacheDirectory, `ecosystem-${library}-${hash}`)
  if (existsSync(directory)) return directory
  const dependencies = libraries[library].map((coordinates) => {
    const names = ['groupId', 'artifactId', 'version', 'classifier']
    const elements = coordinates.split(':').map((value, i) => `<${names[i]}>${value}</${names[i]}>`)
    return `<dependency>${elements.join('')}</dependency>`
  })
  const pom = `${directory}.xml`
  mkdirSync(cacheDirectory, { recursive: true })
  writeFileSync(
    pom,
    `<project><modelVersion>4.0.0</modelVersion><groupId>chronik</groupId><artifactId>${library}</artifactId><version>1</version>
<dependencies>${dependencies.join('\n')}</dependencies></project>`,
  )
  return mavenJars(pom, directory).finally(() => rmSync(pom))
}
