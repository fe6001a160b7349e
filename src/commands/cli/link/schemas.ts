// Copies schemas from the source's registry for a cluster link. While topics are linked, the destination's registry
// stays in IMPORT mode, so that its clients cannot take ids that the source may still assign. The link records this
// mode in its state topic. The promotion or failover that makes the last topic writable finds the entry there, and ends
// the mode.

import { Failure, usageError } from '#foundation/base/failure.ts'
import type { LinkProblem, LinkProblemSeverity } from '#foundation/base/features/link-report.ts'
import { listTopics } from '#clients/client/admin/topics.ts'
import { SCHEMAS_TOPIC } from '#foundation/base/topic-names.ts'
import { readLinkState } from '#side-processes/link/metadata/state-topic.ts'
import type { LinkScope, LinkMetadataSyncOptions, LinkMetadataSyncResult } from '#side-processes/link/metadata/scope.ts'
import { AdminClient } from '#commands/cli-common/connect/admin-client.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { importRegistry } from '../schema/import-registry.ts'
import { RegistryClient } from '#commands/cli-common/schema/registry-client.ts'
import { registrySecurityOf } from '../schema/registry-properties.ts'
import {
  isDataKindCopied,
  type LinkCommandOptions,
  type LinkCliContext,
  REGISTRY_LOGIN_HINT,
  readSourceClientConfig,
} from './options.ts'
import { reserveSourceSchemaIds } from './reserve-schema-ids.ts'

type Scope = Pick<LinkScope, 'destination' | 'sourceClusterId'>

const IMPORT_MODE = 'import mode'
/** The state topic entry that records that a promotion or failover has ended IMPORT mode. */
const RELEASED = 'released'
const NOT_FOLLOWED =
  'the registry here has accepted schemas since a promotion, so the link does not lock it again; use "chronik schema import"'
const NOT_COPIED =
  'the source seems to have a schema registry, and the registry here would give its ids to other schemas: ' +
  'copy it with --from-registry URL, or give --skip schemas if the clients keep using it'

/** Says if the source has a registry that the user has neither named nor skipped. Throws the client's errors. */
export async function uncopiedRegistryProblem(
  options: LinkCommandOptions,
  { source }: LinkScope,
): Promise<string | undefined> {
  if (options.fromRegistry !== undefined || !isDataKindCopied(options, 'schemas')) return undefined
  const hasRegistry = (await listTopics(source)).some(({ name }) => name === '_schemas' || name === SCHEMAS_TOPIC)
  return hasRegistry ? NOT_COPIED : undefined
}

/** Opens the source's registry. Its credentials and TLS settings use the property names of Confluent's serializers. */
export async function openSourceRegistry(
  context: LinkCliContext,
  options: LinkCommandOptions,
): Promise<RegistryClient> {
  const url = new URL(options.fromRegistry!)
  const config = await readSourceClientConfig(context, options)
  const { userInfo, tls } = await registrySecurityOf(config, context.readFile, {
    path: options.fromConfig ?? '',
    refusal: `for the source's registry; see "Schemas" in docs/guides/link.md`,
  })
  if (url.protocol === 'http:' && Object.keys(tls).length > 0) {
    throw usageError('--from-registry: the schema.registry.ssl properties need an https:// URL')
  }
  return RegistryClient.at(context, [url], {
    userInfo,
    tls,
    hints: {
      address: "check --from-registry; the URL of a Chronik node's HTTP port ends in /schema-registry",
      login: `the source's registry requires authentication; ${REGISTRY_LOGIN_HINT}`,
      truststore: ' (set schema.registry.ssl.truststore.location in the --from-config file)',
    },
  })
}

/**
 * Opens the destination's registry after checking its cluster id, because the default --http may lead to another
 * cluster.
 */
async function ownRegistry(
  context: LinkCliContext,
  options: LinkCommandOptions,
  { destination }: Scope,
): Promise<RegistryClient> {
  const { clusterId } = await (await AdminClient.open(context, options)).status()
  if (clusterId !== (await destination.refresh([])).clusterId) {
    throw usageError(
      '--http and --bootstrap lead to different clusters; give the HTTP address of a node that receives the copy',
    )
  }
  return RegistryClient.open(context, options)
}

export async function syncSchemas(
  context: LinkCliContext,
  options: LinkCommandOptions,
  scope: Scope,
  { promoted, dryRun, beforeChange }: LinkMetadataSyncOptions,
): Promise<LinkMetadataSyncResult> {
  const registries = {
    source: await openSourceRegistry(context, options),
    target: await ownRegistry(context, options, scope),
  }
  const recorded = await readLinkState(scope, 'registry')
  const isReleased = promoted.length > 0 && recorded.has(RELEASED)
  const problems: LinkProblem[] = []
  const note = (severity: LinkProblemSeverity, name: string | null, message: string): void =>
    void problems.push({ kind: 'schema', severity, name, message })
  const { imported, alreadyPresent, notCopied } = await importRegistry(registries, {
    contextPrefix: '',
    dryRun: dryRun || isReleased,
    keepImportMode: true,
    onProgress: () => undefined,
    onSkipped: (subject, reason) => note('error', subject === '' ? null : subject, reason),
    beforeChange: async () => {
      await beforeChange?.()
      await recorded.add([IMPORT_MODE])
      await recorded.keepOnly([IMPORT_MODE])
    },
  })
  if (isReleased && imported > 0) note('error', null, `${plural(imported, 'version')} not copied: ${NOT_FOLLOWED}`)
  const errors = problems.map(({ message }) => message)
  for (const line of notCopied) note('warning', null, line)
  return {
    count: alreadyPresent + (isReleased ? 0 : imported),
    problems,
    refusal: errors.length === 0 ? undefined : errors.join('; '),
  }
}

export const isRegistryInImportMode = async (scope: Scope): Promise<boolean> =>
  (await readLinkState(scope, 'registry')).has(IMPORT_MODE)

/** Ends IMPORT mode, so that clients can register schemas in the destination's registry. */
export async function endRegistryImportMode(
  context: LinkCliContext,
  options: LinkCommandOptions,
  scope: Scope,
): Promise<void> {
  try {
    const registry = await ownRegistry(context, options, scope)
    const { mode } = await registry.get<{ mode: string }>('/mode')
    await reserveSourceSchemaIds(registry, context.env.random)
    if (mode === 'IMPORT') await registry.send('PUT', '/mode', { mode: 'READWRITE' })
  } catch (error) {
    if (!(error instanceof Failure)) throw error
    throw new Failure(
      `the topics are writable, but the schema registry is still in IMPORT mode: ${error.message}\nRepeat this command.`,
      { cause: error },
    )
  }
  const recorded = await readLinkState(scope, 'registry')
  await recorded.add([RELEASED])
  await recorded.keepOnly([RELEASED])
}
