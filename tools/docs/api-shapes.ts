// Names the sets of fields that several responses of the HTTP API repeat, so that the API's page describes each once.
// These names exist only on the page, and not in the OpenAPI document.

import assert from 'node:assert/strict'
import type { JsonSchema } from '#node/admin/api/accepted-values.ts'
import { toOpenApiSchema } from '#node/admin/api/openapi.ts'
import type { Operation } from '#node/admin/api/operation.ts'

const GROUP_PROGRESS = 'status lagSeconds isLagSecondsLowerBound missedRecords skipped cause retentionRisk'

/** The fields of each set. Their definitions come from the first object that has them all. */
export const REPEATED_SHAPES: Readonly<Record<string, string>> = {
  BucketFence: 'fence',
  ChangedConfigs: 'configs warnings needsConsent',
  Companion: 'topic role owner contents',
  GroupProgress: GROUP_PROGRESS,
  GroupSummary: `id type state protocol coordinator lag ${GROUP_PROGRESS} uncommitted`,
  Move: 'topic partition replicas target bytes',
  PartitionState: 'partition leader leaderEpoch replicas switching reassignment isr minInSync logEnd',
  Rates: 'bytesInPerSecond recordsInPerSecond bytesOutPerSecond recordsOutPerSecond',
  Repetition: 'everyMs pattern tz limit startMs endMs skipIfWaiting count',
  StoredRecord: 'partition offset timestampMs exactTimestamp key value headers compression keyBytes valueBytes',
  UncountedReplicas: 'nodeId fault replicas',
}

function withNested(schema: JsonSchema): JsonSchema[] {
  const children = schema.items === undefined ? Object.values(schema.properties ?? {}) : [schema.items]
  return [schema, ...children.flatMap(withNested)]
}

/** Returns the schema of each set, by its name. `named` has the API's own named types. */
export function repeatedShapes(
  operations: readonly Operation[],
  named: Readonly<Record<string, JsonSchema>>,
): Record<string, JsonSchema> {
  const responses = operations.flatMap(({ answer }) =>
    answer === undefined ? [] : toOpenApiSchema(answer, 'output', {}),
  )
  const schemas = [...Object.values(named), ...responses].flatMap(withNested)
  return Object.fromEntries(
    Object.entries(REPEATED_SHAPES).map(([name, list]) => {
      assert.ok(!(name in named), `the API has a type ${name} of its own`)
      const fields = list.split(' ')
      const source = schemas.find(({ properties = {} }) => fields.every((field) => field in properties))
      assert.ok(source !== undefined, `no response has all fields of ${name}`)
      const properties = Object.fromEntries(fields.map((field) => [field, source.properties![field]!]))
      return [name, { properties, required: source.required ?? [] }]
    }),
  )
}
