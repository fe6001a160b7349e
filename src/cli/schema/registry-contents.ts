// Reads everything that a registry holds, through requests that Confluent's registry, Karapace, Redpanda and Chronik all answer.

import { Failure } from '../../base/failure.ts'
import { type RegistryClient, subjectSegment, type VersionJson } from './registry-client.ts'

export interface RegistryContents {
  /** Soft-deleted ones too. */
  readonly versions: readonly VersionJson[]
  /** By subject or by `:.context:`; the global config is under ''. */
  readonly configs: ReadonlyMap<string, object>
}

const SUBJECTS_AT_ONCE = 8

/** `:.eu:` of `:.eu:orders`; '' in the default context. */
export const contextPrefixOf = (subject: string): string => /^:\.[^:]+:/.exec(subject)?.[0] ?? ''

export const configPath = (scope: string): string =>
  scope === '' ? '/config' : `/config/${subjectSegment(scope)}`

export async function readContents(registry: RegistryClient): Promise<RegistryContents> {
  const subjects = await registry.get<unknown>('/subjects?deleted=true')
  if (!Array.isArray(subjects) || !subjects.every((one) => typeof one === 'string')) {
    throw new Failure('the response to GET /subjects is not a list of subjects; check the URL')
  }
  const versions: VersionJson[] = []
  const configs = new Map<string, object>()
  const readConfig = async (scope: string): Promise<void> => {
    const config = await registry.find<object>(configPath(scope))
    if (config !== undefined) configs.set(scope, config)
  }
  for (const scope of new Set(['', ...subjects.map(contextPrefixOf)])) await readConfig(scope)
  for (let at = 0; at < subjects.length; at += SUBJECTS_AT_ONCE) {
    const reads = subjects.slice(at, at + SUBJECTS_AT_ONCE).map(async (subject) => {
      await readConfig(subject)
      return readVersions(registry, subject)
    })
    versions.push(...(await Promise.all(reads)).flat())
  }
  return { versions, configs }
}

async function readVersions(registry: RegistryClient, subject: string): Promise<VersionJson[]> {
  const path = `/subjects/${subjectSegment(subject)}/versions`
  const all = await registry.get<number[]>(`${path}?deleted=true`)
  // Older registries do not mark a version as deleted.
  const live = new Set(await registry.find<number[]>(path))
  const versions: VersionJson[] = []
  for (const version of all) {
    const found = await registry.version(subject, version, '?deleted=true')
    if (!Number.isInteger(found.id) || typeof found.schema !== 'string') {
      throw new Failure(
        `the registry returned version ${version} of ${subject} without an id or a schema`,
      )
    }
    versions.push({ ...found, subject, version, deleted: !live.has(version) })
  }
  return versions
}
