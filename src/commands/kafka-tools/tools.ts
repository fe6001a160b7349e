// The table of Kafka's tools that the development image has. That container image stands in for Kafka's own, so it has
// Chronik's versions of them.

import { Command } from 'commander'
import { usageError } from '#foundation/base/failure.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import type { CommandEntry } from '#commands/cli/commands.ts'
import { runProgram } from '#commands/cli/program.ts'
import { realCliContext } from '#commands/cli/real-cli-context.ts'
import { aclsTool } from './acls.ts'
import { apiVersionsTool, clusterTool, featuresTool, metadataQuorumTool } from './cluster-tools.ts'
import { configsTool } from './configs.ts'
import { consoleConsumerTool } from './consumer.ts'
import { readingPipes } from './files.ts'
import { findBrokersTool } from './find-brokers.ts'
import { consumerGroupsTool } from './groups.ts'
import { deleteRecordsTool, getOffsetsTool } from './offsets.ts'
import { consoleProducerTool } from './producer.ts'
import { readinessTool } from './readiness.ts'
import { storageTool } from './storage.ts'
import { topicsTool } from './topics.ts'

interface Tool {
  readonly command: (context: CliContext) => Command
  /** The name for `kafka-run-class`, without the package, which differs between versions. */
  readonly className?: string
}

const TOOLS: Readonly<Record<string, Tool>> = {
  cub: { command: readinessTool },
  'find-brokers': { command: findBrokersTool },
  'kafka-acls': { command: aclsTool, className: 'AclCommand' },
  'kafka-broker-api-versions': { command: apiVersionsTool, className: 'BrokerApiVersionsCommand' },
  'kafka-cluster': { command: clusterTool, className: 'ClusterTool' },
  'kafka-configs': { command: configsTool, className: 'ConfigCommand' },
  'kafka-console-consumer': { command: consoleConsumerTool, className: 'ConsoleConsumer' },
  'kafka-console-producer': { command: consoleProducerTool, className: 'ConsoleProducer' },
  'kafka-consumer-groups': { command: consumerGroupsTool, className: 'ConsumerGroupCommand' },
  'kafka-delete-records': { command: deleteRecordsTool, className: 'DeleteRecordsCommand' },
  'kafka-features': { command: featuresTool, className: 'FeatureCommand' },
  'kafka-get-offsets': { command: getOffsetsTool, className: 'GetOffsetShell' },
  'kafka-metadata-quorum': { command: metadataQuorumTool, className: 'MetadataQuorumCommand' },
  'kafka-run-class': { command: unknownClassTool },
  'kafka-storage': { command: storageTool, className: 'StorageTool' },
  'kafka-topics': { command: topicsTool, className: 'TopicCommand' },
  ub: { command: readinessTool },
}

/** `kafka-run-class` with a class that is none of the tools. */
function unknownClassTool(): Command {
  const known = Object.values(TOOLS).flatMap(({ className }) => className ?? [])
  return new Command()
    .argument('<class>', known.join(', '))
    .allowUnknownOption()
    .allowExcessArguments()
    .action((name: string) => {
      throw usageError(`this image has no JVM to run ${name}; it has these classes of Kafka: ${known.join(', ')}`)
    })
}

export const toolTable = (context: CliContext): CommandEntry[] =>
  Object.entries(TOOLS).map(([name, { command }]) => ({
    name,
    summary: '',
    load: async () => ({ command: () => command(context) }),
  }))

export function toolArguments(args: readonly string[]): string[] {
  const className =
    args[0] === 'kafka-run-class' && /^(?:org\.apache\.)?kafka\.[a-z.]+\.(\w+)$/.exec(args[1] ?? '')?.[1]
  const tool = Object.keys(TOOLS).find((name) => className && TOOLS[name]!.className === className)
  // Kafka's parser also takes long options with one dash.
  return (tool === undefined ? args : [tool, ...args.slice(2)]).map((word) =>
    word.replace(/^-(?=[a-z][a-z.-]{2,}(=|$))/, '--'),
  )
}

/**
 * Returns the exit code. It is 1 for every failure, as with Kafka's tools, because Docker reserves 2 in health checks.
 */
export async function runKafkaTool(args: readonly string[]): Promise<0 | 1> {
  return (await runProgram(toolArguments(args), toolTable(readingPipes(realCliContext())))) === 0 ? 0 : 1
}
