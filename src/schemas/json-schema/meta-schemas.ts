// Validates a schema against its draft's meta-schema. Only the meta-schemas are compiled; the user's schema is data.

import type { Ajv } from 'ajv'
import { getOrInsert } from '../../base/get-or-insert.ts'
import { InvalidSchemaError, quoteExcerpt } from '../errors.ts'
import { type ExactJson, ExactObject, toPlainJson } from '../exact-json.ts'
import { createAjv, draftOf, type JsonSchemaDraft, metaSchemaUri } from './drafts.ts'
import { jsonChild, pointerKeys } from './keywords.ts'

export class MetaSchemas {
  readonly #validators = new Map<JsonSchemaDraft, Ajv>()

  check(root: ExactJson, text: string): void {
    const draft = draftOf(root)
    // Duplicates in `enum` or `required` are harmless, and finding them takes quadratic time.
    const ajv = getOrInsert(this.#validators, draft, () => createAjv(draft).removeKeyword('uniqueItems'))
    if (ajv.validate(metaSchemaUri(draft), toPlainJson(root))) return
    // Of the alternatives that failed, the one that got furthest is most likely what the user meant.
    const [error] = (ajv.errors ?? []).toSorted((a, b) => b.instancePath.length - a.instancePath.length)
    const pointer = error?.instancePath ?? ''
    let offset = 0
    let node: ExactJson | undefined = root
    for (const key of pointerKeys(pointer)) {
      if (node instanceof ExactObject) offset = node.offsetOf(key)
      node = jsonChild(node, key)
    }
    const allowed: unknown = error?.params['allowedValues']
    const values = Array.isArray(allowed) ? `: ${allowed.join(', ')}` : ''
    const reason = `${quoteExcerpt(`#${pointer}`)} ${error?.message}${values} (draft ${draft})`
    throw new InvalidSchemaError(reason, { text, offset })
  }
}
