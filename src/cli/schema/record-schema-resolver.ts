// Fetches schemas and their references for `consume --decode` and `produce --schema`, and owns the worker thread that encodes and
// decodes records.

import { NodeWorkers } from '../../env/node/processes/node-workers.ts'
import { type RecordCodecs, createRecordCodecs } from '../../schemas/records/codecs.ts'
import type { AdminConnectionOptions } from '../connect/admin-client.ts'
import type { CliContext } from '../cli-context.ts'
import { registryOfCluster } from './cluster-registry.ts'
import type { RegistryClient } from './registry-client.ts'
import { RegistrySchemas } from './registry-schemas.ts'

export class RecordSchemaResolver extends RegistrySchemas {
  /** The caller must close the codecs. */
  readonly codecs: RecordCodecs

  private constructor(registry: RegistryClient, codecs: RecordCodecs) {
    super(registry)
    this.codecs = codecs
  }

  static async open(world: CliContext, given: AdminConnectionOptions): Promise<RecordSchemaResolver> {
    const registry = await registryOfCluster(world, given)
    const codecs = createRecordCodecs({
      timers: world.env.timers,
      workers: new NodeWorkers(),
      host: { compute: (work) => work() },
    })
    return new RecordSchemaResolver(registry, codecs)
  }
}
