// Extracts path parameters from a request. Most HTTP clients remove the segments `.` and `..`, even when
// percent-encoded, and an empty segment matches no route. Such a value can be given in the query instead:
// `/groups/-?id=..`.

import { NAME_IN_QUERY_PLACEHOLDER } from '../api-path.ts'
import { ApiError } from '../errors.ts'

export interface PathParams {
  readonly params: Readonly<Record<string, string>>
  /** The query string without the names that were taken from it. */
  readonly query: string
}

/** `pattern` is the operation's path split into segments, and must match `segments`. Throws ApiError `BAD_REQUEST`. */
export function pathParams(pattern: readonly string[], segments: readonly string[], query: string): PathParams {
  let rest: URLSearchParams | undefined
  const params: Record<string, string> = {}
  for (let i = 0; i < pattern.length; i++) {
    const part = pattern[i]!
    if (!part.startsWith('{')) continue
    const name = part.slice(1, -1)
    const segment = decoded(segments[i] ?? '')
    params[name] = segment
    if (segment !== NAME_IN_QUERY_PLACEHOLDER) continue
    rest ??= new URLSearchParams(query)
    const [value = segment, repeated] = rest.getAll(name)
    if (repeated !== undefined) throw new ApiError('BAD_REQUEST', `${name} is given twice`)
    rest.delete(name)
    params[name] = value
  }
  return { params, query: rest?.toString() ?? query }
}

function decoded(segment: string): string {
  try {
    return segment.includes('%') ? decodeURIComponent(segment) : segment
  } catch {
    throw new ApiError('BAD_REQUEST', 'the path is malformed: a % must be followed by two hex digits')
  }
}
