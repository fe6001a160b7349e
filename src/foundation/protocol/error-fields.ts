// Finds the error codes in a response, wherever its schema has an `errorCode` field, top-level or nested. The finder is
// compiled once per message, so that it visits only those fields.

import type { StructNode, TypeNode } from './schema.ts'

/** Calls `tell` with every error code in the response other than 0 (NONE). */
export type ErrorCodeFinder = (response: unknown, tell: (code: number) => void) => void

/** AddPartitionsToTxn names the field `partitionErrorCode`. */
const ERROR_FIELDS: readonly string[] = ['errorCode', 'partitionErrorCode']

export function compileErrorCodeFinder(node: StructNode): ErrorCodeFinder {
  return finderOf(node) ?? (() => {})
}

function finderOf(node: TypeNode): ErrorCodeFinder | undefined {
  switch (node.kind) {
    case 'struct':
      return inStruct(node)
    case 'array':
      return inArray(finderOf(node.element))
    case 'nullable': {
      const find = finderOf(node.inner)
      return find && ((value, tell) => (value === null ? undefined : find(value, tell)))
    }
    default:
      return undefined
  }
}

function inArray(find: ErrorCodeFinder | undefined): ErrorCodeFinder | undefined {
  if (find === undefined) return undefined
  return (array, tell) => {
    const values = array as readonly unknown[]
    for (let i = 0; i < values.length; i++) find(values[i], tell)
  }
}

function inStruct({ fields }: StructNode): ErrorCodeFinder | undefined {
  const ownName = fields.find(({ name }) => ERROR_FIELDS.includes(name))?.name
  const parts = fields.flatMap(({ name, type }) => {
    const find = finderOf(type)
    return find === undefined ? [] : [{ name, find }]
  })
  if (ownName === undefined && parts.length === 0) return undefined
  return (struct, tell) => {
    // Fields with a default may be missing from the response, so each value is checked for undefined.
    const values = struct as Readonly<Record<string, unknown>>
    const own = ownName === undefined ? undefined : values[ownName]
    if (typeof own === 'number' && own !== 0) tell(own)
    for (let i = 0; i < parts.length; i++) {
      const { name, find } = parts[i]!
      const value = values[name]
      if (value !== undefined) find(value, tell)
    }
  }
}
