// The topic config that names the racks whose replicas should lead. The cluster's default has the same name.

import { listConfig } from '../definition.ts'

export const LEADER_RACKS_CONFIG = 'chronik.leader.racks'

export const leaderRackConfigs = {
  [LEADER_RACKS_CONFIG]: listConfig({
    default: [],
    synonyms: [LEADER_RACKS_CONFIG],
    documentation:
      'The racks that should lead the partitions, the most preferred first. Without a healthy in-sync replica in ' +
      'any of them, the first replica leads.',
  }),
}
