// Sets shorter resolver timeouts at startup. A lookup (getaddrinfo) blocks a thread of libuv's pool, which the disk also uses, until
// a DNS server responds. By default, a silent server or a lost datagram causes a retry only after five seconds and a failure after
// ten or twenty. The process can't exit before then either.

import { readFileSync } from 'node:fs'

/** Resolver options (resolv.conf(5)). On most networks they allow as much total time as the default of twice five seconds. */
const ASKS = 'timeout:1 attempts:5'
const RESOLVER_FILE = '/etc/resolv.conf'
const SAYS_HOW_OFTEN = /^options\b.*\b(timeout|attempts):/m

/** Must be called before the first lookup. Existing resolver settings take precedence. */
export function prepareLookUps(environment: NodeJS.ProcessEnv = process.env, resolverFile = RESOLVER_FILE): void {
  if (environment['RES_OPTIONS'] === undefined && !saysHowOften(resolverFile)) {
    environment['RES_OPTIONS'] = ASKS
  }
}

function saysHowOften(path: string): boolean {
  try {
    return SAYS_HOW_OFTEN.test(readFileSync(path, 'utf8'))
  } catch {
    // Without this file, the C library uses its defaults.
    return false
  }
}
