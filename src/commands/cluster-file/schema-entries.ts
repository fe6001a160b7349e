// Converts between the subjects of a registry and the entries of the `schemas` section of a cluster file.

import { tryParseJson } from '#foundation/base/try-parse.ts'
import { COMPATIBILITY_LEVELS, SCHEMA_TYPES } from '#foundation/schemas/schema.ts'
import type { RegistryContents } from '#commands/cli-common/schema/registry-contents.ts'
import { guessSchemaType } from '#commands/cli-common/schema/schema-file.ts'
import { readRegistrySettings, REGISTRY_SETTING_KEYS } from './registry-settings.ts'
import type { DeclaredReference, DeclaredRegistrySettings, DeclaredSchema, DeclaredSubject } from './spec.ts'
import type { YamlValue } from './yaml-value.ts'

export const SCHEMA_ENTRY_KEYS = ['version', 'type', 'file', 'schema', 'references', 'metadata', 'ruleSet'] as const

type NamedFileReader = (path: YamlValue) => Promise<string>

export async function readSubjectEntry(
  entry: YamlValue,
  read: NamedFileReader,
): Promise<DeclaredSubject & { readonly settings: DeclaredRegistrySettings }> {
  const keys = [...REGISTRY_SETTING_KEYS, 'versions', ...SCHEMA_ENTRY_KEYS] as const
  const { compatibility, config, mode, versions: listed, ...own } = entry.fields(keys)
  const versions: DeclaredSchema[] = []
  if (Object.keys(own).length > 0) {
    if (listed !== undefined) throw listed.error('a subject has either one schema or a list of versions')
    versions.push(await readSchema(entry, own, read))
  }
  for (const entry of listed?.list() ?? [])
    versions.push(await readSchema(entry, entry.fields(SCHEMA_ENTRY_KEYS), read))
  const level = compatibility?.isNull === true ? null : compatibility?.choice(COMPATIBILITY_LEVELS)
  return { at: entry.at, compatibility: level, versions, settings: readRegistrySettings(entry.at, { config, mode }) }
}

async function readSchema(
  entry: YamlValue,
  fields: Partial<Record<(typeof SCHEMA_ENTRY_KEYS)[number], YamlValue>>,
  read: NamedFileReader,
): Promise<DeclaredSchema> {
  const { file, schema } = fields
  if ((file === undefined) === (schema === undefined)) throw entry.error('a schema needs either file or schema')
  const text = file === undefined ? embeddedText(schema!) : await read(file)
  const type = fields.type?.choice(SCHEMA_TYPES) ?? guessSchemaType(file?.text() ?? '', text)
  if (type === undefined) throw entry.error("the schema's format is unclear; add type: avro, protobuf or json")
  return {
    at: (file ?? schema)!.at,
    version: fields.version?.count(),
    type,
    text,
    references: fields.references?.list().map(readReference) ?? [],
    metadata: fields.metadata && embeddedJson(fields.metadata),
    ruleSet: fields.ruleSet && embeddedJson(fields.ruleSet),
  }
}

function embeddedText(value: YamlValue): string {
  if (value.isMapping) throw value.expected('text: put it in single quotes, or write | and indent it below')
  return value.text()
}

function embeddedJson(value: YamlValue): unknown {
  const parsed = tryParseJson(embeddedText(value))
  if (typeof parsed !== 'object') throw value.expected('the text of a JSON object')
  return parsed
}

function readReference(entry: YamlValue): DeclaredReference {
  const { name, subject, version } = entry.fields(['name', 'subject', 'version'])
  if (name === undefined || subject === undefined) throw entry.error('a reference needs a name and a subject')
  return { at: entry.at, name: name.text(), subject: subject.text(), version: version?.count() }
}

export function subjectEntriesOf({ versions, configs }: RegistryContents): Map<string, object> {
  const live = versions.filter(({ deleted }) => deleted !== true).toSorted((a, b) => a.version - b.version)
  const bySubject = Map.groupBy(live, ({ subject }) => subject)
  const entries = [...bySubject.keys()].toSorted().map((subject) => {
    const all = bySubject
      .get(subject)!
      .map(({ version, schemaType, schema, references, metadata, ruleSet }) => ({
        version,
        type: (schemaType ?? 'AVRO').toLowerCase(),
        schema,
        references: references?.length ? references : undefined,
        metadata: JSON.stringify(metadata ?? undefined),
        ruleSet: JSON.stringify(ruleSet ?? undefined),
      }))
    const { compatibilityLevel } = (configs.get(subject) ?? {}) as { compatibilityLevel?: string }
    // With a declared level, even null, the versions are loaded as a history, which need not meet today's level.
    const entry = all.length === 1 ? all[0] : { versions: all }
    return [subject, { compatibility: compatibilityLevel ?? (all.length === 1 ? undefined : null), ...entry }] as const
  })
  return new Map(entries)
}
