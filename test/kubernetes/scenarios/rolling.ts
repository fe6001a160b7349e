// Rolling restarts, the most common operation: one by `kubectl rollout restart`, and one by `helm upgrade`.

import type { DisruptionScenario } from './shaking.ts'

export const rollingRestartScenario: DisruptionScenario = {
  name: 'rolling',
  about: 'kubectl rollout restart, then helm upgrade with another setting: no produce fails',
  async round(installation, number) {
    await installation.shake('rollout restart', () => installation.restartAll())
    const config = { 'log.retention.hours': 100 + number }
    await installation.shake('another setting', () => installation.change({ config }))
  },
}
