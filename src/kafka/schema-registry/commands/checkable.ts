// Whether payloads can be checked against a schema. A topic that rejects invalid payloads would reject every record of a
// schema that can't be, so such a schema and such a topic each keep the other from being added.

import { RegistryError } from '../errors.ts'
import type { SubjectVersion } from '../model.ts'
import { contextOfSubject, joinSubject } from '../subjects.ts'
import { encryptionProblem, knownSubjectsOf } from '../payloads/query.ts'
import { followedSubject, recordNamesOf } from '../validation/subject-names.ts'
import { isLiveVersion, type RegistryChangeContext, type RegistryQueryContext } from './context.ts'
import { schemaResultOrThrow, schemaSourceOf } from './schemas.ts'

/** Throws RegistryError. */
async function whyUncheckable(
  { table, formats }: RegistryQueryContext,
  version: SubjectVersion,
): Promise<string | null> {
  const encrypted = encryptionProblem(version)
  if (encrypted !== undefined) return encrypted
  const result = await formats.whyUncheckable(schemaSourceOf(table, version.subject, version))
  return result.ok || result.problem.kind === 'busy' ? schemaResultOrThrow(result) : result.problem.message
}

/** Null also if the subject has no live version. Throws RegistryError. */
export async function whyLatestUncheckable(context: RegistryQueryContext, subject: string): Promise<string | null> {
  const { table } = context
  const latest = table.versions(followedSubject(table, subject, contextOfSubject(subject))).findLast(isLiveVersion)
  return latest === undefined ? null : whyUncheckable(context, latest)
}

/**
 * Throws RegistryError if a topic would reject all records of this new version. Under the record name strategy, any
 * topic might use any subject, so no registration is refused.
 */
export async function requireCheckable(context: RegistryChangeContext, version: SubjectVersion): Promise<void> {
  const scope = context.rejectingScopes().find((each) => {
    const names = each.strategy === 'topic-record' ? recordNamesOf(version) : []
    return [...knownSubjectsOf(each), ...names.map((name) => joinSubject(each.context, `${each.topic}-${name}`))].some(
      (subject) => followedSubject(context.table, subject, each.context) === version.subject,
    )
  })
  const reason = scope && (await whyUncheckable(context, version))
  if (scope === undefined || reason === null) return
  throw new RegistryError(
    'invalidSchema',
    `Invalid schema: a topic rejects ${scope.field}s that do not match subject ${version.subject} ` +
      `(chronik.${scope.field}.payload.validation=reject), and this schema cannot be checked: ${reason}`,
  )
}
