// Parses numbers and addresses from the command line, the environment or a config file. Invalid input throws a usage
// error that names `place`, the option or line where the value was given.

import { usageError } from './failure.ts'

export interface Address {
  readonly host: string
  readonly port: number
}

export function parsePositiveNumber(text: string, place: string): number {
  const value = Number(text)
  if (!Number.isFinite(value) || value <= 0) throw usageError(`${place}: ${text} is not a number above 0`)
  return value
}

export function parseWholeNumber(text: string, place: string, min = 0): number {
  const value = Number(text)
  if (/^\d+$/.test(text) && Number.isSafeInteger(value) && value >= min) return value
  throw usageError(`${place}: ${text} is not an integer of at least ${min}`)
}

export function parseAddress(text: string, place: string): Address {
  if (text.trim() === '') throw usageError(`${place}: is empty; give host:port`)
  const { host, port } = splitAddress(text, place)
  if (port === undefined) throw usageError(`${place}: ${text} has no port; give host:port`)
  return { host, port }
}

/** Parses an address to listen on. As in Kafka, an empty host means all addresses of both families. */
export function parseListenAddress(text: string, place: string): Address & { readonly dualStack?: boolean } {
  return /^:\d+$/.test(text) ? { ...parseAddress(`0.0.0.0${text}`, place), dualStack: true } : parseAddress(text, place)
}

/** Parses a comma-separated list of `host:port`. */
export function parseAddresses(text: string, place: string): Address[] {
  return text.split(',').map((part) => parseAddress(part.trim(), place))
}

/** Parses `host` or `host:port`. An IPv6 address must be in brackets. */
export function splitAddress(
  text: string,
  place: string,
): { readonly host: string; readonly port: number | undefined } {
  if (/^\d+$/.test(text)) {
    throw usageError(`${place}: ${text} is a port without a host; give host:port, 127.0.0.1:${text}`)
  }
  const match = /^(?:\[([0-9a-fA-F:.%]+)\]|([^:[\]/\s]+))(?::(\d{1,5}))?$/.exec(text)
  if (match === null) {
    const why = /^:\d/.test(text) ? 'has no host' : 'is not an address'
    throw usageError(`${place}: ${text} ${why}; give host:port`)
  }
  const port = match[3] === undefined ? undefined : Number(match[3])
  if (port !== undefined && port > 65_535) throw usageError(`${place}: ${port} is not a valid port`)
  return { host: match[1] ?? match[2] ?? '', port }
}
