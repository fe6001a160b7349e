// Corrupts a node's files, first while it runs and then while it is down.
//
// The fault `rot` corrupts the files of a running node, and `corrupt` kills the node first.

import { everythingAcknowledged, writesContinue } from '../expectations.ts'
import type { Scenario } from '../scenario.ts'

export const corruptionScenario: Scenario = {
  name: 'corruption',
  what: 'Corrupts the files of a node, while it runs and while it is down; it must repair them from the other replicas.',
  // Use large records, so that there are segment files to corrupt early in the run.
  recordBytes: 16_000,
  roundMs: 12_000,
  async run(stage) {
    await stage.phase('all nodes up', everythingAcknowledged, () => stage.rest(3_000))
    const [node = 1] = stage.corruptibleNodes
    await stage.phase('running node corrupted', writesContinue, async () => {
      await stage.break('rot', node)
      await stage.rest(500)
      await stage.readEverything()
    })
    await stage.phase('killed node corrupted', writesContinue, async () => {
      await stage.break('corrupt', node)
      await stage.rest(1_000)
      await stage.recover(node)
      await stage.readEverything()
    })
  },
}
