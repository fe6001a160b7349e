// Plants bugs in the product's source as this process loads it.

import assert from 'node:assert/strict'
import { registerHooks } from 'node:module'

export interface Edit {
  /** The end of a source file's path, or `alerts.yaml`. */
  readonly file: string
  readonly from: string
  readonly to: string
}

/** Returns the function that plants the edits of the alert rules. */
export function plant(edits: readonly Edit[]): (rules: string) => string {
  const edited = (url: string, text: string): string =>
    edits
      .filter(({ file }) => url.endsWith(`/${file}`))
      .reduce((source, { file, from, to }) => {
        assert.ok(source.includes(from), `${file} no longer contains ${from}`)
        return source.replaceAll(from, to)
      }, text)
  registerHooks({
    load: (url, context, next) => {
      const loaded = next(url, context)
      if (!edits.some(({ file }) => url.endsWith(`/${file}`))) return loaded
      return { ...loaded, source: edited(url, Buffer.from(loaded.source as Uint8Array).toString()) }
    },
  })
  return (rules) => edited('/alerts.yaml', rules)
}
