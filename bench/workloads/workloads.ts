// All workloads, in the order in which they are run.

import { groupChurnWorkload } from './churn.ts'
import { largeGroupWorkload } from './crowd.ts'
import { failoverWorkloads } from './failing.ts'
import { maxThroughputWorkloads } from './flat-out.ts'
import { shareGroupWorkload, transactionWorkload } from './java-programs.ts'
import { keyedWorkloads } from './keyed.ts'
import { endToEndLatencyWorkload } from './one-by-one.ts'
import { openTransactionsWorkload } from './open-transactions.ts'
import { readWorkloads } from './reading.ts'
import { idleWorkloads } from './resting.ts'
import type { NodeCount, Workload } from './workload.ts'

const onNodes = (nodes: NodeCount): Workload[] => [...maxThroughputWorkloads(nodes), endToEndLatencyWorkload(nodes)]

export const workloads: readonly Workload[] = [
  ...keyedWorkloads,
  ...onNodes(1),
  ...readWorkloads,
  ...onNodes(3),
  ...idleWorkloads,
  ...failoverWorkloads,
  largeGroupWorkload,
  transactionWorkload,
  groupChurnWorkload,
  shareGroupWorkload,
  openTransactionsWorkload,
]

/** What `npm run bench-clients` measures by default. The other workloads run when they are named. */
export const STANDARD_WORKLOADS: readonly string[] = [
  'keyed-100',
  'keyed-1000',
  'w6-cold',
  'w7-w3-one',
  'w8-start',
  'w9-leader',
  'w9-cold',
]

/** What `--regression` compares with the last release. */
export const REGRESSION_WORKLOADS: readonly string[] = ['keyed-100', 'keyed-1000', 'w7-w1-1m', 'w7-w5', 'w7-w3-one']
