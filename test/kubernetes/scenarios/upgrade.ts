// Upgrades the last release to the current one and downgrades it again, each with its own chart and image.

import { LAST_RELEASE } from '../../../harness/released/releases.ts'
import { lastReleaseImage, imageRepository, currentImage, type PodImage } from './images.ts'
import type { ChartInstallationFixture } from './installation.ts'
import type { DisruptionScenario } from './shaking.ts'

export const imageUpgradeScenario: DisruptionScenario = {
  name: 'upgrade',
  about: `from ${LAST_RELEASE.version} to today’s build and back, by helm upgrade: no produce fails`,
  images: [lastReleaseImage, currentImage],
  async round(installation) {
    await switchToImage(installation, currentImage)
    await switchToImage(installation, lastReleaseImage)
  },
}

export async function switchToImage(
  installation: ChartInstallationFixture,
  image: () => Promise<PodImage>,
): Promise<void> {
  const { tag } = await image()
  await installation.shake(`to the build ${tag}`, () =>
    installation.change({ image: { repository: imageRepository, tag } }),
  )
}
