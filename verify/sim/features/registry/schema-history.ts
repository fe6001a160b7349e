// The schemas of a seed, and every schema that each id was seen to map to. Compatibility is decided here independently
// of the product.

import type { Prng } from '#foundation/env/sim/prng.ts'
import type { ProblemName } from '../../world/problems.ts'
import type { Client } from '../../client/client.ts'
import type { World } from '../../world/world.ts'
import { callRegistry } from './endpoints.ts'

/** An Avro record of two fields with defaults. The field `unique` is in no other schema. */
export interface TestSchema {
  readonly unique: string
  readonly field: string
  readonly type: 'int' | 'string'
}

export interface ObservedSchemaVersion {
  readonly version: number
  readonly id: number
  readonly schema: TestSchema
  readonly deleted: boolean
}

export const areCompatible = (a: TestSchema, b: TestSchema): boolean => a.field !== b.field || a.type === b.type

export function schemaRequestBody({ unique, field, type }: TestSchema): { readonly schema: string } {
  const fields = [
    { name: unique, type: 'int', default: 0 },
    { name: field, type, default: type === 'int' ? 0 : '' },
  ]
  return { schema: JSON.stringify({ type: 'record', name: 'Event', fields }) }
}

function schemaOf(json: unknown): TestSchema {
  const { fields } = JSON.parse((json as { readonly schema: string }).schema) as {
    readonly fields: readonly { readonly name: string; readonly type: TestSchema['type'] }[]
  }
  return { unique: fields[0]!.name, field: fields[1]!.name, type: fields[1]!.type }
}

export class SchemaHistory {
  readonly world: World
  /**
   * The acknowledged versions of single-writer subjects, including deleted ones. These schemas never occur in the
   * shared subject.
   */
  readonly owned: ObservedSchemaVersion[] = []
  readonly #uniqueById = new Map<number, string>()
  #serial = 0

  constructor(world: World) {
    this.world = world
  }

  newSchema(chance: Prng): TestSchema {
    const type = chance.pick(['int', 'string'] as const)
    return { unique: `s${++this.#serial}`, field: chance.pick(['a', 'b']), type }
  }

  report(name: ProblemName, where: string, text: string): void {
    this.world.report({ name, where, text })
  }

  /** Records the response to a registration of `schema`. */
  acknowledge(json: unknown, schema: TestSchema): ObservedSchemaVersion {
    const seen = this.#versionOf(json)
    this.#see(seen.id, schema)
    this.world.acknowledged += 1
    this.world.count('registrations')
    return seen
  }

  /** Lists the subject's versions, including soft-deleted ones. Returns undefined if there was no response. */
  async list(client: Client, subject: string, nodeId?: number): Promise<ObservedSchemaVersion[] | undefined> {
    const line = `GET /schemas?subjectPrefix=${subject}&deleted=true`
    const reply = await callRegistry(client, { line, nodeId })
    if (reply.kind === 'refused') throw new Error(`${line}: unexpected ${reply.code}`)
    if (reply.kind !== 'ok') return undefined
    return (reply.json as readonly unknown[]).map((json) => this.#versionOf(json))
  }

  /**
   * Looks up an id that must exist, which a follower may serve without the leader. Returns false if there was no
   * response.
   */
  async lookUp(client: Client, id: number, nodeId?: number): Promise<boolean> {
    const reply = await callRegistry(client, { line: `GET /schemas/ids/${id}`, nodeId })
    if (reply.kind === 'ok') this.#see(id, schemaOf(reply.json))
    if (reply.kind === 'refused') this.report('schema-lost', `id ${id}`, `error ${reply.code}`)
    return reply.kind === 'ok' || reply.kind === 'refused'
  }

  #versionOf(json: unknown): ObservedSchemaVersion {
    const { version, id, deleted } = json as ObservedSchemaVersion
    const schema = schemaOf(json)
    this.#see(id, schema)
    return { version, id, schema, deleted }
  }

  #see(id: number, { unique }: TestSchema): void {
    const first = this.#uniqueById.get(id) ?? unique
    this.#uniqueById.set(id, first)
    if (first !== unique) this.report('id-reused', `id ${id}`, `it was ${first}, and is ${unique}`)
  }
}
