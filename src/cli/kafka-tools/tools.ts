// The table of Kafka's tools that the development image has.

import type { Command } from 'commander'
import { readPrivateFile } from '../../env/node/files/private-file.ts'
import type { CliContext } from '../cli-context.ts'
import { runProgram } from '../program.ts'
import { realCliContext } from '../real-cli-context.ts'
import { apiVersionsTool, clusterTool, metadataQuorumTool, readinessTool } from './cluster-tools.ts'
import { configsTool, storageTool } from './configs.ts'
import { consoleConsumerTool, consumerGroupsTool } from './consumer.ts'
import { findBrokersTool } from './find-brokers.ts'
import { consoleProducerTool } from './producer.ts'
import { topicsTool } from './topics.ts'

const TOOLS: Readonly<Record<string, (world: CliContext) => Command>> = {
  cub: readinessTool,
  'find-brokers': findBrokersTool,
  'kafka-broker-api-versions': apiVersionsTool,
  'kafka-cluster': clusterTool,
  'kafka-configs': configsTool,
  'kafka-console-consumer': consoleConsumerTool,
  'kafka-console-producer': consoleProducerTool,
  'kafka-consumer-groups': consumerGroupsTool,
  'kafka-metadata-quorum': metadataQuorumTool,
  'kafka-storage': storageTool,
  'kafka-topics': topicsTool,
  ub: readinessTool,
}

/** Returns the exit code. It is 1 for every failure, as with Kafka's tools, because Docker reserves 2 in health checks. */
export async function runKafkaTool(args: readonly string[]): Promise<0 | 1> {
  const real = realCliContext()
  // Scripts pass client properties through pipes, such as <(echo …), which have no size.
  const readFile = async (path: string): Promise<Uint8Array> =>
    path.startsWith('/dev/') ? Buffer.from((await readPrivateFile(path)) ?? '') : real.readFile(path)
  const table = Object.entries(TOOLS).map(([name, tool]) => ({
    name,
    summary: '',
    load: async () => ({ command: () => tool({ ...real, readFile }) }),
  }))
  // Kafka's parser also takes long options with one dash.
  const words = args.map((word) => word.replace(/^-(?=[a-z][a-z.-]{2,}(=|$))/, '--'))
  return (await runProgram(words, table)) === 0 ? 0 : 1
}
