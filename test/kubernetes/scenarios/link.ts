// Tests a cluster link between two secured Helm releases. The destination grows from one node to three, copies the source, and is promoted.

import assert from 'node:assert/strict'
import { waitFor } from '../../../harness/wait.ts'
import { helmChartDirectory } from '../../helm/charts.ts'
import { buildImageStore } from '../kubelet/image-store.ts'
import { Kubelet } from '../kubelet/kubelet.ts'
import type { KubeTestCluster } from '../plane/plane.ts'
import type { Scenario } from '../scenario.ts'
import { imageRepository, currentImage, currentImageTag } from './images.ts'
import { installPodDependencies } from './needs.ts'

const fromSource = '--from-config /etc/chronik/link/source.properties'

export const clusterLinkScenario: Scenario = {
  name: 'link',
  about: 'a secured node grows to three, copies another release through a link, and is promoted',
  plane: { kubelets: true },
  prepare: () => installPodDependencies(),
  async run({ plane, say }) {
    const store = await buildImageStore([(await currentImage()).archive])
    const kubelets = await Promise.all(plane.machines.map((one) => Kubelet.start(plane, one, store)))
    const chronik = (pod: string, command: string, input = '') =>
      plane.kubectl(['exec', '-i', pod, '--', 'chronik', ...command.split(' ')], input)

    await Promise.all([install(plane, 'old', 'nodes=1,shards=2'), install(plane, 'new', 'nodes=1')])
    await chronik('old-0', 'topic create orders')
    await chronik('old-0', 'produce orders', 'before\n')
    await install(plane, 'new', 'nodes=3')
    await chronik('new-0', 'topic create spread --partitions 3')
    await chronik('new-0', 'consume spread --until-end')
    say('the new nodes serve TLS clients')

    await createSourceSecret(plane)
    await install(plane, 'new', 'nodes=3,link.enabled=true,link.secret=source,link.topics={ord*}')
    await chronik('old-0', 'produce orders', 'during\n')
    await waitFor('the linked topic', 120_000, async () => (await chronik('new-0', 'topic list')).includes('orders'))
    const pods = ['get', 'pod', '-l', 'app.kubernetes.io/name=chronik-link']
    const address = await plane.kubectl([...pods, '-o', 'jsonpath={.items[0].status.podIP}'])
    assert.match(await (await fetch(`http://${address}:9100/metrics`)).text(), /^chronik_link_/m)
    say('the link runs and serves metrics')

    await chronik('deploy/new-link', `link promote ${fromSource} --yes`)
    await chronik('new-0', 'produce orders', 'after\n')
    assert.equal(await chronik('new-0', 'consume orders --until-end'), 'before\nduring\nafter\n')
    await Promise.all(kubelets.map((kubelet) => kubelet.stop()))
  },
}

async function install(plane: KubeTestCluster, release: string, values: string): Promise<void> {
  const common = `image.repository=${imageRepository},image.tag=${currentImageTag},resources.requests.cpu=100m`
  await plane.helm(['upgrade', '--install', release, helmChartDirectory, '--set', `${common},${values}`, '--wait'])
  // Retry the first command, because kube-proxy starts routing to the pods shortly after Helm reports them ready.
  let failure: unknown
  const listTopics = () =>
    plane
      .kubectl(['exec', `${release}-0`, '--', 'chronik', 'topic', 'list'])
      .catch((error: unknown) => void (failure = error))
  await waitFor(() => `the Service ${release}: ${String(failure)}`, 60_000, listTopics, 500)
}

async function createSourceSecret(plane: KubeTestCluster): Promise<void> {
  const read = (secret: string, key: string) =>
    plane.kubectl(['get', 'secret', secret, `--template={{index .data "${key}" | base64decode}}`])
  const admin = await read('old-secrets', 'admin.properties')
  const stringData = {
    'source.properties': `bootstrap.servers=old:9092\n${admin.replace('/certificate/', '/link/')}`,
    'ca.crt': await read('old-certificate', 'ca.crt'),
  }
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'source' }, stringData }
  await plane.kubectl(['create', '-f', '-'], JSON.stringify(secret))
}
