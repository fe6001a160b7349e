// Opens what the `chronik iceberg` commands need to work on tables: the cluster, the schema registry, the converter
// (DuckDB, which reads and writes Parquet), the warehouses and the catalog.

import { Failure, usageError } from '#foundation/base/failure.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { DiskError } from '#foundation/env/disk.ts'
import { RestCatalogClient } from '#side-processes/iceberg/catalog/rest/rest-client.ts'
import type { Converter } from '#side-processes/iceberg/convert/converter.ts'
import type { WriterOptions } from '#side-processes/iceberg/writer/writer-types.ts'
import { AmbiguousSchemaError } from '#kafka/schema-registry/choose-schema.ts'
import { objectStoreOpener, type BackupStoreOptions } from '../backup/backup-store.ts'
import { type KafkaConnectionOptions, withCluster } from '#commands/cli-common/connect/cluster-access.ts'
import { propertiesIn } from '#commands/cli-common/connect/command-config.ts'
import { expectedRegistryClusterId, topicContextReader } from '../schema/cluster-registry.ts'
import { openExternalRegistry, type RecordRegistryOptions } from '../schema/external-registry.ts'
import { RegistryClient } from '#commands/cli-common/schema/registry-client.ts'
import { isRegistryDenial, RegistrySchemas } from '../schema/registry-schemas.ts'
import type { UnframedOptions } from '../schema/schema-options.ts'
import { openUnframedSchemas } from '../schema/unframed-schemas.ts'
import type { IcebergCliContext } from './context.ts'

export interface TableAccessOptions
  extends KafkaConnectionOptions, RecordRegistryOptions, UnframedOptions, Omit<BackupStoreOptions, 'store'> {
  readonly catalog?: string
  readonly catalogConfig?: string
  readonly catalogCa?: string
  readonly scratchDir?: string
  readonly json?: boolean
}

export type TableAccess = Pick<
  WriterOptions,
  'cluster' | 'converter' | 'registry' | 'openWarehouse' | 'externalCatalog'
> & { readonly ownRegistry: RegistryClient | undefined }

/**
 * Checks the options and the installation before it connects, so that a usage error is not hidden by a cluster that is
 * down. `needs` is the command's ACL operation on the cluster.
 */
export async function withTableAccess<T>(
  context: IcebergCliContext,
  options: TableAccessOptions,
  needs: 'alter' | 'describe',
  action: (access: TableAccess) => Promise<T>,
): Promise<T> {
  const openWarehouse = await objectStoreOpener(context, options, 'the warehouse')
  const connected = Promise.withResolvers<Cluster>()
  // The id is never cached, because a writer may outlive the cluster at its bootstrap address.
  const ownClusterId = async () => expectedRegistryClusterId(await connected.promise, { isAddressGiven: false })
  const externalRegistry = await openExternalRegistry(context, options)
  const registryClient = externalRegistry ?? (await RegistryClient.open(context, options, ownClusterId))
  // A topic's config may name the registry context, a namespace of subjects and ids, in which its schemas are.
  const schemas = new RegistrySchemas(registryClient, topicContextReader(context, options))
  const skipKeys = keySkipper(context)
  const registry: TableAccess['registry'] = {
    byId: (schemaId, subject) => schemas.byId(schemaId, subject).catch((error: unknown) => skipKeys(subject, error)),
    versions: (subject) => schemas.versions(subject),
    // The schemas that the options give for Protobuf records that carry no schema id.
    unframed: await openUnframedSchemas(context, options, { registry: schemas, needsTopic: true }),
  }
  const ownRegistry = externalRegistry === undefined ? registryClient : undefined
  const externalCatalog = await openExternalCatalog(context, options)
  if (options.scratchDir === '') throw usageError('--scratch-dir: the path is empty')
  await loadDuckDb()
  const temporary = options.scratchDir === undefined ? await createTemporaryDirectory(context) : undefined
  try {
    const converter = await openConverter(context, temporary?.path ?? context.absolute(options.scratchDir!))
    try {
      return await withCluster(context, options, async (cluster) => {
        connected.resolve(cluster)
        await ownRegistry?.refuseOtherCluster()
        return action({ cluster, converter, registry, ownRegistry, openWarehouse, externalCatalog }).catch(
          (error: unknown) => {
            throw explainDenial(error, needs)
          },
        )
      })
    } finally {
      await converter.close()
    }
  } finally {
    await temporary?.remove()
  }
}

/**
 * Returns an error handler that turns a denied or ambiguous look-up of a key's schema into a warning, and rethrows any
 * other error. A table must work without an ACL on the key subject, and a binary key may only seem to name a schema.
 */
function keySkipper(context: Pick<IcebergCliContext, 'say'>): (subject: string, error: unknown) => string {
  const told = new Set<string>()
  return (subject, error) => {
    if (!subject.endsWith('-key') || !(isRegistryDenial(error) || error instanceof AmbiguousSchemaError)) throw error
    if (!told.has(subject)) context.say(`warning: keys get no _kafka_key_fields from ${subject}: ${error.message}`)
    told.add(subject)
    return error.message
  }
}

function explainDenial(error: unknown, needs: string): unknown {
  if (!(error instanceof KafkaError) || !error.error.endsWith('_AUTHORIZATION_FAILED')) return error
  return new Failure(
    `${error.error}: this command needs an ACL on the cluster, and Read on the topics and their subjects. To add them:\n` +
      `  chronik acl add --user USER --allow ${needs} --cluster\n` +
      '  chronik acl add --user USER --allow read --topic TOPIC --topic /subjects/TOPIC-value',
    { cause: error },
  )
}

async function openExternalCatalog(
  context: IcebergCliContext,
  { catalog, catalogConfig, catalogCa }: TableAccessOptions,
): Promise<TableAccess['externalCatalog']> {
  if (catalog === undefined) {
    if (catalogConfig === undefined && catalogCa === undefined) return undefined
    throw usageError('--catalog-config and --catalog-ca need --catalog')
  }
  if (catalogCa !== undefined && !/^https:/i.test(catalog)) throw usageError('--catalog-ca needs an https:// URL')
  const properties =
    catalogConfig === undefined ? [] : propertiesIn(catalogConfig, await context.readFile(catalogConfig))
  const client = new RestCatalogClient({
    env: context.storeEnv,
    url: catalog,
    properties: Object.fromEntries(properties.map(({ name, text }) => [name, text])),
    authorities: catalogCa === undefined ? undefined : await context.readFile(catalogCa),
  })
  return { url: client.url, client }
}

const SCRATCH_ADVICE = 'give a writable directory with --scratch-dir, and another one to each process'

const createTemporaryDirectory = (context: IcebergCliContext) =>
  context.temporaryDirectory().catch((error: Error) => {
    throw new Failure(`cannot create a temporary directory: ${error.message}; ${SCRATCH_ADVICE}`, { cause: error })
  })

async function loadDuckDb(): Promise<void> {
  await import('@duckdb/node-api').catch((error: Error & { readonly code?: string }) => {
    const reason = String(error.code).endsWith('MODULE_NOT_FOUND')
      ? 'It is an optional dependency: install Chronik again without --omit=optional, ' +
        'or build the container image with --build-arg SQL=true'
      : `Loading it failed: ${error.message}`
    throw usageError(
      `Iceberg tables need DuckDB (the package @duckdb/node-api, with a binary for this platform). ${reason}`,
    )
  })
}

async function openConverter({ storeEnv: { disk } }: IcebergCliContext, scratchDirectory: string): Promise<Converter> {
  const { openDuckDbConverter } = await import('#side-processes/iceberg/convert/duckdb/duckdb-converter.ts')
  return openDuckDbConverter({ disk, scratchDirectory }).catch((error: unknown) => {
    throw error instanceof DiskError ? new Failure(`${error.message}; ${SCRATCH_ADVICE}`, { cause: error }) : error
  })
}
