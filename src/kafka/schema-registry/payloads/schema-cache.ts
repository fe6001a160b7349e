// A node's cache of the schemas that payloads are checked with. An answer that accepts is reused for a while. One that
// refuses is never cached, so a schema may be used as soon as its registration has returned, through any node.

import type { PayloadScope } from '#foundation/base/features/payload-rules.ts'
import type { Timer } from '#foundation/env/env.ts'
import { NO_ID, type SchemaBinding, type SchemaRef } from './jobs.ts'
import type { SchemaWithReferences } from '#foundation/schemas/schema.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import { nodePrincipal } from '#foundation/security/identity/principal.ts'
import type { RegistryOptions } from '../cluster.ts'
import type { PayloadSchemaRef } from '../commands/commands.ts'
import { textDigest } from '../content.ts'
import { RegistryError } from '../errors.ts'
import type { SchemaRegistry } from '../registry.ts'

/** An answer in use is renewed in the background after `REFRESH_MS`, and no longer trusted after `EXPIRY_MS`. */
const REFRESH_MS = 10_000
const EXPIRY_MS = 30_000
const LOOKUPS_IN_FLIGHT_MAX = 2000
/** Each topic may always have this many, so that the unknown ids of another can't keep it from being checked. */
const LOOKUPS_OF_TOPIC_MIN = 8

type TextRef = Pick<PayloadSchemaRef, 'guid' | 'fingerprint'>

/** Identifies a text. A GUID does not, because it can be imported again after a permanent deletion. */
const fingerprintOf = ({ guid, fingerprint }: TextRef): string => fingerprint ?? guid

export interface SchemaAnswer {
  readonly binding: SchemaBinding
  /** By the binding's keys. */
  readonly schemas: ReadonlyMap<string, SchemaWithReferences>
  /** The fingerprints of the schemas and their references. */
  readonly fingerprints: readonly string[]
  /** The lookup's number. The answer reflects every registration that had returned when `lookups` was lower. */
  readonly lookup: number
  readonly askedMs: number
}

export class PayloadSchemaCache {
  readonly #registry: Pick<SchemaRegistry, 'run'>
  readonly #env: RegistryOptions['env']
  readonly #requester: Requester
  /** By scope. */
  readonly #answers = new Map<string, Map<SchemaRef, SchemaAnswer>>()
  /** By fingerprint, so that the schemas that share a reference share its text. */
  readonly #texts = new Map<string, string>()
  readonly #inFlight = new Map<string, { readonly lookup: number; readonly answer: Promise<SchemaAnswer> }>()
  readonly #inFlightOfTopic = new Map<string, number>()
  #lookups = 0
  #sweep: Timer | undefined
  #isClosed = false

  constructor(registry: Pick<SchemaRegistry, 'run'>, { env, cluster }: RegistryOptions) {
    this.#registry = registry
    this.#env = env
    this.#requester = { principal: nodePrincipal(cluster.nodeId), clientHost: '', listener: '', via: 'node' }
  }

  /** How many lookups have begun. */
  get lookups(): number {
    return this.#lookups
  }

  trusted(scope: PayloadScope): Map<SchemaRef, SchemaAnswer> {
    const oldestMs = this.#env.clock.monotonicMs() - EXPIRY_MS
    const answers = this.#answers.get(JSON.stringify(scope)) ?? []
    return new Map([...answers].filter(([, { askedMs }]) => askedMs >= oldestMs))
  }

  onUsed(scope: PayloadScope, ref: SchemaRef, answer: SchemaAnswer): void {
    if (this.#env.clock.monotonicMs() - answer.askedMs <= REFRESH_MS) return
    const cached = this.#answers.get(JSON.stringify(scope))?.get(ref)
    // If this lookup fails, the answer expires, and the batch that needs it then reports the failure.
    if (cached === answer) void Promise.allSettled([this.lookUp(scope, ref, 0)])
  }

  /** Resolves to the answer of a lookup whose number is above `after`. Throws RegistryError. */
  async lookUp(scope: PayloadScope, ref: SchemaRef, after: number): Promise<SchemaAnswer> {
    const key = JSON.stringify([scope, ref])
    const earlier = this.#inFlight.get(key)
    if (earlier !== undefined && earlier.lookup <= after) await earlier.answer
    const shared = this.#inFlight.get(key)
    if (shared !== undefined) return shared.answer
    const ofTopic = (): number => this.#inFlightOfTopic.get(scope.topic) ?? 0
    if (this.#inFlight.size >= LOOKUPS_IN_FLIGHT_MAX && ofTopic() >= LOOKUPS_OF_TOPIC_MIN) {
      throw new RegistryError('unavailable', 'too many schemas are being looked up')
    }
    const lookup = ++this.#lookups
    const answer = this.#ask(scope, ref, lookup).finally(() => {
      this.#inFlight.delete(key)
      if (ofTopic() === 1) this.#inFlightOfTopic.delete(scope.topic)
      else this.#inFlightOfTopic.set(scope.topic, ofTopic() - 1)
    })
    this.#inFlightOfTopic.set(scope.topic, ofTopic() + 1)
    this.#inFlight.set(key, { lookup, answer })
    return answer
  }

  close(): void {
    this.#isClosed = true
    this.#sweep?.cancel()
  }

  async #ask(scope: PayloadScope, ref: SchemaRef, lookup: number): Promise<SchemaAnswer> {
    const askedMs = this.#env.clock.monotonicMs()
    const schema = ref === NO_ID ? undefined : typeof ref === 'number' ? { id: ref } : { guid: ref }
    const found = await this.#registry.run({ kind: 'payloadSchemas', ...scope, schema }, this.#requester)
    const schemas = new Map<string, SchemaWithReferences>()
    for (const each of found.schemas) schemas.set(textDigest(JSON.stringify(each)), await this.#fetch(each))
    const fingerprints = found.schemas.flatMap((each) => [each, ...each.references]).map(fingerprintOf)
    const binding = found.problem === null ? { keys: [...schemas.keys()] } : { problem: found.problem }
    const answer = { binding, schemas, fingerprints, lookup, askedMs }
    const scopeKey = JSON.stringify(scope)
    if (found.problem === null) this.#answers.getOrInsertComputed(scopeKey, () => new Map()).set(ref, answer)
    else this.#answers.get(scopeKey)?.delete(ref)
    this.#sweepLater()
    return answer
  }

  async #fetch(root: PayloadSchemaRef): Promise<SchemaWithReferences> {
    const { type, references } = root
    const texts = references.map(async (each) => ({ name: each.name, text: await this.#textOf(each) }))
    const [text, ofReferences] = await Promise.all([this.#textOf(root), Promise.all(texts)])
    return { type, text, references: ofReferences }
  }

  async #textOf(ref: TextRef): Promise<string> {
    const fingerprint = fingerprintOf(ref)
    const cached = this.#texts.get(fingerprint)
    if (cached !== undefined) return cached
    const found = await this.#registry.run({ kind: 'byGuid', guid: ref.guid }, this.#requester)
    // The local replica may answer, and may lag behind the leader.
    if (fingerprintOf(found) !== fingerprint) {
      throw new RegistryError('unavailable', `the schema with the GUID ${ref.guid} has just changed`)
    }
    this.#texts.set(fingerprint, found.schema)
    this.#sweepLater()
    return found.schema
  }

  /** Drops the answers that have expired, and the texts that no answer needs. */
  #sweepLater(): void {
    if (this.#isClosed) return
    this.#sweep ??= this.#env.timers.after(EXPIRY_MS, () => {
      this.#sweep = undefined
      const oldestMs = this.#env.clock.monotonicMs() - EXPIRY_MS
      const needed = new Set<string>()
      for (const [scope, answers] of this.#answers) {
        for (const [ref, { askedMs, fingerprints }] of answers) {
          if (askedMs < oldestMs) answers.delete(ref)
          else for (const each of fingerprints) needed.add(each)
        }
        if (answers.size === 0) this.#answers.delete(scope)
      }
      for (const each of this.#texts.keys()) if (!needed.has(each)) this.#texts.delete(each)
      if (this.#answers.size > 0) this.#sweepLater()
    })
  }
}
