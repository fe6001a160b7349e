// A subject with a single writer, so that a model can predict every response. After a request with an unknown outcome, the writer
// stops, and the subject must be in the state from either before or after that request.

import { RegistryErrorCode } from '#kafka/schema-registry/errors.ts'
import type { ProblemName } from '../../world/problems.ts'
import type { Client } from '../../client/client.ts'
import { areCompatible, schemaRequestBody, type SchemaHistory, type ObservedSchemaVersion } from './schema-history.ts'
import { callRegistry } from './endpoints.ts'

type Modelled = Omit<ObservedSchemaVersion, 'id'> & { readonly id?: number }

interface Change {
  readonly line: string
  readonly body?: object
  /** The subject's versions after the change. By default they are unchanged. */
  readonly after?: readonly Modelled[]
  /** The error code that the change must get, and the problem to report if it succeeds instead. */
  readonly refusal?: { readonly code: number; readonly otherwise: ProblemName }
  readonly counter?: string
}

const textOf = (versions: readonly Modelled[]): string =>
  versions.map((one) => `${one.version}=${one.schema.unique}${one.deleted ? ' (deleted)' : ''}`).join(', ')

export class SingleWriterSubject {
  readonly #history: SchemaHistory
  readonly #name: string
  #versions: readonly Modelled[] = []
  /** The subject's versions if the request with an unknown outcome did take effect. */
  #otherwise: readonly Modelled[] | undefined
  /** Whether the subject has the compatibility level NONE. */
  #isUnchecked = false

  constructor(history: SchemaHistory, name: string) {
    this.#history = history
    this.#name = name
  }

  get isCertain(): boolean {
    return this.#otherwise === undefined
  }

  async step(client: Client): Promise<void> {
    const draw = client.chance.float()
    if (draw < 0.45) await this.#register(client)
    else if (draw < 0.8) await this.#delete(client)
    else if (draw < 0.92) await this.#toggleConfig(client)
    else await this.#importOverId(client)
    await this.check(client)
  }

  /** Compares the subject's versions with the model. Returns false if the node did not respond. */
  async check(client: Client, nodeId?: number): Promise<boolean> {
    const history = this.#history
    const listed = await history.list(client, this.#name, nodeId)
    if (listed === undefined) return false
    const [found, expected] = [textOf(listed), textOf(this.#versions)]
    if (found !== expected && found !== textOf(this.#otherwise ?? this.#versions)) {
      history.report('registry-differs', this.#name, `it has [${found}], not [${expected}]`)
      return true
    }
    for (const { version, id } of listed) {
      const acknowledged = this.#versions.find((one) => one.version === version)?.id ?? id
      if (acknowledged !== id) {
        const text = `version ${version} had id ${acknowledged}, and has id ${id}`
        history.report('version-reused', this.#name, text)
      }
    }
    const last = this.isCertain ? listed.at(-1) : undefined
    return last === undefined || history.lookUp(client, last.id, nodeId)
  }

  /** Registers a schema, occasionally one that another subject has or had. */
  async #register(client: Client): Promise<void> {
    const history = this.#history
    const { chance } = client
    const before = this.#versions
    const isTwin = history.owned.length > 0 && chance.chance(0.2)
    const schema = isTwin ? chance.pick(history.owned).schema : history.newSchema(chance)
    const live = before.filter(({ deleted }) => !deleted)
    const request = { line: `POST /subjects/${this.#name}/versions`, body: schemaRequestBody(schema) }
    if (live.some((one) => one.schema.unique === schema.unique)) {
      return void (await this.#change(client, request))
    }
    if (!this.#isUnchecked && !areCompatible(live.at(-1)?.schema ?? schema, schema)) {
      const code = RegistryErrorCode.incompatibleSchema
      const refusal = { code, otherwise: 'incompatible-accepted' } as const
      return void (await this.#change(client, { ...request, refusal, counter: 'incompatible schemas' }))
    }
    const added = { version: (before.at(-1)?.version ?? 0) + 1, schema, deleted: false }
    const json = await this.#change(client, { ...request, after: [...before, added] })
    if (json === undefined) return
    const registered = history.acknowledge(json, schema)
    history.owned.push(registered)
    this.#versions = [...before, { ...added, id: registered.id }]
  }

  async #delete(client: Client): Promise<void> {
    const before = this.#versions
    if (before.length === 0) return
    const target = client.chance.chance(0.3) ? undefined : client.chance.pick(before)
    const targets = target === undefined ? before : [target]
    const isPermanent = targets.every(({ deleted }) => deleted)
    const path = `/subjects/${this.#name}${target === undefined ? '' : `/versions/${target.version}`}`
    const after = isPermanent
      ? before.filter((one) => !targets.includes(one))
      : before.map((one) => (targets.includes(one) ? { ...one, deleted: true } : one))
    const counter = isPermanent ? 'permanent deletions' : 'soft deletions'
    await this.#change(client, { line: `DELETE ${path}?permanent=${isPermanent}`, after, counter })
    // Deleting the last live version also deletes the subject's config.
    if (!isPermanent && after.every(({ deleted }) => deleted)) this.#isUnchecked = false
  }

  async #toggleConfig(client: Client): Promise<void> {
    const request = this.#isUnchecked
      ? { line: `DELETE /config/${this.#name}` }
      : { line: `PUT /config/${this.#name}`, body: { compatibility: 'NONE' } }
    await this.#change(client, { ...request, counter: 'config changes' })
    this.#isUnchecked = !this.#isUnchecked
  }

  /** Tries to import a schema under the id of another one, which may have been deleted permanently. */
  async #importOverId(client: Client): Promise<void> {
    const history = this.#history
    if (history.owned.length === 0) return
    const { id } = client.chance.pick(history.owned)
    const changes: readonly Change[] = [
      { line: `PUT /mode/${this.#name}?force=true`, body: { mode: 'IMPORT' } },
      {
        line: `POST /subjects/${this.#name}/versions`,
        body: { ...schemaRequestBody(history.newSchema(client.chance)), id },
        refusal: { code: RegistryErrorCode.notPermitted, otherwise: 'id-reused' },
        counter: 'refused imports',
      },
      { line: `DELETE /mode/${this.#name}` },
    ]
    for (const change of changes) if (this.isCertain) await this.#change(client, change)
  }

  /** Resolves to the response if the change was made. */
  async #change(client: Client, change: Change): Promise<unknown> {
    const history = this.#history
    const { line, refusal, counter, after = this.#versions } = change
    let reply = await callRegistry(client, change)
    while (reply.kind === 'unserved') {
      await client.backOff()
      reply = await callRegistry(client, change)
    }
    if (reply.kind === 'unknown') return void (this.#otherwise = after)
    const code = reply.kind === 'refused' ? reply.code : undefined
    if (code !== refusal?.code) {
      const name = code === undefined ? refusal!.otherwise : 'registry-differs'
      history.report(name, this.#name, `${line} got ${code ?? 200}, not ${refusal?.code ?? 200}`)
    }
    if (counter !== undefined) history.world.count(counter)
    if (reply.kind !== 'ok') return undefined
    this.#versions = after
    return reply.json
  }
}
