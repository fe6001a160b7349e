// Assembles the schema registry. A node imports this module on first use, so that it costs nothing at startup.

import type { Counter } from '#foundation/base/metrics/registry.ts'
import { type RecordCodecs, createRecordCodecs } from '#foundation/schemas/records/codecs.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import type { RegistryOptions } from './cluster.ts'
import { SchemaRegistry } from './registry.ts'
import {
  listLiveVersions,
  type RegisteredSchema,
  resolveRecordSchema,
  resolveRegisteredSchema,
  type SchemaAddress,
  type RecordAddress,
} from './resolve.ts'
import { RegistryApi } from './rest/api.ts'
import { PayloadValidator } from './payloads/validator.ts'
import { SchemaIdValidator } from './validation/validator.ts'

export interface LoadedRegistry {
  readonly registry: SchemaRegistry
  readonly api: RegistryApi
  readonly validator: SchemaIdValidator
  readonly payloads: PayloadValidator
  readonly codecs: RecordCodecs
  /** Fetches a schema with its references. The address is an id, a GUID, a subject's version, or a record's id. */
  resolve(address: SchemaAddress | RecordAddress, requester: Requester): Promise<RegisteredSchema | undefined>
  versions(subject: string, requester: Requester): Promise<readonly number[]>
}

export function loadRegistry(options: RegistryOptions, refusedBatches: Counter): LoadedRegistry {
  const registry = new SchemaRegistry(options)
  return {
    registry,
    api: new RegistryApi(registry, options),
    validator: new SchemaIdValidator(registry, options, refusedBatches),
    payloads: new PayloadValidator(registry, options),
    codecs: createRecordCodecs(options.env),
    resolve: (address, requester) =>
      'schemaId' in address
        ? resolveRecordSchema({ registry, cluster: options.cluster }, address, requester)
        : resolveRegisteredSchema(registry, address, requester),
    versions: (subject, requester) => listLiveVersions(registry, subject, requester),
  }
}
