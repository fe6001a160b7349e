// The pinned workloads, in the order in which they are run.

import { commitsWorkload } from './commits.ts'
import { backlogWorkload, produceAndConsumeWorkload, tailWorkload, tlsBacklogWorkload } from './consume.ts'
import { keyedWorkload } from './keyed.ts'
import {
  batchWorkload,
  batchWorkloads,
  connectWorkload,
  keyedProduceWorkload,
  manyProducersWorkload,
} from './produce.ts'
import { besideCatchUpWorkload, besideDiskWorkload, besideGzipWorkload, besideKeyedWorkload } from './mixed.ts'
import { steadyWorkload } from './steady.ts'
import { type PinnedWorkload, REPLICAS } from './workload.ts'

/** The workload on three nodes, each of which leads the same number of partitions. */
const replicated = (workload: PinnedWorkload): PinnedWorkload => ({
  ...workload,
  name: `replicated-${workload.name}`,
  title: `three replicas: ${workload.title}`,
  partitions: Math.ceil(workload.partitions / REPLICAS) * REPLICAS,
  isReplicated: true,
})

/** These need brokers of their own, which check retention often. */
export const steadyWorkloads: readonly PinnedWorkload[] = [
  steadyWorkload('none'),
  steadyWorkload('lz4'),
  replicated(steadyWorkload('none')),
]

export const pinnedWorkloads: readonly PinnedWorkload[] = [
  ...batchWorkloads,
  keyedProduceWorkload,
  manyProducersWorkload,
  connectWorkload,
  backlogWorkload,
  tlsBacklogWorkload,
  tailWorkload,
  commitsWorkload,
  keyedWorkload,
  besideGzipWorkload,
  besideKeyedWorkload,
  besideDiskWorkload,
  ...[
    batchWorkload('lz4'),
    batchWorkload('none'),
    produceAndConsumeWorkload,
    keyedProduceWorkload,
    manyProducersWorkload,
    besideGzipWorkload,
    besideKeyedWorkload,
    besideDiskWorkload,
    besideCatchUpWorkload,
  ].map(replicated),
]
