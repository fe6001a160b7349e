// Runs one round of several scenarios on a single cluster, because creating a cluster for each would take most of the time.

import { allGone } from './all-gone.ts'
import { firstReleaseImage, todaysImage } from './images.ts'
import { orders } from './orders.ts'
import { rolling } from './rolling.ts'
import type { Shaking } from './shaking.ts'
import { become } from './upgrade.ts'
import { volumeLost } from './volume-lost.ts'

const parts = [rolling, orders, allGone, volumeLost] as const

export const podLife: Shaking = {
  name: 'pod-life',
  about: `an upgrade from 0.1.0, then a round of ${parts.map(({ name }) => name).join(', ')}`,
  images: [firstReleaseImage, todaysImage],
  async round(installation, number) {
    if (number > 0) await become(installation, firstReleaseImage)
    await become(installation, todaysImage)
    for (const part of parts) await part.round(installation, number)
  },
}
