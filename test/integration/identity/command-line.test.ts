// `chronik login`, `whoami` and `logout`, and which commands get the stored token.

import assert from 'node:assert/strict'
import { statSync, writeFileSync } from 'node:fs'
import { after, before, test } from 'node:test'
import { parseAddresses } from '#foundation/base/parse-options.ts'
import { command as acl } from '#commands/cli/commands/acl.ts'
import { command as cluster } from '#commands/cli/commands/cluster.ts'
import { command as login } from '#commands/cli/commands/login.ts'
import { command as logout } from '#commands/cli/commands/logout.ts'
import { command as schema } from '#commands/cli/commands/schema.ts'
import { command as whoami } from '#commands/cli/commands/whoami.ts'
import type { HttpRequestSender } from '#commands/cli-common/connect/admin-client.ts'
import { commandConfigOf } from '#commands/cli-common/connect/cluster-access.ts'
import { findClusterLogin } from '#commands/cli-common/login/cluster-login.ts'
import { changeStoredLogins, type LoginTokens, readStoredLogins } from '#commands/cli-common/login/stored-logins.ts'
import { realAdminCliContext } from '#commands/cli/real-admin-context.ts'
import { runOneCommand } from '#commands/cli/testing/run-one.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { AUDIENCE, confirmAtProvider } from './provider.ts'
import { type SsoCluster, startSsoCluster } from './sso-cluster.ts'

const COMMANDS = { acl, cluster, login, logout, schema, whoami }
let sso: SsoCluster
let world: ReturnType<typeof realAdminCliContext>
let file: string
before(async () => {
  sso = await startSsoCluster()
  world = { ...realAdminCliContext(), environment: { HOME: sso.directory, CHRONIK_BOOTSTRAP: sso.nodes[0]!.bootstrap } }
  file = `${sso.directory}/.config/chronik/logins.json`
})
after(() => sso.stop())

/** Logs in at the provider, and follows its redirect to the command if there is one. */
async function browse(url: string, user: string): Promise<void> {
  const last = await confirmAtProvider(url, user)
  if (last.origin === sso.provider.issuer) return
  last.hostname = '127.0.0.1'
  assert.match(await (await fetch(last)).text(), /close this page/)
}

/** Returns the exit code and all output. If the command asks for a confirmation in a browser, `user` gives it. */
async function run(
  line: string,
  { user = 'root', callHttp = world.callHttp, environment = world.environment, isAtTerminal = false } = {},
): Promise<string> {
  const [name, ...args] = line.split(' ') as [keyof typeof COMMANDS, ...string[]]
  const printed: string[] = []
  let confirming: Promise<unknown> | undefined
  const say = (text: string): void => {
    const url = /^open (\S+)/.exec(text)?.[1]
    if (url === undefined) printed.push(text)
    else confirming = browse(url, user)
  }
  const terminal = {
    progress: isAtTerminal ? () => {} : undefined,
    openBrowser: (url: string) => void printed.push(`started a browser at ${url}`),
  }
  const output = { isClosed: false, write: async (text: string | Uint8Array) => void printed.push(String(text)) }
  const code = await runOneCommand(
    name,
    () => COMMANDS[name](() => ({ ...world, ...terminal, say, output, callHttp, environment })),
    args,
    printed,
  )
  await confirming
  return `${code} ${printed.filter((text) => !text.includes('oidc-provider')).join('\n')}`
}

const logIn = (flags: string) => run(`login --issuer ${sso.provider.issuer} ${flags}`)

const changeTokens = (change: Partial<LoginTokens>) =>
  changeStoredLogins(file, (logins, save) =>
    save(logins.map((one) => ({ ...one, tokens: { ...one.tokens, ...change } }))),
  )

test('a login that would not work says why, and stores nothing', async () => {
  assert.match(await run('whoami'), /^1 .*chronik login/)
  assert.match(await run('login'), /^2 .*--issuer URL --client-id ID/)
  assert.match(await logIn('--client-id cli --audience cli'), /^2 .*ID tokens would pass/)
  assert.match(await logIn('--client-id nobody'), /^1 .*must name a public client/)
  assert.match(await logIn('--client-id cli'), /^1 .*not a signed JWT/)
  assert.match(await logIn('--client-id cli --audience urn:other'), /^1 .*refused the token .*audience urn:other/)
  assert.deepEqual(await readStoredLogins(file), [])
})

test('one login serves the Kafka protocol, the HTTP API and the registry', async () => {
  assert.match(await logIn(`--client-id cli --audience ${AUDIENCE}`), /^0 logged in to \S+ as User:sso:root$/)
  assert.equal(statSync(file).mode & 0o777, 0o600)
  assert.match(await run('whoami'), /^0 principal +User:sso:root\ngroups +Group:sso:admins\n/)
  for (const line of ['cluster status', 'schema list', 'acl add --user-group sso:staff --allow read --topic t'])
    assert.match(await run(line), /^0 /)
  assert.equal(await run('acl add --user-group sso:guests --deny all --topic t'), '0 added 1 ACL')
  assert.match(
    await run('acl add --user-group guests --deny all --topic t'),
    /^2 .*Group:guests matches nobody: every group begins with Group:sso:[^]*no ACL was added/,
  )
  assert.match(await run('acl list --user-group sso:staff'), /Group:sso:staff +\* +allow/)
  writeFileSync(`${sso.directory}/sasl`, 'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER')
  assert.match(await run(`whoami --command-config ${sso.directory}/sasl`), /User:sso:root/)
})

test('a token goes only to its own cluster, and not in plaintext to another machine', async () => {
  const { bootstrap } = sso.nodes[0]!
  assert.equal(await commandConfigOf(world, { bootstrap: `${bootstrap},other.invalid:1` }), undefined)
  const stored = (await commandConfigOf(world, {}))?.connection.login
  assert.ok(stored?.mechanism === 'OAUTHBEARER')
  assert.throws(() => stored.checkBroker?.({ host: 'other.invalid', port: 1 }), /unencrypted/)
  assert.match(await run(`acl list -b ${bootstrap.replace('127.0.0.1', 'localhost')}`), /logged in only to 127/)
  const sent: string[] = []
  /** Stands in for the network. */
  const responding = (oauth: object | undefined): { callHttp: HttpRequestSender } => ({
    callHttp: async (_, { headers }) => {
      if (headers?.['authorization'] !== undefined) sent.push(headers['authorization'])
      return { status: 200, body: JSON.stringify({ oauth, principal: null, ways: [] }) }
    },
  })
  const own = responding({
    issuer: sso.provider.issuer,
    audiences: [AUDIENCE],
    cluster: (await readStoredLogins(file))[0]!.target.cluster,
  })
  await run('whoami --http https://other.invalid:1', own)
  await run('whoami --http 127.0.0.1:1', responding(undefined))
  assert.match(await run('whoami --http 127.0.0.1:1', responding({ cluster: 'other' })), /another cluster/)

  const properties = `${sso.directory}/service`
  writeFileSync(`${properties}.jwt`, await sso.provider.token('service'))
  writeFileSync(
    properties,
    `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=file:${properties}.jwt`,
  )
  assert.match(await run(`whoami --command-config ${properties}`), /User:sso:service/)
  assert.match(
    await run(`whoami --command-config ${properties} --http other.invalid:1`, own),
    /would be sent unencrypted/,
  )
  await run(
    `whoami --command-config ${properties} --http 127.0.0.1:1`,
    responding({ issuer: sso.provider.issuer, audiences: ['other'] }),
  )
  assert.equal(sent.length, 0)
  await run(`whoami --command-config ${properties} --http http://other.invalid:1`, own)
  assert.equal(sent.length, 1)
})

test('concurrent commands use a refresh token once', async () => {
  for (const round of [1, 2]) {
    await changeTokens({ refreshAtMs: 0 })
    const token = async () =>
      (await findClusterLogin(world, 'bootstrap', () => parseAddresses(sso.nodes[0]!.bootstrap, '')))!.token()
    assert.equal(new Set(await Promise.all(Array.from({ length: 5 }, token))).size, 1)
    assert.equal(sso.provider.state.refreshes, round)
  }
})

test('while the provider is down, a token serves until it expires', async () => {
  sso.provider.state.isDown = true
  await changeTokens({ refreshAtMs: 0 })
  assert.match(await run('whoami'), /^0 /)
  await changeTokens({ expiresMs: 0 })
  assert.match(await run('acl list'), /^1 .*can't refresh the login.*not reachable/)
  sso.provider.state.isDown = false
  assert.match(await run('acl list'), /^0 /)
})

test('an ended login is repeated without its options, and a logout revokes it', async () => {
  await changeTokens({ refreshAtMs: 0, refresh: 'revoked' })
  assert.match(await run('acl list'), /^1 .*the login has ended.*invalid_grant/)
  assert.match(await run('login', { user: 'alice' }), /as User:sso:alice$/)
  assert.match(await run('logout -b other.invalid:1'), /not logged in to this cluster/)
  assert.match(await run('logout'), /^0 logged out of \S+$/)
  assert.equal(sso.provider.state.revocations, 1)
  assert.deepEqual(await readStoredLogins(file), [])
})

test('a login for an HTTP address alone needs no Kafka listener', async () => {
  const http = `--http 127.0.0.1:${sso.nodes[0]!.http!.port}`
  const environment = { ...world.environment, CHRONIK_BOOTSTRAP: 'other.invalid:1' }
  assert.match(
    await run(`login --issuer ${sso.provider.issuer} --client-id cli --audience ${AUDIENCE} ${http}`, { environment }),
    /^0 warning: .*--http names other hosts; to include them, add --bootstrap other.invalid:1\nlogged in/,
  )
  assert.match(
    await run(`whoami --json ${http}`),
    /^0 \{"principal":"User:sso:root","groups":\["Group:sso:admins"\],"by":"oauth"/,
  )
  assert.equal(await commandConfigOf(world, {}), undefined)
})

test("a login with --http also covers the same cluster's bootstrap servers in the variable", async () => {
  assert.match(await run(`login --http 127.0.0.1:${sso.nodes[0]!.http!.port}`), /^0 logged in/)
  assert.match(await run('whoami'), /^0 principal +User:sso:root/)
})

test('a client whose id is an audience logs in only if the cluster accepts ID tokens', async () => {
  const flags = `--client-id cli --audience ${AUDIENCE} --http 127.0.0.1:${sso.nodes[0]!.http!.port}`
  for (const acceptsIdTokens of [false, true]) {
    const callHttp: HttpRequestSender = async (address, request) => {
      const answer = await world.callHttp(address, request)
      const described = `"acceptsIdTokens":${acceptsIdTokens},"audiences":["cli",`
      return { ...answer, body: answer.body.replace('"audiences":[', described) }
    }
    const output = await run(`login --issuer ${sso.provider.issuer} ${flags}`, { callHttp })
    assert.match(output, acceptsIdTokens ? /^0 / : /^2 .*chronik.oauth.id.tokens.enable/)
  }
})

const BROWSER_CLIENT = `--client-id browser-cli --audience ${AUDIENCE}`

test('a refused device grant leads to the browser flow, whose login is refreshed and repeated', async () => {
  assert.match(await logIn(BROWSER_CLIENT), /^1 .*refused.*log in with --flow browser/)
  assert.match(
    await logIn(`${BROWSER_CLIENT} --flow browser`),
    /^0 waiting at http:\/\/localhost:\d+\/callback;.*\nlogged in to \S+ as User:sso:root$/,
  )
  await changeTokens({ access: 'expired', refreshAtMs: 0, expiresMs: 0 })
  assert.match(await run('whoami'), /^0 principal +User:sso:root/)
  assert.match(await run('login', { user: 'alice', isAtTerminal: true }), /started a browser .*S256.*\n.*sso:alice$/)
  assert.match(
    await run('login --client-id cli --flow device', { isAtTerminal: true }),
    /^0 if the provider blocks this.*--flow browser\nlogged in/,
  )
})

test('a redirect URL chooses the browser flow and its port, and is remembered', async () => {
  const url = `http://127.0.0.1:${await freePorts(1)}/registered`
  const waitsThere = new RegExp(`^0 waiting at ${url};`)
  assert.match(await logIn(`${BROWSER_CLIENT} --redirect-url ${url}`), waitsThere)
  assert.match(await run('login'), waitsThere)
  assert.match(await run(`login --flow device --redirect-url ${url}`), /^2 .*leave out --flow device/)
})

test('a provider without the device grant gets the browser flow, and a refused scope names its option', async (t) => {
  const { state } = sso.provider
  t.after(() => (state.metadataChanges = {}))
  state.metadataChanges = { device_authorization_endpoint: undefined }
  const flags = `--client-id narrow-cli --audience ${AUDIENCE}`
  assert.match(await logIn(`${flags} --flow device`), /^1 .*does not offer the device grant.*--flow browser/)
  assert.match(await logIn(flags), /^1 .*invalid_scope.*give --scopes/s)
  assert.match(await logIn(`${flags} --scopes openid`), /^0 waiting .*\nlogged in/)
  state.metadataChanges = { authorization_endpoint: 'file:///login' }
  assert.match(await logIn(`${flags} --flow browser`), /^1 .*no authorization endpoint with TLS/)
})
