// Finds the schema that a record's schema id stands for. Each context (a namespace of subjects) counts its ids from 1,
// and so does every other registry, so one id can name several schemas. The choice goes by the subjects under which
// each candidate is registered: a subject named after the topic is the best evidence, then one named after the record.

import type { RecordSchema } from '#foundation/schemas/records/record-schema.ts'
import type { SchemaWithReferences } from '#foundation/schemas/schema.ts'
import { contextOfSubject, DEFAULT_CONTEXT, parseContext, splitSubject } from './subjects.ts'
import { recordNamesOf } from './validation/subject-names.ts'

export const CONTEXT_CONFIG = 'confluent.schema.validation.context.name'

/**
 * The look-ups in a schema registry, limited to what the caller may read. All look-ups but the first may be stale, so
 * that a replica that knows an id can decode without a leader.
 */
export interface SchemaDirectory<Schema> {
  /** Resolves to undefined if there is no such schema. */
  schemaOf(id: number, scope: string, allowsStale: boolean): Promise<Schema | undefined>
  /** Includes deleted subjects. Resolves to none if the registry does not say. */
  subjectsOf(id: number, scope: string): Promise<readonly string[]>
  contexts(): Promise<readonly string[]>
  /** Resolves to the topic's `CONTEXT_CONFIG`, if it is set. */
  contextOfTopic(topic: string): Promise<string | undefined>
  isDenial(error: unknown): boolean
}

/** The id stands for different schemas in several contexts, and nothing tells which is meant. */
export class AmbiguousSchemaError extends Error {
  override readonly name = 'AmbiguousSchemaError'
}

/**
 * Returns the message of an AmbiguousSchemaError, so that a reader can report the record as undecodable. Rethrows
 * others.
 */
export function reasonIfAmbiguous(error: unknown): string {
  if (error instanceof AmbiguousSchemaError) return error.message
  throw error
}

/** How a subject's name was made: from the topic's, from only the record's, or from neither. */
const Evidence = { none: 0, record: 1, topic: 2 } as const

interface Candidate<Schema> {
  readonly schema: Schema
  readonly context: string
  /** Undefined if the registry names none. */
  readonly subject: string | undefined
  readonly evidence: number
}

const PARALLEL_REQUESTS_MAX = 8

/**
 * `subject` is `<topic>-key` or `<topic>-value`. Resolves to undefined if the registry has no such schema. Rejects with
 * AmbiguousSchemaError, or as the directory does.
 */
export async function chooseSchema<Schema extends SchemaWithReferences>(
  directory: SchemaDirectory<Schema>,
  id: number,
  subject: string,
): Promise<(Schema & RecordSchema) | undefined> {
  const topic = subject.slice(0, subject.lastIndexOf('-'))
  const { candidates, denial } = await candidatesOf(directory, id, { subject, topic })
  const hasContexts = candidates.some(({ context }) => context !== DEFAULT_CONTEXT)
  const configured = hasContexts ? await directory.contextOfTopic(topic) : undefined
  const context = configured === 'default' ? DEFAULT_CONTEXT : configured && parseContext(configured)
  const best = context ? candidates.filter((candidate) => candidate.context === context) : likeliest(candidates)
  const [chosen] = best
  if (denial !== undefined && !context && chosen?.evidence !== Evidence.topic) throw denial.error
  if (chosen === undefined) return undefined
  const rival = best.find(({ schema }) => !isSameText(schema, chosen.schema))
  const remedy = `set the topic config ${CONTEXT_CONFIG} to the producer's context, or end --registry with /contexts/NAME`
  let warning: string | undefined
  if (rival !== undefined) {
    // Confluent's deserializers take the default context's schema if the topic's own subject has it.
    if (chosen.context !== DEFAULT_CONTEXT || chosen.evidence !== Evidence.topic) {
      throw new AmbiguousSchemaError(
        `schema id ${id} stands for different schemas in ${chosen.subject} and ${rival.subject}; ${remedy}`,
      )
    }
    warning = `decoded with schema id ${id} of ${chosen.subject}, but ${rival.subject} has another schema with that id; ${remedy}`
  } else if (chosen.evidence === Evidence.none && chosen.subject !== undefined) {
    warning =
      `decoded with schema id ${id} of ${chosen.subject}, which ${subject} does not have. If its producer uses another registry, ` +
      `the fields are wrong, and --registry must name that one. Otherwise register the schema under ${subject} too`
  }
  return {
    ...chosen.schema,
    ...(chosen.subject !== undefined && { subject: chosen.subject }),
    ...(warning !== undefined && { warning }),
  }
}

/** Returns one candidate for each context that has the id, beginning with the default context's. */
async function candidatesOf<Schema extends SchemaWithReferences>(
  directory: SchemaDirectory<Schema>,
  id: number,
  { subject, topic }: { readonly subject: string; readonly topic: string },
) {
  let denial: { readonly error: unknown } | undefined
  const candidateIn = async (scope: string): Promise<Candidate<Schema>[]> => {
    const schema = await directory.schemaOf(id, scope, scope !== subject).catch((error: unknown) => {
      if (!directory.isDenial(error)) throw error
      if (scope === subject) denial = { error }
      return undefined
    })
    if (schema === undefined) return []
    const subjects = await directory.subjectsOf(id, scope)
    const evidenceOf = evidenceFor(schema, subject, topic)
    const rank = (candidate: string): number =>
      2 * evidenceOf(candidate) + Number(splitSubject(candidate).name === subject)
    const [best] = subjects.toSorted((a, b) => rank(b) - rank(a))
    const evidence = best === undefined ? Evidence.none : evidenceOf(best)
    return [{ schema, context: contextOfSubject(best ?? scope), subject: best, evidence }]
  }
  // The registry's own choice comes first, because it also covers the contexts that the caller may not list.
  const found = await candidateIn(subject)
  const contexts = await directory.contexts()
  const left = contexts.filter((context) => contexts.length > 1 && context !== found[0]?.context)
  while (left.length > 0) {
    const some = left.splice(0, PARALLEL_REQUESTS_MAX)
    found.push(...(await Promise.all(some.map((context) => candidateIn(`:${context}:`)))).flat())
  }
  const isDefault = ({ context }: Candidate<Schema>): number => Number(context === DEFAULT_CONTEXT)
  return { candidates: found.toSorted((a, b) => isDefault(b) - isDefault(a)), denial }
}

function evidenceFor({ type, text }: SchemaWithReferences, usual: string, topic: string): (subject: string) => number {
  const records = recordNamesOf({ schemaType: type, schema: text, references: [] })
  const own = new Set([usual, ...records.map((record) => `${topic}-${record}`)])
  return (subject) => {
    const { name } = splitSubject(subject)
    return own.has(name) ? Evidence.topic : records.includes(name) ? Evidence.record : Evidence.none
  }
}

function likeliest<Schema>(candidates: readonly Candidate<Schema>[]): readonly Candidate<Schema>[] {
  const own = candidates.filter(({ evidence }) => evidence === Evidence.topic)
  if (own.length > 0) return own
  // A topic may be a copy of another, so only a subject of the record's name outweighs one of another topic.
  const [first] = candidates
  if (first?.evidence === Evidence.none && first.context === DEFAULT_CONTEXT) return candidates
  const named = candidates.filter(({ evidence }) => evidence === Evidence.record)
  return named.length > 0 ? named : candidates
}

const isSameText = (a: SchemaWithReferences, b: SchemaWithReferences): boolean =>
  a.text === b.text && JSON.stringify(a.references) === JSON.stringify(b.references)
