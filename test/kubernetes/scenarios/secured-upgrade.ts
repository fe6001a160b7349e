// A secured installation of the last release is upgraded with its chart and rolled back.

import assert from 'node:assert/strict'
import { get } from 'node:https'
import { whyReleasesMissing } from '../../../harness/released/checkout.ts'
import { LAST_RELEASE } from '../../../harness/released/releases.ts'
import { helmChartDirectory } from '../../helm/charts.ts'
import { extractReleasedChart } from '../../helm/released-chart.ts'
import { buildImageStore } from '../kubelet/image-store.ts'
import { Kubelet } from '../kubelet/kubelet.ts'
import type { KubeTestCluster } from '../plane/plane.ts'
import type { Scenario } from '../scenario.ts'
import { kubeNamespace } from './client-pod.ts'
import { lastReleaseImage, imageRepository, currentImage, currentImageTag } from './images.ts'
import { installPodDependencies } from './needs.ts'

const release = 'chronik'
const images = [lastReleaseImage, currentImage]
const WAIT = ['--wait', '--timeout=600s']

export const securedUpgradeScenario: Scenario = {
  name: 'secured-upgrade',
  about: `a secured cluster of ${LAST_RELEASE.version} is upgraded and rolled back`,
  plane: { kubelets: true },
  prepare: async () => whyReleasesMissing() ?? installPodDependencies(images),
  async run({ plane, say }) {
    const archives = await Promise.all(images.map(async (image) => (await image()).archive))
    const store = await buildImageStore(archives)
    const kubelets = await Promise.all(plane.machines.map((one) => Kubelet.start(plane, one, store)))
    const chronik = (command: string, input = '') =>
      plane.kubectl(['exec', '-i', `${release}-0`, '--', 'chronik', ...command.split(' ')], input)
    const install = (from: string, tag: string) => {
      const values = `image.repository=${imageRepository},image.tag=${tag},resources.requests.cpu=100m`
      return plane.helm(['upgrade', '--install', release, from, '--set', values, ...WAIT])
    }

    await install(extractReleasedChart(plane.directory, LAST_RELEASE), LAST_RELEASE.version)
    await chronik('topic create orders --partitions 1')
    await chronik('produce orders', 'before\n')
    say(`${LAST_RELEASE.version} runs`)

    await install(helmChartDirectory, currentImageTag)
    await chronik('produce orders', 'upgraded\n')
    assert.equal((await scrape(plane)).status, 401)
    const token = await secretOf(plane, 'secrets', 'http-token')
    const page = await scrape(plane, { authorization: `Bearer ${token}` })
    assert.equal(page.status, 200)
    assert.match(page.text, /topic="orders"/)
    say('upgraded: the probes pass, and /metrics needs authentication')

    await plane.helm(['rollback', release, '1', ...WAIT])
    await chronik('produce orders', 'rolled back\n')
    assert.equal(await chronik('consume orders --until-end'), 'before\nupgraded\nrolled back\n')
    say('rolled back with all records')
    await Promise.all(kubelets.map((kubelet) => kubelet.stop()))
  },
}

function secretOf(plane: KubeTestCluster, secret: string, key: string): Promise<string> {
  const template = `--template={{index .data "${key}" | base64decode}}`
  return plane.kubectl(['get', 'secret', `${release}-${secret}`, template])
}

/** Scrapes like Prometheus with the ServiceMonitor: by pod address, with the service's name and the chart's CA for TLS. */
async function scrape(
  plane: KubeTestCluster,
  headers: Readonly<Record<string, string>> = {},
): Promise<{ readonly status: number | undefined; readonly text: string }> {
  const host = await plane.kubectl(['get', `pod/${release}-0`, '-o', 'jsonpath={.status.podIP}'])
  const ca = await secretOf(plane, 'certificate', 'ca.crt')
  const servername = `${release}.${kubeNamespace}.svc.cluster.local`
  const options = { host, port: 6092, path: '/metrics', ca, servername, headers, agent: false }
  return new Promise((resolve, reject) => {
    get({ ...options, signal: AbortSignal.timeout(60_000) }, (response) => {
      response
        .setEncoding('utf8')
        .toArray()
        .then((pieces) => resolve({ status: response.statusCode, text: pieces.join('') }), reject)
    }).on('error', reject)
  })
}
