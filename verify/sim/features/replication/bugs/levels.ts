// Planted bugs in upgrades: a node writes a format that another one can't read.

import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { VERSION } from '#foundation/base/version.ts'
import { PeerBuildTracker } from '#log/peers/peer-build-tracker.ts'
import type { Bug } from '../../../world/bug.ts'
import { replaceMethod } from '../../../world/replace.ts'

export const FEATURE_LEVEL_BUGS: readonly Bug[] = [
  {
    name: 'record-too-early',
    what: 'a node takes it that the others know what it knows, so that records of a later level reach the released build',
    nodes: 3,
    builds: 'two',
    needs: { upgradeDelayMs: 4_000 },
    // Only a controller of today's build has the bug.
    provoke: async ({ cluster }) => {
      for (const node of cluster.nodes) if (node.runsRelease) await node.admin?.drain(node.id)
    },
    plant: () =>
      replaceMethod(PeerBuildTracker.prototype, 'of', () => ({
        levels: SUPPORTED_FEATURE_LEVELS,
        version: VERSION,
        lastCall: 0,
        replicasMax: 0,
        founders: 0,
        knownSinceMs: 0,
      })),
  },
]
