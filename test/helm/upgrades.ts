// Upgrades from the chart of the last release to the current one, and back. No pod runs here; test/kubernetes covers running nodes.

import assert from 'node:assert/strict'
import { LAST_RELEASE } from '../../harness/released/releases.ts'
import { waitFor } from '../../harness/wait.ts'
import { VERSION } from '#foundation/base/version.ts'
import { type HelmTestHarness, helmVersions } from './charts.ts'
import { Release } from './release.ts'
import type { ChartTest } from './run.ts'

const VALUES = { monitoring: { serviceMonitor: { enabled: true } } }
const WITH_USER = { monitoring: { serviceMonitor: { enabled: true, basicAuthSecret: 'scraper' } } }

export function upgradeTests(charts: HelmTestHarness): readonly ChartTest[] {
  return helmVersions.map((version, index) => ({
    name: `${version}: an upgrade from ${LAST_RELEASE.version} forbids founding, and a downgrade restores the pods`,
    run: () => forbidsFounding(charts, new Release(charts, version, `founded${index}`)),
  }))
}

async function forbidsFounding(charts: HelmTestHarness, release: Release): Promise<void> {
  const { name } = release
  const released = charts.released(LAST_RELEASE)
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
  assert.equal(await release.get(`servicemonitor/${name}`, '{.spec.endpoints[0].basicAuth.password.name}'), 'scraper')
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
