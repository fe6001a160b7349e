// Upgrades from the charts of 0.3.0-rc.1, 0.3.0 and the last release to the current one, and back. No pod runs here; test/kubernetes
// covers running nodes.

import assert from 'node:assert/strict'
import {
  LAST_RELEASE,
  type Release as ReleasedBuild,
  RELEASE_0_3,
  RELEASE_0_3_RC,
} from '../../harness/released/releases.ts'
import { waitFor } from '../../harness/wait.ts'
import { VERSION } from '#foundation/base/version.ts'
import { type HelmTestHarness, helmVersions } from './charts.ts'
import { Release } from './release.ts'
import type { ChartTest } from './run.ts'

const VALUES = { monitoring: { serviceMonitor: { enabled: true } } }
const WITH_USER = { monitoring: { serviceMonitor: { enabled: true, basicAuthSecret: 'scraper' } } }

export function upgradeTests(charts: HelmTestHarness): readonly ChartTest[] {
  return helmVersions.flatMap((version, index) => [
    {
      name: `${version}: an upgrade from ${RELEASE_0_3_RC.version} closes /metrics, and a downgrade restores the pods`,
      run: () => upgradesAndDowngrades(charts, new Release(charts, version, `upgraded${index}`)),
    },
    ...[RELEASE_0_3, LAST_RELEASE].map((from, i) => ({
      name: `${version}: an upgrade from ${from.version} forbids founding, and a downgrade restores the pods`,
      run: () => forbidsFounding(charts, new Release(charts, version, `founded${index}${i}`), from),
    })),
  ])
}

async function upgradesAndDowngrades(charts: HelmTestHarness, release: Release): Promise<void> {
  const { name } = release
  const released = charts.released(RELEASE_0_3_RC)
  const template = () => release.get(`statefulset/${name}`, '{.spec.template}')
  const scrapeSecret = () => release.get(`servicemonitor/${name}`, '{.spec.endpoints[0].basicAuth.password.name}')
  await release.helm('install', VALUES, released)
  await release.untilPods(3)
  const [firstIdentity, firstTemplate] = [await identityOf(release), await template()]

  await release.helm('upgrade', WITH_USER)
  assert.deepEqual(await identityOf(release), firstIdentity)
  assert.match(await template(), /--set=http\.metrics=rights/)
  assert.equal(await scrapeSecret(), 'scraper')

  await release.helm('upgrade', VALUES, released)
  assert.deepEqual(await identityOf(release), firstIdentity)
  assert.equal(await template(), firstTemplate)
  assert.equal(await scrapeSecret(), '')
}

async function forbidsFounding(charts: HelmTestHarness, release: Release, from: ReleasedBuild): Promise<void> {
  const { name } = release
  const released = charts.released(from)
  const template = () => release.get(`statefulset/${name}`, '{.spec.template}')
  await release.helm('install', VALUES, released)
  await release.untilPods(3)
  await release.setReady(0, true)
  const isCounted = async () => (await release.get(`statefulset/${name}`, '{.status.readyReplicas}')) === '1'
  await waitFor('the ready pod', 20_000, isCounted)
  const [firstIdentity, firstTemplate] = [await identityOf(release), await template()]

  await release.helm('upgrade', WITH_USER)
  assert.deepEqual(await identityOf(release), firstIdentity)
  assert.equal(await release.get(`configmap/${name}-nodes`, '{.data.founding}'), 'never')
  assert.match(await template(), /CHRONIK_FOUNDING/)
  assert.ok((await template()).includes(`:${VERSION}"`), 'the pods get the image of this version')

  await release.helm('upgrade', VALUES, released)
  assert.deepEqual(await identityOf(release), firstIdentity)
  assert.equal(await template(), firstTemplate)
}

function identityOf(release: Release): Promise<string[]> {
  const { name } = release
  const objects = [`secret/${name}-secrets`, `secret/${name}-authority`, `configmap/${name}-founders`]
  return Promise.all(objects.map((object) => release.get(object, '{.data}')))
}
