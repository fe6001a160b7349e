// The types of group, besides classic ones, whose records this build reads.

import type { GroupKind } from './heartbeat/heartbeat-group.ts'

export const GROUP_KINDS: readonly GroupKind[] = [
  //
]
