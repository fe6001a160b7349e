// Runs one round of several scenarios on a single cluster, because creating a cluster for each would take most of the time.

import { deleteAllPodsScenario } from './all-gone.ts'
import { lastReleaseImage, currentImage } from './images.ts'
import { restartOrderScenario } from './orders.ts'
import { rollingRestartScenario } from './rolling.ts'
import type { DisruptionScenario } from './shaking.ts'
import { switchToImage } from './upgrade.ts'
import { volumeLostScenario } from './volume-lost.ts'

const parts = [rollingRestartScenario, restartOrderScenario, deleteAllPodsScenario, volumeLostScenario] as const

export const podLifecycleScenario: DisruptionScenario = {
  name: 'pod-life',
  about: `an upgrade from the last release, then a round of ${parts.map(({ name }) => name).join(', ')}`,
  images: [lastReleaseImage, currentImage],
  async round(installation, number) {
    if (number > 0) await switchToImage(installation, lastReleaseImage)
    await switchToImage(installation, currentImage)
    for (const part of parts) await part.round(installation, number)
  },
}
