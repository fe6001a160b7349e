// Fetches schemas and their references for `consume --decode` and `produce --schema`, and owns the codecs that
// encode and decode records.

import { callHttp } from '#foundation/env/node/http/http-client.ts'
import { NodeWorkers } from '#foundation/env/node/processes/node-workers.ts'
import { asSchemaResult } from '#foundation/schemas/operations.ts'
import { RecordCodecRunner } from '#foundation/schemas/records/batches.ts'
import { type RecordCodecs, createRecordCodecs } from '#foundation/schemas/records/codecs.ts'
import type { SchemaWithReferences } from '#foundation/schemas/schema.ts'
import { schemaSizeProblem } from '#foundation/schemas/worker.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { registryOfCluster, topicContextReader } from './cluster-registry.ts'
import { openExternalRegistry, type RecordRegistryOptions } from './external-registry.ts'
import { RegistrySchemas } from './registry-schemas.ts'

export class RecordSchemaResolver extends RegistrySchemas {
  /** The caller must close the codecs. */
  readonly codecs: RecordCodecs

  private constructor(codecs: RecordCodecs, ...registry: ConstructorParameters<typeof RegistrySchemas>) {
    super(...registry)
    this.codecs = codecs
  }

  static async open(context: CliContext, options: RecordRegistryOptions): Promise<RecordSchemaResolver> {
    const external = await openExternalRegistry(
      { ...context, workingDirectory: context.absolute('.'), callHttp },
      options,
    )
    const registry = external ?? (await registryOfCluster(context, options))
    const codecs = createRecordCodecs({
      timers: context.env.timers,
      workers: new NodeWorkers(),
      host: { compute: (work) => work() },
    })
    return new RecordSchemaResolver(withoutThreadIfBounded(codecs), registry, topicContextReader(context, options))
  }
}

/**
 * Runs Avro and Protobuf in this thread, which a command has to itself: starting a thread and copying each record to it
 * cost more than the work. JSON Schema stays with `threaded`, whose timeout ends a pattern that never finishes.
 */
function withoutThreadIfBounded(threaded: RecordCodecs): RecordCodecs {
  const runner = new RecordCodecRunner()
  // The thread's handle also words the refusal of a schema that is too large.
  const needsThread = (schema: SchemaWithReferences): boolean =>
    schema.type === 'JSON' || schemaSizeProblem(schema) !== undefined
  return {
    decode: (schema, payloads) =>
      needsThread(schema) ? threaded.decode(schema, payloads) : asSchemaResult(() => runner.decode(schema, payloads)),
    encode: (schema, inputs, message) =>
      needsThread(schema)
        ? threaded.encode(schema, inputs, message)
        : asSchemaResult(() => runner.encode(schema, inputs, message)),
    close: () => threaded.close(),
  }
}
