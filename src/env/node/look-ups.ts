// What a process that looks up names should be started with. A look-up (getaddrinfo) blocks a thread of libuv's pool until a name server
// answers, and the disk uses the same threads. Where the server is silent, or a datagram was lost, it asks again only after five seconds,
// and gives up after ten or twenty. The process can't end earlier either.

import { readFileSync } from 'node:fs'

/** Of the C library (resolv.conf(5)). The server has as long to answer as it has for twice five seconds in most networks. */
const ASKS = 'timeout:1 attempts:5'
const RESOLVER_FILE = '/etc/resolv.conf'
const SAYS_HOW_OFTEN = /^options\b.*\b(timeout|attempts):/m

/** To be called before the first look-up. What somebody has set counts more. */
export function prepareLookUps(environment: NodeJS.ProcessEnv = process.env, resolverFile = RESOLVER_FILE): void {
  if (environment['RES_OPTIONS'] === undefined && !saysHowOften(resolverFile)) {
    environment['RES_OPTIONS'] = ASKS
  }
}

function saysHowOften(path: string): boolean {
  try {
    return SAYS_HOW_OFTEN.test(readFileSync(path, 'utf8'))
  } catch {
    // Where there is no such file, the C library has its own defaults.
    return false
  }
}
