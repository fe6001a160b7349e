// Upgrades a released build to the current one and downgrades it again, each with its own chart and image.

import { LAST_RELEASE, RELEASE_0_4, RELEASE_0_5, RELEASE_0_6, RELEASE_0_7 } from '../../../harness/released/releases.ts'
import {
  firstReleaseImage,
  lastReleaseImage,
  release04Image,
  release05Image,
  release06Image,
  release07Image,
  imageRepository,
  currentImage,
  type PodImage,
} from './images.ts'
import type { ChartInstallationFixture } from './installation.ts'
import type { DisruptionScenario } from './shaking.ts'

const upgradeFrom = (name: string, version: string, image: () => Promise<PodImage>): DisruptionScenario => ({
  name,
  about: `from ${version} to today’s build and back, by helm upgrade: no produce fails`,
  images: [image, currentImage],
  async round(installation) {
    await switchToImage(installation, currentImage)
    await switchToImage(installation, image)
  },
})

export const upgradeScenarios: readonly DisruptionScenario[] = [
  upgradeFrom('upgrade', LAST_RELEASE.version, lastReleaseImage),
  upgradeFrom('upgrade-from-0.7', RELEASE_0_7.version, release07Image),
  upgradeFrom('upgrade-from-0.6', RELEASE_0_6.version, release06Image),
  upgradeFrom('upgrade-from-0.5', RELEASE_0_5.version, release05Image),
  upgradeFrom('upgrade-from-0.4', RELEASE_0_4.version, release04Image),
  upgradeFrom('upgrade-from-0.1', '0.1.0', firstReleaseImage),
]

export async function switchToImage(
  installation: ChartInstallationFixture,
  image: () => Promise<PodImage>,
): Promise<void> {
  const { tag } = await image()
  await installation.shake(`to the build ${tag}`, () =>
    installation.change({ image: { repository: imageRepository, tag } }),
  )
}
