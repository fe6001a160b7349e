// Subject names and contexts. A subject of the default context has its bare name; any other is qualified as
// `:.context:name`.

import { RegistryError } from './errors.ts'

export const DEFAULT_CONTEXT = '.'
/** A subject prefix that starts with this matches all contexts. */
export const ANY_CONTEXT = ':*:'
/** The scope of the config and the mode of the whole registry. Other scopes are `:.context:` and subjects. */
export const GLOBAL_SCOPE = ''
/** Confluent's name for the global scope, in the paths of configs and modes. */
export const GLOBAL_CONTEXT = '.__GLOBAL'

const NAME_CHARACTERS_MAX = 512
const CONTEXT_NAME = /^\.[\w.-]{0,254}$/

export const isQualified = (subject: string): boolean => subject.startsWith(':.')

export function splitSubject(subject: string): { readonly context: string; readonly name: string } {
  if (!isQualified(subject)) return { context: DEFAULT_CONTEXT, name: subject }
  const end = subject.indexOf(':', 1)
  if (end < 0) return { context: subject.slice(1), name: '' }
  return { context: subject.slice(1, end), name: subject.slice(end + 1) }
}

export const contextOfSubject = (subject: string): string => splitSubject(subject).context

export const joinSubject = (context: string, name: string): string =>
  context === DEFAULT_CONTEXT ? name : `:${context}:${name}`

/** Returns the canonical spelling of a subject or scope. An unqualified name belongs to `context`. */
export function qualifySubject(subject: string, context: string): string {
  if (!isQualified(subject)) return joinSubject(context, subject)
  const split = splitSubject(subject)
  return joinSubject(split.context, split.name)
}

/**
 * Whether a lookup by id can skip the other contexts, given the `versions` that have the id in the scope's own context.
 */
export function canIdLookupSkipOtherContexts(
  versions: readonly { readonly subject: string }[],
  scope: string,
): boolean {
  return scope === GLOBAL_SCOPE || isQualified(scope) || versions.some((version) => version.subject === scope)
}

/** Accepts `orders`, `.orders` and `:.orders:`. Throws RegistryError. */
export function parseContext(text: string): string {
  const bare = text.replace(/^:|:$/g, '')
  const context = bare.startsWith('.') ? bare : `.${bare}`
  if (CONTEXT_NAME.test(context)) return context
  throw new RegistryError('invalidSubject', "A context name has up to 255 ASCII letters, digits, '.', '_' and '-'.")
}

/** Parses a subject, or a context if the name is empty. Throws RegistryError. */
export function parseScope(text: string, context: string): string {
  const split = isQualified(text) ? splitSubject(text) : { context, name: text }
  const { name } = split
  const isValid = name.length <= NAME_CHARACTERS_MAX && name.isWellFormed() && !/\p{Cc}|^:[.*]|^\*$/u.test(name)
  if (isValid) return joinSubject(parseContext(split.context), name)
  throw new RegistryError(
    'invalidSubject',
    `A subject name has up to ${NAME_CHARACTERS_MAX} characters, no control characters, is not '*', and does not begin with ':.' or ':*'.`,
  )
}

/** Throws RegistryError. */
export function parseSubject(text: string, context: string): string {
  const subject = parseScope(text, context)
  if (splitSubject(subject).name !== '') return subject
  throw new RegistryError('invalidSubject', 'The subject name is empty.')
}

/** For a new subject. Beside the subject that was meant, its schemas would escape the compatibility check. */
export function requireTrimmedName(subject: string): void {
  const { name } = splitSubject(subject)
  if (name === name.trim()) return
  throw new RegistryError('invalidSubject', `The subject name ${JSON.stringify(name)} begins or ends with white space.`)
}
