// What `chronik apply` and `chronik export` share: their I/O, their connection options, and how they find the schema
// registry.

import type { Command } from 'commander'
import { callController } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { listInputDirectory, readInputFile } from '#foundation/env/node/files/input-files.ts'
import { addHttpOptions, type AdminCliContext } from '#commands/cli-common/connect/admin-client.ts'
import { addKafkaConnectionOptions } from '#commands/cli-common/connect/cluster-access.ts'
import { realAdminCliContext } from '../real-admin-context.ts'
import { expectedRegistryClusterId } from '../schema/cluster-registry.ts'
import { openExternalRegistry, type RecordRegistryOptions } from '../schema/external-registry.ts'
import { RegistryClient } from '#commands/cli-common/schema/registry-client.ts'
import { createRegistryOption } from '../schema/schema-options.ts'
import type { ClusterFileSource } from '#commands/cluster-file/read-files.ts'

export type ClusterFileCliContext = AdminCliContext & ClusterFileSource

export function realClusterFileCliContext(): ClusterFileCliContext {
  return { ...realAdminCliContext(), readInputFile, listInputDirectory }
}

export function addClusterFileConnectionOptions(command: Command): Command {
  return addHttpOptions(addKafkaConnectionOptions(command)).addOption(createRegistryOption())
}

/** Resolves with undefined for Apache Kafka, unless the options name a registry. */
export async function findRegistryOf(
  context: AdminCliContext,
  options: RecordRegistryOptions,
  cluster: Cluster,
): Promise<RegistryClient | undefined> {
  const external = await openExternalRegistry(context, options)
  if (external !== undefined) return external
  const isAddressGiven = options.http !== undefined
  if (!isAddressGiven && !(await callController(cluster, true, async ({ isChronik }) => isChronik))) return undefined
  const clusterId = await expectedRegistryClusterId(cluster, { isAddressGiven })
  return RegistryClient.open(context, options, async () => clusterId)
}
