// The well-known types that have a form of their own in Protobuf's JSON mapping.

import type { DescMessage, Registry } from '@bufbuild/protobuf'
import { isWrapperDesc } from '@bufbuild/protobuf/wkt'

const named = (...names: string[]): ReadonlySet<string> => new Set(names.map((name) => `google.protobuf.${name}`))

export const ANY = 'google.protobuf.Any'
export const TEXT_TYPES = named('Timestamp', 'Duration', 'FieldMask')
/** The types that hold any JSON. */
export const JSON_TYPES = named('Struct', 'Value', 'ListValue')

export const hasOwnJsonForm = (type: DescMessage): boolean =>
  type.typeName === ANY || TEXT_TYPES.has(type.typeName) || JSON_TYPES.has(type.typeName) || isWrapperDesc(type)

export const typeInUrl = (registry: Registry, typeUrl: string): DescMessage | undefined =>
  registry.getMessage(typeUrl.slice(typeUrl.lastIndexOf('/') + 1))
