// Finds the schema registry of the cluster whose Kafka port a command talks to.

import { isLoopback } from '../../base/hosts.ts'
import { callHttp } from '../../env/node/http-client.ts'
import { HTTP_ENVIRONMENT } from '../connect/access-variables.ts'
import type { AdminConnectionOptions } from '../connect/admin-client.ts'
import { type KafkaConnectionOptions, commandConfigOf, resolveBootstrapServers } from '../connect/cluster-access.ts'
import type { CliContext } from '../cli-context.ts'
import { RegistryClient } from './registry-client.ts'

/** The Kafka ports of the nodes whose HTTP ports are the default of `--http`. */
const DEFAULT_KAFKA_PORTS = [9092, 9093, 9094]

/**
 * Returns undefined if the registry's address is unknown. The default --http is trusted only for a local development cluster, because
 * another cluster's schema ids would mean other schemas.
 */
export async function registryOfCluster(
  world: CliContext,
  given: KafkaConnectionOptions & AdminConnectionOptions,
): Promise<RegistryClient | undefined> {
  const config = await commandConfigOf(world, given)
  const isKnown =
    (given.http ?? world.environment[HTTP_ENVIRONMENT] ?? config?.http) !== undefined ||
    resolveBootstrapServers(world, given, config).every(
      ({ host, port }) => isLoopback(host) && DEFAULT_KAFKA_PORTS.includes(port),
    )
  if (!isKnown) return undefined
  return RegistryClient.open({ ...world, workingDirectory: world.absolute('.'), callHttp }, given)
}
