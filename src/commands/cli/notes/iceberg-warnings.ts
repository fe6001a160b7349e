// What `chronik topic` warns about if a topic has an Iceberg table. The look-ups are best effort: none of them fails
// the command. The *mode* is the topic config `chronik.iceberg.mode`, and a topic gets a table unless that is `off`.

import { ICEBERG_MODE_CONFIG } from '#foundation/base/config/topic/iceberg-configs.ts'
import { Failure } from '#foundation/base/failure.ts'
import { ClientError, KafkaError, RequestError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import type { KafkaConnectionOptions } from '#commands/cli-common/connect/cluster-access.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'

const LOOKUP_MS_MAX = 5000

export function unknownOnFailure(error: unknown): undefined {
  if ([Failure, ClientError, KafkaError, RequestError].some((kind) => error instanceof kind)) return undefined
  throw error
}

/**
 * Warns if `configs` set the mode `schema`, unless the topic is known to have a subject. In that mode, the table's
 * columns come from the registry subject `<topic>-value`.
 */
export async function warnOfMissingSubject(
  context: CliContext,
  cluster: Cluster,
  options: KafkaConnectionOptions,
  { name, configs }: { readonly name: string; readonly configs: Readonly<Record<string, string | null>> },
): Promise<void> {
  if (configs[ICEBERG_MODE_CONFIG]?.trim() !== 'schema') return
  const subject = `${name}-value`
  const { registryOfCluster } = await import('../schema/cluster-registry.ts')
  const subjects = await registryOfCluster(context, { ...options, timeout: `${LOOKUP_MS_MAX / 1000}` }, cluster)
    .then((registry) => registry.get<string[]>(`/subjects?subjectPrefix=${encodeURIComponent(subject)}`))
    .catch(unknownOnFailure)
  if (subjects?.includes(subject) === true) return
  context.say(
    `${subjects === undefined ? 'note: unless the subject' : 'warning: until the subject'} ${subject} has a JSON Schema, ` +
      'values of plain JSON become rows without fields. After you register the schema, ' +
      `${suggestedCommand(context, options, 'iceberg rewrite', name)} fills in the fields of such rows`,
  )
}
