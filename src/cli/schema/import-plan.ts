// Decides what an import will send, and finds beforehand what the registry would refuse. It parses as the registry does, against a
// table of what the registry will hold, and asks the registry for what only that knows: ACLs, modes, retired ids and limits.

import { isDeepStrictEqual } from 'node:util'
import type { ImportVerdict } from '../../schema-registry/commands/commands.ts'
import { contentDigest } from '../../schema-registry/content.ts'
import { RegistryError } from '../../schema-registry/errors.ts'
import type { RegistryConfig, SubjectVersion } from '../../schema-registry/model.ts'
import { IMPORT_PLAN_ITEMS_MAX, parseConfigBody } from '../../schema-registry/rest/bodies.ts'
import { entryBytes, referencedSubject } from '../../schema-registry/state/table.ts'
import { DEFAULT_CONTEXT, parseScope, splitSubject } from '../../schema-registry/subjects.ts'
import { ImportTable, type ImportOutlook } from './import-table.ts'
import { type RegistryClient, RegistryRefusal, type VersionJson } from './registry-client.ts'
import { configName, contextPrefixOf, type RegistryContents } from './registry-contents.ts'

export interface Skipped {
  /** Or the scope of a config. */
  readonly subject: string
  /** Names the version or the setting. */
  readonly reason: string
  readonly id?: number
  /** Its id or its version number stands for another schema here. */
  readonly isConflict?: boolean
}

export interface PlannedImport {
  /** Each comes after those that it references. */
  readonly versions: readonly SubjectVersion[]
  /** Only those that change something. */
  readonly configs: ReadonlyMap<string, RegistryConfig>
  readonly alreadyPresent: number
  readonly skipped: readonly Skipped[]
  /** Versions that are here, but soft-deleted on one side only. */
  readonly notCopied: readonly string[]
}

type Named = Pick<VersionJson, 'subject' | 'version' | 'id'>

export const versionName = ({ subject, version, id }: Named): string => `${subject} version ${version} (id ${id})`

export const versionKey = ({ subject, version }: Omit<Named, 'id'>): string => `${version} ${subject}`

export const skippedVersion = (one: Named, why: string): Skipped => ({
  subject: one.subject,
  id: one.id,
  reason: `${versionName(one)}: ${why}`,
})

/** Why the version cannot follow those that were skipped, given by `versionKey`. */
export function skippedReference(
  one: Pick<VersionJson, 'subject' | 'references'>,
  skipped: ReadonlySet<string>,
): string | undefined {
  const missing = referencedVersions(one).find((target) => skipped.has(versionKey(target)))
  return missing && `it references ${missing.subject} version ${missing.version}, which is skipped`
}

function referencedVersions({ subject, references }: Pick<VersionJson, 'subject' | 'references'>) {
  return (references ?? []).map((reference) => ({
    subject: referencedSubject(subject, reference),
    version: reference.version,
  }))
}

export async function planImport(
  target: RegistryClient,
  { source, present }: Readonly<Record<'source' | 'present', RegistryContents>>,
  scope: string,
): Promise<PlannedImport> {
  const table = new ImportTable(present.versions, target.timers)
  const skipped: Skipped[] = [...source.unreadable]
  const failed = new Set<string>()
  const unreadableHere = new Set(present.unreadable.map(({ subject }) => subject))
  const missing: SubjectVersion[] = []
  const notCopied: string[] = []
  let alreadyPresent = 0
  for (const one of referencesFirst(source.versions)) {
    const problem = unreadableHere.has(one.subject)
      ? 'its subject is an alias here, or you may not read it'
      : skippedReference(one, failed)
    const placed: ImportOutlook = problem === undefined ? await table.place(one) : { kind: 'refused', problem }
    if (placed.kind === 'missing') missing.push(placed.version)
    else if (placed.kind === 'present') {
      alreadyPresent++
      const side = placed.version.deleted ? 'here' : 'at the source'
      if (placed.version.deleted !== (one.deleted === true)) {
        notCopied.push(`${versionName(one)} is soft-deleted only ${side}`)
      }
    } else {
      failed.add(versionKey(one))
      if (placed.kind === 'refused') skipped.push(skippedVersion(one, placed.problem))
      else {
        const reason = `${versionName(one)} conflicts with ${versionName(placed.version)} here`
        skipped.push({ subject: one.subject, id: one.id, reason, isConflict: true })
      }
    }
  }
  const configs = changedConfigs(source, present, skipped)
  const verdict = await askRegistry(target, scope, missing, [...configs.keys()])
  const budget = verdict && new Budget(verdict.limits, present.versions)
  const versions = missing.filter((one, i) => {
    const problem = skippedReference(one, failed) ?? verdict?.versions[i] ?? budget?.spend(one)
    if (problem === undefined) return true
    failed.add(versionKey(one))
    skipped.push(skippedVersion(one, problem))
    return false
  })
  for (const [i, [subject, config]] of [...configs].entries()) {
    const problem = verdict?.configs[i] ?? budget?.spendBytes(entryBytes(subject, config))
    if (problem === undefined) continue
    configs.delete(subject)
    skipped.push({ subject, reason: `${configName(subject)}: ${problem}` })
  }
  return { versions, configs, alreadyPresent, skipped, notCopied }
}

/** One unsupported setting does not keep the others of its config from being imported. */
function changedConfigs(
  source: RegistryContents,
  present: RegistryContents,
  skipped: Skipped[],
): Map<string, RegistryConfig> {
  const configs = new Map<string, RegistryConfig>()
  for (const [subject, given] of source.configs) {
    let config: RegistryConfig = {}
    for (const [name, value] of Object.entries(given)) {
      if (value === null || value === '') continue
      try {
        const isSubject = splitSubject(parseScope(subject, DEFAULT_CONTEXT)).name !== ''
        if (name === 'alias' && !isSubject) {
          throw new RegistryError('invalidConfig', 'Only a subject can have an alias.')
        }
        // `validateFields: false` changes nothing, and keeps the body from being empty where an unknown setting is switched off.
        const body = JSON.stringify({ validateFields: false, ...config, [name]: value })
        config = parseConfigBody(body).config
      } catch (error) {
        if (!(error instanceof RegistryError)) throw error
        skipped.push({ subject, reason: `${name} in ${configName(subject)}: ${error.message}` })
      }
    }
    const here = present.configs.get(subject) ?? {}
    if (!isDeepStrictEqual(here, { ...here, ...config })) configs.set(subject, config)
  }
  return configs
}

/** Undefined if the cluster is of an older version or feature level. The import then names such refusals as it meets them. */
async function askRegistry(
  target: RegistryClient,
  scope: string,
  versions: readonly SubjectVersion[],
  configs: readonly string[],
): Promise<ImportVerdict | undefined> {
  const planned = versions.map((one) => ({
    subject: one.subject,
    id: one.id,
    guid: one.guid || undefined,
    digest: contentDigest(one),
    references: referencedVersions(one).map(({ subject }) => subject),
  }))
  const verdicts: ImportVerdict[] = []
  const size = IMPORT_PLAN_ITEMS_MAX / 2
  for (let at = 0; at === 0 || at < Math.max(planned.length, configs.length); at += size) {
    const page = { versions: planned.slice(at, at + size), configs: configs.slice(at, at + size) }
    try {
      verdicts.push(await target.send('POST', '/v1/import/check', { scope, ...page }))
    } catch (error) {
      if (error instanceof RegistryRefusal && error.status === 404) return undefined
      throw error
    }
  }
  return {
    versions: verdicts.flatMap((one) => one.versions),
    configs: verdicts.flatMap((one) => one.configs),
    limits: verdicts.at(-1)!.limits,
  }
}

/** What the registry's limits leave for the import. */
class Budget {
  readonly #limits: ImportVerdict['limits']
  readonly #versionCounts = new Map<string, number>()
  readonly #contexts = new Set([''])
  readonly #contextsMax: number
  #freeBytes: number

  constructor(limits: ImportVerdict['limits'], present: readonly VersionJson[]) {
    this.#limits = limits
    for (const { subject } of present) this.#count(subject)
    this.#contextsMax = this.#contexts.size + limits.freeContexts
    this.#freeBytes = limits.freeBytes
  }

  /** The limit that the version would exceed; otherwise it is counted. */
  spend(one: SubjectVersion): string | undefined {
    const { subject } = one
    if (Buffer.byteLength(one.schema) > this.#limits.schemaBytes) return exceeds('schema.bytes')
    if ((this.#versionCounts.get(subject) ?? 0) >= this.#limits.versions) return exceeds('versions')
    const isNewContext = !this.#contexts.has(contextPrefixOf(subject))
    if (isNewContext && this.#contexts.size >= this.#contextsMax) return exceeds('contexts')
    const problem = this.spendBytes(entryBytes(subject, one) + ASSIGNED_FIELDS_BYTES)
    if (problem === undefined) this.#count(subject)
    return problem
  }

  spendBytes(bytes: number): string | undefined {
    if (bytes > this.#freeBytes) return exceeds('bytes')
    this.#freeBytes -= bytes
    return undefined
  }

  #count(subject: string): void {
    this.#versionCounts.set(subject, (this.#versionCounts.get(subject) ?? 0) + 1)
    this.#contexts.add(contextPrefixOf(subject))
  }
}

/** The timestamp and the GUID or fingerprint, which the registry adds. */
const ASSIGNED_FIELDS_BYTES = 70

const exceeds = (limit: string): string => `it would exceed chronik.schema.registry.${limit}.max`

/** By id, except that every version comes after those that it references. */
function referencesFirst(versions: readonly VersionJson[]): VersionJson[] {
  const unplaced = new Map(versions.map((one) => [versionKey(one), one]))
  const ordered: VersionJson[] = []
  const place = (key: string): void => {
    const one = unplaced.get(key)
    if (one === undefined) return
    unplaced.delete(key)
    for (const target of referencedVersions(one)) place(versionKey(target))
    ordered.push(one)
  }
  for (const one of versions.toSorted((a, b) => a.id - b.id || a.version - b.version)) {
    place(versionKey(one))
  }
  return ordered
}
