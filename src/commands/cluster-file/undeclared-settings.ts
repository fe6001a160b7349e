// An export leaves out the settings that have their built-in value, so a later change of one is no drift. `apply --check`
// names such settings in a warning. It never fails because of them, since the files do not declare them.

import { Failure } from '#foundation/base/failure.ts'
import { KafkaError, RequestError } from '#clients/client/client-error.ts'
import { GLOBAL_SCOPE } from '#kafka/schema-registry/subjects.ts'
import { contextPrefixOf, registryConfigUrlPath } from '#commands/cli-common/schema/registry-contents.ts'
import { isClusterConfig, readChosenDefaults } from './cluster-configs.ts'
import { type ApplyRequest, readBrokerConfigs } from './plan-context.ts'
import type { ClusterPlan } from './plan.ts'
import { registrySettingEntries } from './registry-settings.ts'
import type { ClusterSpec } from './spec.ts'

/** The export of a cluster without settings has no mark, but it has these sections, even if they are empty. */
const describesWholeCluster = ({ exportedSections, sections }: ClusterSpec): boolean =>
  exportedSections.size > 0 || (['topics', 'users', 'acls', 'quotas'] as const).every((name) => sections.has(name))

export async function warnOfUndeclaredSettings(request: ApplyRequest, { warnings }: ClusterPlan): Promise<void> {
  if (!describesWholeCluster(request.spec)) return
  const unread = (owner: string) => (error: unknown) => {
    if (!(error instanceof Failure || error instanceof KafkaError || error instanceof RequestError)) throw error
    warnings.add(`the ${owner}'s settings could not be read, so the files may lack some: ${error.message}`)
    return []
  }
  const settings = [
    ...(await undeclaredDefaults(request).catch(unread('cluster'))),
    ...(await undeclaredRegistrySettings(request).catch(unread('registry'))),
  ]
  if (settings.length === 0) return
  warnings.add(`the cluster has settings that the files lack, and that are not compared: ${settings.join(', ')}`)
}

async function undeclaredDefaults({ cluster, spec }: ApplyRequest): Promise<string[]> {
  const brokers = await readBrokerConfigs(cluster)
  if (brokers.length === 0) throw new Failure('that needs the ACL describeConfigs on the cluster')
  return (await readChosenDefaults(cluster, brokers))
    .filter(([name, value]) => !spec.cluster.has(name) && isClusterConfig(name, value))
    .map(([name, value]) => `${name}=${value}`)
    .toSorted()
}

/** Covers the whole registry, and the contexts of the declared subjects. */
async function undeclaredRegistrySettings({ spec, openRegistry }: ApplyRequest): Promise<string[]> {
  if (!spec.sections.has('schemas') && !spec.sections.has('registry')) return []
  const registry = await openRegistry()
  const configs = new Map<string, object>()
  for (const scope of new Set([GLOBAL_SCOPE, ...Array.from(spec.schemas.keys(), contextPrefixOf)]))
    configs.set(scope, (await registry.find<object>(registryConfigUrlPath(scope))) ?? {})
  // What an export would omit is not missing from the files.
  const entries = await registrySettingEntries(registry, { configs, versions: [], unreadable: [] }, () => undefined)
  return [...entries].flatMap(([scope, { config = '{}', ...others }]) => {
    const declared = spec.registry.get(scope)
    const known: Record<string, unknown> = { ...declared?.config, ...declared }
    return Object.entries({ ...others, ...(JSON.parse(config) as object) })
      .filter(([name]) => known[name] === undefined)
      .map(
        ([name, value]) =>
          `${scope || 'registry'} ${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`,
      )
  })
}
