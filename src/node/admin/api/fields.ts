// Schema fields that several operations share, and helpers that attach documentation to a field.

import * as z from 'zod/mini'

/** Attaches the description that the reference page and the OpenAPI document show. */
export function withDescription<T extends z.ZodMiniType>(description: string, schema: T): T {
  z.globalRegistry.add(schema, { ...z.globalRegistry.get(schema), description })
  return schema
}

/** Names a schema, so that the OpenAPI document defines it once and refers to it. */
export function namedSchema<T extends z.ZodMiniType>(id: string, schema: T): T {
  z.globalRegistry.add(schema, { ...z.globalRegistry.get(schema), id })
  return schema
}

const INT32_MAX = 2 ** 31 - 1
/** The longest name that the Kafka protocol can carry, such as a group id. */
export const KAFKA_STRING_MAX = 32_767

export const integerField = (min = 0, max: number = Number.MAX_SAFE_INTEGER): z.ZodMiniNumber =>
  z.int().check(z.gte(min), z.lte(max))

export const textField = (charactersMax = 249): z.ZodMiniString =>
  z.string().check(z.minLength(1), z.maxLength(charactersMax))

export const nodeIdOrPartitionField = (): z.ZodMiniNumber => integerField(0, INT32_MAX)

/** The pagination parameters of a list request. */
export const paginationFields = (limitDefault: number, limitMax: number) => ({
  after: withDescription(
    'Where the page starts: pass the `next` value of the previous page.',
    z.optional(z.string().check(z.maxLength(KAFKA_STRING_MAX))),
  ),
  limit: withDescription(
    `The maximum number of entries; default ${limitDefault}.`,
    z._default(integerField(1, limitMax), limitDefault),
  ),
})

export const nextPageField = () =>
  withDescription(
    'Pass this value as the `after` parameter to get the next page; null on the last page.',
    z.nullable(z.string()),
  )

export const jsonBytesSchema = namedSchema(
  'Bytes',
  withDescription(
    'Text if the bytes are UTF-8 without control characters other than tab and line breaks; otherwise base64.',
    z.nullable(z.union([z.strictObject({ text: z.string() }), z.strictObject({ base64: z.string() })])),
  ),
)
