// What a connection's ApiVersions request says about its client (KIP-511). Any client can claim any name, so none of
// this grants access.

export interface ClientSoftware {
  isChronik: boolean
  /** librdkafka, or a client that is built on it. */
  isLibrdkafka: boolean
}

/**
 * The programs that replace librdkafka's name. kcat, node-rdkafka, rust-rdkafka, rdkafka-ruby and php-rdkafka keep it.
 * Others are known by their version, to which librdkafka recommends appending its own.
 */
const RENAMED_LIBRDKAFKA: ReadonlySet<string> = new Set([
  'confluent-kafka-dotnet',
  'confluent-kafka-go',
  'confluent-kafka-javascript',
  'confluent-kafka-python',
  'karafka',
  'ClickHouse',
])

export const unknownSoftware = (): ClientSoftware => ({ isChronik: false, isLibrdkafka: false })

export function identifySoftware(software: ClientSoftware, client: { name: string; version: string }): void {
  const { name, version } = client
  software.isChronik = name === 'chronik'
  software.isLibrdkafka = RENAMED_LIBRDKAFKA.has(name) || /rdkafka/i.test(`${name} ${version}`)
}
