// A `chronik chaos` scenario that kills nodes and workers while a transactional pipeline runs, and resumes a replaced
// worker as a zombie.

import { everythingAcknowledged, writesContinue } from '../expectations.ts'
import type { Scenario } from '../scenario.ts'

export const exactlyOnceScenario: Scenario = {
  name: 'exactly-once',
  what: 'Kills nodes and workers of a transactional read-process-write pipeline, and checks that each input has exactly one output.',
  transactional: true,
  roundMs: 20_000,
  async run(stage) {
    const { pipeline, chance } = stage
    const anyWorker = (): number => chance.below(pipeline.workerCount)
    const goOn = async (): Promise<void> => {
      await pipeline.progress()
      await stage.rest(chance.between(300, 900))
    }
    await stage.phase('all nodes up', everythingAcknowledged, goOn)
    // Kill every node in turn, so that every coordinator fails over.
    for (const node of stage.shuffled()) {
      await stage.phase('worker killed', everythingAcknowledged, async () => {
        pipeline.killWorker(anyWorker())
        await goOn()
      })
      await stage.phase('node killed', writesContinue, async () => {
        if (chance.chance(0.5)) pipeline.killWorker(anyWorker())
        await stage.break('kill', node)
        await goOn()
      })
      await stage.phase('node restarted', writesContinue, () => stage.recover(node))
    }
    await stage.phase('zombie worker', everythingAcknowledged, async () => {
      await pipeline.raiseZombie(anyWorker())
      await goOn()
    })
  },
}
