// Generates the JSON schema for the Helm chart's values, including every node setting. A forbidden setting's only allowed value is an
// explanatory text, so that Helm prints the explanation in its error.

import { tlsConfigs } from '#foundation/base/config/security/tls-configs.ts'
import type { AnyConfigDefinition } from '#foundation/base/config/definition.ts'
import { envVarNameOfSetting, settings } from '#commands/cli/options/options.ts'
import { WATCHED_MEMBERS_MAX } from '#kafka/controller/members/member-image.ts'
import { APPLY_CONSENTS } from '#commands/cluster-file/plan.ts'
import { PRUNE_KINDS } from '#commands/cluster-file/prune-scopes.ts'
import { clusterFileExtensions, clusterFileSections } from './cluster-file-schema.ts'

/** Node settings that the chart manages, each with a note on the chart value to use instead. */
const ofTheChart: Readonly<Record<string, string>> = {
  'advertised.listeners': 'given by the value outside',
  'advertised.raft': 'given by the chart',
  'broker.rack': 'given by the value racks',
  'chronik.founding': 'given by the value founding',
  'chronik.s3.credentials.file': 'given by the value objectStoreSecret',
  'cluster.secret.file': 'given by the value secrets',
  'first.user.file': 'given by the value secrets',
  http: 'given by the chart',
  'http.token.file': 'given by the value secrets',
  join: 'given by the value nodes',
  'listener.security.protocol.map': 'given by the value access',
  listeners: 'given by the value outside',
  'log.dirs': 'given by the value storage',
  'lost.directory': 'given by the value lostDirectories',
  'node.id': 'given by the chart',
  peers: 'given by the value nodes',
  'port.base': 'given by the chart',
  raft: 'given by the chart',
  shards: 'given by the value shards',
}

type Schema = Readonly<Record<string, unknown>>

const text: Schema = { type: 'string' }
const whole: Schema = { type: 'integer' }
const isOn: Schema = { type: 'boolean' }
/** Loose schemas for values that Kubernetes validates itself. */
const map: Schema = { type: 'object' }
const list: Schema = { type: 'array' }
const texts: Schema = { type: 'array', items: text }
const textMap: Schema = { type: 'object', additionalProperties: text }
const oneOf = (...values: readonly unknown[]): Schema => ({ enum: values })
const matching = (pattern: string): Schema => ({ type: 'string', pattern })
const among = (properties: Readonly<Record<string, Schema>>): Schema => ({
  type: 'object',
  additionalProperties: false,
  properties,
})
/**
 * An object schema that allows only these properties. `optional` lists values added after the first release, which `helm upgrade
 * --reuse-values` omits.
 */
const exactly = (
  properties: Readonly<Record<string, Schema>>,
  optional: Readonly<Record<string, Schema>> = {},
): Schema => ({
  ...among({ ...properties, ...optional }),
  required: Object.keys(properties).filter((name) => !mayBeEmpty(properties[name])),
})

/**
 * Whether the schema may allow this value to be absent. Other values are required, because setting one to null makes Helm drop its
 * default, which for `access` would leave the cluster unsecured.
 */
function mayBeEmpty({ type, pattern, required }: Schema = {}): boolean {
  if (type === 'string') return pattern === undefined || new RegExp(String(pattern)).test('')
  return type === 'array' || (type === 'object' && required === undefined)
}

const nodeCount: Schema = { ...whole, minimum: 1, maximum: WATCHED_MEMBERS_MAX }
const topicPatterns: Schema = { type: 'array', items: matching('^[A-Za-z0-9._*-]+$') }
const linkSchema = among({
  enabled: isOn,
  from: matching('^$|:[0-9]+$'),
  secret: text,
  topics: topicPatterns,
  exclude: topicPatterns,
  skip: {
    type: 'array',
    items: oneOf('groups', 'group-configs', 'queue-configs', 'acls', 'revocations', 'quotas', 'schemas'),
  },
  rate: matching('^$|^[0-9]'),
  // Reject URLs with credentials, which would be visible in the pod's spec.
  registry: matching('^$|^https?://[^@]+$'),
  resources: map,
})
const icebergSchema = among({ enabled: isOn, writers: { ...whole, minimum: 1 }, image: text, resources: map })
const pushSchema = among({ enabled: isOn, secret: text, replicas: { ...whole, minimum: 1 }, resources: map })
const applySchema = among({
  enabled: isOn,
  secret: text,
  files: { ...textMap, propertyNames: matching('^[\\w-][\\w.-]*(/[\\w-][\\w.-]*)*$') },
  prune: { type: 'array', items: matching(`^(${PRUNE_KINDS.join('|')})(:.+)?$`) },
  // After a lockout, the chart's own pods could no longer reach the cluster.
  allow: { type: 'array', items: oneOf(...APPLY_CONSENTS.filter((consent) => consent !== 'lockout')) },
  resources: map,
})

export function chartSchemaText(): string {
  const schema = {
    $schema: 'http://json-schema.org/draft-07/schema#',
    ...exactly(
      {
        nodes: nodeCount,
        access: oneOf('secured', 'open'),
        image: exactly({ repository: matching('.'), tag: text, pullPolicy: oneOf('Always', 'IfNotPresent', 'Never') }),
        imagePullSecrets: list,
        storage: exactly({ size: matching('^[0-9.]+([KMGTPE]i?|k)$'), className: text }),
        config: configSchema(),
        resources: map,
        secrets: oneOf('helm', 'existing'),
        certificates: exactly({
          from: oneOf('helm', 'cert-manager', 'secret'),
          issuer: exactly({ name: text, kind: matching('.'), group: text }),
          secret: text,
          names: texts,
        }),
        outside: exactly(
          {
            type: oneOf('none', 'LoadBalancer', 'NodePort'),
            hosts: { type: 'array', items: matching('^[A-Za-z0-9.-]+$') },
            port: { ...whole, minimum: 1, maximum: 65_535 },
            nodePort: { ...whole, minimum: 10, maximum: 65_520, multipleOf: 10 },
            sources: { type: 'array', items: matching('/[0-9]+$') },
            externalTrafficPolicy: matching('^(Cluster|Local)?$'),
            annotations: textMap,
          },
          { loadBalancers: { ...whole, minimum: 0, maximum: WATCHED_MEMBERS_MAX } },
        ),
        spread: exactly(
          { machines: oneOf('required', 'preferred'), zones: oneOf('required', 'preferred') },
          { minZones: { ...whole, minimum: 1 } },
        ),
        racks: texts,
        objectStoreSecret: text,
        lostDirectories: texts,
        backup: exactly({
          run: oneOf('none', 'backup', 'restore'),
          store: matching('^$|^(s3|azure|file)://.'),
          name: matching('.'),
          keySecret: text,
          keep: { ...whole, minimum: 1 },
          args: list,
        }),
        monitoring: exactly({
          serviceMonitor: exactly({ enabled: isOn, labels: textMap, basicAuthSecret: text }),
          rules: exactly({ enabled: isOn, labels: textMap }),
          dashboard: exactly({ enabled: isOn, labels: textMap }),
        }),
        networkPolicy: exactly({ enabled: isOn, clients: list }),
        serviceAccount: exactly({ name: text, annotations: textMap }),
        podLabels: textMap,
        podAnnotations: textMap,
        env: list,
        volumes: list,
        volumeMounts: list,
        nodeSelector: textMap,
        tolerations: list,
        affinity: map,
        priorityClassName: text,
        podSecurityContext: map,
        securityContext: map,
        clusterDomain: matching('^[a-z0-9.-]+$'),
        ipv6: isOn,
        // Allow `global`, which Helm passes to every subchart.
        global: map,
      },
      {
        openshift: isOn,
        founders: oneOf(0, 1, 3, 5, 7),
        founding: oneOf('auto', 'allowed', 'never'),
        shards: nodeCount,
        link: linkSchema,
        iceberg: icebergSchema,
        push: pushSchema,
        apply: applySchema,
        ...clusterFileSections,
      },
    ),
    ...clusterFileExtensions,
  }
  return `${JSON.stringify(schema, undefined, 2)}\n`
}

function configSchema(): Schema {
  const known = settings.map(({ key, environment, definition }) => {
    const from = ofTheChart[key] ?? fromSecret(definition, environment)
    return [key, from === undefined ? valueSchema(definition) : { const: from }] as const
  })
  const ofListeners = Object.entries(tlsConfigs).map(([name, definition]) => {
    const from = fromSecret(definition, envVarNameOfSetting(`listener.name.outside.${name}`))
    return [
      `^listener\\.name\\.(inside|outside|http)\\.${name.replaceAll('.', '\\.')}$`,
      from === undefined ? valueSchema(definition) : { const: from },
    ] as const
  })
  return { ...among(Object.fromEntries(known)), patternProperties: Object.fromEntries(ofListeners) }
}

const fromSecret = ({ type }: AnyConfigDefinition, environment: string): string | undefined =>
  type === 'password' ? `given by the value env, from a Secret, as ${environment}` : undefined

/** Returns a config's schema. Numbers may be quoted, because Helm keeps only 53 bits of unquoted ones. */
function valueSchema({ type, values, min, max, documentation }: AnyConfigDefinition): Schema {
  const description = { description: documentation }
  const bounds = {
    ...(min === undefined ? {} : { minimum: min }),
    maximum: Math.min(max ?? Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER),
  }
  switch (type) {
    case 'boolean':
      return { ...description, enum: [true, false] }
    case 'int':
    case 'long':
      return { ...description, type: ['integer', 'string'], ...bounds, pattern: '^-?[0-9]+$' }
    case 'double':
      return { ...description, type: ['number', 'string'], ...bounds, pattern: '^[0-9.]+$' }
    case 'enum':
      return { ...description, enum: values }
    case 'list':
      return { ...description, type: ['array', 'string'], items: values ? { enum: values } : text }
    case 'string':
    case 'password':
      return { ...description, type: 'string' }
  }
}
