// The registry leader's answer to "which schemas may this payload match?". It names schemas by GUID and
// fingerprint, without their texts, so that repeating the question costs little.

import { PLAIN_JSON_SUBJECT_CONFIG } from '#foundation/base/config/broker/schema-registry-configs.ts'
import type { PayloadScope } from '#foundation/base/features/payload-rules.ts'
import type { PayloadSchemaRef, RegistryCommand, RegistryResult } from '../commands/commands.ts'
import { isLiveVersion } from '../commands/context.ts'
import { RULE_PHASES, type SchemaContent, type SubjectVersion } from '../model.ts'
import { referencedSubject, type RegistryTable } from '../state/table.ts'
import { joinSubject, qualifySubject } from '../subjects.ts'
import { followedSubject, registrationsOfId } from '../validation/subject-names.ts'

/** A payload without an id may match any of this many versions, so that a new one breaks no running producer. */
export const PLAIN_VERSIONS_MAX = 10

type Question = RegistryCommand<'payloadSchemas'>
type Answer = RegistryResult<'payloadSchemas'>

export function payloadSchemasOf(table: RegistryTable, question: Question): Answer {
  const { schema, context, plainSubject } = question
  const plain = plainSubject === '' ? undefined : followedSubject(table, qualifySubject(plainSubject, context), context)
  if (schema === undefined) return plain === undefined ? refusal('it has no schema id') : plainSchemasOf(table, plain)
  // A soft-deleted version still counts: consumers can read its records, and a running producer may have cached its id.
  const { versions, subjects, problem } = registrationsOfId(table, { ...question, schema })
  const version = versions.find(({ subject }) => subjects.has(subject) || subject === plain)
  return version === undefined ? refusal(`its ${problem}`) : answerWith(table, [version])
}

function plainSchemasOf(table: RegistryTable, subject: string): Answer {
  const versions = table.versions(subject).filter(isLiveVersion).slice(-PLAIN_VERSIONS_MAX)
  const json = versions.filter(({ schemaType }) => schemaType === 'JSON')
  if (json.length > 0) return answerWith(table, json.toReversed())
  const lacks = versions.length === 0 ? 'has no version' : 'has no JSON Schema'
  return refusal(`it has no schema id, and the subject ${subject} (${PLAIN_JSON_SUBJECT_CONFIG}) ${lacks}`)
}

function answerWith(table: RegistryTable, versions: readonly SubjectVersion[]): Answer {
  const checkable = versions.filter((version) => encryptionProblem(version) === undefined)
  if (checkable.length === 0) return refusal(`its schema cannot be checked: ${encryptionProblem(versions[0]!)}`)
  return { schemas: checkable.map((version) => schemaRefOf(table, version)), problem: null }
}

const refusal = (problem: string): Answer => ({ schemas: [], problem })

/** A missing reference, which an import can leave, is omitted. The schema then fails to compile, with its own reason. */
function schemaRefOf(table: RegistryTable, root: SubjectVersion): PayloadSchemaRef {
  const references: PayloadSchemaRef['references'][number][] = []
  const names = new Set<string>()
  const visit = (referrer: SubjectVersion): void => {
    for (const reference of referrer.references) {
      const target = table.version(referencedSubject(referrer.subject, reference), reference.version)
      if (target === undefined || names.has(reference.name)) continue
      names.add(reference.name)
      visit(target)
      references.push({ name: reference.name, guid: target.guid, fingerprint: target.fingerprint })
    }
  }
  visit(root)
  return { type: root.schemaType, guid: root.guid, fingerprint: root.fingerprint, references }
}

/** The broker has no keys, so it can't check what a serializer has encrypted. */
export function encryptionProblem({ ruleSet }: SchemaContent): string | undefined {
  const rule = RULE_PHASES.flatMap((phase) => ruleSet?.[phase] ?? []).find(
    ({ type, disabled }) => (type === 'ENCRYPT' || type === 'ENCRYPT_PAYLOAD') && disabled !== true,
  )
  return rule && `the rule ${rule.name} encrypts ${rule['type'] === 'ENCRYPT' ? 'fields' : 'the payload'}`
}

/** The subjects of a scope that do not depend on a record's name. */
export const knownSubjectsOf = ({ context, topic, field, strategy, plainSubject }: PayloadScope): string[] => [
  ...(strategy === 'topic' ? [joinSubject(context, `${topic}-${field}`)] : []),
  ...(plainSubject === '' ? [] : [qualifySubject(plainSubject, context)]),
]
