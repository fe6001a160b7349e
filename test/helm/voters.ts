// Tests that neither an eviction nor an upgrade takes away a voter that a majority needs. The tests play the kubelets' part.

import assert from 'node:assert/strict'
import { releaseOf } from '../../harness/released/releases.ts'
import { waitFor } from '../../harness/wait.ts'
import { type HelmTestHarness, helmVersions } from './charts.ts'
import { Release } from './release.ts'
import type { ChartTest } from './run.ts'

const OPEN = { access: 'open' }

export function voterTests(charts: HelmTestHarness): readonly ChartTest[] {
  const tests = [
    ['an unready pod is evicted only while all others are ready', evicts],
    ['an upgrade from the chart of 0.4.0 waits for a pod that is down', upgrades],
    ['nodes drops an unready pod only if it was removed', drops],
  ] as const
  return helmVersions.flatMap((version, i) =>
    tests.map(([name, run], j) => ({
      name: `${version}: voters: ${name}`,
      run: () => run(charts, new Release(charts, version, `voters${i}${j}`)),
    })),
  )
}

async function setReadiness(release: Release, pods: readonly boolean[]): Promise<void> {
  await release.untilPods(pods.length)
  for (const [pod, isReady] of pods.entries()) await release.setReady(pod, isReady)
  const count = async () => Number(await release.get(`pdb/${release.name}`, '{.status.currentHealthy}'))
  await waitFor('the disruption budget', 20_000, async () => (await count()) === pods.filter(Boolean).length)
}

async function evicts(charts: HelmTestHarness, release: Release): Promise<void> {
  const name = `${release.name}-1`
  const eviction = JSON.stringify({ apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } })
  const evict = () =>
    charts.kubectl(['create', '--raw', `/api/v1/namespaces/shop/pods/${name}/eviction`, '-f', '-'], eviction)
  await release.helm('install', OPEN)
  await setReadiness(release, [false, false, true])
  await assert.rejects(evict(), /disruption budget/)
  await setReadiness(release, [true, false, true])
  await evict()
}

async function upgrades(charts: HelmTestHarness, release: Release): Promise<void> {
  const released = charts.released(releaseOf('0.4.0'))
  const template = () => release.get(`statefulset/${release.name}`, '{.spec.template}')
  await release.helm('install', OPEN, released)
  const first = await template()
  await setReadiness(release, [false, true, true])
  await release.refuses(OPEN, /wait only 300 s.*Not ready: voters\d+-0\..*ms=300000/)
  await setReadiness(release, [true, true, false])
  assert.match(await release.helm('upgrade', OPEN), /Not ready before this upgrade: voters\d+-2\./)
  assert.match(await template(), /stop.wait.ms=1814400000".*"terminationGracePeriodSeconds":1814430/)
  await release.helm('upgrade', OPEN, released)
  assert.equal(await template(), first)
}

async function drops(charts: HelmTestHarness, release: Release): Promise<void> {
  const name = `${release.name}-3`
  await release.helm('install', { ...OPEN, nodes: 4 })
  await release.untilPods(4)
  const state = { running: { startedAt: '2025-01-02T00:00:00Z' } }
  await release.setReady(3, false, { containerStatuses: [{ name: 'chronik', state }] })
  const involvedObject = {
    kind: 'Pod',
    namespace: 'shop',
    name,
    uid: await release.get(`pod/${name}`, '{.metadata.uid}'),
  }
  const failProbe = (status: number, lastTimestamp: string): Promise<string> => {
    const message = `Readiness probe failed: HTTP probe failed with statuscode: ${status}`
    const event = {
      apiVersion: 'v1',
      kind: 'Event',
      metadata: { generateName: name },
      involvedObject,
      message,
      lastTimestamp,
    }
    return charts.kubectl(['create', '-n', 'shop', '-f', '-'], JSON.stringify(event))
  }
  await failProbe(410, '2025-01-01T00:00:00Z')
  await failProbe(503, '2025-01-03T00:00:00Z')
  await release.refuses(OPEN, /-3 is not ready, but has not reported its removal/)
  await failProbe(410, '2025-01-04T00:00:00Z')
  await release.helm('upgrade', OPEN)
}
