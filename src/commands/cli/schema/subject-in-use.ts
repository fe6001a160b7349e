// Keeps `chronik schema delete --permanent` from making the records of a subject's topic undecodable.

import { Failure, usageError } from '#foundation/base/failure.ts'
import { splitSubject } from '#kafka/schema-registry/subjects.ts'
import {
  AdminClient,
  type AdminCliContext,
  type AdminConnectionOptions,
} from '#commands/cli-common/connect/admin-client.ts'

const isUnknownTopic = ({ cause }: Failure): boolean =>
  cause instanceof Object && 'code' in cause && cause.code === 'UNKNOWN_TOPIC_OR_PARTITION'

/** Throws unless the topic that the subject is named after is known to be missing or empty. */
export async function checkTopicIsEmpty(
  context: AdminCliContext,
  access: AdminConnectionOptions,
  subject: string,
): Promise<void> {
  const topic = /^([\w.-]+)-(?:key|value)$/.exec(splitSubject(subject).name)?.[1]
  if (topic === undefined) return
  let state: string
  try {
    const { records } = await (await AdminClient.open(context, access)).topic(topic)
    if (records === 0) return
    state = records === null ? 'may have records' : 'has records'
  } catch (error) {
    if (!(error instanceof Failure)) throw error
    if (isUnknownTopic(error)) return
    state = `may have records (${error.message})`
  }
  throw usageError(
    `nothing was deleted: topic ${topic} ${state}, and those that use the schema could never be decoded again; ` +
      'omit --permanent to keep them readable, or add --allow-undecodable',
  )
}
