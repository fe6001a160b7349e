// Sets of chart values, each with its expected rendering or error.

import assert from 'node:assert/strict'
import type { RenderedChart } from './rendered.ts'

export interface AcceptedValuesCase {
  readonly name: string
  readonly values: object
  readonly check: (rendered: RenderedChart) => void
}

export interface RejectedValuesCase {
  readonly values: object
  /** The expected error. Helm 3 and Helm 4 word it differently, but both name the value. */
  readonly why: RegExp
}

const EXTERNAL_ISSUER = { name: 'pca', kind: 'AWSPCAClusterIssuer', group: 'awspca.cert-manager.io' }
const ROLE = 'arn:aws:iam::123456789012:role/chronik'
const MONITORED = { monitoring: { serviceMonitor: { enabled: true } } }

function scrapeOf(rendered: RenderedChart): Readonly<Record<string, unknown>> {
  const [endpoint] = rendered.one('ServiceMonitor').spec['endpoints'] as Record<string, unknown>[]
  assert.ok(endpoint !== undefined)
  return endpoint
}

export const acceptedValueCases: readonly AcceptedValuesCase[] = [
  {
    name: 'what it is without values: secured, and one machine for each node',
    values: {},
    check: (rendered) => {
      const node = rendered.startOf(2)
      assert.deepEqual(
        node.listeners.map(({ name, securityProtocol, advertisedHost }) => [name, securityProtocol, advertisedHost]),
        [['INSIDE', 'SASL_SSL', 'log-2.shop.svc.cluster.local']],
      )
      assert.equal(node.cluster?.peers?.length, 3)
      assert.deepEqual([node.httpEncryption, node.httpMetrics], ['required', 'rights'])
      const graceMs = rendered.pod.terminationGracePeriodSeconds * 1000
      assert.ok(graceMs >= Number(node.config['chronik.stop.wait.ms']) + 5000)
      assert.equal(node.config['super.users'], 'User:admin;Token:http')
      assert.equal(rendered.one('PodDisruptionBudget').spec['maxUnavailable'], 1)
      const [machines, zones] = rendered.pod.topologySpreadConstraints ?? []
      assert.equal(machines?.whenUnsatisfiable, 'DoNotSchedule')
      const apart = rendered.pod.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution
      assert.equal(apart?.[0]?.topologyKey, 'kubernetes.io/hostname')
      assert.equal(zones?.whenUnsatisfiable, 'ScheduleAnyway')
    },
  },
  {
    name: 'a single open node, which nobody keeps from being drained',
    values: { nodes: 1, access: 'open' },
    check: (rendered) => {
      const node = rendered.startOf(0)
      assert.equal(node.cluster, undefined)
      assert.deepEqual([node.listeners[0]?.securityProtocol, node.httpApi], [undefined, 'all'])
      assert.deepEqual(rendered.kinds(), [
        'ConfigMap',
        'ConfigMap',
        'Service',
        'Service',
        'Service',
        'ServiceAccount',
        'StatefulSet',
      ])
    },
  },
  {
    name: 'seven nodes with five replicas, of which one may be away, because other topics have three',
    values: { nodes: 7, config: { 'default.replication.factor': 5 } },
    check: (rendered) => {
      assert.equal(rendered.one('PodDisruptionBudget').spec['maxUnavailable'], 1)
      assert.equal(rendered.startOf(6).config['default.replication.factor'], '5')
    },
  },
  {
    name: 'certificates from cert-manager, with an authority of the cluster',
    values: { certificates: { from: 'cert-manager', names: ['kafka.example.com', '10.0.0.7'] } },
    check: (rendered) => {
      const { spec } = rendered.one('Certificate', 'log')
      assert.ok((spec['dnsNames'] as string[]).includes('kafka.example.com'))
      assert.deepEqual(spec['ipAddresses'], ['127.0.0.1', '10.0.0.7'])
      assert.deepEqual(spec['issuerRef'], { name: 'log', kind: 'Issuer' })
      const authority = rendered.one('Certificate', 'log-authority').spec
      assert.deepEqual([authority['isCA'], authority['privateKey']], [true, { rotationPolicy: 'Never' }])
    },
  },
  {
    name: 'certificates from cert-manager, by an issuer that is there',
    values: { certificates: { from: 'cert-manager', issuer: { name: 'company', kind: 'ClusterIssuer' } } },
    check: (rendered) => {
      assert.equal(rendered.all('Issuer').length, 0)
      const { issuerRef } = rendered.one('Certificate').spec
      assert.deepEqual(issuerRef, { name: 'company', kind: 'ClusterIssuer' })
    },
  },
  {
    name: 'certificates from an external issuer',
    values: { certificates: { from: 'cert-manager', issuer: EXTERNAL_ISSUER } },
    check: (rendered) => assert.deepEqual(rendered.one('Certificate').spec['issuerRef'], EXTERNAL_ISSUER),
  },
  {
    name: 'required zones need three of them, also for five nodes',
    values: { nodes: 5, spread: { zones: 'required', minZones: null } },
    check: ({ pod }) => {
      assert.deepEqual(
        pod.topologySpreadConstraints?.map(({ minDomains }) => minDomains),
        [undefined, 3],
      )
    },
  },
  {
    name: 'preferred machines are an anti-affinity too, beside the one that is given',
    values: {
      spread: { machines: 'preferred' },
      affinity: {
        podAntiAffinity: {
          preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 5, podAffinityTerm: { topologyKey: 'rack' } }],
        },
      },
    },
    check: ({ pod }) => {
      const terms = pod.affinity?.podAntiAffinity?.preferredDuringSchedulingIgnoredDuringExecution
      assert.deepEqual(
        terms?.map(({ podAffinityTerm }) => podAffinityTerm.topologyKey),
        ['rack', 'kubernetes.io/hostname'],
      )
    },
  },
  {
    name: 'on OpenShift no pod names a user or a group',
    values: { openshift: true, backup: { run: 'backup', store: 'file:///shared/backups' } },
    check: (rendered) => {
      for (const pod of [rendered.pod, rendered.one('Deployment').template.spec]) {
        assert.deepEqual(Object.keys(pod.securityContext ?? {}).toSorted(), [
          'fsGroupChangePolicy',
          'runAsNonRoot',
          'seccompProfile',
        ])
      }
    },
  },
  {
    name: 'an IAM role for the service account, which the nodes and the backup share',
    values: {
      serviceAccount: { annotations: { 'eks.amazonaws.com/role-arn': ROLE } },
      config: { 'chronik.object.store': 's3://bucket', 'chronik.s3.role.arn': ROLE },
      backup: { run: 'backup' },
    },
    check: (rendered) => {
      const { name, annotations } = rendered.one('ServiceAccount').metadata
      assert.equal(annotations?.['eks.amazonaws.com/role-arn'], ROLE)
      assert.equal(rendered.startOf(0).config['chronik.s3.role.arn'], ROLE)
      for (const pod of [rendered.pod, rendered.one('Deployment').template.spec]) {
        assert.equal(pod.serviceAccountName, name)
        assert.ok(pod.containers[0]?.env.some((one) => one.name === 'CHRONIK_S3_ROLE_ARN'))
      }
    },
  },
  {
    name: 'certificates from a Secret',
    values: { certificates: { from: 'secret', secret: 'mine' } },
    check: ({ pod }) => {
      const found = pod.volumes?.find(({ name }) => name === 'certificate')
      assert.equal(found?.secret?.secretName, 'mine')
    },
  },
  {
    name: 'load balancers that have no addresses yet',
    values: { outside: { type: 'LoadBalancer' } },
    check: (rendered) => {
      assert.equal(rendered.all('Service').length, 8)
      assert.equal(rendered.startOf(0).listeners.length, 1)
    },
  },
  {
    name: 'load balancers with names, and zones that are told',
    values: {
      outside: {
        type: 'LoadBalancer',
        hosts: ['a.example.com', 'b.example.com', '10.0.0.9'],
        sources: ['203.0.113.0/24'],
        externalTrafficPolicy: 'Local',
      },
      racks: ['zone "a"', 'b', 'c'],
    },
    check: (rendered) => {
      const [first, last] = [rendered.startOf(0), rendered.startOf(2)]
      assert.equal(first.rack, 'zone "a"')
      const outside = last.listeners.find(({ name }) => name === 'OUTSIDE')
      assert.deepEqual([outside?.advertisedHost, outside?.advertisedPort], ['10.0.0.9', 9094])
      const { metadata, spec } = rendered.one('Service', 'log-outside-1')
      const name = metadata.annotations?.['external-dns.alpha.kubernetes.io/hostname']
      assert.equal(name, 'b.example.com')
      assert.equal(spec['externalTrafficPolicy'], 'Local')
      assert.equal(spec['publishNotReadyAddresses'], true)
      assert.deepEqual(spec['loadBalancerSourceRanges'], ['203.0.113.0/24'])
    },
  },
  {
    name: 'node ports, under the address of the machine',
    values: { outside: { type: 'NodePort', nodePort: 32000 }, access: 'open' },
    check: (rendered) => {
      const outside = rendered.startOf(1).listeners.find(({ name }) => name === 'OUTSIDE')
      assert.deepEqual([outside?.advertisedHost, outside?.advertisedPort], ['10.1.1.1', 32001])
      const ports = rendered.one('Service', 'log-outside-1').spec['ports'] as object[]
      assert.equal((ports[0] as { nodePort: number }).nodePort, 32001)
    },
  },
  {
    name: 'names with nothing behind them, as of lists whose lines are comments',
    values: {
      config: null,
      outside: { type: 'NodePort', hosts: null, annotations: null },
      podLabels: null,
      podAnnotations: null,
      certificates: { from: 'cert-manager', names: null },
      tolerations: null,
    },
    check: (rendered) => {
      assert.equal(rendered.startOf(0).config['min.insync.replicas'], '2')
    },
  },
  {
    name: 'pods with IPv6 addresses alone',
    values: { ipv6: true, outside: { type: 'NodePort' } },
    check: (rendered) => {
      const { listeners, http, cluster } = rendered.startOf(1)
      const hosts = [...listeners, http, cluster?.raft].map((address) => address?.host)
      assert.deepEqual(hosts, ['::', '::', '::', '::'])
    },
  },
  {
    name: 'settings of every kind, as they are meant',
    values: {
      config: {
        'log.retention.ms': '9223372036854775807',
        'log.segment.bytes': 536870912,
        'log.cleaner.min.cleanable.ratio': 0.25,
        'auto.create.topics.enable': false,
        'sasl.enabled.mechanisms': ['SCRAM-SHA-512', 'PLAIN'],
        'ssl.principal.mapping.rules': 'RULE:^CN=([^,]*),.*$/$1/L,DEFAULT',
        'listener.name.inside.ssl.client.auth': 'requested',
        'chronik.object.store': 's3://bucket/prefix',
        'super.users': 'User:$(POD_NAME)',
        'chronik.s3.region': 'eu-central-1',
      },
      objectStoreSecret: 'keys',
    },
    check: (rendered) => {
      const { config } = rendered.startOf(0)
      assert.equal(config['log.retention.ms'], '9223372036854775807')
      assert.equal(config['log.segment.bytes'], '536870912')
      assert.equal(config['log.cleaner.min.cleanable.ratio'], '0.25')
      assert.equal(config['sasl.enabled.mechanisms'], 'SCRAM-SHA-512,PLAIN')
      assert.equal(config['ssl.principal.mapping.rules'], 'RULE:^CN=([^,]*),.*$/$1/L,DEFAULT')
      assert.equal(config['chronik.object.store'], 's3://bucket/prefix')
      assert.equal(config['super.users'], 'User:admin;Token:http;User:$(POD_NAME)')
      assert.equal(config['chronik.s3.credentials.file'], '/etc/chronik/object-store/credentials')
    },
  },
  {
    name: 'a backup in Azure, whose configs the nodes do not get',
    values: {
      backup: { run: 'backup', store: 'azure://backups', keySecret: 'backup-key' },
      config: { 'chronik.azure.account.name': 'acme' },
      objectStoreSecret: 'keys',
    },
    check: (rendered) => {
      assert.equal(rendered.startOf(0).config['chronik.azure.account.name'], undefined)
      assert.match(JSON.stringify(rendered.one('Deployment').template), /CHRONIK_AZURE_CREDENTIALS_FILE/)
    },
  },
  ...(['backup', 'restore'] as const).map((run) => ({
    name: `a pod for ${run}, which logs in as the administrator`,
    values: {
      backup: { run, store: 's3://elsewhere/prefix', keySecret: 'backup-key' },
      config: { 'chronik.s3.region': 'eu-central-1' },
      networkPolicy: { enabled: true },
      volumes: [{ name: 'shared', persistentVolumeClaim: { claimName: 'shared' } }],
      volumeMounts: [{ name: 'shared', mountPath: '/shared' }],
    },
    check: (rendered: RenderedChart) => {
      const { template } = rendered.one(run === 'backup' ? 'Deployment' : 'Job')
      assert.ok(template.spec.volumes?.some(({ name }) => name === 'shared'))
      const [container] = template.spec.containers
      const [command, ...options] = container?.args ?? []
      assert.equal(command, run)
      assert.ok(options.includes('--store=s3://elsewhere/prefix'))
      const names = container?.env.map(({ name }) => name) ?? []
      // The S3 settings must not reach the nodes, which have no object store configured and would reject them.
      assert.equal(rendered.startOf(0).config['chronik.s3.region'], undefined)
      assert.ok(names.includes('CHRONIK_S3_REGION') && names.includes('CHRONIK_COMMAND_CONFIG'))
    },
  })),
  {
    name: 'what the Prometheus operator and Grafana take',
    values: {
      monitoring: {
        serviceMonitor: { enabled: true, labels: { release: 'prometheus' }, basicAuthSecret: 'scraper' },
        rules: { enabled: true },
        dashboard: { enabled: true },
      },
      backup: { run: 'backup', store: 's3://elsewhere/prefix' },
    },
    check: (rendered) => {
      for (const kind of ['ServiceMonitor', 'PodMonitor']) {
        assert.equal(rendered.one(kind).metadata.labels?.['release'], 'prometheus')
      }
      assert.match(JSON.stringify(scrapeOf(rendered)), /"password":{[^}]*"scraper"/)
      assert.equal(scrapeOf(rendered)['scheme'], 'https')
      assert.ok((rendered.one('PrometheusRule').spec['groups'] as object[]).length > 3)
    },
  },
  ...[{ access: 'open' }, { config: { 'http.metrics': 'all' } }].map((values) => ({
    name: `with ${JSON.stringify(values)}, /metrics is open and Prometheus needs no user`,
    values: { ...MONITORED, ...values },
    check: (rendered: RenderedChart) => {
      assert.equal(rendered.startOf(0).httpMetrics, 'access' in values ? 'auto' : 'all')
      assert.equal(scrapeOf(rendered)['basicAuth'], undefined)
    },
  })),
  {
    name: 'everything that charts let people add',
    values: {
      networkPolicy: { enabled: true, clients: [{ namespaceSelector: {} }] },
      serviceAccount: { name: 'own' },
      imagePullSecrets: [{ name: 'registry' }],
      podLabels: { team: 'shop', 'app.kubernetes.io/name': 'not this' },
      podAnnotations: { note: 'x' },
      env: [{ name: 'NODE_EXTRA_CA_CERTS', value: '/extra/ca.pem' }],
      volumes: [{ name: 'extra', configMap: { name: 'extra' } }],
      volumeMounts: [{ name: 'extra', mountPath: '/extra' }],
      nodeSelector: { disk: 'fast' },
      tolerations: [{ key: 'only', operator: 'Exists' }],
      affinity: { podAffinity: {} },
      priorityClassName: 'system-cluster-critical',
      lostDirectories: ['LxZYew86jHM3wLLlivjPIw', 'b'],
      spread: { machines: 'preferred', zones: 'required' },
      global: { anything: 1 },
    },
    check: (rendered) => {
      const { labels } = rendered.one('StatefulSet').template.metadata
      assert.deepEqual([labels?.['team'], labels?.['app.kubernetes.io/name']], ['shop', 'chronik'])
      assert.equal(rendered.one('ConfigMap', 'log-lost-directories').data?.['names'], 'LxZYew86jHM3wLLlivjPIw,b')
      assert.equal(rendered.all('ServiceAccount').length, 0)
    },
  },
]

export const rejectedValueCases: readonly RejectedValuesCase[] = [
  { values: MONITORED, why: /basicAuthSecret: \/metrics requires authentication/ },
  { values: { replicas: 3 }, why: /replicas/ },
  // The chart must reject null, because Helm would drop the default value and leave the cluster unsecured.
  { values: { access: null }, why: /access/ },
  { values: { access: 'closed' }, why: /access.*secured/ },
  { values: { storage: { size: '20 GB' } }, why: /storage.size/ },
  { values: { config: { 'log.retention.hourz': 1 } }, why: /log\.retention\.hourz/ },
  { values: { config: { 'num.partitions': 0 } }, why: /num\.partitions/ },
  { values: { config: { peers: 'x' } }, why: /given by the value nodes/ },
  { values: { config: { 'delegation.token.secret.key': 'x' } }, why: /env, from a Secret/ },
  { values: { outside: { type: 'NodePort', nodePort: 31095 } }, why: /nodePort/ },
  { values: { outside: { type: 'LoadBalancer', hosts: ['a'] } }, why: /3 nodes, and 1 hosts/ },
  { values: { racks: ['a', 'b'] }, why: /3 nodes, and 2 racks/ },
  { values: { certificates: { from: 'secret' } }, why: /name the Secret/ },
  { values: { certificates: { issuer: { name: 'a', kind: 'Other' } } }, why: /issuer\.group too/ },
  {
    values: { outside: { type: 'NodePort', hosts: ['a'], externalTrafficPolicy: 'Local' } },
    why: /only on the machine of its pod/,
  },
  { values: { serviceAccount: { name: 'own', annotations: { a: 'b' } } }, why: /annotate the existing/ },
  { values: { secrets: 'helm' }, why: /can't see what the cluster has/ },
]
