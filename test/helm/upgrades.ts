// Upgrades from the chart of 0.3.0-rc.1 to the current one, and back. No pod runs here; test/kubernetes covers running nodes.

import assert from 'node:assert/strict'
import { RELEASE_0_3_RC } from '../../harness/released/releases.ts'
import { type HelmTestHarness, helmVersions } from './charts.ts'
import { Release } from './release.ts'
import type { ChartTest } from './run.ts'

const VALUES = { monitoring: { serviceMonitor: { enabled: true } } }

export function upgradeTests(charts: HelmTestHarness): readonly ChartTest[] {
  return helmVersions.map((version, index) => ({
    name: `${version}: an upgrade from ${RELEASE_0_3_RC.version} closes /metrics, and a downgrade restores the pods`,
    run: () => upgradesAndDowngrades(charts, new Release(charts, version, `upgraded${index}`)),
  }))
}

async function upgradesAndDowngrades(charts: HelmTestHarness, release: Release): Promise<void> {
  const { name } = release
  const released = charts.released(RELEASE_0_3_RC)
  const template = () => release.get(`statefulset/${name}`, '{.spec.template}')
  const scrapeSecret = () =>
    release.get(`servicemonitor/${name}`, '{.spec.endpoints[0].authorization.credentials.name}')
  const identity = () =>
    Promise.all(
      [`secret/${name}-secrets`, `secret/${name}-authority`, `configmap/${name}-founders`].map((object) =>
        release.get(object, '{.data}'),
      ),
    )
  await release.helm('install', VALUES, released)
  await release.untilPods(3)
  const [firstIdentity, firstTemplate] = [await identity(), await template()]

  await release.helm('upgrade', VALUES)
  assert.deepEqual(await identity(), firstIdentity)
  assert.match(await template(), /--set=http\.metrics=rights/)
  assert.equal(await scrapeSecret(), `${name}-secrets`)

  await release.helm('upgrade', VALUES, released)
  assert.deepEqual(await identity(), firstIdentity)
  assert.equal(await template(), firstTemplate)
  assert.equal(await scrapeSecret(), '')
}
