// Sends nearly valid requests to the HTTP API and the schema registry of a real node in this process.

import { API_PATH, REGISTRY_PATH } from '#node/admin/api-path.ts'
import { toOpenApiSchema } from '#node/admin/api/openapi.ts'
import type { FieldsSchema, Operation } from '#node/admin/api/operation.ts'
import { operations } from '#node/admin/api/operations.ts'
import { observeAssertions } from '#foundation/base/assert.ts'
import { stackOfError } from '#foundation/base/error-text.ts'
import { callHttp } from '#foundation/env/node/http/http-client.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import { REGISTRY_ROUTES } from '#kafka/schema-registry/rest/routes.ts'
import { Chronik } from '#node/server/chronik.ts'
import { avroRecordSchemaRequestBody } from '#node/server/testing/registry-client.ts'
import { SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'
import { postOddEvents } from './events.ts'
import { CONFIG_NAMES, type FuzzResult, ODD_STRINGS, oddInteger } from './values.ts'

const REQUESTS = 1_000
/** A stream never ends, SQL has its own fuzzer, and a quota would throttle the run. */
const OPERATIONS = Object.values<Operation>(operations).filter(
  ({ path, text }) => text?.startsWith('text/event-stream') !== true && !/^\/(sql|quotas|openapi)/.test(path),
)
const STRINGS = ODD_STRINGS.filter((text) => text.length < 1_000)

interface Shape {
  readonly $ref?: string
  readonly type?: string
  readonly const?: unknown
  readonly enum?: readonly unknown[]
  readonly anyOf?: readonly Shape[]
  readonly oneOf?: readonly Shape[]
  readonly items?: Shape
  readonly properties?: Readonly<Record<string, Shape>>
  readonly required?: readonly string[]
}

interface Call {
  readonly route: string
  readonly query: object
  readonly body: unknown
}

const nameOf = (chance: Prng): string => chance.pick(chance.chance(0.1) ? STRINGS : ['a', 'b'])
const numberOf = (chance: Prng): number => (chance.chance(0.25) ? Number(oddInteger(chance, 64)) : chance.below(2))

function generate(chance: Prng, schema: FieldsSchema): object {
  const named = {}
  const valueOf = (shape: Shape, name: string): unknown => {
    const choices = shape.anyOf ?? shape.oneOf
    if (shape.$ref !== undefined) return valueOf(Reflect.get(named, shape.$ref.split('/').at(-1)!) as Shape, name)
    if (choices !== undefined) return valueOf(chance.pick(choices), name)
    if (shape.enum !== undefined || 'const' in shape) return chance.pick(shape.enum ?? [shape.const])
    if (shape.type === 'null') return null
    if (shape.type === 'boolean') return chance.chance(0.5)
    if (shape.type === 'integer' || shape.type === 'number') return /wait/i.test(name) ? 0 : numberOf(chance)
    if (shape.type === 'array')
      return Array.from({ length: chance.pick([0, 1, 1, 2]) }, () => valueOf(shape.items ?? {}, name))
    if (shape.type !== 'object') return chance.chance(0.15) ? String(oddInteger(chance, 64)) : nameOf(chance)
    if (shape.properties === undefined) return { [chance.pick(CONFIG_NAMES)]: String(oddInteger(chance, 64)) }
    const present = Object.entries(shape.properties).filter(
      ([key]) => shape.required?.includes(key) === true || /wait/i.test(key) || chance.chance(0.3),
    )
    return Object.fromEntries(present.map(([key, inner]) => [key, valueOf(inner, key)]))
  }
  return valueOf(toOpenApiSchema(schema, 'input', named) as Shape, '') as object
}

function apiCall(chance: Prng): Call {
  const { method, path, query, body } = chance.pick(OPERATIONS)
  return {
    route: `${method} ${API_PATH}${path}`,
    query: query ? generate(chance, query) : {},
    body: body && generate(chance, body),
  }
}

function registryCall(chance: Prng): Call {
  const route = chance.chance(0.2) ? 'POST /subjects/{subject}/versions' : chance.pick(Object.keys(REGISTRY_ROUTES))
  const some = (all: object): object => Object.fromEntries(Object.entries(all).filter(() => chance.chance(0.25)))
  const references = [{ name: nameOf(chance), subject: nameOf(chance), version: numberOf(chance) }]
  const schema = {
    ...avroRecordSchemaRequestBody('r', nameOf(chance)),
    ...some({
      id: numberOf(chance),
      version: numberOf(chance),
      references,
      metadata: { properties: { [nameOf(chance)]: 'a' } },
    }),
  }
  const setting = route.includes('/mode')
    ? { mode: chance.pick(['IMPORT', 'READWRITE', 'READWRITE']) }
    : { compatibility: chance.pick(['NONE', 'FULL_TRANSITIVE']) }
  const body = route.startsWith('PUT') ? setting : schema
  const query = some({ force: true, permanent: true, deleted: true, offset: numberOf(chance), limit: numberOf(chance) })
  return { route: route.replace(' ', ` ${REGISTRY_PATH}`), query, body: route.startsWith('P') ? body : undefined }
}

export async function fuzzHttp(seed: number): Promise<FuzzResult> {
  const chance = new Prng(`http ${seed}`)
  const result = { requests: 0, accepted: new Set<string>(), problems: [] as string[] }
  const config = { ...SMALL_INTERNAL_TOPICS, 'chronik.partitions.max': '60' }
  const node = await Chronik.start({ http: { host: '127.0.0.1', port: 0 }, config })
  let doing = ''
  const report = (error: unknown): void => void result.problems.push(`${doing}: ${stackOfError(error)}`)
  const stopObserving = observeAssertions(report)
  const createTopic = (): Call => ({ route: `POST ${API_PATH}/topics`, query: {}, body: { name: nameOf(chance) } })
  try {
    for (; result.requests < REQUESTS; result.requests++) {
      if (chance.chance(0.15)) {
        const posted = await postOddEvents(chance, node.http!, (text) => (doing = text))
        if (posted.problem !== undefined) report(posted.problem)
        if (posted.status < 300) result.accepted.add(`POST ${API_PATH}${operations.postEvents.path}`)
        continue
      }
      const { route, query, body } = (
        chance.chance(0.05) ? createTopic : chance.pick([apiCall, apiCall, registryCall])
      )(chance)
      const [method, template] = route.split(' ') as [Operation['method'] | 'PUT', string]
      const filled = template
        .replaceAll(/(?<=ids\/|versions\/)\{\w+\}/g, () => String(numberOf(chance)))
        .replaceAll(/\{\w+\}/g, () => encodeURIComponent(nameOf(chance)))
      const path = `${filled}?${new URLSearchParams(query as Record<string, string>)}`
      doing = `${method} ${path} ${JSON.stringify(body)}`
      const response = await callHttp(node.http!, {
        method,
        path,
        timeoutMs: 60_000,
        ...(body !== undefined && { body }),
      })
      if (response.status === 500) report(response.body)
      if (response.status < 300) result.accepted.add(route)
    }
  } catch (error) {
    report(error)
  }
  await node.stop().catch(report)
  stopObserving()
  return result
}
