// Fits a node's connections and open segment files into the process's limit on open files, so that clients can't take
// the descriptors that storage needs.

import { brokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { type RawConfigValues, resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import type { Env } from '#foundation/env/env.ts'

const FILES = 'chronik.open.files.max'
const CONNECTIONS = 'max.connections'
/** For the journal, peers, HTTP connections, the object store and the runtime. */
const RESERVED_DESCRIPTORS = 512
/** The reserve allows for this many members, and grows by their connections for each further one. */
const RESERVED_MEMBERS = 64
const DESCRIPTORS_PER_PEER = 4
/** The part of the other descriptors that segment files get if there are too few. */
const FILES_FRACTION = 0.25
const TAILS = 'chronik.tails.max'
/** So many tails fit into the reserve. */
const TAILS_MIN = 64

/** Returns the given configs, plus those whose default the limit lowers. `members` is the cluster's size at this start. */
export async function fitToFileLimit(
  given: RawConfigValues,
  { host, log }: { readonly host: Pick<Env['host'], 'descriptors'>; readonly log: Env['log'] },
  members = 1,
): Promise<RawConfigValues> {
  const limit = (await host.descriptors())?.max ?? Infinity
  const config = resolveBrokerConfigs({ staticBroker: given })
  const reserved = RESERVED_DESCRIPTORS + DESCRIPTORS_PER_PEER * Math.max(0, members - RESERVED_MEMBERS)
  const needed = reserved + config[FILES] + config[CONNECTIONS]
  // Tails get only the descriptors that are left, so that they lower no other limit.
  const tails = Math.max(TAILS_MIN, limit - needed)
  const staticConfigs = given.has(TAILS) || tails >= config[TAILS] ? given : new Map([...given, [TAILS, String(tails)]])
  if (needed <= limit) return staticConfigs
  const usable = Math.max(limit - reserved, Math.floor(limit / 2))
  const filesMax = Math.max(
    brokerConfigs[FILES].min!,
    Math.floor(usable * FILES_FRACTION),
    usable - config[CONNECTIONS],
  )
  const files = staticConfigs.has(FILES) ? config[FILES] : Math.min(config[FILES], filesMax)
  // An explicit number of files may leave nothing, and a node without connections would be useless.
  const connectionsMax = Math.max(usable - files, Math.floor(usable * FILES_FRACTION))
  const connections = staticConfigs.has(CONNECTIONS)
    ? config[CONNECTIONS]
    : Math.min(config[CONNECTIONS], connectionsMax)
  const fields = { limit, needed, [FILES]: files, [CONNECTIONS]: connections }
  if (files + connections > usable) {
    log.warn('the explicit settings exceed the limit on open files; raise it (ulimit -n), or lower them', fields)
  } else {
    log.info('the limit on open files lowers some defaults; raise it (ulimit -n) to allow more connections', fields)
  }
  return new Map([...staticConfigs, [FILES, String(files)], [CONNECTIONS, String(connections)]])
}
