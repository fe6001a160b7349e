// Finds the schema registry that belongs to the cluster given by --bootstrap.

import { isLoopback } from '../../base/hosts.ts'
import type { Address } from '../../base/parse-options.ts'
import { callHttp } from '../../env/node/http-client.ts'
import { CLUSTER_HTTP_ENV_VAR } from '../connect/access-variables.ts'
import type { AdminConnectionOptions } from '../connect/admin-client.ts'
import { type KafkaConnectionOptions, commandConfigOf, resolveBootstrapServers } from '../connect/cluster-access.ts'
import type { CliContext } from '../cli-context.ts'
import { RegistryClient } from './registry-client.ts'

/** The Kafka ports of a default development cluster, whose HTTP addresses are the default of `--http`. */
const DEFAULT_KAFKA_PORTS = [9092, 9093, 9094]

export const isDefaultDevelopmentCluster = (bootstrap: readonly Address[]): boolean =>
  bootstrap.every(({ host, port }) => isLoopback(host) && DEFAULT_KAFKA_PORTS.includes(port))

/**
 * Opens the cluster's schema registry, or returns undefined if its address is unknown. The default --http address is used only with a
 * local development cluster, because it could otherwise reach a different cluster's registry.
 */
export async function registryOfCluster(
  world: CliContext,
  given: KafkaConnectionOptions & AdminConnectionOptions,
): Promise<RegistryClient | undefined> {
  const config = await commandConfigOf(world, given)
  const isKnown =
    (given.http ?? world.environment[CLUSTER_HTTP_ENV_VAR] ?? config?.http) !== undefined ||
    isDefaultDevelopmentCluster(resolveBootstrapServers(world, given, config))
  if (!isKnown) return undefined
  return RegistryClient.open({ ...world, workingDirectory: world.absolute('.'), callHttp }, given)
}
