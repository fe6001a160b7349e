// The planted bugs of replication, storage and the protocol.

import type { Bug } from '../../../world/bug.ts'
import { ASSERTION_BUGS } from './assertions.ts'
import { BATCHING_BUGS } from './batching.ts'
import { CONSENSUS_BUGS } from './consensus.ts'
import { DAMAGE_BUGS } from './damage.ts'
import { DISK_BUGS } from './disk.ts'
import { DNS_BUGS } from './dns.ts'
import { FETCH_BUGS } from './fetch.ts'
import { IDENTITY_BUGS } from './identity.ts'
import { SNAPSHOT_INSTALL_BUGS } from './installs.ts'
import { FEATURE_LEVEL_BUGS } from './levels.ts'
import { MEMORY_BUGS } from './memory.ts'
import { RESTLESS_BUGS } from './restless.ts'
import { SEQUENCE_BUGS } from './sequences.ts'
import { SHUTDOWN_BUGS } from './shutdown.ts'
import { WIRE_BUGS } from './wire.ts'

export const REPLICATION_BUGS: readonly Bug[] = [
  ...DISK_BUGS,
  ...WIRE_BUGS,
  ...CONSENSUS_BUGS,
  ...BATCHING_BUGS,
  ...IDENTITY_BUGS,
  ...SNAPSHOT_INSTALL_BUGS,
  ...DAMAGE_BUGS,
  ...FEATURE_LEVEL_BUGS,
  ...SEQUENCE_BUGS,
  ...FETCH_BUGS,
  ...SHUTDOWN_BUGS,
  ...DNS_BUGS,
  ...MEMORY_BUGS,
  ...RESTLESS_BUGS,
  ...ASSERTION_BUGS,
]
