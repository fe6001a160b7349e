// Iceberg writers copy busy topics into tables while writers, nodes, the warehouse and the registry fail. Maintenance merges, expires and
// deletes all the while. In the end, every version that any table ever had is checked.

import { createTopic } from '../../../../src/client/admin/topics.ts'
import type { Feature } from '../../world/feature.ts'
import { ICEBERG_BUGS } from './bugs.ts'
import { Ending } from './endings.ts'
import { TableHistory } from './history.ts'
import { Lakehouse } from './lakehouse.ts'
import { planIceberg, TIMELINE_MS, topicsOf } from './plan.ts'
import { Workload } from './workload.ts'

const ENDING_MS_MAX = 200_000

export const iceberg: Feature = {
  name: 'iceberg',
  bugs: ICEBERG_BUGS,
  isStandalone: true,
  counters: [
    'commits',
    'commits lost',
    'commits delayed',
    'commits abandoned',
    'commits killed',
    'commits paused',
    'writers killed',
    'takeovers',
    'transactions aborted',
    'open transactions reported',
    'registry requests failed',
    'partitions added',
    'columns added',
    'undecodable rows',
    'offsets missed',
    'offsets compacted',
    'offsets expired after their commit',
    'files merged',
    'snapshots expired',
    'objects deleted',
    'tables dropped',
    'tables stopped',
    'snapshots checked',
    'rows checked',
  ],
  create(world) {
    const plan = planIceberg(world.simulation.chance.split('iceberg plan'), world.spec.nodes, world.spec.needs)
    const faults = world.keep(plan.faults)
    const lake = new Lakehouse(world, plan)
    // The history is installed first, so that it sees what really happens to a commit that is disturbed.
    const history = new TableHistory(lake)
    const workload = new Workload(lake)
    const ending = new Ending(lake, workload, history)
    world.instrument(lake.disturbCommits())
    world.featureFaults += faults.length
    const setUp = async (): Promise<void> => {
      world.note(JSON.stringify({ ...plan, faults: faults.length }))
      lake.supervise()
      await lake.untilServing()
      for (const topic of topicsOf(plan)) await createTopic(lake.client, topic)
    }
    return {
      setUp: () => lake.guarded(setUp()),
      start() {
        workload.start()
        // A late start leaves a backlog, and a log that compaction and DeleteRecords have already changed.
        for (let i = 0; i < plan.writers; i++)
          world.simulation.after(lake.chance.below(2_500), () => lake.startWriter())
      },
      disturb: () =>
        Promise.all([world.sleep(TIMELINE_MS), ...faults.map((fault) => lake.guarded(lake.inject(fault)))]),
      check: () => world.stage(lake.guarded(lake.untilServing().then(() => ending.run())), 'the ending', ENDING_MS_MAX),
    }
  },
}
