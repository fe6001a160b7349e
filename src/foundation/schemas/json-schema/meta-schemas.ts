// Validates a schema against its draft's meta-schema. Ajv compiles only the meta-schemas, never the user's schema.

import type { Ajv } from 'ajv'
import { InvalidSchemaError, quoteExcerpt } from '../errors.ts'
import { type ExactJson, ExactJsonObject, toPlainJson } from '../exact-json.ts'
import { createAjv } from './ajv.ts'
import { draftOf, type JsonSchemaDraft, metaSchemaUri } from './drafts.ts'
import { jsonChild, parseJsonPointer } from './keywords.ts'

export class MetaSchemaValidator {
  readonly #validators = new Map<JsonSchemaDraft, Ajv>()

  check(root: ExactJson, text: string): void {
    const draft = draftOf(root)
    // Disable `uniqueItems`, because it takes quadratic time, and duplicates in `enum` or `required` are harmless.
    const ajv = this.#validators.getOrInsertComputed(draft, () => createAjv(draft).removeKeyword('uniqueItems'))
    if (ajv.validate(metaSchemaUri(draft), toPlainJson(root))) return
    // Report the error with the longest path, which is usually the most specific one.
    const [error] = (ajv.errors ?? []).toSorted((a, b) => b.instancePath.length - a.instancePath.length)
    const pointer = error?.instancePath ?? ''
    let offset = 0
    let node: ExactJson | undefined = root
    for (const key of parseJsonPointer(pointer)) {
      if (node instanceof ExactJsonObject) offset = node.offsetOf(key)
      node = jsonChild(node, key)
    }
    const allowed: unknown = error?.params['allowedValues']
    const values = Array.isArray(allowed) ? `: ${allowed.join(', ')}` : ''
    const reason = `${quoteExcerpt(`#${pointer}`)} ${error?.message}${values} (draft ${draft})`
    throw new InvalidSchemaError(reason, { text, offset })
  }
}
