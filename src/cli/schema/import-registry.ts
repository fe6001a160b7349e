// Copies another registry's schemas with their ids and version numbers, and its configs. It deletes nothing and can be repeated.

import { isDeepStrictEqual } from 'node:util'
import { Failure } from '../../base/failure.ts'
import { plural } from '../amounts.ts'
import {
  type RegistryClient,
  RegistryRefusal,
  subjectSegment,
  type VersionJson,
} from './registry-client.ts'
import {
  configPath,
  contextPrefixOf,
  readContents,
  type RegistryContents,
} from './registry-contents.ts'

export interface ImportOptions {
  /** `:.name:` to import the source's default context into that context; otherwise ''. */
  readonly contextPrefix: string
  readonly dryRun: boolean
  readonly keepImportMode: boolean
  readonly onProgress: (done: number, total: number) => void
  readonly conflictAdvice?: string
  /** Runs when no conflict was found, before anything changes. */
  readonly beforeChange?: () => Promise<void>
}

export interface ImportResult {
  readonly subjects: number
  readonly imported: number
  readonly alreadyPresent: number
  readonly configs: number
}

const CONFLICTS_SHOWN_MAX = 10

const versionKey = ({ subject, version }: Pick<VersionJson, 'subject' | 'version'>): string =>
  `${version} ${subject}`
const idKey = ({ subject, id }: VersionJson): string => `${id} ${contextPrefixOf(subject)}`
const nameOf = ({ subject, version, id }: VersionJson): string =>
  `${subject} version ${version} (id ${id})`

export async function importRegistry(
  { source, target }: { readonly source: RegistryClient; readonly target: RegistryClient },
  options: ImportOptions,
): Promise<ImportResult> {
  const { contextPrefix } = options
  const { versions: present, configs: presentConfigs } = await readContents(target)
  const { versions, configs } = intoContext(await readContents(source), contextPrefix)
  await requireNoConflict(target, { versions, present }, options.conflictAdvice)
  const known = new Set(present.map(versionKey))
  const missing = referencesFirst(versions).filter((one) => !known.has(versionKey(one)))
  const result = {
    subjects: new Set(versions.map(({ subject }) => subject)).size,
    imported: missing.length,
    alreadyPresent: versions.length - missing.length,
    configs: configs.size,
  }
  if (options.dryRun) return result
  await options.beforeChange?.()

  // In IMPORT mode no client can take an id that is yet to be imported.
  const modePath = contextPrefix === '' ? '/mode' : `/mode/${subjectSegment(contextPrefix)}`
  const { mode } = await target.get<{ mode: string }>(`${modePath}?defaultToGlobal=true`)
  if (mode !== 'IMPORT' || contextPrefix !== '')
    await target.send('PUT', `${modePath}?force=true`, { mode: 'IMPORT' })
  for (const [i, one] of missing.entries()) {
    const path = `/subjects/${subjectSegment(one.subject)}/versions`
    await importStep(nameOf(one), target.send('POST', path, one))
    options.onProgress(i + 1, missing.length)
  }
  for (const [scope, config] of configs) {
    const here = presentConfigs.get(scope)
    if (isDeepStrictEqual(here, { ...here, ...config })) continue
    const what = scope === '' ? 'the global config' : `the config of ${scope}`
    await importStep(what, target.send('PUT', configPath(scope), config))
  }
  if (!options.keepImportMode) {
    await target.send('PUT', modePath, { mode: mode === 'IMPORT' ? 'READWRITE' : mode })
  }
  return result
}

async function importStep(what: string, sent: Promise<unknown>): Promise<void> {
  try {
    await sent
  } catch (error) {
    if (!(error instanceof Failure)) throw error
    throw new Failure(
      `could not import ${what}: ${error.message}\n` +
        'The registry stays in IMPORT mode and refuses new schemas. Repeat this command to finish the import.',
      { cause: error },
    )
  }
}

function intoContext(contents: RegistryContents, prefix: string): RegistryContents {
  if (prefix === '') return contents
  const other = contents.versions.find(({ subject }) => contextPrefixOf(subject) !== '')
  if (other !== undefined) {
    throw new Failure(
      `the source has contexts of its own (${other.subject}); import it without --context`,
    )
  }
  return {
    versions: contents.versions.map((one) => ({ ...one, subject: prefix + one.subject })),
    configs: new Map([...contents.configs].map(([scope, config]) => [prefix + scope, config])),
  }
}

/** Finds what the registry would refuse halfway: a version or an id that stands for another schema here. */
async function requireNoConflict(
  target: RegistryClient,
  { versions, present }: Record<'versions' | 'present', readonly VersionJson[]>,
  advice = 'Import into a context of its own with --context NAME.',
): Promise<void> {
  const byVersion = new Map(present.map((one) => [versionKey(one), one]))
  const byId = new Map(present.map((one) => [idKey(one), one]))
  const conflicts: string[] = []
  for (const one of versions) {
    const here = byVersion.get(versionKey(one)) ?? byId.get(idKey(one))
    if (here === undefined || (here.id === one.id && (await isSameSchema(target, one, here))))
      continue
    conflicts.push(`  ${nameOf(one)} conflicts with ${nameOf(here)} here`)
  }
  if (conflicts.length === 0) return
  throw new Failure(
    [
      `nothing was imported: ${plural(conflicts.length, 'version')} of the source would change what an id or a version means here`,
      ...conflicts.slice(0, CONFLICTS_SHOWN_MAX),
      advice,
    ].join('\n'),
  )
}

/** Registries format the same schema differently, so the target compares where the texts differ. */
async function isSameSchema(
  target: RegistryClient,
  { schema, schemaType, references }: VersionJson,
  here: VersionJson,
): Promise<boolean> {
  const referencesText = (list: VersionJson['references'] = []): string =>
    JSON.stringify(list.map(({ name, subject, version }) => [name, subject, version]))
  const isSameType = (schemaType ?? 'AVRO') === (here.schemaType ?? 'AVRO')
  if (
    isSameType &&
    schema === here.schema &&
    referencesText(references) === referencesText(here.references)
  ) {
    return true
  }
  try {
    const path = `/subjects/${subjectSegment(here.subject)}?deleted=true`
    const { metadata, ruleSet } = here
    const found = await target.send<VersionJson>('POST', path, {
      schema,
      schemaType,
      references,
      metadata,
      ruleSet,
    })
    return found.id === here.id
  } catch (error) {
    if (error instanceof RegistryRefusal && [404, 422].includes(error.status)) return false
    throw error
  }
}

/** By id, except that every version comes after those that it references. */
function referencesFirst(versions: readonly VersionJson[]): VersionJson[] {
  const unplaced = new Map(versions.map((one) => [versionKey(one), one]))
  const ordered: VersionJson[] = []
  const place = (key: string): void => {
    const one = unplaced.get(key)
    if (one === undefined) return
    unplaced.delete(key)
    for (const { subject, version } of one.references ?? []) {
      const context = subject.startsWith(':.') ? '' : contextPrefixOf(one.subject)
      place(versionKey({ subject: context + subject.replace(/^:\.:/, ''), version }))
    }
    ordered.push(one)
  }
  for (const one of versions.toSorted((a, b) => a.id - b.id || a.version - b.version)) {
    place(versionKey(one))
  }
  return ordered
}
