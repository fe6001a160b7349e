// A running cluster gets a second shard in each pod, and then grows and shrinks by whole pods.

import assert from 'node:assert/strict'
import { scaleUp, listClusterMembers, sharedMachineHelmValues, scaleDown } from './scaling.ts'
import type { DisruptionScenario } from './shaking.ts'

export const shardsScenario: DisruptionScenario = {
  name: 'shards',
  about: 'from one shard per pod to two, then 3 → 4 → 3 → 4 pods: no produce fails',
  values: sharedMachineHelmValues,
  async round(installation, number) {
    if (number === 0) {
      await installation.shake('two shards', () => installation.change({ shards: 2 }))
      await scaleUp(installation, 4)
    }
    await scaleDown(installation, 3)
    await scaleUp(installation, 4)
    assert.equal((await listClusterMembers(installation)).length, 8)
  },
}
