// Removes repeated names from the requests that describe state. A group's members or a partition's producers can take
// megabytes, so answering every repetition would let a small request build a response of any size.

/**
 * What the dispatcher does with a name that a request repeats. Every entry of the API table chooses:
 * - `drop-repeats`: the handler sees each name once. For read-only APIs whose clients find results by name.
 * - `keep-repeats`: the handler sees the request as it was sent. If the result for one name can be large, the handler
 *   must limit its response itself.
 */
export type RepeatedNames = 'drop-repeats' | 'keep-repeats'

/** The fields that identify an element of a list. */
const NAME_FIELDS = [
  'groupId',
  'resourceType',
  'resourceName',
  'name',
  'topic',
  'topicName',
  'topicId',
  'partitionIndex',
]

type Struct = Readonly<Record<string, unknown>>
/** The names seen so far, as a tree. Joined keys would copy a long name for each element below it. */
type Seen = Map<unknown, Seen | undefined>

const WHOLE = Symbol('all parts')
const NO_PARTS = Symbol('no parts')

function below(seen: Seen, key: unknown): Seen {
  const parts: Seen = seen.get(key) ?? new Map()
  seen.set(key, parts)
  return parts
}

/** Returns the request with each name only at its first occurrence, at every depth. */
export function withoutRepeatedNames<Request>(request: Request): Request {
  return withListsFiltered(request as Struct, new Map()) as Request
}

function withListsFiltered(struct: Struct, seen: Seen): Struct {
  const filtered = { ...struct }
  for (const [field, list] of Object.entries(struct)) {
    if (!Array.isArray(list)) continue
    const inList = below(seen, field)
    filtered[field] = list.flatMap((element: unknown) => newPartOf(element, inList))
  }
  return filtered
}

/** Returns the part of the element that has not been seen, as a list of zero or one. */
function newPartOf(element: unknown, seen: Seen): unknown[] {
  if (typeof element !== 'object') return isNew(seen, element) ? [element] : []
  const struct = element as Struct
  // The answer for a list of config names is no larger than that list, and must be complete.
  if (isNonEmptyList(struct['configurationKeys'])) return [struct]
  const own = NAME_FIELDS.reduce((node, field) => (field in struct ? below(node, struct[field]) : node), seen)
  const values = Object.values(struct)
  // A null list means "all", and an empty one "none".
  if (!values.some(isNonEmptyList)) return isNew(own, values.some(Array.isArray) ? NO_PARTS : WHOLE) ? [struct] : []
  const filtered = withListsFiltered(struct, own)
  return Object.values(filtered).some(isNonEmptyList) ? [filtered] : []
}

function isNew(seen: Seen, key: unknown): boolean {
  if (seen.has(key)) return false
  seen.set(key, undefined)
  return true
}

const isNonEmptyList = (value: unknown): boolean => Array.isArray(value) && value.length > 0
