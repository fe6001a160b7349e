// The tools with which health checks ask whether a cluster is up: `kafka-broker-api-versions`, `kafka-cluster`,
// `kafka-metadata-quorum`, and `cub kafka-ready` of Confluent's images.

import { Argument, Command } from 'commander'
import { Failure } from '../../base/failure.ts'
import { hostPort } from '../../base/hosts.ts'
import { parseWholeNumber } from '../../base/parse-options.ts'
import { callController } from '../../client/admin/topics.ts'
import { RequestError, throwIfError } from '../../client/client-error.ts'
import type { Cluster, NodeInfo } from '../../client/cluster.ts'
import { CLIENT_SOFTWARE } from '../../client/connection.ts'
import { Deadline, poll } from '../../env/retry.ts'
import { API_KEYS } from '../../protocol/api-keys.ts'
import { apiVersions } from '../../protocol/messages/api-versions.ts'
import { describeQuorum } from '../../protocol/messages/describe-quorum.ts'
import type { CliContext } from '../cli-context.ts'
import { optionAlias } from '../kafka-option-aliases.ts'
import { addToolConnectionOptions, printLines, type ToolConnectionOptions, withToolConnection } from './connection.ts'

const POLL_MS = 250

export function apiVersionsTool(world: CliContext): Command {
  return addToolConnectionOptions(new Command()).action((given: ToolConnectionOptions) =>
    withToolConnection(world, given, async ({ cluster }) => {
      for (const node of (await cluster.refresh([])).nodes) {
        const versions = await versionsOf(cluster, node)
        await printLines(world, [
          `${hostPort(node)} (id: ${node.id} rack: ${node.rack} isFenced: false) -> ${versions}`,
        ])
      }
    }),
  )
}

/** As in Kafka, an unreachable broker is part of the output, and no failure. */
async function versionsOf(cluster: Cluster, node: NodeInfo): Promise<string> {
  try {
    const { apiKeys } = await (await cluster.connectionTo(node)).request(apiVersions, () => CLIENT_SOFTWARE)
    const lines = Object.entries(API_KEYS).flatMap(([name, { key }]) => {
      const found = apiKeys.find(({ apiKey }) => apiKey === key)
      if (found === undefined) return []
      const { minVersion: min, maxVersion: max } = found
      return [`\t${name}(${key}): ${min === max ? min : `${min} to ${max}`} [usable: ${max}]`]
    })
    return `(\n${lines.join(',\n')}\n)`
  } catch (error) {
    if (!(error instanceof RequestError)) throw error
    return `ERROR: ${error.message}`
  }
}

export function clusterTool(world: CliContext): Command {
  return addToolConnectionOptions(new Command(), { config: '-c, --config' })
    .addArgument(new Argument('<action>').choices(['cluster-id']))
    .addOption(optionAlias('-b <host:port>', 'bootstrapServer'))
    .action((_action: string, given: ToolConnectionOptions) =>
      withToolConnection(world, given, async ({ cluster }) =>
        printLines(world, [`Cluster ID: ${(await cluster.refresh([])).clusterId}`]),
      ),
    )
}

export function metadataQuorumTool(world: CliContext): Command {
  return addToolConnectionOptions(new Command())
    .addArgument(new Argument('<action>').choices(['describe']))
    .requiredOption('--status', 'a summary of the quorum')
    .action((_action: string, given: ToolConnectionOptions) =>
      withToolConnection(world, given, async ({ cluster }) => {
        const quorum = await callController(cluster, true, async (connection) => {
          const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
          const response = await connection.request(describeQuorum, () => ({ topics }))
          throwIfError(response.errorCode, 'the metadata quorum')
          const partition = response.topics[0]!.partitions[0]!
          throwIfError(partition.errorCode, 'the metadata quorum')
          return partition
        })
        const replicas = (list: typeof quorum.observers): string =>
          `[${list.map((one) => `{"id": ${one.replicaId}, "directoryId": "${one.replicaDirectoryId}"}`).join(', ')}]`
        const ends = quorum.currentVoters.map(({ logEndOffset }) => logEndOffset)
        const rows = {
          ClusterId: (await cluster.refresh([])).clusterId,
          LeaderId: quorum.leaderId,
          LeaderEpoch: quorum.leaderEpoch,
          HighWatermark: quorum.highWatermark,
          MaxFollowerLag: Math.max(...ends) - Math.min(...ends),
          CurrentVoters: replicas(quorum.currentVoters),
          CurrentObservers: replicas(quorum.observers),
        }
        await printLines(
          world,
          Object.entries(rows).map(([name, value]) => `${`${name}:`.padEnd(24)}${value}`),
        )
      }),
    )
}

export function readinessTool(world: CliContext): Command {
  return addToolConnectionOptions(new Command(), { config: '-c, --config' })
    .addArgument(new Argument('<action>').choices(['kafka-ready']))
    .argument('<brokers>', 'the number of brokers to wait for')
    .argument('<seconds>', 'how long to wait')
    .addOption(optionAlias('-b <host:port>', 'bootstrapServer'))
    .addOption(optionAlias('-z <host:port>', 'zookeeper'))
    .action(async (_action: string, brokers: string, seconds: string, given: ToolConnectionOptions) => {
      const wanted = parseWholeNumber(brokers, 'the number of brokers')
      const waitMs = parseWholeNumber(seconds, 'the timeout') * 1000
      const deadline = new Deadline(world.env.clock, waitMs)
      const found = await withToolConnection(world, { ...given, waitMs }, ({ cluster }) =>
        poll(
          world.env,
          { delay: POLL_MS, timeoutMs: deadline.leftMs, until: (count) => count >= wanted },
          async () => (await cluster.refresh([])).nodes.length,
        ),
      )
      if (found < wanted) throw new Failure(`Expected ${wanted} brokers but found only ${found}.`)
    })
}
