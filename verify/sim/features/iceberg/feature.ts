// Iceberg writers copy busy topics into tables while writers, nodes, the warehouse and the registry fail. Maintenance merges, expires and
// deletes all the while. In the end, every version that any table ever had is checked. If there is a main cluster, the tables are those
// of the other features' topics.

import type { Feature } from '../../world/feature.ts'
import { ICEBERG_BUGS, TAKEOVER_BUGS } from './bugs.ts'
import { inMainCluster } from './in-main-cluster.ts'
import { inOwnCluster } from './in-own-cluster.ts'
import { inSuccession } from './in-succession.ts'
import { WAREHOUSE_CONFIGS } from './warehouse.ts'

export const iceberg: Feature = {
  name: 'iceberg',
  bugs: ICEBERG_BUGS,
  isStandalone: true,
  moments: ['table commit', 'table commit'],
  counters: [
    'commits',
    'commits lost',
    'commits delayed',
    'commits abandoned',
    'commits killed',
    'commits paused',
    'writers killed',
    'takeovers',
    'offsets missed',
    'files merged',
    'snapshots expired',
    'objects deleted',
    'tables dropped',
    'snapshots checked',
    'rows checked',
  ],
  configs: () => WAREHOUSE_CONFIGS,
  create: (world) => (world.hasCluster ? inMainCluster(world) : inOwnCluster(world)),
}

export const icebergTakeover: Feature = {
  name: 'iceberg-takeover',
  bugs: TAKEOVER_BUGS,
  isStandalone: true,
  counters: ['tables taken over', 'takeovers killed', 'aborted rows', 'lost rows', 'repeated rows', 'objects deleted'],
  create: inSuccession,
}
