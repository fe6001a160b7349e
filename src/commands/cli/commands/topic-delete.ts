// `chronik topic delete`: says what a deletion takes and what it leaves behind, and asks first.

import { Command } from 'commander'
import { Failure } from '#foundation/base/failure.ts'
import { type Companion, companionContents } from '#foundation/base/features/companion-topics.ts'
import { readFamilyOf } from '#clients/client/admin/companions.ts'
import { briefly } from '#clients/client/admin/deletion-amounts.ts'
import { tableGapProblem, topicDeletionHarms } from '#clients/client/admin/deletion-harms.ts'
import { describeTopicContents } from '#clients/client/admin/deletion-preview.ts'
import { deleteTopic } from '#clients/client/admin/topics.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import {
  addKafkaConnectionOptions,
  type KafkaConnectionOptions,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import { unknownOnFailure } from '../notes/iceberg-warnings.ts'
import { confirm } from '#commands/cli-common/terminal/confirm.ts'
import { addTopicOrGroupArgument } from '#commands/cli-common/kafka-option-aliases.ts'

interface Flags extends KafkaConnectionOptions {
  readonly yes?: boolean
  readonly withCompanions?: boolean
}

interface Deletion {
  /** The named topic is first, so that the broker does not create its dead-letter topic again. */
  readonly topics: readonly { readonly name: string; readonly contents: string | undefined }[]
  /** Why the cluster will refuse it. */
  readonly refusal: string | undefined
  /** About the owner that loses a companion, and what becomes of the other companions. */
  readonly warnings: readonly string[]
}

export function topicDeleteCommand(getContext: () => CliContext): Command {
  return addKafkaConnectionOptions(addTopicOrGroupArgument(new Command('delete'), 'topic'))
    .description('Deletes a topic and its records, including the delayed and repeating ones.')
    .option(
      '--with-companions',
      'also delete its schedule, dead-letter and redrive topics, unless another topic shares them',
    )
    .option('-y, --yes', 'do not ask for confirmation')
    .action(async (name: string, options: Flags, self: Command) => {
      const context = getContext()
      const warn = (text: string): void => context.say(`warning: ${text}`)
      let confirmed: Deletion | undefined
      if (options.yes !== true) {
        const inspecting = withCluster(context, options, (cluster) => inspect(cluster, name, options))
        confirmed = await (options.withCompanions === true ? inspecting : inspecting.catch(unknownOnFailure))
        if (confirmed?.refusal !== undefined) throw new Failure(`nothing was deleted, because ${confirmed.refusal}`)
        const { topics = [], warnings = [] } = confirmed ?? {}
        for (const topic of topics) if (topic.contents !== undefined) warn(`${topic.name} holds ${topic.contents}`)
        warnings.forEach(warn)
        const all = topics.map((topic) => topic.name).join(', ')
        const question =
          topics.length > 1
            ? `Delete topics ${all} and all their records?`
            : `Delete topic ${name} and all its records?`
        await confirm(context, { question, command: self })
      }
      await withCluster(context, options, async (cluster) => {
        const unasked = options.yes === true ? await inspect(cluster, name, options) : undefined
        const { topics = [{ name, contents: undefined }], refusal } = unasked ?? confirmed ?? {}
        // For a single topic, send the request anyway, so that the cluster refuses it and audits the attempt.
        if (refusal !== undefined && topics.length > 1) throw new Failure(`nothing was deleted, because ${refusal}`)
        for (const topic of refusal === undefined ? topics : []) {
          const gap = await tableGapProblem(cluster, topic.name)
          if (gap !== undefined) throw new Failure(gap)
        }
        const failures: string[] = []
        for (const { name: topic, contents } of topics) {
          try {
            // `repeat` retries a request whose outcome is unknown.
            await deleteTopic(cluster, topic, { repeat: true })
          } catch (error) {
            if (topic === name || !(error instanceof KafkaError)) throw error
            failures.push(error.message)
            continue
          }
          if (unasked !== undefined && contents !== undefined) warn(`${topic} held ${contents}, which are now deleted`)
          if (topic === name) unasked?.warnings.forEach(warn)
          context.say(`deleted ${topic}`)
        }
        if (failures.length > 0)
          throw new Failure(`some companions remain; delete them by name:\n${failures.join('\n')}`)
      })
    })
}

async function inspect(cluster: Cluster, name: string, { withCompanions = false }: Flags): Promise<Deletion> {
  const reading = readFamilyOf(cluster, name)
  // `briefly` resolves with undefined if the request fails or is slow.
  const family = await (withCompanions ? reading : briefly(cluster, reading))
  const exclusive = family?.exclusiveCompanionsOf(name).map(({ topic }) => topic) ?? []
  const names = withCompanions ? [name, ...exclusive] : [name]
  const [contents, harms] = await Promise.all([
    describeTopicContents(cluster, names),
    topicDeletionHarms(cluster, names, family),
  ])
  const fateOf = (companion: Companion): string => {
    const why = exclusive.includes(companion.topic) ? '--with-companions deletes it too' : 'another topic shares it'
    return `${companion.topic} stays with ${companionContents(companion)}; ${why}`
  }
  const staying = family?.leftOutOf(names).filter(({ role, owner }) => role !== 'schedule' || !names.includes(owner))
  return {
    topics: names.map((topic, i) => ({ name: topic, contents: contents[i] })),
    refusal: names.map((topic) => family?.protectionOf(topic)).find((reason) => reason !== undefined),
    warnings: [...harms, ...(staying ?? []).map(fateOf)],
  }
}
