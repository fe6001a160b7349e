// Formats numeric config values for humans: 604800000 ms is shown as 7 days.

import type { ConfigEntry } from '../api/types.ts'
import { bytes, duration } from './format.ts'

/** Returns undefined if the value is not a number or is already readable as it is. */
export function formatConfigValue({ name, value, unit }: Pick<ConfigEntry, 'name' | 'value' | 'unit'>) {
  const number = Number(value)
  if (value === null || value === '' || !Number.isFinite(number) || number < 1000) return undefined
  // The maximum 64-bit value conventionally means "never" or "unlimited".
  if (number >= 2 ** 53) return 'no limit'
  const kind = unit ?? /(ms|bytes)(\.|$)/.exec(name)?.[1]
  if (kind === 'ms') return duration(number)
  return kind === 'bytes' ? bytes(number) : undefined
}
