// Copies another registry's schemas with their ids and version numbers, and its configs. It deletes nothing and can be
// repeated.

import { Failure } from '#foundation/base/failure.ts'
import { SCHEMA_ID_MAX } from '#kafka/schema-registry/model.ts'
import { SKIPPED_SCHEMA_IDS_MIN } from '#kafka/schema-registry/state/ids.ts'
import { contextOfSubject } from '#kafka/schema-registry/subjects.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import {
  planImport,
  type PlannedImport,
  type SkippedImportItem,
  skippedReferenceReason,
  skippedVersion,
  versionKey,
} from './import-plan.ts'
import {
  type RegistryClient,
  RegistryResponseError,
  urlEncodeSubject,
} from '#commands/cli-common/schema/registry-client.ts'
import {
  describeRegistryConfigScope,
  registryConfigUrlPath,
  contextPrefixOf,
  readRegistryContents,
  type RegistryContents,
} from '#commands/cli-common/schema/registry-contents.ts'

export interface ImportOptions {
  /** `:.name:` to import the source's default context into that context; otherwise ''. */
  readonly contextPrefix: string
  readonly dryRun: boolean
  readonly keepImportMode: boolean
  readonly onProgress: (done: number, total: number) => void
  /**
   * If set, it is called for each version or setting that cannot be imported, and the rest is imported. If not, any
   * such item fails the import before anything changes. `reason` names the item. The subject of the global config is
   * ''.
   */
  readonly onSkipped?: ((subject: string, reason: string) => void) | undefined
  /** Runs after the checks, before anything changes. */
  readonly beforeChange?: () => Promise<void>
}

export interface ImportResult {
  readonly subjects: number
  readonly imported: number
  readonly alreadyPresent: number
  readonly configs: number
  /** One message for each version that exists in both registries but is soft-deleted in only one. */
  readonly notCopied: readonly string[]
}

export async function importRegistry(
  registries: { readonly source: RegistryClient; readonly target: RegistryClient },
  options: ImportOptions,
): Promise<ImportResult> {
  const { target } = registries
  const { contextPrefix, onSkipped } = options
  const present = await readRegistryContents(target)
  const source = intoContext(await readRegistryContents(registries.source), contextPrefix)
  const plan = await planImport(target, { source, present }, contextPrefix)
  const mode = await ImportMode.read(target, contextPrefix)
  if (plan.skipped.length > 0 && onSkipped === undefined) throw refusal(plan, mode)
  for (const { subject, reason } of plan.skipped) onSkipped?.(subject, reason)
  const result = {
    subjects: new Set(source.versions.map(({ subject }) => subject)).size,
    imported: plan.versions.length,
    alreadyPresent: plan.alreadyPresent,
    configs: source.configs.size,
    notCopied: plan.notCopied,
  }
  if (options.dryRun) return result
  await options.beforeChange?.()

  // IMPORT mode stops clients from registering schemas, which could take ids that the import still needs.
  await mode.enter()
  const refused: SkippedImportItem[] = []
  try {
    await sendPlan(target, plan, refused, options)
    const leap = options.keepImportMode ? 0 : SKIPPED_SCHEMA_IDS_MIN
    const needed = [...plan.skipped, ...refused, ...(leap === 0 ? [] : source.versions)]
    await reserveIds(target, needed, leap, refused)
    if (!options.keepImportMode) await mode.leave()
  } catch (error) {
    if (!(error instanceof Failure)) throw error
    const advice =
      'The registry stays in IMPORT mode and refuses new schemas. Repeat this command to finish the import.'
    const lines = [`the import was interrupted: ${error.message}`, ...linesOf(refused), advice]
    throw new Failure(lines.join('\n'), { cause: error })
  }
  if (refused.length > 0 && onSkipped === undefined) {
    const head = `the registry refused ${plural(refused.length, 'item')}; the rest was imported`
    throw new Failure([head, ...linesOf(refused)].join('\n'))
  }
  for (const { subject, reason } of refused) onSkipped?.(subject, reason)
  return { ...result, imported: result.imported - refused.filter(({ id }) => id).length }
}

const linesOf = (skipped: readonly SkippedImportItem[]): string[] => skipped.map(({ reason }) => `  ${reason}`)

function refusal({ skipped }: PlannedImport, mode: ImportMode): Failure {
  return new Failure(
    [
      `nothing was imported: ${plural(skipped.length, 'item')} of the source cannot be imported`,
      ...linesOf(skipped),
      skipped.some(({ isConflict }) => isConflict) ? 'Import into a context of its own with --context NAME.' : '',
      'Correct these items, or import the rest with --partial.',
      mode.wasOn ? 'The registry is still in IMPORT mode, which the next finished import ends.' : '',
    ]
      .filter((line) => line !== '')
      .join('\n'),
  )
}

/**
 * Imports the planned versions and configs. Items that the registry rejects are added to `refused`, and the import
 * continues.
 */
async function sendPlan(
  target: RegistryClient,
  { versions, configs }: PlannedImport,
  refused: SkippedImportItem[],
  { onProgress }: ImportOptions,
): Promise<void> {
  const failed = new Set<string>()
  for (const [i, version] of versions.entries()) {
    const path = `/subjects/${urlEncodeSubject(version.subject)}/versions`
    const problem =
      skippedReferenceReason(version, failed) ?? (await refusalOf(target.send('POST', path, version)))?.message
    if (problem !== undefined) {
      failed.add(versionKey(version))
      refused.push(skippedVersion(version, problem))
    }
    onProgress(i + 1, versions.length)
  }
  for (const [subject, config] of configs) {
    const error = await refusalOf(target.send('PUT', registryConfigUrlPath(subject), config))
    if (error) refused.push({ subject, reason: `${describeRegistryConfigScope(subject)}: ${error.message}` })
  }
}

/**
 * Reserves the ids of these versions, and `leap` more, which the source may have deleted or may still assign. Otherwise
 * a new schema could get such an id, and old records would be decoded with the wrong schema.
 */
async function reserveIds(
  target: RegistryClient,
  versions: readonly Pick<SkippedImportItem, 'subject' | 'id'>[],
  leap: number,
  refused: SkippedImportItem[],
): Promise<void> {
  const highest = new Map<string, { readonly subject: string; readonly id: number }>()
  for (const { subject, id = 0 } of versions) {
    const context = contextOfSubject(subject)
    if (id > (highest.get(context)?.id ?? 0)) highest.set(context, { subject, id })
  }
  for (const [context, { subject, id }] of highest) {
    const upTo = id + Math.min(leap, Math.floor((SCHEMA_ID_MAX - id) / 2))
    const error = await refusalOf(target.send('PUT', '/v1/import/reserved-ids', { context, upTo }))
    if (error === undefined) continue
    const reason = `the source's ids up to ${upTo} are not reserved, so new schemas may get them: ${error.message}`
    refused.push({ subject, reason })
  }
}

async function refusalOf(sent: Promise<unknown>): Promise<RegistryResponseError | undefined> {
  try {
    await sent
    return undefined
  } catch (error) {
    if (error instanceof RegistryResponseError) return error
    throw error
  }
}

/** Switches the registry or one context to IMPORT mode, and restores its previous mode afterwards. */
class ImportMode {
  readonly #target: RegistryClient
  readonly #path: string
  /** The mode before the import. Undefined if the context had no mode of its own. */
  readonly #before: string | undefined
  readonly #inherited: string | undefined

  private constructor(target: RegistryClient, path: string, before?: string, inherited?: string) {
    this.#target = target
    this.#path = path
    this.#before = before
    this.#inherited = inherited
  }

  static async read(target: RegistryClient, contextPrefix: string): Promise<ImportMode> {
    const global = await target.get<{ mode: string }>('/mode')
    if (contextPrefix === '') return new ImportMode(target, '/mode', global.mode)
    const path = `/mode/${urlEncodeSubject(contextPrefix)}`
    const own = await target.find<{ mode: string }>(path)
    return new ImportMode(target, path, own?.mode, global.mode)
  }

  get wasOn(): boolean {
    return this.#before === 'IMPORT'
  }

  async enter(): Promise<void> {
    if (!this.wasOn) await this.#target.send('PUT', `${this.#path}?force=true`, { mode: 'IMPORT' })
  }

  async leave(): Promise<void> {
    const own = this.wasOn ? undefined : this.#before
    if (own !== undefined || this.#inherited === undefined || this.#inherited === 'IMPORT') {
      await this.#target.send('PUT', this.#path, { mode: own ?? 'READWRITE' })
      return
    }
    // Delete the context's mode, which would otherwise override the registry's global mode.
    const error = await refusalOf(this.#target.send('DELETE', this.#path))
    if (error !== undefined && error.status !== 404) throw error
  }
}

function intoContext(contents: RegistryContents, prefix: string): RegistryContents {
  if (prefix === '') return contents
  const { versions, unreadable, configs } = contents
  const other = [...versions, ...unreadable].find(({ subject }) => contextPrefixOf(subject) !== '')
  if (other !== undefined) {
    throw new Failure(`the source has contexts of its own (${other.subject}); import it without --context`)
  }
  // Strip the explicit default-context prefix `:.:` from references, so that they resolve within the target context.
  const moved = (subject: string): string => subject.replace(/^:\.:/, '')
  const scoped = [...configs].filter(([scope]) => contextPrefixOf(scope) === '')
  const emptyContexts = [...configs.keys()].filter((scope) => contextPrefixOf(scope) !== '')
  return {
    versions: versions.map((version) => ({
      ...version,
      subject: prefix + version.subject,
      references: (version.references ?? []).map((each) => ({ ...each, subject: moved(each.subject) })),
    })),
    configs: new Map(scoped.map(([scope, config]) => [prefix + scope, config])),
    unreadable: [
      ...unreadable.map((entry) => ({ ...entry, subject: prefix + entry.subject })),
      ...emptyContexts.map((subject) => ({
        subject,
        reason: `${describeRegistryConfigScope(subject)}: a context cannot be imported into another one`,
      })),
    ],
  }
}
