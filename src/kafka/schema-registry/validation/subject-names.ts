// Whether a schema id is registered under the subject that a topic's subject name strategy asks for.

import { tryParseJson } from '#foundation/base/try-parse.ts'
import type { SchemaIdValidationRequest } from '../commands/commands.ts'
import type { SchemaContent, SubjectVersion } from '../model.ts'
import type { RegistryTable } from '../state/table.ts'
import { joinSubject, qualifySubject } from '../subjects.ts'

/**
 * Returns undefined if a live version of the subject has the schema. The error text does not reveal whether the schema
 * exists elsewhere.
 */
export function schemaIdProblem(table: RegistryTable, question: SchemaIdValidationRequest): string | undefined {
  const { versions, subjects, problem } = registrationsOfId(table, question)
  const isRegistered = versions.some(({ subject, deleted }) => !deleted && subjects.has(subject))
  return isRegistered ? undefined : `the ${question.field}'s ${problem}`
}

/** The versions that have the id, the subjects that the strategy accepts, and what to say if no version has one. */
export function registrationsOfId(
  table: RegistryTable,
  { schema, context, topic, field, strategy }: SchemaIdValidationRequest,
): { readonly versions: readonly SubjectVersion[]; readonly subjects: ReadonlySet<string>; readonly problem: string } {
  const versions =
    'id' in schema
      ? table.withId(context, schema.id)
      : table.withHash(schema.guid).filter(({ guid }) => guid === schema.guid)
  const prefix = strategy === 'record' ? '' : `${topic}-`
  const [first] = versions
  const names = strategy === 'topic' ? [field] : first === undefined ? [] : recordNamesOf(first)
  const subjects = new Set(names.map((name) => followedSubject(table, joinSubject(context, prefix + name), context)))
  const subject = joinSubject(context, prefix + (strategy === 'topic' ? field : '<record name>'))
  const named = 'id' in schema ? `id ${schema.id}` : `GUID ${schema.guid}`
  return { versions, subjects, problem: `schema ${named} is not registered under the subject ${subject}` }
}

/** Serializers that register under an alias get the ids of the subject that it stands for. */
export const followedSubject = (table: RegistryTable, subject: string, context: string): string =>
  qualifySubject(table.config(subject)?.alias || subject, context)

/** An Avro schema's full name, a JSON Schema's title, or the full names of all messages of a Protobuf schema. */
export function recordNamesOf({ schemaType, schema }: SchemaContent): readonly string[] {
  if (schemaType === 'PROTOBUF') return messageNamesOf(schema)
  const parsed = (tryParseJson(schema) ?? false) as Readonly<Record<string, unknown>> | string | boolean
  if (typeof parsed !== 'object') return typeof parsed === 'string' ? [parsed] : []
  const { title, name, namespace } = parsed
  if (schemaType === 'JSON') return typeof title === 'string' ? [title] : []
  if (typeof name !== 'string') return []
  const isFull = name.includes('.') || typeof namespace !== 'string' || namespace === ''
  return [isFull ? name : `${namespace}.${name}`]
}

/**
 * Returns the full names of all messages in a Protobuf schema. A regex suffices, because stored text is valid and has
 * no comments.
 */
function messageNamesOf(text: string): string[] {
  const tokens = /"(?:[^"\\]|\\.)*"|^package ([\w.]+);|\b(?:message (\w+)|group (\w+) = \d+) \{|[{}]/gm
  const names: string[] = []
  const scopes = ['']
  for (const [token, packageName, written, group] of text.matchAll(tokens)) {
    const message = written ?? group
    const scope = scopes.at(-1) ?? ''
    if (packageName !== undefined) scopes[0] = `${packageName}.`
    else if (token === '{') scopes.push(scope)
    else if (token === '}') scopes.pop()
    else if (message !== undefined) {
      names.push(scope + message)
      scopes.push(`${scope}${message}.`)
    }
  }
  return names
}
