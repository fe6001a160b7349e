// Compares what `chronik cluster what-if` has predicted with the partitions that the nodes really serve.

import type { WhatIfReport } from '#node/admin/survival/what-if.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import { listTopics } from '#clients/client/admin/topics.ts'
import { listOffsets } from '#foundation/protocol/messages/list-offsets.ts'
import { withClusterAt } from '#commands/testbed/clients/addresses.ts'
import { run } from '#commands/testbed/processes/process.ts'
import { NotRecovered } from '../run-errors.ts'
import type { ScenarioContext } from '../scenario-context.ts'

const LATEST = -1
const NAMED_MAX = 5

/**
 * Runs the command, and returns the partitions that it expects to be offline without the rack, as `topic-partition`.
 */
export async function predictOffline(stage: ScenarioContext, rack: string): Promise<ReadonlySet<string>> {
  const [program, ...args] = stage.options.program
  const http = [...stage.local.processes.http.values()].map(hostPort).join()
  const whatIf = ['cluster', 'what-if', '--rack', rack, '--json', '--http', http]
  const { code, signal, stdout, stderr } = await run(program, [...args, ...whatIf])
  await stage.rest(0) // throws if an interrupt has ended the command
  if (stdout.length === 0) throw new NotRecovered(`"cluster what-if" exited with ${code ?? signal}: ${stderr.trim()}`)
  const { topics, metadata, staysOnline } = JSON.parse(stdout.toString()) as WhatIfReport
  if (code !== (staysOnline ? 0 : 1)) stage.problem(`The exit code ${code} of "cluster what-if" contradicts its output`)
  if (metadata.offline) stage.problem(`"cluster what-if" predicted that there is no controller without rack ${rack}`)
  return new Set(
    topics.flatMap(({ topic, offline, alreadyOffline }) =>
      [...offline, ...alreadyOffline].map((partition) => `${topic}-${partition}`),
    ),
  )
}

/**
 * The partitions for which no running node returns the latest offset. The leaders in a Metadata response would be no
 * independent evidence, because the prediction comes from the same state.
 */
export function observeOffline(stage: ScenarioContext): Promise<ReadonlySet<string>> {
  const { processes } = stage.local
  return withClusterAt(stage.env, processes.bootstrap(processes.running), async (cluster) => {
    const topics = (await listTopics(cluster)).map(({ name, partitions }) => ({
      name,
      partitions: partitions.map((_, partitionIndex) => ({ partitionIndex, timestamp: LATEST })),
    }))
    const offline = new Set(topics.flatMap(({ name, partitions }) => partitions.map((_, i) => `${name}-${i}`)))
    const ask = async (node: number): Promise<void> => {
      const connection = await cluster.connectionTo(processes.kafka.get(node)!)
      const response = await connection.request(listOffsets, () => ({ replicaId: -1, isolationLevel: 0, topics }))
      for (const { name, partitions } of response.topics) {
        for (const partition of partitions)
          if (partition.errorCode === 0) offline.delete(`${name}-${partition.partitionIndex}`)
      }
    }
    await Promise.all(processes.running.map(ask))
    return offline
  })
}

export function describeMisprediction(
  predicted: ReadonlySet<string>,
  offline: ReadonlySet<string>,
): string | undefined {
  const wrong = [
    ...[...offline].filter((name) => !predicted.has(name)).map((name) => `${name} was offline`),
    ...[...predicted].filter((name) => !offline.has(name)).map((name) => `${name} was online`),
  ]
  if (wrong.length === 0) return undefined
  const more = wrong.length > NAMED_MAX ? ` (and ${wrong.length - NAMED_MAX} more)` : ''
  return `${wrong.slice(0, NAMED_MAX).join(', ')}${more}, contrary to "cluster what-if"`
}
