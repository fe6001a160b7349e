// Nodes in this process that trust a test provider on every port, with a wall clock that tests can move.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { Cluster } from '#clients/client/cluster.ts'
import type { LogFields } from '#foundation/env/env.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { ACL_NAME_LENGTH_MAX } from '#foundation/security/acls/acl-binding.ts'
import { Chronik } from '#node/server/chronik.ts'
import { AUDIENCE, CLIENT_SECRET, startProvider } from './provider.ts'

/** The address of an imagined proxy that terminates TLS. Tests only put it in headers. */
export const PUBLIC_ORIGIN = 'https://console.invalid'
export const NODE_TOKEN = 'node-token'

const manyGroups = (count: number, length = 36): string[] =>
  Array.from({ length: count }, (_, i) => String(i).padStart(length, 'g'))
const GROUPS = {
  root: ['admins'],
  alice: ['staff'],
  bob: ['staff', 'contractors'],
  many: manyGroups(200),
  excess: manyGroups(201),
  rootOfMany: ['admins', ...manyGroups(199)],
  longest: manyGroups(200, ACL_NAME_LENGTH_MAX - 'sso:'.length),
  ...Object.fromEntries([1, 22, 23, 24, 61, 200].map((count) => [`in-${count}`, manyGroups(count)])),
}

export const bearer = (token: string) => ({ authorization: `Bearer ${token}` })

export type SsoCluster = Awaited<ReturnType<typeof startSsoCluster>>

/** With `isOpen`, anonymous callers are superusers, so a credential that is ignored shows as success. */
export async function startSsoCluster({ size = 1, isOpen = false, consoleOrigin = PUBLIC_ORIGIN } = {}) {
  const directory = mkdtempSync(`${tmpdir()}/chronik-sso-`)
  writeFileSync(`${directory}/secret`, `${CLIENT_SECRET}\n`)
  const provider = await startProvider(`${consoleOrigin}/oidc/callback`, GROUPS)
  const audited: LogFields[] = []
  const time = { aheadMs: 0 }
  const real = nodeEnv()
  const env = {
    ...real,
    clock: { monotonicMs: () => real.clock.monotonicMs(), nowMs: () => real.clock.nowMs() + time.aheadMs },
    log: new FakeLogger('info', ({ fields }) => void (fields['event'] === 'access' && audited.push(fields))),
  }
  const base = await freePorts(3 * size)
  const host = '127.0.0.1'
  const peers = Array.from({ length: size }, (_, i) => ({ nodeId: i + 1, host, port: base + i }))
  const start = (i: number): Promise<Chronik> =>
    Chronik.start({
      env,
      nodeId: i + 1,
      dataDir: `${directory}/${i}`,
      ...(size > 1 && {
        cluster: { raft: { host, port: base + i }, peers, secret: 'the secret of this test cluster' },
      }),
      listeners: [
        { name: 'SSO', securityProtocol: 'SASL_PLAINTEXT', host, port: 0 },
        ...(isOpen ? [{ name: 'PLAINTEXT', host, port: 0 }] : []),
      ],
      http: { host, port: base + 2 * size + i },
      httpMetrics: 'rights',
      ...(!isOpen && { httpToken: NODE_TOKEN, firstUser: { name: 'admin', password: 'first' } }),
      config: {
        'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'super.users': 'User:admin;Group:sso:admins;User:ANONYMOUS',
        'sasl.enabled.mechanisms': 'OAUTHBEARER',
        'sasl.oauthbearer.jwks.endpoint.url': `${provider.issuer}/jwks`,
        'sasl.oauthbearer.expected.issuer': provider.issuer,
        'sasl.oauthbearer.expected.audience': AUDIENCE,
        'listener.name.sso.chronik.oauth.groups.claim': 'groups',
        'listener.name.sso.oauthbearer.chronik.oauth.principal.prefix': 'sso:',
        'http.oauth.listener': 'sso',
        'http.oidc.client.id': 'console',
        'http.oidc.client.secret.file': `${directory}/secret`,
        'http.oidc.redirect.url': `${consoleOrigin}/oidc/callback`,
        'http.oidc.audience': AUDIENCE,
        'chronik.schema.registry.address': `${host}:${base + size + i}`,
        'delegation.token.secret.key': 'the key of delegation tokens',
      },
    })
  const nodes = await Promise.all(peers.map((_, i) => start(i)))
  return {
    directory,
    provider,
    nodes,
    audited,
    time,
    api: async (user: string) => new ApiCaller(nodes[0]!.http, bearer(await provider.token(user))),
    kafka<T>(user: string, act: (client: Cluster) => Promise<T>): Promise<T> {
      const client = new Cluster(real, {
        bootstrap: [{ host, port: nodes[0]!.listeners[0]!.advertisedPort }],
        login: { mechanism: 'OAUTHBEARER', token: () => provider.token(user), extensions: [] },
      })
      return act(client).finally(() => client.close())
    },
    async restart(i: number): Promise<void> {
      await nodes[i]!.stop()
      nodes[i] = await start(i)
    },
    async stop(): Promise<void> {
      await Promise.all(nodes.map((node) => node.stop()))
      provider.stop()
      rmSync(directory, { recursive: true })
    },
  }
}
