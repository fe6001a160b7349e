// Lists subjects and schemas in pages, each small enough for one short event loop turn and one small RPC.
// A qualified subject names its schema context, as in `:.eu:orders`. The prefix `ANY_CONTEXT` matches all contexts.

import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import type { SubjectVersion } from '../model.ts'
import { ANY_CONTEXT, isQualified, splitSubject } from '../subjects.ts'
import type { SoftDeletedFilter, ListCursor, ListPage, SubjectListRequest } from './commands.ts'
import { isLiveVersion, type RegistryQueryContext } from './context.ts'

const PAGE_STEPS = 2000
const PAGE_CHARACTERS = 128 * 1024

/** Each step is a cursor position and the item there, or undefined if the item is filtered out. */
type Steps<Item> = Iterable<readonly [ListCursor, Item | undefined]>

export const passesDeletedFilter = (filter: SoftDeletedFilter, isDeleted: boolean): boolean =>
  filter === 'with' || isDeleted === (filter === 'only')

export function listSubjects(context: RegistryQueryContext, request: SubjectListRequest): ListPage<string> {
  function* steps(): Steps<string> {
    for (const [subject, matches] of candidates(context, request, AclOperation.describe)) {
      if (subject === request.after?.subject) continue
      const isDeleted = !context.table.versions(subject).some(isLiveVersion)
      const isListed = matches && passesDeletedFilter(request.deleted, isDeleted)
      yield [{ subject, version: 0 }, isListed ? subject : undefined]
    }
  }
  return pageOf(steps(), request)
}

export function listSchemas(context: RegistryQueryContext, request: SubjectListRequest): ListPage<SubjectVersion> {
  const { after, deleted, latestOnly } = request
  function* steps(): Steps<SubjectVersion> {
    for (const [subject, matches] of candidates(context, request, AclOperation.read)) {
      const versions = context.table.versions(subject)
      const listed = matches ? versions.filter((version) => passesDeletedFilter(deleted, version.deleted)) : []
      if (listed.length === 0) yield [{ subject, version: 0 }, undefined]
      for (const version of latestOnly ? listed.slice(-1) : listed) {
        if (subject === after?.subject && version.version <= after.version) continue
        yield [{ subject, version: version.version }, version]
      }
    }
  }
  return pageOf(steps(), request)
}

/** Yields the subjects from the cursor on, each with whether it matches the prefix and the client may see it. */
function* candidates(
  { table, access }: RegistryQueryContext,
  { prefix, after }: SubjectListRequest,
  operation: AclOperation,
): Iterable<readonly [string, boolean]> {
  const inAnyContext = prefix.startsWith(ANY_CONTEXT)
  const start = inAnyContext ? '' : prefix
  for (const subject of table.subjectsFrom(after?.subject ?? start)) {
    if (!subject.startsWith(start)) return
    const hasPrefix = inAnyContext
      ? splitSubject(subject).name.startsWith(prefix.slice(ANY_CONTEXT.length))
      : isQualified(subject) === isQualified(prefix)
    yield [subject, hasPrefix && access.allows(operation, subject)]
  }
}

function pageOf<Item>(steps: Steps<Item>, { offset, limit }: SubjectListRequest): ListPage<Item> {
  const items: Item[] = []
  let [skipped, taken, characters] = [0, 0, 0]
  for (const [cursor, item] of steps) {
    if (items.length >= limit) break
    if (item !== undefined && skipped < offset) skipped++
    else if (item !== undefined) {
      items.push(item)
      characters += JSON.stringify(item).length
    }
    if (++taken >= PAGE_STEPS || characters >= PAGE_CHARACTERS) {
      return { items, skipped, next: cursor }
    }
  }
  return { items, skipped }
}
