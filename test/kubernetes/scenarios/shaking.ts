// The shared structure of most scenarios: a cluster runs under load, and the same disruption is applied in each round.

import type { Scenario } from '../scenario.ts'
import { currentImage, type PodImage } from './images.ts'
import { ChartInstallationFixture, type HelmValues } from './installation.ts'
import { installPodDependencies } from './needs.ts'

export interface DisruptionScenario {
  readonly name: string
  /** One line for --list. */
  readonly about: string
  /** The available images, of which the first is installed. The default is only the current build's. */
  readonly images?: readonly [() => Promise<PodImage>, ...(() => Promise<PodImage>)[]]
  readonly values?: HelmValues
  /** Upper limits for measured times, by metric name. They assume an otherwise idle host. */
  readonly msAtMost?: Readonly<Record<string, number>>
  /** Applies the disruption once, and waits until the cluster is healthy again. `number` is the zero-based round number. */
  round(installation: ChartInstallationFixture, number: number): Promise<void>
}

export function toKubeScenario(shaking: DisruptionScenario): Scenario {
  const { name, about, images = [currentImage], values, msAtMost = {} } = shaking
  return {
    name,
    about,
    plane: { kubelets: true },
    prepare: () => installPodDependencies(images),
    async run(stage) {
      const [first, ...others] = images
      const all = [await first(), ...(await Promise.all(others.map((image) => image())))] as const
      const installation = await ChartInstallationFixture.begin(stage, all, values)
      for (let number = 0; number < stage.repeat; number++) await shaking.round(installation, number)
      for (const [figure, ms] of Object.entries(msAtMost)) {
        const greatest = installation.figures.greatest(figure)
        if (greatest > ms) installation.problem(`${figure}: ${greatest.toFixed(0)} of ${ms} ms`)
      }
      await installation.judge()
    },
  }
}
