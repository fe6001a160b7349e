// Classifies and formats hosts by their text alone, without DNS lookups.

/**
 * True for 127.0.0.0/8 (RFC 1122), also in IPv4-mapped IPv6 notation, for ::1 (RFC 4291) and for `localhost` (RFC
 * 6761).
 */
export function isLoopback(host: string): boolean {
  return /^(?:::ffff:)?(?:127(?:\.\d{1,3}){3}|localhost|::1)$/i.test(host)
}

/** True for the wildcard addresses, which are valid to listen on but not to connect to. */
export function isWildcardAddress(host: string): boolean {
  return host === '0.0.0.0' || host === '::'
}

/** True for an IPv4 or IPv6 literal. A host name has no colon and never ends in a numeric label (RFC 3696). */
export function isIpAddress(host: string): boolean {
  return host.includes(':') || /(^|\.)\d+$/.test(host)
}

/** Formats `host:port`, with an IPv6 address in brackets. */
export function hostPort({ host, port }: { readonly host: string; readonly port: number }): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}

/** Like `parseHostPort`, but as in Kafka an empty host means all addresses of both families. */
export function parseListenHostPort(text: string): { host: string; port: number; dualStack?: boolean } | undefined {
  const port = /^:(\d{1,5})$/.exec(text)?.[1]
  return port === undefined ? parseHostPort(text) : { host: '0.0.0.0', port: Number(port), dualStack: true }
}

/** The inverse of `hostPort`. Returns undefined for malformed text. */
export function parseHostPort(text: string): { host: string; port: number } | undefined {
  const match = /^(?:\[(.+)\]|([^:]+)):(\d{1,5})$/.exec(text)
  const host = match?.[1] ?? match?.[2]
  return host === undefined ? undefined : { host, port: Number(match?.[3]) }
}
