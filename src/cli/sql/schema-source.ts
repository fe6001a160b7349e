// Finds the schema registry of a query: Chronik's own, or any other that has Confluent's API.

import { Failure, usageError } from '../../base/failure.ts'
import type { SchemaSource } from '../../query/query.ts'
import { COMMAND_CONFIG_ENV_VAR } from '../connect/access-variables.ts'
import { commandConfigOf } from '../connect/cluster-access.ts'
import type { CommandConfig } from '../connect/command-config.ts'
import { namedHttpAddresses } from '../connect/http-target.ts'
import {
  NotARegistry,
  RegistryClient,
  RegistryLoginRequired,
  RegistryOfOtherCluster,
  RegistryResponseError,
  RegistryUnavailable,
} from '../schema/registry-client.ts'
import { registrySecurityOf } from '../schema/registry-properties.ts'
import { RegistrySchemas } from '../schema/registry-schemas.ts'
import type { QueryCommandOptions, SqlCliContext } from './sql-context.ts'

const URL_PROPERTY = 'schema.registry.url'

const noRegistry = (reason: string): SchemaSource => ({
  versions: () => Promise.resolve([]),
  byId: () =>
    Promise.resolve(
      `the record names a schema, but no registry is known; give --registry URL, or a Chronik node's --http (${reason})`,
    ),
})

/**
 * Sends nothing yet. `signal` ends the source's requests and their retries. `onDenied` is told when a record's value needs a schema
 * that the user may not read. `expectedClusterId` is `expectedRegistryClusterId` for the query's cluster.
 */
export async function openSchemaSource(
  outer: SqlCliContext,
  given: QueryCommandOptions,
  signal: AbortSignal,
  onDenied: (message: string) => void,
  expectedClusterId: (registry: { readonly isAddressGiven: boolean }) => Promise<string | undefined>,
): Promise<SchemaSource> {
  const world: SqlCliContext = {
    ...outer,
    // The signal's reason replaces the network error, which the client would retry.
    callHttp: (address, call) => outer.callHttp(address, { ...call, signal }).finally(() => signal.throwIfAborted()),
  }
  const config = await commandConfigOf(world, given)
  // The properties file comes before the environment, whose HTTP address may belong to another cluster with other schema ids.
  const isExternal = given.registry !== undefined || (given.http === undefined && Boolean(config?.text(URL_PROPERTY)))
  if (isExternal) return schemasOf(await openExternalRegistry(world, given, config), onDenied)
  const isGiven = namedHttpAddresses(world, given, config) !== undefined
  let id: Promise<string | undefined> | undefined
  const expected = () => (id ??= expectedClusterId({ isAddressGiven: isGiven }))
  const schemas = schemasOf(await RegistryClient.open(world, given, expected), onDenied)
  return isGiven ? schemas : ifItExists(schemas)
}

const isDenial = (error: unknown): error is RegistryResponseError =>
  error instanceof RegistryResponseError && error.status === 403

/** A subject that the user may not read looks like one that does not exist, so a topic of plain JSON needs no ACL on a subject. */
function schemasOf(registry: RegistryClient, onDenied: (message: string) => void): SchemaSource {
  const schemas = new RegistrySchemas(registry)
  // A registry's own message may be just "Unauthorized", which could as well have come from a broker.
  const explain = (subject: string, error: unknown): never => {
    if (!(error instanceof RegistryResponseError)) throw error
    const refused = error.status === 401 ? 'the credentials' : `a request for ${subject}`
    throw new Failure(`the schema registry refused ${refused}: ${error.message}`, { cause: error })
  }
  return {
    versions: (subject) =>
      schemas.versions(subject).catch((error: unknown) => (isDenial(error) ? [] : explain(subject, error))),
    byId: (schemaId, subject) =>
      schemas.byId(schemaId, subject).catch((error: unknown) => {
        if (!isDenial(error)) return explain(subject, error)
        const message = `the schema registry refused a request for ${subject}: ${error.message}`
        // A binary key, such as a small int64, may only seem to name a schema.
        if (subject.endsWith('-value')) onDenied(message)
        return message
      }),
  }
}

async function openExternalRegistry(
  world: SqlCliContext,
  given: QueryCommandOptions,
  config: CommandConfig | undefined,
): Promise<RegistryClient> {
  const path = given.commandConfig ?? world.environment[COMMAND_CONFIG_ENV_VAR] ?? ''
  const place = given.registry === undefined ? `${URL_PROPERTY} in ${path}` : '--registry'
  const urls = parseRegistryUrls(given.registry ?? config?.text(URL_PROPERTY) ?? '', place)
  const { userInfo, tls } = await registrySecurityOf(config, world.readFile, {
    path,
    refusal: 'for the schema registry; see "Clusters and registries" in docs/reference/sql.md',
  })
  if (urls[0].protocol === 'http:' && Object.keys(tls).length > 0) {
    throw usageError(`${place}: the schema.registry.ssl properties need an https:// URL`)
  }
  return RegistryClient.at(world, urls, {
    userInfo,
    tls,
    hints: {
      address: `check ${place}`,
      login:
        'the schema registry requires authentication; set basic.auth.user.info=USER:PASSWORD in the --command-config file',
      truststore: ' (set schema.registry.ssl.truststore.location in the --command-config file)',
    },
  })
}

function parseRegistryUrls(text: string, place: string): [URL, ...URL[]] {
  const urls = text.split(',').map((part) => {
    const url = URL.parse(part.trim())
    if (url === null || !['http:', 'https:'].includes(url.protocol)) {
      throw usageError(`${place}: give the URL of the registry, such as http://schemas:8081`)
    }
    if (url.username === '' && url.password === '') return url
    throw usageError(`${place}: give the credentials as basic.auth.user.info in the --command-config file`)
  })
  if (new Set(urls.map(({ protocol, pathname }) => protocol + pathname.replace(/\/+$/, ''))).size > 1) {
    throw usageError(`${place}: the URLs may differ only in host and port`)
  }
  return urls as [URL, ...URL[]]
}

const isUnusable = (error: unknown): error is Failure =>
  [RegistryUnavailable, NotARegistry, RegistryOfOtherCluster, RegistryLoginRequired].some(
    (kind) => error instanceof kind,
  ) ||
  // The Kafka login may be of a kind that HTTP does not take, such as a delegation token.
  (error instanceof Failure && error.cause instanceof RegistryResponseError && error.cause.status === 401)

/**
 * For a registry that the user did not name: the brokers may be Apache Kafka, or their HTTP port may be closed to this client. If the
 * first request cannot use the registry, the query has none. Once the registry has responded, its absence fails the query.
 */
function ifItExists(schemas: SchemaSource): SchemaSource {
  let source: SchemaSource | undefined
  const ask = async <T>(request: (from: SchemaSource) => Promise<T>): Promise<T> => {
    if (source !== undefined) return request(source)
    try {
      const answer = await request(schemas)
      source ??= schemas
      return answer
    } catch (error) {
      if (source === schemas || !isUnusable(error)) throw error
      source = noRegistry(error.message)
      return request(source)
    }
  }
  return {
    versions: (subject) => ask((from) => from.versions(subject)),
    byId: (schemaId, subject) => ask((from) => from.byId(schemaId, subject)),
  }
}
