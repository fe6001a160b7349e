// Numbers and addresses as people write them on a command line, in the environment or in a file. What can't be is a usage failure that
// names the place where it was written.

import { usage } from './failure.ts'

export interface Address {
  readonly host: string
  readonly port: number
}

/** A number above 0. */
export function positive(text: string, place: string): number {
  const value = Number(text)
  if (!Number.isFinite(value) || value <= 0) throw usage(`${place}: ${text} is not a number above 0`)
  return value
}

/** A whole number from `min` on. */
export function wholeNumber(text: string, place: string, min = 0): number {
  const value = Number(text)
  if (/^\d+$/.test(text) && Number.isSafeInteger(value) && value >= min) return value
  throw usage(`${place}: ${text} is not an integer of at least ${min}`)
}

/** `host:port`. */
export function parseAddress(text: string, place: string): Address {
  if (text.trim() === '') throw usage(`${place}: is empty; give host:port`)
  const { host, port } = splitAddress(text, place)
  if (port === undefined) throw usage(`${place}: ${text} has no port; give host:port`)
  return { host, port }
}

/** `host:port,…` */
export function parseAddresses(text: string, place: string): Address[] {
  return text.split(',').map((part) => parseAddress(part.trim(), place))
}

/** `host` or `host:port`, an IPv6 address in brackets. */
export function splitAddress(
  text: string,
  place: string,
): { readonly host: string; readonly port: number | undefined } {
  if (/^\d+$/.test(text)) {
    throw usage(`${place}: ${text} is a port without a host; give host:port, 127.0.0.1:${text}`)
  }
  const match = /^(?:\[([0-9a-fA-F:.%]+)\]|([^:[\]/\s]+))(?::(\d{1,5}))?$/.exec(text)
  if (match === null) {
    const why = /^:\d/.test(text) ? 'has no host; use 0.0.0.0 for all interfaces' : 'is not an address'
    throw usage(`${place}: ${text} ${why}; give host:port`)
  }
  const port = match[3] === undefined ? undefined : Number(match[3])
  if (port !== undefined && port > 65_535) throw usage(`${place}: ${port} is not a valid port`)
  return { host: match[1] ?? match[2] ?? '', port }
}
