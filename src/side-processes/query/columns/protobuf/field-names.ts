// Finds all names that a Protobuf field has in the versions of its subject. Its message and number identify a field, so
// a query finds its values under each of those names, in older and newer records alike.

import type { DescField, FileRegistry } from '@bufbuild/protobuf'
import { InvalidSchemaError, SchemaTooComplexError } from '#foundation/schemas/errors.ts'
import { loadProtobuf } from '#foundation/schemas/protobuf/load.ts'
import type { SchemaWithReferences } from '#foundation/schemas/schema.ts'
import { wireTypeOf } from './scalars.ts'

/** Returns the columns that get the field's values. No two fields of a message share one. */
export type ProtoFieldNames = (field: DescField) => readonly string[]

export const ownFieldName: ProtoFieldNames = ({ name }) => [name]

/** Loads each version only once, although every other version of its subject needs it. */
export class ProtoVersions {
  readonly #registries = new Map<SchemaWithReferences, FileRegistry | undefined>()

  /** `versions` is oldest first, and ends with `later`, the versions that follow the fields' own schema. */
  fieldNames(versions: readonly SchemaWithReferences[], later: readonly SchemaWithReferences[]): ProtoFieldNames {
    const fieldsIn = (list: readonly SchemaWithReferences[], { parent }: DescField): (readonly DescField[])[] =>
      list.flatMap((version) => {
        const message = this.#registries.getOrInsertComputed(version, registryOf)?.getMessage(parent.typeName)
        return message === undefined ? [] : [message.fields]
      })
    const earlier = versions.slice(0, versions.length - later.length)
    const findNames = (field: DescField): string[] => {
      const [before, after] = [fieldsIn(earlier, field), fieldsIn(later, field)]
      const history = [...before, field.parent.fields, ...after].flat()
      const names = new Set([field.name, ...namesAlong(before.toReversed(), field), ...namesAlong(after, field)])
      // A name that several fields have had belongs to the last of them.
      return [...names].filter((name) => history.findLast((other) => other.name === name)!.number === field.number)
    }
    const known = new Map<DescField, readonly string[]>()
    const namesOf = (field: DescField): readonly string[] => known.getOrInsertComputed(field, findNames)
    return (field) => {
      const names = namesOf(field)
      // A field that got another number keeps its name.
      const keepsName = names.length === 0 && !field.parent.fields.some((other) => namesOf(other).includes(field.name))
      return keepsName ? [field.name] : names
    }
  }
}

/** A number means another field once a version has dropped it, or has given it another encoding. */
function* namesAlong(versions: readonly (readonly DescField[])[], field: DescField): Generator<string> {
  for (const fields of versions) {
    const same = fields.find(({ number }) => number === field.number)
    if (same === undefined || encodingOf(same) !== encodingOf(field)) return
    yield same.name
  }
}

const encodingOf = ({ message, scalar }: DescField): number | 'message' =>
  message === undefined ? wireTypeOf(scalar) : 'message'

/** The caller that decodes with an unusable version reports the error. */
function registryOf(version: SchemaWithReferences): FileRegistry | undefined {
  try {
    return version.type === 'PROTOBUF' ? loadProtobuf(version, { lenient: true }).registry : undefined
  } catch (error) {
    if (error instanceof InvalidSchemaError || error instanceof SchemaTooComplexError) return undefined
    throw error
  }
}
