// A subject in which several clients register at once, under BACKWARD compatibility. Nothing is deleted from it.

import { RegistryErrorCode } from '#kafka/schema-registry/errors.ts'
import type { Client } from '../../client/client.ts'
import { areCompatible, schemaRequestBody, type SchemaHistory, type ObservedSchemaVersion } from './schema-history.ts'
import { callRegistry } from './endpoints.ts'

export class MultiWriterSubject {
  readonly #history: SchemaHistory
  readonly #name: string
  /** The id that was acknowledged or read for each version. */
  readonly #ids = new Map<number, number>()

  constructor(history: SchemaHistory, name: string) {
    this.#history = history
    this.#name = name
  }

  /** The schema ids, in the order in which they became known. */
  get ids(): readonly number[] {
    return [...this.#ids.values()]
  }

  async step(client: Client): Promise<void> {
    const registered = await this.#register(client)
    if (registered !== undefined) await this.#history.lookUp(client, registered.id)
    if (client.chance.chance(0.3)) await this.check(client)
  }

  async registerOne(client: Client): Promise<void> {
    while ((await this.#register(client)) === undefined) await client.backOff()
  }

  /** Checks the subject's versions against those seen so far. Returns false if the node did not respond. */
  async check(client: Client, nodeId?: number): Promise<boolean> {
    const history = this.#history
    const known = [...this.#ids]
    const listed = await history.list(client, this.#name, nodeId)
    if (listed === undefined) return false
    for (const [i, one] of listed.entries()) {
      this.#see(one)
      const previous = listed[i - 1]
      if (previous === undefined || areCompatible(previous.schema, one.schema)) continue
      history.report('incompatible-accepted', this.#name, JSON.stringify([previous, one]))
    }
    for (const [version, id] of known) {
      if (!listed.some((one) => one.version === version && !one.deleted)) {
        history.report('schema-lost', this.#name, `version ${version} (id ${id}) is not listed`)
      }
      if (nodeId !== undefined && !(await history.lookUp(client, id, nodeId))) return false
    }
    return true
  }

  async #register(client: Client): Promise<ObservedSchemaVersion | undefined> {
    const history = this.#history
    const schema = history.newSchema(client.chance)
    const line = `POST /subjects/${this.#name}/versions`
    const reply = await callRegistry(client, { line, body: schemaRequestBody(schema) })
    if (reply.kind === 'refused' && reply.code !== RegistryErrorCode.incompatibleSchema) {
      throw new Error(`${line}: unexpected ${reply.code}`)
    }
    if (reply.kind !== 'ok') return undefined
    const registered = history.acknowledge(reply.json, schema)
    this.#see(registered)
    return registered
  }

  #see({ version, id }: ObservedSchemaVersion): void {
    const first = this.#ids.get(version) ?? id
    this.#ids.set(version, first)
    if (first === id) return
    const text = `version ${version} had id ${first}, and has id ${id}`
    this.#history.report('version-reused', this.#name, text)
  }
}
