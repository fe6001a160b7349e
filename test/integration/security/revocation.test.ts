// Revocations, logouts and hidden groups on three simulated nodes, with every kind of listener. `identity/revocation.test.ts` covers
// the HTTP port.

import assert from 'node:assert/strict'
import { before, mock, test } from 'node:test'
import { ClusterLogouts } from '#node/admin/callers/sso/logouts.ts'
import { setPasswordChanges } from '#kafka/broker/testing/logins.ts'
import { RawClient } from '#kafka/broker/testing/raw-client.ts'
import { fetchRequest } from '#kafka/broker/testing/requests.ts'
import { listRevocations, reinstateUser, revokeUser } from '#clients/client/admin/revocations.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { ConfigOperation, ResourceType } from '#kafka/controller/commands.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Env } from '#foundation/env/env.ts'
import { NetError } from '#foundation/env/network.ts'
import { realTime } from '#foundation/env/node/real-time.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { EXPECTED_TOKEN_CONFIGS, IdentityProvider } from '#foundation/env/node/testing/identity-provider.ts'
import { CertificateAuthority } from '#foundation/env/node/tls/certificate-authority.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { listRevocationsApi, reinstateUserApi, revokeUserApi } from '#foundation/protocol/messages/revocations.ts'
import { PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { tokenSecret } from '#foundation/security/identity/delegation-token.ts'
import { userPrincipal } from '#foundation/security/identity/principal.ts'
import { encodeSaslPlainMessage } from '#foundation/security/sasl/plain.ts'
import { ScramClient } from '#foundation/security/sasl/scram-client.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { saltPassword } from '#foundation/security/sasl/scram-credential.ts'

/** BARE trusts the same provider as SSO, but has neither its prefix nor its groups claim. EXT has another prefix. */
const PORTS = { PLAINTEXT: 9092, SSO: 1, BARE: 2, SSL: 3, EXT: 4 }
const SKEW_MS = 5_000
const DAY_MS = 86_400_000
const TOKEN_KEY = 'the key of delegation tokens'

const provider = new IdentityProvider()
const authority = CertificateAuthority.make('test CA', 1)
const metadata = new Map<number, MetadataView>()
let cluster: SimCluster
let env: Env

const controller = (): MetadataView => metadata.get(cluster.up[0]!)!

async function addAcl(principal: string, permission: keyof typeof Permission, resourceName: string): Promise<void> {
  const pattern = { resourceType: AclResource.topic, patternType: PatternType.literal, resourceName }
  const acl = { ...pattern, principal, host: '*', operation: AclOperation.read, permission: Permission[permission] }
  await cluster.settle(controller().createAccessRules([acl]))
}

before(async () => {
  const own = authority.issue('node', { hosts: [], days: 1 })
  cluster = SimCluster.off({
    config: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS;User:root;Group:sso:admins',
      'sasl.enabled.mechanisms': 'OAUTHBEARER,PLAIN,SCRAM-SHA-256',
      ...EXPECTED_TOKEN_CONFIGS,
      'sasl.oauthbearer.jwks.endpoint.url': 'https://id/keys',
      'sasl.oauthbearer.clock.skew.seconds': String(SKEW_MS / 1000),
      'listener.name.sso.chronik.oauth.groups.claim': 'groups',
      'listener.name.sso.chronik.oauth.principal.prefix': 'sso:',
      'listener.name.ext.chronik.oauth.principal.prefix': 'ext:',
      'chronik.oauth.shared.names': 'root',
      'delegation.token.secret.key': TOKEN_KEY,
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.key': own.key,
      'ssl.keystore.certificate.chain': own.certificate + authority.certificate,
      'ssl.truststore.type': 'PEM',
      'ssl.truststore.certificates': authority.certificate,
      'ssl.client.auth': 'required',
      'ssl.principal.mapping.rules': 'RULE:^CN=(.*)$/$1/',
    },
  })
  cluster.simulation.host('id').answerHttp(443, () => ({ status: 200, headers: {}, body: provider.published }))
  for (const id of cluster.ids) {
    const at = (name: keyof typeof PORTS) => ({ name, host: `node-${id}`, port: PORTS[name] })
    cluster.options.set(id, {
      listeners: [
        at('PLAINTEXT'),
        { ...at('SSO'), securityProtocol: 'SASL_PLAINTEXT' },
        { ...at('BARE'), securityProtocol: 'SASL_PLAINTEXT', plainUsers: [{ user: 'sso:eve', password: 'listed' }] },
        { ...at('EXT'), securityProtocol: 'SASL_PLAINTEXT' },
        { ...at('SSL'), securityProtocol: 'SSL' },
      ],
      observer: { follows: (view) => void metadata.set(id, view as MetadataView), stepped() {}, closed() {} },
    })
  }
  await cluster.boot(...cluster.ids)
  env = cluster.simulation.host('people').boot()
  for (const topic of ['news', 'payroll']) await cluster.create(topic)
  await addAcl('User:*', 'allow', '*')
  await addAcl('Group:sso:contractors', 'deny', 'payroll')
})

/** Connects to a node and authenticates. Returns undefined if the node refuses. */
type Login = (node: number) => Promise<RawClient | undefined>

const connect = (node: number, listener: keyof typeof PORTS, more = {}): Promise<RawClient> =>
  RawClient.connect(env.network, PORTS[listener], { host: `node-${node}`, ...more })

const withMessage =
  (listener: keyof typeof PORTS, mechanism: string, authBytes: Uint8Array): Login =>
  async (node) => {
    const client = await connect(node, listener)
    await client.send(APIS.SaslHandshake, 1, { mechanism })
    return (await client.send(APIS.SaslAuthenticate, 1, { authBytes })).errorCode === 0 ? client : undefined
  }

function withToken(user: string, claims: object = {}, listener: keyof typeof PORTS = 'SSO'): Login {
  const nowMs = env.clock.nowMs()
  const token = provider.tokenFor(user, nowMs + DAY_MS, { claims: { iat: Math.floor(nowMs / 1000), ...claims } })
  return withMessage(listener, 'OAUTHBEARER', Buffer.from(`n,,\u0001auth=Bearer ${token}\u0001\u0001`))
}

async function withPassword(user: string): Promise<Login> {
  await cluster.settle(controller().alterUsers(setPasswordChanges(user, 'secret')))
  return withMessage('SSO', 'PLAIN', encodeSaslPlainMessage({ user, password: 'secret' }))
}

async function withDelegationToken(user: string): Promise<Login> {
  const parties = { owner: userPrincipal(user), requester: userPrincipal('admin'), renewers: [] }
  const { id } = (await cluster.settle(controller().createToken({ ...parties, lifetimeMs: -1 }))).token!
  const password = Buffer.from(tokenSecret(TOKEN_KEY, id)).toString('base64')
  return async (node) => {
    const client = await connect(node, 'SSO')
    const mechanism = 'SCRAM-SHA-256'
    const scram = new ScramClient({ mechanism, user: id, password, nonce: 'nonce', isToken: true })
    const send = (text: string) => client.send(APIS.SaslAuthenticate, 1, { authBytes: Buffer.from(text) })
    await client.send(APIS.SaslHandshake, 1, { mechanism })
    const { authBytes } = await send(scram.begin())
    return (await send(scram.prove(Buffer.from(authBytes).toString()))).errorCode === 0 ? client : undefined
  }
}

function withCertificate(user: string, validFromMs: number): Login {
  // The CA backdates by a day.
  const clock = mock.method(realTime, 'nowMs', () => validFromMs + DAY_MS)
  const { certificate, key } = authority.issue(user, { hosts: [], days: 1 })
  clock.mock.restore()
  const identity = { certificates: Buffer.from(certificate + authority.certificate), key: Buffer.from(key) }
  return async (node) => {
    const client = await connect(node, 'SSL', { tls: { identity, authorities: Buffer.from(authority.certificate) } })
    return (await client.send(APIS.ApiVersions, 0, {}).catch(ifClosed)) && client
  }
}

function ifClosed(error: unknown): undefined {
  if (!(error instanceof NetError)) throw error
}

/** For each running node, the topics that the login may read there, or `refused`. */
async function access(login: Login): Promise<string[]> {
  const at = async (node: number): Promise<string> => {
    const client = await login(node)
    if (client === undefined) return 'refused'
    const readable: string[] = []
    for (const topic of ['news', 'payroll']) {
      const { responses } = await client.send(APIS.Fetch, 11, fetchRequest(topic, 0, { maxWaitMs: 0 }))
      if (responses[0]!.partitions[0]!.errorCode !== ErrorCode.TOPIC_AUTHORIZATION_FAILED) readable.push(topic)
    }
    client.close()
    return readable.join()
  }
  return [...new Set(await cluster.settle(Promise.all(cluster.up.map(at))))]
}

const EVERYTHING = ['news,payroll']

test("a group's Deny holds under a narrower scope, on another listener and with a delegation token", async () => {
  const groups = ['contractors']
  assert.deepEqual(await access(withToken('never-seen')), ['news'])
  assert.deepEqual(await access(await withDelegationToken('sso:never-seen')), ['news'])
  await addAcl('User:dora', 'allow', 'payroll')
  assert.deepEqual(await access(withToken('dora', { groups }, 'BARE')), ['news'])

  await addAcl('User:sso:carl', 'allow', 'payroll')
  const others = [withToken('carl'), await withDelegationToken('sso:carl'), await withPassword('sso:carl')]
  assert.deepEqual(await access(withToken('carl', { groups })), ['news'])
  for (const login of others) assert.deepEqual(await access(login), ['news'])
  await cluster.pass(1_000)
  assert.deepEqual(await access(withToken('carl', { groups: ['staff'] })), EVERYTHING)
  for (const login of others) assert.deepEqual(await access(login), EVERYTHING)
})

test("a group's new Deny applies at once to its members' passwords and delegation tokens", async () => {
  const interns = 'interns-of-the-finance-department'
  const credentialsOf = async (user: string, groups: string[]): Promise<Login[]> => {
    assert.deepEqual(await access(withToken(user, { groups })), EVERYTHING)
    await addAcl(`User:sso:${user}`, 'allow', 'payroll')
    return [withToken(user), await withDelegationToken(`sso:${user}`), await withPassword(`sso:${user}`)]
  }
  const [member, other] = [await credentialsOf('fay', [interns]), await credentialsOf('gus', [`${interns}-2`])]
  await addAcl(`Group:sso:${interns}`, 'deny', 'payroll')
  for (const login of member) assert.deepEqual(await access(login), ['news'])
  for (const login of other) assert.deepEqual(await access(login), EVERYTHING)
})

test("another group's Deny spares known groups, an application with its own ACL, and a user with a password", async () => {
  await addAcl('User:sso:billing', 'allow', 'payroll')
  const spared = [
    withToken('billing'),
    withToken('ann', { groups: [] }),
    withToken('ann', { groups: ['staff'] }, 'BARE'),
  ]
  for (const login of [...spared, await withPassword('app'), await withDelegationToken('app')]) {
    assert.deepEqual(await access(login), EVERYTHING)
  }
})

test('a revoked user is out of every listener within a second, also after restarts', async () => {
  const nowSeconds = Math.floor(env.clock.nowMs() / 1000)
  const logins = {
    token: withToken('eve'),
    'token on a listener without the prefix': withToken('eve', {}, 'BARE'),
    'token without iat': withToken('eve', { iat: undefined }),
    'token of a provider whose clock is ahead': withToken('eve', { iat: nowSeconds + SKEW_MS / 1000 }),
    'delegation token': await withDelegationToken('sso:eve'),
    password: await withPassword('sso:eve'),
    'password in the configs': withMessage(
      'BARE',
      'PLAIN',
      encodeSaslPlainMessage({ user: 'sso:eve', password: 'listed' }),
    ),
    certificate: withCertificate('sso:eve', env.clock.nowMs()),
  }
  const absent = cluster.ids.find((id) => id !== cluster.leaderOf('news'))!
  cluster.kill(absent)
  const open = new Set<string>()
  for (const [name, login] of Object.entries({ ...logins, bystander: withToken('ann') })) {
    for (const node of cluster.up) {
      for (const isPolling of [false, true]) {
        const client = (await cluster.settle(login(node)))!
        const label = `${name} ${node} ${isPolling}`
        open.add(label)
        void client.closed.then(() => open.delete(label))
        if (isPolling)
          void client.send(APIS.Fetch, 11, fetchRequest('news', 0, { maxWaitMs: 60_000, minBytes: 1 })).catch(ifClosed)
      }
    }
  }
  assert.equal(open.size, 36)
  await cluster.pass(2_000)
  const admin = cluster.client()
  const { warnings, ...report } = await cluster.settle(revokeUser(admin, 'sso:eve'))
  assert.partialDeepStrictEqual(report, { hadPassword: true, delegationTokens: 1 })
  assert.match(warnings.join(), new RegExp(`^node ${absent} can't be reached`))
  await cluster.pass(1_000)
  assert.deepEqual(
    [...open].map((label) => label.split(' ')[0]),
    Array(4).fill('bystander'),
  )

  const assertRefused = async (): Promise<void> => {
    for (const [name, login] of Object.entries(logins)) assert.deepEqual(await access(login), ['refused'], name)
  }
  await cluster.boot(absent)
  await assertRefused()
  for (const id of cluster.ids) cluster.kill(id)
  await cluster.boot(...cluster.ids)
  await cluster.pass(SKEW_MS + 1_000)
  await assertRefused()

  const newer = [
    withToken('eve', { groups: [] }),
    withCertificate('sso:eve', env.clock.nowMs()),
    await withPassword('sso:eve'),
  ]
  for (const login of newer) assert.deepEqual(await access(login), EVERYTHING)
  const [other, own] = await cluster.settle(listRevocations(admin))
  assert.deepEqual([other?.user, own], ['ext:eve', report.revocation])
  await cluster.settle(reinstateUser(admin, 'sso:eve'))
  admin.close()
  assert.deepEqual(await access(logins.certificate), EVERYTHING)
})

test("a revocation covers the provider's other prefixes, and names a user without a prefix", async () => {
  const [prefixed, bare] = [await withDelegationToken('ext:ida'), await withDelegationToken('ida')]
  const admin = cluster.client(env)
  const { warnings, ...report } = await cluster.settle(revokeUser(admin, 'sso:ida'))
  assert.partialDeepStrictEqual(report, { otherNames: ['ext:ida'], delegationTokens: 1, oauthSkewMs: SKEW_MS })
  assert.match(warnings.join('\n'), /is User:ida.*revoke" for ida\nsso:ida may be a superuser through Group:sso:admins/)
  assert.deepEqual([await access(prefixed), await access(bare)], [['refused'], ['news']])
  await cluster.settle(reinstateUser(admin, 'sso:ida'))
  assert.deepEqual(await cluster.settle(listRevocations(admin)), [])
  admin.close()
})

test('a revocation of an unknown name says what is probably wrong', async () => {
  await access(withToken('bob', { groups: ['staff'] }))
  const admin = cluster.client(env)
  const mistakes = {
    'sso:Bob': /did you mean sso:bob/,
    'sso:bob ': /ends with a space/,
    'sso:staff': /the name of a group/,
    'sso:somebody-else': /check its spelling/,
  }
  for (const [user, advice] of Object.entries(mistakes)) {
    const { isUnknown, warnings } = await cluster.settle(revokeUser(admin, user))
    assert.ok(isUnknown, user)
    assert.match(warnings[0]!, advice)
  }
  assert.equal((await cluster.settle(revokeUser(admin, 'sso:bob'))).isUnknown, false)
  admin.close()
})

test('a user without ACLs on the cluster can neither change nor list revocations', async () => {
  const client = (await cluster.settle(withToken('ann')(1)))!
  const requests = [
    client.send(revokeUserApi, 0, { user: 'app', notBeforeMs: -1 }),
    client.send(reinstateUserApi, 0, { user: 'app' }),
    client.send(listRevocationsApi, 0, {}),
  ]
  for (const { errorCode } of await cluster.settle(Promise.all(requests))) {
    assert.equal(errorCode, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
  }
})

test("a superuser's requests that race with the revocation do not undo it", async () => {
  const client = (await cluster.settle((await withPassword('root'))(1)))!
  const codes = new Set<number>()
  const reinstate = () => client.send(reinstateUserApi, 0, { user: 'root' }).catch(ifClosed)
  const race = async (): Promise<void> => {
    for (let i = 0; i < 200; i++) {
      const response = await reinstate()
      if (response === undefined) return
      codes.add(response.errorCode)
      await sleepFor(env.timers, 10)
    }
  }
  await cluster.settle(Promise.all([race(), controller().revokeUser({ user: 'root', by: 'User:admin' })]))
  assert.deepEqual([...codes], [ErrorCode.INVALID_REQUEST])
  assert.ok(controller().image.revocations.has('root'))
})

test("no request of a user takes effect after the user's revocation, on any node and with any credential", async () => {
  const logins = [() => withPassword('root'), () => withDelegationToken('root'), () => withToken('root', {}, 'BARE')]
  const codes = new Set<number>()
  for (const loginOf of logins) {
    await cluster.settle(controller().reinstateUser('root'))
    await cluster.pass(61_000)
    const clients = await cluster.settle(Promise.all(cluster.up.map(await loginOf())))
    const [salt, saltedPassword] = [
      Buffer.from('salt'),
      saltPassword('SCRAM-SHA-256', 'secret', { salt: Buffer.from('salt'), iterations: 4096 }),
    ]
    const upsertions = [{ name: 'root', mechanism: 1, iterations: 4096, salt, saltedPassword }]
    const race = async (client: RawClient | undefined): Promise<void> => {
      for (let i = 0; i < 200; i++) {
        const response = await client!
          .send(APIS.AlterUserScramCredentials, 0, { deletions: [], upsertions })
          .catch(ifClosed)
        if (response === undefined) return
        codes.add(response.results[0]!.errorCode)
        await sleepFor(env.timers, 5)
      }
    }
    const revoking = sleepFor(env.timers, 50).then(() => controller().revokeUser({ user: 'root', by: 'User:admin' }))
    await cluster.settle(Promise.all([revoking, ...clients.map(race)]))
    assert.equal(controller().image.users.has('root'), false)
  }
  assert.deepEqual([...codes], [ErrorCode.NONE, ErrorCode.CLUSTER_AUTHORIZATION_FAILED])
})

test("a restore may copy its own user's revocation, if that user has a new password", async () => {
  const client = (await cluster.settle((await withPassword('root'))(1)))!
  const revoke = async (notBeforeMs: number) =>
    (await cluster.settle(client.send(revokeUserApi, 0, { user: 'root', notBeforeMs }))).errorCode
  assert.deepEqual([await revoke(1), await revoke(-1)], [ErrorCode.NONE, ErrorCode.INVALID_REQUEST])
  client.close()
})

test('a logout without a majority holds on its node at once, and on the others when they are back', async () => {
  const logoutsAt = (id: number) => new ClusterLogouts(env, metadata.get(id)!, new AbortController().signal)
  const session = { id: 'one', expiresMs: Math.ceil(env.clock.nowMs()) + DAY_MS }
  const first = logoutsAt(1)
  for (const id of [2, 3]) cluster.kill(id)
  await cluster.pass(3_000)
  assert.equal(await cluster.settle(first.add('sso:ann', session)), false)
  assert.ok(first.has('sso:ann', session))
  await cluster.pass(6_000)
  await cluster.boot(2, 3)
  await cluster.until('the logout holds everywhere', () =>
    cluster.ids.every((id) => logoutsAt(id).has('sso:ann', session)),
  )
  assert.equal(logoutsAt(2).has('sso:ann', { ...session, id: 'another' }), false)
  // A node closes its clients' connections until it has found its metadata current again.
  await cluster.pass(3_000)
})

test('a user who may alter a denied queue, but not read it, can not untie its dead letters', async () => {
  const takes = 'errors.deadletterqueue.group.enable'
  const admin = cluster.client(env)
  await cluster.settle(createTopic(admin, { name: 'dlq.payroll', partitions: 1, configs: { [takes]: 'true' } }))
  admin.close()
  const pattern = { resourceType: AclResource.topic, patternType: PatternType.literal, resourceName: '*', host: '*' }
  const acl = { ...pattern, principal: 'User:*', operation: AclOperation.alterConfigs, permission: Permission.allow }
  await cluster.settle(controller().createAccessRules([acl]))
  const untie = async (groups: string[]): Promise<number[]> => {
    const client = (await cluster.settle(withToken('finn', { groups })(1)))!
    const resource = { resourceType: ResourceType.topic, resourceName: 'dlq.payroll' }
    const configs = [{ name: takes, value: 'false', configOperation: ConfigOperation.set }]
    const answers = [
      await cluster.settle(
        client.send(APIS.AlterConfigs, 1, { resources: [{ ...resource, configs: [] }], validateOnly: true }),
      ),
      await cluster.settle(
        client.send(APIS.IncrementalAlterConfigs, 1, { resources: [{ ...resource, configs }], validateOnly: true }),
      ),
    ]
    client.close()
    return answers.map(({ responses }) => responses[0]!.errorCode)
  }
  assert.deepEqual(await untie(['contractors']), Array(2).fill(ErrorCode.TOPIC_AUTHORIZATION_FAILED))
  assert.deepEqual(await untie(['staff']), [ErrorCode.NONE, ErrorCode.NONE])
})
