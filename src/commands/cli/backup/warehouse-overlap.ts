// Keeps a backup out of the Iceberg warehouse, whose readers could otherwise read every topic.

import { doStoresOverlap, warehouseUrlOf } from '#foundation/base/config/topic/iceberg-configs.ts'
import { usageError } from '#foundation/base/failure.ts'
import { describeIceberg } from '#clients/client/admin/iceberg.ts'
import { KafkaError, throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { ResourceType } from '#kafka/controller/commands.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { describeConfigs } from '#foundation/protocol/messages/describe-configs.ts'

const WAREHOUSE = 'chronik.iceberg.warehouse'

/** Longer than an election takes. */
const CHECK_MS_MAX = 60_000

/** Throws Failure if the store overlaps the warehouse, and the client's errors if that can't be checked. */
export async function checkBesideWarehouse(cluster: Cluster, storeUrl: string): Promise<void> {
  // Not retried, so that a wrong address is reported at once.
  await cluster.anyConnection()
  const warehouse = await findWarehouse(cluster)
  if (warehouse === undefined || !doStoresOverlap(warehouse, storeUrl)) return
  throw usageError(
    `the store overlaps the Iceberg warehouse ${warehouse}, so readers of the tables could read the backup: give it a ` +
      'bucket, prefix or directory of its own',
  )
}

/** Either DescribeConfigs or Describe on the cluster suffices. */
async function findWarehouse(cluster: Cluster): Promise<string | undefined> {
  try {
    return await retryKafkaRequest(cluster, { timeoutMs: CHECK_MS_MAX }, () => fetchWarehouse(cluster))
  } catch (error) {
    if (!(error instanceof KafkaError) || error.error !== 'CLUSTER_AUTHORIZATION_FAILED') throw error
    return (await describeIceberg(cluster)).warehouse ?? undefined
  }
}

async function fetchWarehouse(cluster: Cluster): Promise<string | undefined> {
  const [node] = (await cluster.refresh([])).nodes
  if (node === undefined) throw new KafkaError(ErrorCode.NOT_CONTROLLER, WAREHOUSE)
  const connection = await cluster.connectionTo(node)
  const { results } = await connection.request(describeConfigs, () => ({
    resources: [{ resourceType: ResourceType.broker, resourceName: String(node.id), configurationKeys: [WAREHOUSE] }],
  }))
  const [result] = results
  throwIfError(result?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR, `configs of node ${node.id}`, result?.errorMessage)
  return warehouseUrlOf(result?.configs[0]?.value?.trim() ?? '')
}
