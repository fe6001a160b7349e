// Shared helpers for the JSON objects in the bucket: format and version checks, checksums, and errors that name the object.

import { crc32c } from '../base/crc32c.ts'
import { ObjectStoreError } from '../objects/object-store.ts'
import { FieldError, JsonFields } from './json-fields.ts'

export interface JsonObjectFormat {
  readonly format: string
  readonly version: number
}

/** Returns the CRC-32C as eight hexadecimal digits. */
export const crc32cHex = (bytes: Uint8Array): string => crc32c(bytes).toString(16).padStart(8, '0')

/**
 * Parses `text` and passes its fields to `read`. Throws ObjectStoreError: `corrupt` if it is invalid (`read` throws FieldError), or
 * `refused` if a later version wrote it. `name` identifies the object in error messages.
 */
export function readJsonObject<T>(
  text: string,
  name: string,
  { format, version }: JsonObjectFormat,
  read: (fields: JsonFields) => T,
): T {
  try {
    const fields = new JsonFields(parsed(text))
    if (fields.text('format') !== format) throw new FieldError(`it is not a ${format}`)
    const found = fields.whole('version', 1)
    if (found > version) {
      throw new ObjectStoreError(
        'refused',
        `${name} has version ${found} of ${format}, and this build of Chronik knows ${version}: ` +
          'start the version that wrote it, or a later one',
      )
    }
    return read(fields)
  } catch (error) {
    if (!(error instanceof FieldError)) throw error
    throw new ObjectStoreError('corrupt', `${name} is corrupt: ${error.message}`)
  }
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    throw new FieldError('it is not valid JSON')
  }
}
