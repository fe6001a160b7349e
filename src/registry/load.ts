// Puts together the parts of the registry that a node loads on first use.

import type { Counter } from '../base/metrics/registry.ts'
import type { SchemaSource } from '../schemas/schema.ts'
import type { Asker } from '../security/authorizer.ts'
import type { RegistryOptions } from './cluster.ts'
import { SchemaRegistry } from './registry.ts'
import { resolveRegisteredSchema, type SchemaAddress } from './resolve.ts'
import { RegistryApi } from './rest/api.ts'
import { SchemaIdValidator } from './validation/validator.ts'

export interface LoadedRegistry {
  readonly registry: SchemaRegistry
  readonly api: RegistryApi
  readonly validator: SchemaIdValidator
  resolve(address: SchemaAddress, asker: Asker): Promise<SchemaSource | undefined>
}

export function loadRegistry(options: RegistryOptions, refusedBatches: Counter): LoadedRegistry {
  const registry = new SchemaRegistry(options)
  return {
    registry,
    api: new RegistryApi(registry, options),
    validator: new SchemaIdValidator(registry, options, refusedBatches),
    resolve: (address, asker) => resolveRegisteredSchema(registry, address, asker),
  }
}
