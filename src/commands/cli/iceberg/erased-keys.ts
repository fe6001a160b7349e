// The keys that `chronik iceberg rewrite` is told to erase.

import { usageError } from '#foundation/base/failure.ts'

export const KEY_ENCODINGS = ['text', 'hex', 'base64'] as const
export const ERASED_KEYS_MAX = 100_000

export interface ErasedKeyOptions {
  readonly eraseKey?: readonly string[]
  readonly eraseKeys?: readonly string[]
  readonly keyEncoding?: (typeof KEY_ENCODINGS)[number]
}

/** Returns each key as it was given, by its bytes in hex. Undefined if no option names keys. */
export async function erasedKeysOf(
  { eraseKey = [], eraseKeys = [], keyEncoding }: ErasedKeyOptions,
  readFile: (path: string) => Promise<string>,
): Promise<ReadonlyMap<string, string> | undefined> {
  if (eraseKey.length === 0 && eraseKeys.length === 0) {
    if (keyEncoding === undefined) return undefined
    throw usageError('--key-encoding needs --erase-key or --erase-keys')
  }
  // An empty key usually comes from an unset shell variable, and would erase the rows of every producer that sends
  // empty keys.
  if (eraseKey.includes('')) throw usageError('--erase-key: the key is empty')
  let texts = eraseKey
  for (const path of eraseKeys) {
    const lines = (await readFile(path)).replace(/^\uFEFF/, '').split(/\r?\n/)
    const keys = lines.filter((line) => line !== '')
    if (keys.length === 0) throw usageError(`--erase-keys: ${path} has no keys`)
    texts = [...texts, ...keys]
  }
  if (texts.length > ERASED_KEYS_MAX)
    throw usageError(`a rewrite erases at most ${ERASED_KEYS_MAX} keys: split the list`)
  return new Map(texts.map((text) => [hexOf(text, keyEncoding ?? 'text'), text]))
}

/** Throws if the erasure would end well, but leave the rows. */
export function checkErasure(
  { keyEncoding, purge = false }: ErasedKeyOptions & { readonly purge?: boolean },
  table: { readonly name: string; readonly hasKeySchemas: boolean; readonly expiresSnapshots: boolean },
): void {
  if (table.hasKeySchemas && keyEncoding === undefined) {
    throw usageError(
      `the keys of ${table.name} have schemas, and are compared by their bytes. Look those up with SELECT DISTINCT ` +
        'hex(_kafka_key) … WHERE _kafka_key_fields…, and add --key-encoding hex. For a key of plain text, add ' +
        '--key-encoding text',
    )
  }
  if (!table.expiresSnapshots && !purge) {
    throw usageError(
      `no writer maintains ${table.name}, so its older snapshots would keep the rows for ever; add --purge`,
    )
  }
}

/** `Buffer.from` skips what it can't decode, which would erase another key. */
function hexOf(text: string, encoding: (typeof KEY_ENCODINGS)[number]): string {
  const bytes = Buffer.from(text, encoding === 'text' ? 'utf8' : encoding)
  const isValid = {
    text: () => !text.includes('\uFFFD'),
    hex: () => bytes.toString('hex') === text.toLowerCase(),
    base64: () => bytes.toString('base64') === text,
  }
  if (isValid[encoding]()) return bytes.toString('hex')
  const advice = encoding === 'text' ? '; give a binary key with --key-encoding hex' : ''
  throw usageError(`the key ${JSON.stringify(text)} is not valid ${encoding}${advice}`)
}
