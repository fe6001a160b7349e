// Detects the draft of a JSON Schema.

import { type ExactJson, ExactJsonObject } from '../exact-json.ts'

const META_SCHEMAS = {
  4: 'http://json-schema.org/draft-04/schema',
  6: 'http://json-schema.org/draft-06/schema',
  7: 'http://json-schema.org/draft-07/schema',
  2019: 'https://json-schema.org/draft/2019-09/schema',
  2020: 'https://json-schema.org/draft/2020-12/schema',
} as const

export type JsonSchemaDraft = keyof typeof META_SCHEMAS

export function draftOfUri(uri: string): JsonSchemaDraft | undefined {
  const match = /^https?:\/\/json-schema\.org\/draft(?:-0([467])|\/(2019|2020)-\d\d)\/schema(?:#|$)/.exec(uri)
  return match === null ? undefined : (Number(match[1] ?? match[2]) as JsonSchemaDraft)
}

/** Draft 7 unless `$schema` names another, as in Confluent's registry. */
export function draftOf(root: ExactJson): JsonSchemaDraft {
  const uri = root instanceof ExactJsonObject ? root.get('$schema') : undefined
  return (typeof uri === 'string' ? draftOfUri(uri) : undefined) ?? 7
}

export function metaSchemaUri(draft: JsonSchemaDraft): string {
  return META_SCHEMAS[draft]
}

/** The first and last draft of each keyword that affects validation. */
const KEYWORD_DRAFTS: ReadonlyMap<string, readonly [JsonSchemaDraft, JsonSchemaDraft]> = new Map(
  (
    [
      [
        4,
        2020,
        '$ref type enum multipleOf maximum exclusiveMaximum minimum exclusiveMinimum maxLength minLength pattern',
      ],
      [4, 2020, 'items additionalItems maxItems minItems uniqueItems maxProperties minProperties required'],
      [4, 2020, 'properties patternProperties additionalProperties allOf anyOf oneOf not'],
      [4, 7, 'dependencies'],
      [6, 2020, 'const contains propertyNames'],
      [7, 2020, 'if then else'],
      [2019, 2020, 'dependentRequired dependentSchemas maxContains minContains unevaluatedItems unevaluatedProperties'],
      [2019, 2019, '$recursiveRef'],
      [2020, 2020, '$dynamicRef prefixItems'],
    ] as const
  ).flatMap(([first, last, keywords]) => keywords.split(' ').map((keyword) => [keyword, [first, last]] as const)),
)

export function isKeywordOfDraft(keyword: string, draft: JsonSchemaDraft): boolean {
  const drafts = KEYWORD_DRAFTS.get(keyword)
  return drafts !== undefined && draft >= drafts[0] && draft <= drafts[1]
}
