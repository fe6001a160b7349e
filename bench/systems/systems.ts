// The benchmarked systems: Chronik, the last release, default Apache Kafka, and Apache Kafka with fsync.

import { ClusterProcesses } from '#commands/testbed/processes/nodes.ts'
import { KAFKA_JVM_FLAGS } from '../../harness/kafka/kafka-server.ts'
import { buildRelease } from '../../harness/released/checkout.ts'
import { LAST_RELEASE } from '../../harness/released/releases.ts'
import { clusterSettings, KafkaProcesses } from '../../harness/kafka/kafka-processes.ts'
import { nodeCertificatePath, securedPort, securedListenerConfigs } from './secured.ts'

/** The processes of one freshly created system, addressed by node id. */
export type BenchSystemProcesses = Pick<
  ClusterProcesses,
  'ids' | 'bootstrap' | 'pidOf' | 'open' | 'start' | 'kill' | 'close' | 'tail'
>

export interface SystemLocation {
  readonly directory: string
  readonly nodes: number
  /** The first of the 120 ports that the system uses. */
  readonly portBase: number
}

export interface BenchmarkedSystem {
  readonly title: string
  /** A description of how the system is run, including its non-default configs. */
  readonly configuration: readonly string[]
  make(place: SystemLocation): BenchSystemProcesses
  /** Measured clients use TLS, SASL and ACLs. Single node only. */
  readonly secured?: true
}

const asKafkaComes = (settings: readonly string[]): Pick<BenchmarkedSystem, 'configuration' | 'make'> => ({
  configuration: [
    `JVM: ${KAFKA_JVM_FLAGS.join(' ')}`,
    `KRaft, broker and controller in one process; ${settings.join(', ') || 'no further settings'}`,
    `with three nodes: ${clusterSettings.join(', ')}`,
  ],
  make: (place) => new KafkaProcesses({ ...place, settings }),
})

const securedListeners = ({ portBase }: SystemLocation): string => `SASL_SSL://127.0.0.1:${securedPort(portBase)}`

const asKafkaSecured = (settings: readonly string[]): Omit<BenchmarkedSystem, 'title'> => ({
  configuration: ['as without security, plus TLS, SASL/SCRAM-SHA-512 and ACLs for clients'],
  secured: true,
  make: (place) =>
    new KafkaProcesses({
      ...place,
      moreListeners: [securedListeners(place)],
      settings: [
        ...settings,
        'listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;',
        ...securedListenerConfigs(nodeCertificatePath(place.directory)),
      ],
    }),
})

const SYNCS_EACH = ['log.flush.interval.messages=1']

const flag = (setting: string): string[] => ['--set', setting]

export const systems = {
  chronik: {
    title: 'Chronik',
    configuration: ['default configuration; every record is fsynced before it is acknowledged'],
    make: (place) => new ClusterProcesses(place),
  },
  release: {
    title: `Chronik ${LAST_RELEASE.version}`,
    configuration: ['the previous release, in its default configuration'],
    make: (place) => new ClusterProcesses({ ...place, checkout: buildRelease(LAST_RELEASE) }),
  },
  'kafka-flush': { title: 'Kafka with fsync', ...asKafkaComes(SYNCS_EACH) },
  kafka: { title: 'default Kafka', ...asKafkaComes([]) },
  'chronik-secured': {
    title: 'Chronik, secured',
    configuration: ['clients use TLS, authenticate with SASL/SCRAM-SHA-512, and are authorized by ACLs'],
    secured: true,
    make: (place) =>
      new ClusterProcesses({
        ...place,
        settings: [
          '--kafka',
          securedListeners(place),
          ...securedListenerConfigs(nodeCertificatePath(place.directory)).flatMap(flag),
        ],
      }),
  },
  'kafka-flush-secured': { title: 'Kafka with fsync, secured', ...asKafkaSecured(SYNCS_EACH) },
  'kafka-secured': { title: 'default Kafka, secured', ...asKafkaSecured([]) },
} satisfies Record<string, BenchmarkedSystem>

export type SystemName = keyof typeof systems

export const isSecured = (name: SystemName): boolean => (systems[name] as BenchmarkedSystem).secured === true

export function isSystem(name: string): name is SystemName {
  return Object.hasOwn(systems, name)
}
