// The values for scaling, shards and the link, and what the chart must render for each.

import assert from 'node:assert/strict'
import { clusterOptionsProblem, findSelfInInitialPeers } from '#node/server/members/cluster-options.ts'
import type { RenderedChart } from './rendered.ts'
import type { AcceptedValuesCase, RejectedValuesCase } from './values.ts'

/** Values with an entry for each pod. */
export const perPodValues = (nodes: number, hosts = ['a', 'b', 'c', 'd', 'e']) => ({
  nodes,
  racks: ['x', 'y', 'z', 'x', 'y'].slice(0, nodes),
  outside: { type: 'LoadBalancer', hosts: hosts.slice(0, nodes) },
  spread: { zones: 'required' },
})

/** Returns the pod's node id if it is a founding member, or undefined if it joins later. */
function founderIdOf(rendered: RenderedChart, pod: number): number | undefined {
  const { nodeId, cluster } = rendered.startOf(pod)
  assert.ok(cluster?.join !== undefined && nodeId === undefined)
  const { lostDirectory: _none, ...options } = cluster
  assert.equal(clusterOptionsProblem(nodeId, { ...options, secret: 'x'.repeat(48) }), undefined)
  return findSelfInInitialPeers(nodeId, options)?.nodeId
}

interface Port {
  readonly port: number | string
  readonly targetPort?: number | string
}

/** Resolves the ports of a Service or NetworkPolicy to the pod's container port numbers. */
const targetsOf = ({ pod }: RenderedChart, ports: unknown): unknown[] =>
  (ports as Port[]).map(
    ({ port, targetPort = port }) =>
      pod.containers[0]?.ports?.find((one) => [one.name, one.containerPort].includes(targetPort))?.containerPort,
  )

export const acceptedScalingCases: readonly AcceptedValuesCase[] = [
  ...[
    { nodes: 1, founders: 0, expected: 1 },
    { nodes: 4, founders: 0, expected: 3 },
    { nodes: 12, founders: 0, expected: 7 },
    { nodes: 3, founders: 1, expected: 1 },
    { nodes: 3, founders: 5, expected: 5 },
  ].map(({ expected, ...values }) => ({
    name: `${JSON.stringify(values)}: ${expected} found the cluster, and the others join`,
    values,
    check: (rendered: RenderedChart) => {
      assert.equal(rendered.startOf(0).cluster?.peers?.length, expected)
      for (let pod = 0; pod < values.nodes; pod++) {
        assert.equal(founderIdOf(rendered, pod), pod < expected ? pod : undefined)
      }
    },
  })),
  {
    name: 'load balancers for nodes that are not added yet',
    values: { outside: { ...perPodValues(3).outside, loadBalancers: 5 } },
    check: (rendered) => {
      assert.equal(rendered.one('Service', 'log-outside-4').spec['type'], 'LoadBalancer')
      assert.equal(rendered.one('StatefulSet').spec['replicas'], 3)
    },
  },
  {
    name: 'without the values that --reuse-values lacks after an earlier chart',
    values: { founders: null, shards: null, link: null, outside: { type: 'LoadBalancer', loadBalancers: null } },
    check: (rendered) => assert.equal(founderIdOf(rendered, 2), 2),
  },
  {
    name: 'each shard is reachable through the Services and the network policy',
    values: { ...perPodValues(3), shards: 3, networkPolicy: { enabled: true } },
    check: (rendered) => {
      const [inside = [], outside] = rendered.startOf(1).listeners.map(({ port }) => [port, port + 1, port + 2])
      assert.ok(rendered.pod.containers[0]?.args.includes('--shards=3'))
      assert.equal(new Set([inside, outside].flat()).size, 6)
      const ports = (name: string) => rendered.one('Service', name).spec['ports'] as Port[]
      assert.deepEqual(targetsOf(rendered, ports('log-1')), [...inside, 9192, 9193, 9194, 6092])
      assert.deepEqual(targetsOf(rendered, ports('log-outside-1')), outside)
      assert.deepEqual(
        ports('log-outside-1').map(({ port }) => port),
        [9094, 9095, 9096],
      )
      const [, ...rules] = rendered.one('NetworkPolicy').spec['ingress'] as { ports: Port[] }[]
      assert.deepEqual(
        rules.map((rule) => targetsOf(rendered, rule.ports)),
        [[...inside, 6092], outside],
      )
    },
  },
  {
    name: 'a link beside a backup, both scraped and admitted by the network policy',
    values: {
      link: {
        enabled: true,
        from: '[fd00::1]:9092,kafka:9092',
        secret: 'old-kafka',
        topics: ['*.events', 'orders'],
        exclude: ['test*'],
        skip: ['acls', 'quotas'],
        rate: '50MB',
        registry: 'https://localhost:8081',
      },
      backup: { run: 'backup', store: 's3://elsewhere/prefix' },
      networkPolicy: { enabled: true, clients: [{ podSelector: { matchLabels: { a: 'b' } } }] },
      monitoring: { serviceMonitor: { enabled: true, basicAuthSecret: 'scraper' } },
    },
    check: (rendered) => {
      const { containers, volumes } = rendered.one('Deployment', 'log-link').template.spec
      assert.deepEqual(containers[0]?.args, [
        'link',
        'start',
        '--from=[fd00::1]:9092,kafka:9092',
        '--from-config=/etc/chronik/link/source.properties',
        '--topic=*.events',
        '--topic=orders',
        '--exclude=test*',
        '--skip=acls,quotas',
        '--rate=50MB',
        '--from-registry=https://localhost:8081',
        '--metrics=0.0.0.0:9100',
      ])
      assert.equal(volumes?.find(({ name }) => name === 'link')?.secret?.secretName, 'old-kafka')
      for (const name of ['log-link', 'log-backup']) {
        const { selector } = rendered.one('Deployment', name).spec
        assert.deepEqual(rendered.one('PodMonitor', name).spec['selector'], selector)
        assert.ok(JSON.stringify(rendered.one('NetworkPolicy').spec).includes(JSON.stringify(selector)))
      }
    },
  },
]

export const rejectedScalingCases: readonly RejectedValuesCase[] = [
  { values: { nodes: 2 }, why: /one node, or at least three/ },
  { values: { nodes: 65 }, why: /nodes.*64/ },
  { values: { nodes: 11, outside: { type: 'NodePort' } }, why: /at most ten nodes/ },
  { values: { nodes: 5, shards: 13 }, why: /use at most 12/ },
  { values: { shards: 2, outside: { type: 'NodePort' } }, why: /Use outside.type=LoadBalancer/ },
  { values: { link: { enabled: true } }, why: /bootstrap servers of the source/ },
  { values: { link: { registry: 'https://user:password@localhost' } }, why: /link.registry/ },
]
