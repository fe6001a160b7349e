// Plans the changes for the `schemas` section of a cluster file. A new schema is parsed and checked here, because the
// registry can't check it against references, earlier versions or a compatibility level that the same plan has yet to
// store.

import { contextOfSubject, qualifySubject } from '#kafka/schema-registry/subjects.ts'
import {
  asSchemaResult,
  canonicalSchema,
  findSchemaIncompatibilities,
  loadSchemaFormat,
} from '#foundation/schemas/operations.ts'
import type { CompatibilityLevel, SchemaWithReferences } from '#foundation/schemas/schema.ts'
import {
  type RegistryClient,
  RegistryResponseError,
  type SchemaJson,
  urlEncodeSubject,
  type VersionJson,
} from '#commands/cli-common/schema/registry-client.ts'
import { contextPrefixOf, registryConfigUrlPath } from '#commands/cli-common/schema/registry-contents.ts'
import { mapFewAtOnce, type PlanContext } from './plan-context.ts'
import type { ApplyStep } from './plan.ts'
import { declaredInheritedLevel } from './registry-settings.ts'
import type { DeclaredReference, DeclaredSchema, DeclaredSubject } from './spec.ts'
import { ClusterFileError } from './yaml-value.ts'

/** A version that the registry has, or will have. */
interface Version {
  readonly source: SchemaWithReferences
  /** Undefined until it is registered. */
  number: number | undefined
}

interface DeclaredVersion extends Version {
  readonly targets: readonly Version[]
}

interface SubjectConfig {
  readonly compatibilityLevel?: CompatibilityLevel
  readonly compatibilityPolicy?: 'STRICT' | 'LENIENT'
  readonly compatibilityGroup?: string
}

export const subjectUrlPath = (subject: string): string => `/subjects/${urlEncodeSubject(subject)}`

export const subjectOfReference = (referrer: string, { subject }: { readonly subject: string }): string =>
  qualifySubject(subject, contextOfSubject(referrer))

export async function schemaSyntaxProblem(source: SchemaWithReferences): Promise<string | undefined> {
  const parsed = await asSchemaResult(async () => canonicalSchema(await loadSchemaFormat(source.type), source, {}))
  return parsed.ok ? undefined : `invalid schema: ${parsed.problem.message}`
}

export class SchemaPlanner {
  /** One for each subject, after those of the subjects that it references. */
  readonly steps: ApplyStep[] = []
  readonly #context: PlanContext
  readonly #registry: RegistryClient
  /** Undefined while the subject is being planned. */
  readonly #subjects = new Map<string, Promise<readonly DeclaredVersion[]> | undefined>()
  readonly #stored = new Map<string, Promise<Version | undefined>>()

  constructor(context: PlanContext, registry: RegistryClient) {
    this.#context = context
    this.#registry = registry
  }

  async plan(): Promise<void> {
    for (const [subject, { at }] of this.#context.spec.schemas) {
      await this.#planOnce(subject).catch((error: unknown) => {
        if (error instanceof RegistryResponseError)
          this.#context.plan.problems.push(`${at}: ${subject}: ${error.message}`)
        else if (error instanceof ClusterFileError) this.#context.plan.problems.push(error.message)
        else throw error
      })
    }
  }

  async #planOnce(subject: string): Promise<readonly DeclaredVersion[]> {
    const declared = this.#context.spec.schemas.get(subject)!
    if (this.#subjects.has(subject)) {
      const known = this.#subjects.get(subject)
      if (known === undefined) throw new ClusterFileError(`${declared.at}: the references of ${subject} form a cycle`)
      return known
    }
    this.#subjects.set(subject, undefined)
    const planned = this.#planSubject(subject, declared)
    return planned.finally(() => this.#subjects.set(subject, planned))
  }

  async #planSubject(subject: string, declared: DeclaredSubject): Promise<readonly DeclaredVersion[]> {
    const [registry, { plan }] = [this.#registry, this.#context]
    const { at, compatibility } = declared
    const live = (await registry.find<number[]>(`${subjectUrlPath(subject)}/versions`)) ?? []
    const versions: DeclaredVersion[] = []
    for (const schema of declared.versions) versions.push(await this.#lookUp(subject, schema, live.length > 0))
    // Registering an older version now would make it the latest.
    const firstNew = versions.findLastIndex(({ number }) => number !== undefined) + 1
    for (const [i, { number }] of versions.slice(0, firstNew).entries()) {
      if (number === undefined)
        plan.warnings.add(`${declared.versions[i]!.at}: skipped, because ${subject} has a later version of the list`)
    }
    const last = versions.at(-1)?.number
    if (last !== undefined && last !== live.at(-1)) {
      plan.warnings.add(`${at}: this is version ${last} of ${subject}, whose latest version stays ${live.at(-1)}`)
    }
    const ownConfig = () => registry.find<SubjectConfig>(registryConfigUrlPath(subject))
    const level = compatibility === undefined ? undefined : ((await ownConfig())?.compatibilityLevel ?? null)
    const added = versions.map((version, i) => ({ version, schema: declared.versions[i]! })).slice(firstNew)
    if (added.length === 0 && level === compatibility) return versions
    // Numbered versions, as in an export, may predate the subject's compatibility level, so they are registered under
    // NONE. A run that is killed meanwhile leaves the level at NONE.
    const isHistory =
      compatibility !== undefined &&
      versions.length > 1 &&
      (live.length === 0 || level === 'NONE') &&
      added.every(({ schema }) => schema.version !== undefined)
    const registeringLevel = isHistory ? 'NONE' : compatibility
    const setLevel = async (to: typeof level) => {
      // Only newer registries take null for one setting.
      const isOnlySetting = to === null && Object.keys((await ownConfig()) ?? {}).length === 1
      const path = registryConfigUrlPath(subject)
      return isOnlySetting ? registry.send('DELETE', path) : registry.send('PUT', path, { compatibility: to })
    }
    await this.#check(subject, live, added, registeringLevel ?? (await this.#plannedLevel(subject, compatibility)))
    plan.add(live.length === 0 && added.length > 0 ? 'create' : 'update', 'subject', subject, [
      ...(level === compatibility ? [] : [`compatibility: ${level ?? 'default'} -> ${compatibility ?? 'default'}`]),
      ...added.map(({ schema }) => `new ${schema.type} version`),
    ])
    this.steps.push(async () => {
      try {
        if (level !== registeringLevel) await setLevel(registeringLevel)
        for (const { schema, version } of added) {
          const body = requestBodyOf(schema, version.targets)
          if (body === undefined) return [`${schema.at}: ${subject}: a schema that it references was not registered`]
          const registered = await registry.send<Partial<VersionJson>>(
            'POST',
            `${subjectUrlPath(subject)}/versions`,
            body,
          )
          version.number = registered.version ?? (await this.#numberOf(subject, body))
        }
        if (registeringLevel !== compatibility) await setLevel(compatibility)
        return []
      } catch (error) {
        if (!(error instanceof RegistryResponseError)) throw error
        return [`${at}: ${subject}: ${error.message}`]
      }
    })
    return versions
  }

  /** For a subject that declares no level: the one that it gets through the plan, if that may differ from today's. */
  async #plannedLevel(
    subject: string,
    declared: DeclaredSubject['compatibility'],
  ): Promise<CompatibilityLevel | undefined> {
    const inherited = await declaredInheritedLevel(this.#context, this.#registry, subject)
    if (declared === null) {
      return (
        inherited ??
        (await this.#setting<SubjectConfig>(registryConfigUrlPath(contextPrefixOf(subject)))).compatibilityLevel
      )
    }
    return (
      inherited &&
      ((await this.#registry.find<SubjectConfig>(registryConfigUrlPath(subject)))?.compatibilityLevel ?? inherited)
    )
  }

  async #lookUp(subject: string, schema: DeclaredSchema, mayExist: boolean): Promise<DeclaredVersion> {
    const targets: Version[] = []
    for (const reference of schema.references) targets.push(await this.#resolve(subject, reference))
    const body = mayExist ? requestBodyOf(schema, targets) : undefined
    const source = { type: schema.type, text: schema.text, references: flattened(schema.references, targets) }
    return { source, targets, number: body && (await this.#numberOf(subject, body)) }
  }

  async #numberOf(subject: string, body: SchemaJson): Promise<number | undefined> {
    try {
      return (await this.#registry.send<VersionJson>('POST', subjectUrlPath(subject), body)).version
    } catch (error) {
      // An invalid schema (422) is reported with its line when it is parsed.
      if (error instanceof RegistryResponseError && [404, 422].includes(error.status)) return undefined
      throw error
    }
  }

  async #resolve(referrer: string, reference: DeclaredReference): Promise<Version> {
    const [subject, { at, version }] = [subjectOfReference(referrer, reference), reference]
    const listed = this.#context.spec.schemas.get(subject)?.versions ?? []
    const isBeingPlanned = this.#subjects.has(subject) && this.#subjects.get(subject) === undefined
    const index = version === undefined ? listed.length - 1 : listed.findIndex((entry) => entry.version === version)
    if (index >= 0 && !(isBeingPlanned && version !== undefined)) return (await this.#planOnce(subject))[index]!
    const stored = await this.#storedVersion(subject, version ?? 'latest')
    if (stored !== undefined) return stored
    // In a new subject, the versions are numbered as they are listed.
    const isNew = version !== undefined && version <= listed.length && !(await this.#storedVersion(subject, 'latest'))
    if (isNew) return (await this.#planOnce(subject))[version - 1]!
    const what = version === undefined ? subject : `version ${version} of ${subject}`
    throw new ClusterFileError(`${at}: neither the files nor the registry have ${what}`)
  }

  #storedVersion(subject: string, version: number | 'latest'): Promise<Version | undefined> {
    const path = `${subjectUrlPath(subject)}/versions/${version}`
    return this.#stored.getOrInsertComputed(path, async () => {
      const found = await this.#registry.find<VersionJson>(path)
      if (found === undefined) return undefined
      const { schemaType: type = 'AVRO', schema: text, references = [] } = found
      const targets = await mapFewAtOnce(references, (reference) =>
        this.#storedVersion(subjectOfReference(subject, reference), reference.version),
      )
      return { number: found.version, source: { type, text, references: flattened(references, targets) } }
    })
  }

  async #check(
    subject: string,
    live: readonly number[],
    added: readonly { readonly schema: DeclaredSchema; readonly version: Version }[],
    declaredLevel: CompatibilityLevel | undefined,
  ): Promise<void> {
    const { mode = 'READWRITE' } = await this.#setting<{ mode: string }>(`/mode/${urlEncodeSubject(subject)}`)
    if (mode !== 'READWRITE') throw new RegistryResponseError(422, 0, `the subject is in mode ${mode}`)
    const config = await this.#setting<SubjectConfig>(registryConfigUrlPath(subject))
    // With a compatibility group, only the registry knows which versions to compare.
    const level = config.compatibilityGroup ? undefined : (declaredLevel ?? config.compatibilityLevel)
    if (level === undefined && live.length + added.length > 1) {
      this.#context.plan.warnings.add(`the compatibility of ${subject} is checked only when its schema is registered`)
    }
    const compared = <T>(all: readonly T[]): T[] =>
      level === undefined || level === 'NONE' ? [] : all.slice(level.endsWith('_TRANSITIVE') ? 0 : -1)
    const stored = await mapFewAtOnce(compared(live), (number) => this.#storedVersion(subject, number))
    const earlier = stored.flatMap((version) =>
      version === undefined ? [] : { version: version.number!, schema: version.source },
    )
    for (const {
      schema: { at },
      version: { source },
    } of added) {
      const invalid = await schemaSyntaxProblem(source)
      if (invalid !== undefined) throw new ClusterFileError(`${at}: ${subject}: ${invalid}`)
      const check = {
        schema: source,
        earlier: compared(earlier),
        level: level ?? 'NONE',
        policy: config.compatibilityPolicy ?? 'STRICT',
      }
      const result = await asSchemaResult(async () =>
        findSchemaIncompatibilities(await loadSchemaFormat(source.type), check),
      )
      const conflict = result.ok ? result.value[0]?.message : result.problem.message
      if (conflict !== undefined) {
        const advice =
          live.length === 0 ? "; to load an old history, give the subject's compatibility and each version" : ''
        throw new ClusterFileError(`${at}: the schema of ${subject} is not ${level} compatible: ${conflict}${advice}`)
      }
      earlier.push({ version: (earlier.at(-1)?.version ?? 0) + 1, schema: source })
    }
  }

  /** Empty if the registry lacks the setting, or the caller may not read it. */
  async #setting<T>(path: string): Promise<Partial<T>> {
    try {
      return await this.#registry.get<T>(`${path}?defaultToGlobal=true`)
    } catch (error) {
      if (error instanceof RegistryResponseError && [403, 404].includes(error.status)) return {}
      throw error
    }
  }
}

/** All direct and indirect references, in dependency order. */
function flattened(references: readonly { readonly name: string }[], targets: readonly (Version | undefined)[]) {
  const all = references.flatMap(({ name }, i) => {
    const source = targets[i]?.source
    return source === undefined ? [] : [...source.references, { name, text: source.text }]
  })
  return [...new Map(all.map((subject) => [subject.name, subject])).values()]
}

/** Undefined while a referenced version has no number. */
function requestBodyOf(
  { type, text, references, metadata, ruleSet }: DeclaredSchema,
  targets: readonly Version[],
): SchemaJson | undefined {
  if (targets.some(({ number }) => number === undefined)) return undefined
  const numbered = references.map(({ name, subject }, i) => ({ name, subject, version: targets[i]!.number! }))
  return { schemaType: type, schema: text, references: numbered, metadata, ruleSet }
}
