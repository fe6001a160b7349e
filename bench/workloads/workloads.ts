// All workloads, in the order in which they are run.

import { churn } from './churn.ts'
import { crowd } from './crowd.ts'
import { failing } from './failing.ts'
import { flatOut } from './flat-out.ts'
import { queue, transactions } from './java-programs.ts'
import { keyed } from './keyed.ts'
import { oneByOne } from './one-by-one.ts'
import { openLoop } from './open-loop.ts'
import { openTransactions } from './open-transactions.ts'
import { reading } from './reading.ts'
import { resting } from './resting.ts'
import { singleRecords } from './single-records.ts'
import type { Nodes, Workload } from './workload.ts'

const onNodes = (nodes: Nodes): Workload[] => [
  ...flatOut(nodes),
  oneByOne(nodes),
  ...openLoop(nodes),
  singleRecords(nodes),
]

export const workloads: readonly Workload[] = [
  ...keyed,
  ...onNodes(1),
  ...reading,
  ...onNodes(3),
  ...resting,
  ...failing,
  crowd,
  transactions,
  churn,
  queue,
  openTransactions,
]

/** What `npm run bench` measures by default. The other workloads run when they are named. */
export const STANDARD_WORKLOADS: readonly string[] = [
  'keyed-100',
  'keyed-1000',
  'w1-16k',
  'w1-1m',
  'w5',
  'w6-cold',
  'w7-w1-1m',
  'w7-w5',
  'w7-w3-one',
  'w8-start',
  'w9-leader',
  'w9-cold',
]
