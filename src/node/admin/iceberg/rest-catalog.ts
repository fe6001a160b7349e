// The read-only subset of Iceberg's REST catalog protocol: config, namespaces, the list of tables, and a table's
// metadata.

import { parseObjectStoreUrl } from '#foundation/base/config/object-store/object-store-configs.ts'
import {
  ICEBERG_DELETED_NAMESPACE,
  ICEBERG_NAMESPACE,
  icebergLocationOf,
} from '#foundation/base/features/iceberg-table.ts'
import type { MetadataImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { HttpRequest, HttpResponse } from '#foundation/env/http.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import { type ObjectStoreEnv, s3OptionsOf } from '#foundation/objects/open-object-store.ts'
import {
  AclOperation,
  AclResource,
  CLUSTER_RESOURCE_NAME,
  SUBJECT_RESOURCE_PREFIX,
} from '#foundation/security/acls/acl-operations.ts'
import { authorizationError } from '../api/access.ts'
import type { IsAuthorized } from '../api/operation.ts'
import { ApiError, httpJsonResponse } from '../errors.ts'
import { type IcebergEntry, IcebergTables, mayAccessTable } from './iceberg-tables.ts'
import { type CommittedTable, IcebergMetadataReader, withCurrentSnapshotOnly } from './metadata-reader.ts'

type Metadata = Pick<MetadataView, 'image' | 'brokerConfigs' | 'controllerId' | 'catchUp'>
type Listed = IcebergEntry & { readonly table: CommittedTable }

/** An Iceberg client does not call an endpoint that is missing from this list. */
const ENDPOINTS = [
  'GET /v1/{prefix}/namespaces',
  'GET /v1/{prefix}/namespaces/{namespace}',
  'HEAD /v1/{prefix}/namespaces/{namespace}',
  'GET /v1/{prefix}/namespaces/{namespace}/tables',
  'GET /v1/{prefix}/namespaces/{namespace}/tables/{table}',
  'HEAD /v1/{prefix}/namespaces/{namespace}/tables/{table}',
]
const ROUTE = /^\/v1\/namespaces(?:\/([^/]+)(\/tables(?:\/([^/]+))?)?)?\/?$/
const EXISTS: HttpResponse = { status: 204, contentType: 'application/json', body: '' }
const READ_ONLY = 'this catalog is read-only: its tables are written from their topics'

export class IcebergRestCatalog {
  readonly #env: ObjectStoreEnv
  readonly #metadata: Metadata
  readonly #tables: IcebergTables
  readonly #reader: IcebergMetadataReader

  constructor(env: ObjectStoreEnv, metadata: Metadata) {
    this.#env = env
    this.#metadata = metadata
    this.#tables = new IcebergTables(metadata, env.clock)
    this.#reader = new IcebergMetadataReader(env, metadata.brokerConfigs())
  }

  readonly image = (): MetadataImage => this.#metadata.image
  readonly nowMs = (): number => this.#env.clock.nowMs()

  /** `request.path` is relative to the catalog's base URL. Throws ApiError. */
  async answer({ method, path, query }: HttpRequest, may: IsAuthorized): Promise<HttpResponse> {
    if (method !== 'GET' && method !== 'HEAD') throw new ApiError('METHOD_NOT_ALLOWED', READ_ONLY, { status: 406 })
    if (path === '/v1/config') {
      return httpJsonResponse(200, { defaults: this.#storageDefaults(), overrides: {}, endpoints: ENDPOINTS })
    }
    const route = ROUTE.exec(path)
    if (route === null) throw new ApiError('NOT_FOUND', 'not found; /iceberg/v1/config lists the endpoints')
    const [, namespace, tables, name] = route
    // Show a commit that another node has acknowledged. Without a controller, an older snapshot is better than none.
    if (this.#metadata.controllerId !== undefined) await this.#metadata.catchUp()
    if (namespace === undefined) {
      const parent = new URLSearchParams(query).get('parent') ?? ''
      if (parent !== '') this.#requireNamespace(parent, may)
      return httpJsonResponse(200, {
        namespaces: parent === '' ? this.#namespaces(may).map((namespace) => [namespace]) : [],
      })
    }
    if (name !== undefined) {
      const entry = this.#find({ namespace: decoded(namespace), name: decoded(name) }, may)
      return method === 'HEAD' ? EXISTS : this.#load(entry, may, new URLSearchParams(query).get('snapshots') ?? 'all')
    }
    const known = this.#requireNamespace(decoded(namespace), may)
    if (tables === undefined) {
      return method === 'HEAD' ? EXISTS : httpJsonResponse(200, { namespace: [known], properties: {} })
    }
    const names = this.#visible(known, may).map((entry) => entry.name)
    return httpJsonResponse(200, {
      identifiers: names.toSorted().map((tableName) => ({ namespace: [known], name: tableName })),
    })
  }

  /** How to reach the node's S3 server, but never credentials. As defaults, an engine's own settings override them. */
  #storageDefaults(): Record<string, string> {
    const address = parseObjectStoreUrl(this.#tables.warehouse ?? '')
    if (address?.kind !== 's3') return {}
    const configs = this.#metadata.brokerConfigs()
    const { endpoint, region, isInPath } = s3OptionsOf(configs, address)
    const own = configs['chronik.s3.endpoint'] === '' ? {} : { 's3.endpoint': endpoint }
    return { ...own, 's3.region': region, 'client.region': region, 's3.path-style-access': String(isInPath) }
  }

  #namespaces(may: IsAuthorized): string[] {
    const hasDeleted = this.#visible(ICEBERG_DELETED_NAMESPACE, may).length > 0
    return hasDeleted ? [ICEBERG_NAMESPACE, ICEBERG_DELETED_NAMESPACE] : [ICEBERG_NAMESPACE]
  }

  #requireNamespace(namespace: string, may: IsAuthorized): string {
    if (this.#namespaces(may).includes(namespace)) return namespace
    throw notFound('NoSuchNamespaceException', `there is no namespace ${namespace}; tables are in ${ICEBERG_NAMESPACE}`)
  }

  /** Tables in an external catalog, and those without a first commit, have no metadata here. */
  #visible(namespace: string, may: IsAuthorized): Listed[] {
    return this.#tables
      .entries()
      .filter((entry): entry is Listed => entry.namespace === namespace && typeof entry.table?.metadata === 'string')
      .filter((entry) => mayAccessTable(may, AclOperation.describe, entry))
  }

  /** The response is the same for a table that does not exist and one that the caller may not describe. */
  #find({ namespace, name }: { readonly namespace: string; readonly name: string }, may: IsAuthorized): Listed {
    const visible = this.#visible(namespace, may)
    const exact = visible.find((entry) => entry.name === name)
    if (exact !== undefined) return exact
    const { describe } = AclOperation
    const alike = visible.find((entry) => sqlSpelling(entry.name) === sqlSpelling(name))
    if (alike !== undefined && !this.#hasRivalSpelling(alike)) return alike
    const external = this.#tables
      .entries()
      .find((entry) => entry.namespace === namespace && entry.name === name && mayAccessTable(may, describe, entry))
      ?.table?.catalog
    if (typeof external === 'string') {
      throw notFound(
        'NoSuchTableException',
        `the table ${namespace}.${name} is in the catalog ${external}, not in this one`,
      )
    }
    const missing = `there is no table ${namespace}.${name} that you may describe`
    const hint =
      alike === undefined
        ? '"chronik iceberg status" shows which topics have one'
        : `if you mean the table ${alike.name}, write its name exactly`
    throw notFound('NoSuchTableException', `${missing}; ${hint}`)
  }

  /**
   * Whether another topic or a former table has a name with the same `sqlSpelling`. An inexact name is then ambiguous.
   */
  #hasRivalSpelling({ namespace, name }: Listed): boolean {
    // `icebergRetiredNames` are the names of recently dropped tables.
    const { topics, icebergTables, icebergRetiredNames } = this.#metadata.image
    const names =
      namespace === ICEBERG_NAMESPACE
        ? [...topics.keys(), ...Array.from(icebergTables.values(), ({ topic }) => topic), ...icebergRetiredNames]
        : this.#tables.entries().flatMap((entry) => (entry.namespace === namespace ? [entry.name] : []))
    const spelling = sqlSpelling(name)
    return names.some((other) => other.length === name.length && other !== name && sqlSpelling(other) === spelling)
  }

  async #load({ image, topic, table }: Listed, may: IsAuthorized, snapshots: string): Promise<HttpResponse> {
    if (snapshots !== 'all' && snapshots !== 'refs') throw new ApiError('BAD_REQUEST', 'snapshots must be all or refs')
    // The metadata shows the schema's fields, and the files' bounds show values. A deleted topic has no `image`, so its
    // table needs Alter on the cluster instead.
    const needed: Parameters<IsAuthorized>[] =
      image === undefined
        ? [[AclOperation.alter, AclResource.cluster, CLUSTER_RESOURCE_NAME]]
        : [topic, `${SUBJECT_RESOURCE_PREFIX}${topic}-value`].map((name) => [
            AclOperation.read,
            AclResource.topic,
            name,
          ])
    const lacking = needed.find((permission) => !may(...permission))
    if (lacking !== undefined) throw authorizationError(...lacking)
    try {
      const body = await this.#reader.load(table)
      return {
        status: 200,
        contentType: 'application/json',
        body: snapshots === 'all' ? body : withCurrentSnapshotOnly(body),
      }
    } catch (error) {
      if (!(error instanceof ObjectStoreError)) throw error
      const advice = table.warehouse.startsWith('file:')
        ? 'a directory warehouse must be shared by all nodes and writers, under the same path'
        : "check this node's chronik.s3. configs"
      const file = `${icebergLocationOf(table)}/${table.metadata}`
      throw new ApiError('UNREACHABLE', `this node cannot read ${file}: ${error.message}; ${advice}`)
    }
  }
}

/** Trino folds names to lower case, and most engines split them at dots. */
const sqlSpelling = (name: string): string => name.toLowerCase().replaceAll(/[.-]/g, '_')

const notFound = (type: string, message: string): ApiError => new ApiError('NOT_FOUND', message, { more: { type } })

function decoded(segment: string): string {
  try {
    return decodeURIComponent(segment)
  } catch (error) {
    if (!(error instanceof URIError)) throw error
    throw new ApiError('BAD_REQUEST', 'the path has an invalid percent-encoding')
  }
}
