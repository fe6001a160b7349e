// The facts that the suite keeps of a public compose file: the settings of its Kafka services, without their image.

/** A health check or a command: a line for `sh -c`, or a program with its arguments. */
export type ServiceCommand = string | readonly string[]

export interface Service {
  readonly environment?: Readonly<Record<string, string>>
  readonly user?: string
  readonly workingDirectory?: string
  readonly hostNetwork?: boolean
  readonly entrypoint?: readonly string[]
  /** Replaces the image's command. */
  readonly command?: readonly string[]
}

export interface Broker extends Service {
  readonly name: string
  /** Its other host names, such as that of its container. */
  readonly aliases?: readonly string[]
  /** Whether the service sets its host name to its name. */
  readonly hasHostName?: boolean
  readonly environment: Readonly<Record<string, string>>
  /** `published:target`, or one number for both. */
  readonly ports?: readonly (number | `${number}:${number}`)[]
  /** The mount point of the service's data volume. */
  readonly volume?: string
  readonly health?: ServiceCommand
  /** The advertised listeners that clients can reach, if no variable lists just those. */
  readonly advertised?: string
}

/** A service that runs Kafka's tools from the same image. */
export interface InitService extends Service {
  /** Whether it starts only when the brokers are healthy. With a plain depends_on, it does not wait. */
  readonly awaitsHealth?: boolean
}

export interface ComposeFile {
  /** The GitHub repository, the file, and the commit that the settings are from. */
  readonly source: string
  readonly brokers: readonly Broker[]
  /** The contents of mounted files, by their path in the container. */
  readonly files?: Readonly<Record<string, string | Uint8Array>>
  /** The names of the keystore, the truststore and the password files in their directory. The suite makes its own. */
  readonly secrets?: {
    /** Default: /etc/kafka/secrets. */
    readonly directory?: string
    readonly keystore: string
    readonly truststore: string
    /** Whether the truststore is the same file as the keystore. */
    readonly isTruststoreCopy?: boolean
    readonly passwords: readonly string[]
    /** Whether clients need no certificate. */
    readonly isOneWay?: boolean
  }
  /** The host names of ZooKeeper, if the brokers need it to find each other. */
  readonly zooKeepers?: readonly string[]
  readonly zooKeeperPort?: number
  /** They run one after the other. */
  readonly inits?: readonly InitService[]
  /** The partition counts of the topics that exist once all services have started. */
  readonly topics?: Readonly<Record<string, number>>
  /** A SASL/PLAIN user. */
  readonly login?: { readonly username: string; readonly password: string }
  /** Listeners whose clients the file's ACL settings deny. */
  readonly denied?: readonly string[]
  /** If the file does not work with only the image changed: what the first service must say when it exits. */
  readonly refusal?: RegExp
}

/** The containers' directory for temporary files. */
export const TMP = '/tmp'

/** Parses `NAME=value` pairs that are separated by white space. `prefix` is put before each name that does not begin with `!`. */
export function variables(text: string, prefix = 'KAFKA_'): Record<string, string> {
  const pairs = text.trim().split(/\s+(?=!?[A-Z][A-Z0-9_-]*=)/)
  return Object.fromEntries(
    pairs.map((pair) => {
      const [name = '', value = ''] = pair.split(/=([^]*)/)
      return [name.startsWith('!') ? name.slice(1) : prefix + name, value]
    }),
  )
}

export const ONE_OFFSETS_REPLICA = 'OFFSETS_TOPIC_REPLICATION_FACTOR=1'
export const ONE_REPLICA = `${ONE_OFFSETS_REPLICA} TRANSACTION_STATE_LOG_REPLICATION_FACTOR=1 TRANSACTION_STATE_LOG_MIN_ISR=1`
export const COMBINED = 'PROCESS_ROLES=broker,controller CONTROLLER_LISTENER_NAMES=CONTROLLER'
export const NO_DELAY = 'GROUP_INITIAL_REBALANCE_DELAY_MS=0'
export const ZOOKEEPER = 'ZOOKEEPER_CONNECT=zookeeper:2181'
export const COMMON_CLUSTER_ID = '!CLUSTER_ID=MkU3OEVBNTcwNTJENDM2Qk'

/** The protocol map that gives each of these listeners PLAINTEXT. */
export const plaintext = (names: string): string =>
  `LISTENER_SECURITY_PROTOCOL_MAP=${names.replaceAll(/[^,]+/g, '$&:PLAINTEXT')}`
