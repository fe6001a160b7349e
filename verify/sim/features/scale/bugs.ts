// The bugs that the scale simulation must find.

import type { Bug } from '../../world/bug.ts'

export const SCALE_BUGS: readonly Bug[] = [
  {
    name: 'election-storm-of-0.3.0',
    what: 'all nodes run release 0.3.0, whose recovery work stalls the heartbeats and so causes more recovery work',
    builds: '0.3.0',
  },
]
