import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ClusterDnsRecords } from './cluster-names.ts'
import type { Endpoint, EndpointSlice, Service } from './objects.ts'

const metadata = (name: string) => ({ name, uid: name, namespace: 'shop', resourceVersion: '1' })

const service = (name: string, spec: Service['spec']): Service => ({ metadata: metadata(name), spec })

function slice(owner: string, name: string, ...endpoints: Endpoint[]): EndpointSlice {
  const labels = { 'kubernetes.io/service-name': owner }
  return { metadata: { ...metadata(name), labels }, addressType: 'IPv4', endpoints }
}

const ready = { ready: true }

test('a headless service resolves to its ready pods, and each pod has its own name', () => {
  const names = new ClusterDnsRecords('cluster.local')
  names.onService('ADDED', service('log', { clusterIP: 'None' }))
  assert.equal(names.find('log.shop.svc.cluster.local'), undefined)
  const one = { addresses: ['10.0.0.1'], hostname: 'log-0', conditions: ready }
  const two = { addresses: ['10.0.0.2'], hostname: 'Log-1' }
  const three = { addresses: ['10.0.0.3'], hostname: 'log-2', conditions: { ready: false } }
  names.onSlice('ADDED', slice('log', 'a', one, three))
  names.onSlice('ADDED', slice('log', 'b', two))
  assert.deepEqual(names.find('log.shop.svc.cluster.local'), ['10.0.0.1', '10.0.0.2'])
  assert.deepEqual(names.find('log-1.log.shop.svc.cluster.local'), ['10.0.0.2'])
  assert.equal(names.find('log-2.log.shop.svc.cluster.local'), undefined)
  assert.equal(names.find('log-0.log.other.svc.cluster.local'), undefined)
  assert.equal(names.find('x.log-0.log.shop.svc.cluster.local'), undefined)

  names.onSlice('MODIFIED', slice('log', 'a', { ...one, addresses: ['10.0.0.9'] }))
  names.onSlice('DELETED', slice('log', 'b'))
  assert.deepEqual(names.find('log.shop.svc.cluster.local'), ['10.0.0.9'])
  names.onService('DELETED', service('log', {}))
  assert.equal(names.find('log.shop.svc.cluster.local'), undefined)
})

test('a service with a cluster IP resolves to it, with or without pods', () => {
  const names = new ClusterDnsRecords('cluster.local')
  const front = { clusterIP: '10.96.0.7', clusterIPs: ['10.96.0.7'] }
  names.onService('ADDED', service('front', front))
  assert.deepEqual(names.find('front.shop.svc.cluster.local'), ['10.96.0.7'])
  names.onSlice('ADDED', slice('front', 'a', { addresses: ['10.0.0.1'] }))
  assert.deepEqual(names.find('front.shop.svc.cluster.local'), ['10.96.0.7'])
  assert.deepEqual(names.find('10-0-0-1.front.shop.svc.cluster.local'), ['10.0.0.1'])
})

test('names outside the cluster do not resolve; a name that only has subdomains exists', () => {
  const names = new ClusterDnsRecords('Cluster.Example')
  names.onService('ADDED', service('front', { clusterIPs: ['10.96.0.7'] }))
  assert.equal(names.owns('front.shop.svc.cluster.local'), false)
  assert.equal(names.find('example.com'), undefined)
  assert.equal(names.find('notcluster.example'), undefined)
  for (const name of ['', 'svc.', 'shop.svc.']) assert.deepEqual(names.find(`${name}cluster.example`), [])
  assert.equal(names.find('other.svc.cluster.example'), undefined)
  assert.deepEqual(names.find('10-1-2-3.shop.pod.cluster.example'), ['10.1.2.3'])
  assert.equal(names.find('10-1-2.shop.pod.cluster.example'), undefined)
})
