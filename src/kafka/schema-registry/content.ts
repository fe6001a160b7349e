// Compares and hashes the content that a schema id identifies: the schema's type, text, references, metadata and rule
// set. Also merges layers of metadata and rule sets, such as a config's defaults, the request, and its overrides.

import { createHash } from 'node:crypto'
import { RULE_PHASES, type SchemaContent, type SchemaMetadata, type SchemaRuleSet } from './model.ts'

/** JSON that does not depend on the order of properties. */
function sortedJson(value: unknown): string {
  return JSON.stringify(value ?? null, (_, item: unknown) =>
    typeof item !== 'object' || item === null || Array.isArray(item)
      ? item
      : Object.fromEntries(Object.entries(item).toSorted(([a], [b]) => (a < b ? -1 : 1))),
  )
}

export const isSameJson = (a: unknown, b: unknown): boolean => sortedJson(a) === sortedJson(b)

/** Ignores metadata and rule sets. */
export function isSameSchema(a: SchemaContent, b: SchemaContent): boolean {
  return a.schema === b.schema && a.schemaType === b.schemaType && isSameJson(a.references, b.references)
}

export function isSameContent(a: SchemaContent, b: SchemaContent): boolean {
  return isSameSchema(a, b) && isSameJson(a.metadata, b.metadata) && isSameJson(a.ruleSet, b.ruleSet)
}

/** The MD5 of the content as a UUID, which is normally its GUID. Equal fingerprints do not prove equal content. */
export function contentFingerprint(content: SchemaContent): string {
  const hash = createHash('md5').update(content.schema)
  for (const { name, subject, version } of content.references) {
    const number = Buffer.alloc(4)
    number.writeInt32BE(version)
    hash.update(name).update(subject).update(number)
  }
  for (const part of [content.metadata, content.ruleSet]) {
    if (part !== undefined) hash.update(sortedJson(part))
  }
  return asGuid(hash.digest('hex'))
}

/** A SHA-256 digest of the content. It is kept after permanent deletion, to recognize the same schema later. */
export function contentDigest(content: SchemaContent): string {
  const { schemaType, schema, references, metadata, ruleSet } = content
  return textDigest(sortedJson([schemaType, schema, references, metadata, ruleSet]))
}

export const textDigest = (text: string): string => createHash('sha256').update(text).digest('hex')

export const bytesDigest = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex')

export const asGuid = (hex: string): string => hex.slice(0, 32).replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')

/** Later layers win, key by key. */
export function mergeMetadata(...layers: readonly (SchemaMetadata | undefined)[]): SchemaMetadata | undefined {
  const tags = layers.flatMap((layer) => Object.entries(layer?.tags ?? {}))
  const properties = layers.flatMap((layer) => Object.entries(layer?.properties ?? {}))
  const sensitive = new Set(layers.flatMap((layer) => layer?.sensitive ?? []))
  if (tags.length + properties.length + sensitive.size === 0) return undefined
  return {
    ...(tags.length === 0 ? {} : { tags: Object.fromEntries(tags) }),
    ...(properties.length === 0 ? {} : { properties: Object.fromEntries(properties) }),
    ...(sensitive.size === 0 ? {} : { sensitive: [...sensitive].toSorted() }),
  }
}

/** A rule of a later layer replaces the rule of the same name, and runs after the rules of earlier layers. */
export function mergeRuleSets(...layers: readonly (SchemaRuleSet | undefined)[]): SchemaRuleSet | undefined {
  const phases = RULE_PHASES.flatMap((phase) => {
    const rules = layers.flatMap((layer) => layer?.[phase] ?? [])
    const last = new Map(rules.map((rule) => [rule.name, rule]))
    const kept = rules.filter((rule) => last.get(rule.name) === rule)
    return kept.length === 0 ? [] : [[phase, kept] as const]
  })
  if (phases.length === 0) return undefined
  const enableAt = layers.findLast((layer) => layer?.enableAt !== undefined)?.enableAt
  return { ...Object.fromEntries(phases), ...(enableAt === undefined ? {} : { enableAt }) }
}
