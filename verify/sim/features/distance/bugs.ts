// The bugs that the distance simulation must find.

import { GroupCatchUp } from '#log/replication/group/group-catch-up.ts'
import { FollowerTracker } from '#log/replication/leader/followers.ts'
import { AdaptiveRaftTiming } from '#log/replication/measured-timing.ts'
import { SendWindowExtension } from '#log/replication/send-window-extension.ts'
import type { Bug } from '../../world/bug.ts'
import { replaceGetter, replaceMethod } from '../../world/replace.ts'

export const DISTANCE_BUGS: readonly Bug[] = [
  {
    name: 'elections-ignore-distance',
    what: 'a candidate gives up before distant votes can arrive',
    needs: { distanceScenario: 'moves', roundTripMs: 300 },
    plant: () => replaceMethod(AdaptiveRaftTiming.prototype, 'distanceMsTo', () => 0),
  },
  {
    name: 'distance-counts-as-lag',
    what: 'a distant learner never counts as caught up while producers write',
    needs: { distanceScenario: 'moves', roundTripMs: 300 },
    plant: () =>
      replaceMethod(FollowerTracker.prototype, 'isCaughtUp', (_self, original, [node, lagMsMax]) =>
        original(node, lagMsMax - 2 * 300),
      ),
  },
  {
    name: 'window-ignores-distance',
    what: 'a new replica gets 1 MiB per round trip',
    needs: { distanceScenario: 'copy', roundTripMs: 150 },
    plant: () => replaceGetter(SendWindowExtension.prototype, 'bytes', () => 0),
  },
  {
    name: 'window-ignores-bandwidth',
    what: 'the window to a distant node is large, however narrow the link is',
    needs: { distanceScenario: 'narrow-copy', roundTripMs: 150 },
    plant: () => replaceGetter(SendWindowExtension.prototype, 'bytes', () => 8 << 20),
  },
  {
    name: 'estimate-ignores-producers',
    what: "a move's estimate assumes that the log does not grow",
    needs: { distanceScenario: 'falling-behind' },
    plant: () => replaceMethod(GroupCatchUp.prototype, 'appended', () => {}),
  },
]
