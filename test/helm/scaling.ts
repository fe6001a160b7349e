// Tests that changing `nodes` in an installed release changes neither the pod template nor the cluster's founding members. No pod
// runs here; the scenarios in test/kubernetes scale a running cluster.

import assert from 'node:assert/strict'
import { releaseOf } from '../../harness/released/releases.ts'
import { waitFor } from '../../harness/wait.ts'
import { helmChartDirectory, type HelmTestHarness, type HelmVersion, helmVersions } from './charts.ts'
import { Release } from './release.ts'
import type { ChartTest } from './run.ts'
import { perPodValues } from './scaling-values.ts'

export function scalingTests(charts: HelmTestHarness): readonly ChartTest[] {
  let count = 0
  const test = (version: HelmVersion, name: string, run: (release: Release) => Promise<void>) => {
    const release = new Release(charts, version, `scale${count++}`)
    return { name: `${version}: scaling: ${name}`, run: () => run(release) }
  }
  return [
    ...helmVersions.map((version) => test(version, '1 → 5 → 3 keeps the pod template', keepsTemplate)),
    test('Helm 4', 'the founders are kept as long as the volumes', (one) => reinstalls(charts, one)),
    test('Helm 4', 'founding keeps no cluster from starting', startsDespiteFounding),
    test('Helm 4', 'without lookups, Kubernetes guards the founders', (one) => withoutLookups(charts, one)),
    ...[1, 5].map((nodes) =>
      test('Helm 3', `the chart of 0.2.0 with nodes=${nodes} is upgraded first`, async (release) => {
        await release.helm('install', { nodes, access: 'open' }, charts.released(releaseOf('0.2.0')))
        await release.untilPods(nodes)
        await release.refuses({ nodes: 7, access: 'open' }, /First upgrade with nodes=/)
        await release.helm('upgrade', { nodes, access: 'open' })
        const template = await templateOf(release)
        await release.helm('upgrade', { nodes: 7, access: 'open' })
        assert.equal(await templateOf(release), template)
        assert.equal(await foundersOf(release), String(nodes))
      }),
    ),
  ]
}

const templateOf = (release: Release): Promise<string> => release.get(`statefulset/${release.name}`, '{.spec.template}')

const foundersOf = (release: Release): Promise<string> =>
  release.get(`configmap/${release.name}-founders`, '{.data.founders}')

const foundingOf = (release: Release): Promise<string> =>
  release.get(`configmap/${release.name}-nodes`, '{.data.founding}')

async function keepsTemplate(release: Release): Promise<void> {
  await release.helm('install', perPodValues(1))
  const first = await templateOf(release)
  await release.helm('upgrade', perPodValues(5))
  assert.equal(await templateOf(release), first)
  await release.untilPods(5)
  await release.setReady(4, true)
  await release.refuses(perPodValues(3), /-4 is still a member/)
  assert.equal(await foundingOf(release), 'allowed')
  const isCounted = async () => (await release.get(`statefulset/${release.name}`, '{.status.readyReplicas}')) === '1'
  await waitFor('the ready pod', 20_000, isCounted)
  await release.helm('upgrade', perPodValues(5))
  assert.deepEqual([await foundingOf(release), await templateOf(release)], ['never', first])
  await release.setReady(4, false)
  await release.helm('upgrade', perPodValues(5, ['a', 'b', 'c', 'd', 'other']))
  const second = await templateOf(release)
  assert.notEqual(second, first, 'a pod must restart to advertise another address')
  await release.confirmRemoval(3, 4)
  await release.helm('upgrade', perPodValues(3))
  assert.equal(await templateOf(release), second)
  assert.deepEqual([await foundersOf(release), await foundingOf(release)], ['1', 'never'])
}

async function startsDespiteFounding(release: Release): Promise<void> {
  const values = { access: 'open', nodes: 1 }
  await assert.rejects(release.helm('install', { ...values, founding: 'never' }), /would not form/)
  await release.helm('install', values)
  await release.helm('upgrade', { ...values, founding: 'never' })
  assert.match(await templateOf(release), /CHRONIK_FOUNDING/)
}

async function reinstalls(charts: HelmTestHarness, release: Release): Promise<void> {
  await release.helm('install', { access: 'open', shards: 2 })
  await release.untilPods(3)
  await release.refuses({ shards: 1 }, /can't be lowered/)
  await release.refuses({ nodes: 1, shards: 2 }, /no pod is ready/)
  await release.uninstall()
  await release.helm('install', { access: 'open', nodes: 5 })
  assert.equal(await foundersOf(release), '3')
  await release.uninstall()
  const selector = `app.kubernetes.io/instance=${release.name}`
  await charts.kubectl(['delete', 'pod,pvc', '-n', 'shop', '-l', selector, '--force'])
  await assert.rejects(release.helm('install', { founders: 5 }), /all 5 founders/)
  await release.helm('install', { access: 'open', nodes: 1 })
  assert.equal(await foundersOf(release), '1')
}

async function withoutLookups(charts: HelmTestHarness, release: Release): Promise<void> {
  const apply = async (values: object): Promise<void> => {
    const given = charts.given({ secrets: 'existing', ...values })
    const manifests = await charts.helmOk(['template', release.name, helmChartDirectory, '-n', 'shop', ...given])
    await charts.kubectl(['apply', '-n', 'shop', '-f', '-'], manifests)
  }
  await apply(perPodValues(3))
  const template = await templateOf(release)
  await assert.rejects(apply(perPodValues(5)), /-founders.*immutable/)
  assert.equal(await templateOf(release), template)
  await apply({ ...perPodValues(5), founders: 3 })
  assert.equal(await templateOf(release), template)
}
