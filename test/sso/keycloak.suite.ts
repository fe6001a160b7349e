// Single sign-on with real programs: Keycloak, Chromium, the command line, Confluent's registry client, PyIceberg and Kafka Connect.
// Run it with `node --test test/sso/keycloak.suite.ts`. Each test builds on those before it.

import assert from 'node:assert/strict'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { after, before, test } from 'node:test'
import type { Browser, Page } from 'playwright-core'
import { openBrowser, openPage } from '../../harness/browser.ts'
import { installIcebergPython } from '../../harness/iceberg/install.ts'
import { jarsOf } from '../../harness/install/java-libraries.ts'
import { install } from '../../harness/install/provide.ts'
import { killAll, Program } from '../../harness/program.ts'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { CONNECT_MAIN, createConnector, waitForHealthyWorker, workerProperties } from '../compat/ecosystem/connect.ts'
import { SMALL_JVM_FLAGS } from '../compat/ecosystem/java.ts'
import { type Company, NODE_HOSTS, SECRET, startCompany } from './company.ts'

const directory = mkdtempSync(path.join(tmpdir(), 'chronik-sso-'))
let company: Company
let browser: Browser
let alice: Page

before(async () => {
  await install('chromium')
  company = await startCompany(directory)
  browser = await openBrowser()
})
after(async () => {
  killAll()
  await browser?.close()
  company?.proxy.close().closeAllConnections()
  rmSync(directory, { recursive: true, maxRetries: 5 })
})

async function outputOf(program: Program): Promise<string> {
  if ((await program.ended).code !== 0) throw program.failure('failed')
  return program.output
}
const runAs = (person: string, script: string) => outputOf(company.shell(person, script))
const appToken = () =>
  company.keycloak.token({ grant_type: 'client_credentials', client_id: 'app', client_secret: SECRET })
const tokenUrl = () => `${company.issuer}/protocol/openid-connect/token`

async function visit(url: string): Promise<Page> {
  const { page } = await openPage(browser, { ignoreHTTPSErrors: true })
  page.setDefaultTimeout(60_000)
  await page.goto(url)
  return page
}
const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click()

async function signIn(page: Page, person: string): Promise<void> {
  await page.fill('#username', person)
  await page.fill('#password', SECRET)
  await click(page, 'Sign In')
}

async function openConsoleAs(person: string, origin = company.consoleUrl): Promise<Page> {
  const page = await visit(`${origin}/#/topics`)
  await click(page, 'Log in with single sign-on')
  await signIn(page, person)
  await page.locator('.who', { hasText: `sso:${person}` }).waitFor()
  assert.equal(page.url(), `${company.consoleUrl}/#/topics`)
  return page
}

/** The distinct statuses of enough requests from the page to reach every node. */
async function statusesIn(page: Page, url: string): Promise<number[]> {
  const statuses = new Set<number>()
  for (let i = 0; i < 9; i++) statuses.add(await page.evaluate(async (one) => (await fetch(one)).status, url))
  return [...statuses]
}

const statusesOfToken = (token: string): Promise<number[]> =>
  Promise.all(
    NODE_HOSTS.map(async (host) => {
      const headers = { authorization: `Bearer ${token}` }
      return (await fetch(`http://${host}:${company.ports.http}/api/v1/session`, { headers })).status
    }),
  )

async function logInOnCommandLine(person: string): Promise<void> {
  const login = await company
    .shell(person, `${company.commands[0]} --issuer-ca-file secure/authority.pem`)
    .says(/confirm/)
  const page = await visit(/open (\S+)/.exec(login.output)![1]!)
  await signIn(page, person)
  await click(page, 'Yes')
  assert.match(await outputOf(login), new RegExp(`^open .*\nlogged in to \\S+ as User:sso:${person}\n$`))
  await page.close()
}

test("the manual's commands work after a login with the device grant", async () => {
  await logInOnCommandLine('pat')
  assert.match(await runAs('pat', company.commands.slice(1, -1).join('\n')), /groups +Group:sso:\/platform/)
  await runAs(
    'pat',
    `chronik cluster status
    chronik acl add --user-group sso:/apps --allow all --topic '*'
    chronik acl add --user-group sso:/apps --allow all --group '*'
    for topic in orders payroll; do
      chronik topic create $topic --partitions 1 --config chronik.iceberg.mode=raw --config chronik.iceberg.commit.ms=1000
      echo $topic | chronik produce $topic
    done`,
  )
  const writer = company.shell('pat', 'chronik iceberg run')
  await runAs('pat', 'chronik iceberg status orders --wait 200; chronik iceberg status payroll --wait 200')
  await writer.stop()
})

test("Confluent's registry client and PyIceberg work with a token alone", async () => {
  const python = await installIcebergPython()
  const { consoleUrl, authority } = company
  const args = [
    path.join(import.meta.dirname, 'clients.py'),
    consoleUrl,
    tokenUrl(),
    authority,
    SECRET,
    await appToken(),
  ]
  await runOrThrow(python, args, {
    env: { SSL_CERT_FILE: authority, REQUESTS_CA_BUNDLE: authority },
    timeoutMs: 300_000,
  })
})

test('Kafka Connect works with TLS and a token alone', async (t) => {
  const { file, authority, bootstrap, ports } = company
  const classes = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLogin'
  const security = [
    'security.protocol=SASL_SSL',
    'ssl.truststore.type=PEM',
    `ssl.truststore.location=${authority}`,
    'sasl.mechanism=OAUTHBEARER',
    `sasl.jaas.config=${classes}Module required ssl.truststore.type="PEM" ssl.truststore.location="${authority}";`,
    `sasl.login.callback.handler.class=${classes}CallbackHandler`,
    `sasl.oauthbearer.token.endpoint.url=${tokenUrl()}`,
    'sasl.oauthbearer.client.credentials.client.id=app',
    `sasl.oauthbearer.client.credentials.client.secret=${SECRET}`,
  ].flatMap((line) => ['', 'producer.', 'consumer.', 'admin.'].map((prefix) => prefix + line))
  const url = `http://127.0.0.1:${ports.connect}`
  writeFileSync(
    file('worker'),
    workerProperties({ bootstrap, groupId: 'connect', url, replicationFactor: 3 }, ...security),
  )
  const flags = [...SMALL_JVM_FLAGS, `-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${tokenUrl()}`]
  const worker = new Program('java', [...flags, '-cp', `${await jarsOf('connect')}/*`, CONNECT_MAIN, file('worker')])
  t.after(() => worker.kill())
  await runAs('pat', 'chronik topic create lines --partitions 1; seq 100 > source')
  await waitForHealthyWorker(worker, url)
  await createConnector(url, 'source', { 'connector.class': 'FileStreamSource', file: file('source'), topic: 'lines' })
  await createConnector(url, 'sink', { 'connector.class': 'FileStreamSink', file: file('sink'), topics: 'lines' })
  await worker.until(
    'the copy',
    () => existsSync(file('sink')) && readFileSync(file('sink')).equals(readFileSync(file('source'))),
  )
})

test("the console logs in through the proxy, and a group's Deny wins on every port", async () => {
  alice = await openConsoleAs('alice')
  await alice.getByRole('link', { name: 'payroll' }).waitFor()
  // Bob begins at a node's own address.
  const bob = await openConsoleAs('bob', `https://127.0.0.1:${company.ports.http}`)
  // The catalog hides a table that the caller may not describe.
  const denials = {
    '/api/v1/topics/payroll': 403,
    '/schema-registry/subjects/payroll-value/versions': 403,
    '/iceberg/v1/namespaces/chronik/tables/payroll': 404,
  }
  for (const [url, status] of Object.entries(denials)) {
    assert.deepEqual(await statusesIn(alice, url), [200], url)
    assert.deepEqual(await statusesIn(bob, url), [status], url)
    assert.deepEqual(await statusesIn(bob, url.replace('payroll', 'orders')), [200], url)
  }
  await click(bob, 'Log out')
  await click(bob, 'Log in with single sign-on')
  await bob.locator('#password').waitFor()
  await bob.close()

  await logInOnCommandLine('bob')
  assert.match(await runAs('bob', 'chronik consume orders --until-end'), /^orders$/m)
  await assert.rejects(
    runAs('bob', 'chronik consume payroll --until-end'),
    /denied by the ACL "Group:sso:\/contractors deny all/,
  )
  assert.match(await runAs('bob', company.commands.at(-1)!), /^logged out of \S+\n$/)
})

const PAYROLL = '/api/v1/topics/payroll'

test('sessions and logins survive a key rotation, and a user with 200 groups logs in under the new key', async () => {
  const old = await appToken()
  assert.deepEqual(await statusesOfToken(old), [200, 200, 200])
  await company.keycloak.rotateKeys()
  const many = await openConsoleAs('many')
  assert.deepEqual(await statusesOfToken(await appToken()), [200, 200, 200])
  assert.deepEqual(await statusesOfToken(old), [401, 401, 401])
  for (const page of [alice, many]) assert.deepEqual(await statusesIn(page, PAYROLL), [200])
  await many.close()
  const logins = company.file('pat/chronik/logins.json')
  writeFileSync(logins, readFileSync(logins, 'utf8').replace(/"refreshAtMs": \d+/, '"refreshAtMs": 0'))
  assert.equal(
    (await runAs('pat', 'chronik whoami & chronik whoami & chronik whoami; wait')).match(/sso:pat/g)?.length,
    3,
  )
})

test("sessions and passwords survive the provider's outage, and a node's restart during it", async () => {
  const token = await appToken()
  await company.keycloak.program.kill()
  await company.restart(1)
  assert.deepEqual(await statusesOfToken(token), [200, 503, 200])
  assert.equal(alice.url(), `${company.consoleUrl}/#/topics`)
  assert.deepEqual(await statusesIn(alice, PAYROLL), [200])

  await click(alice, 'Log out')
  await click(alice, 'Log in with single sign-on')
  await alice.getByText(/identity provider .* is not reachable/).waitFor()
  await click(alice, 'Use a password')
  const [user, password] = readFileSync(company.file('secure/node-1/first-user'), 'utf8').trim().split(':')
  await alice.fill('[autocomplete=username]', user!)
  await alice.fill('[type=password]', password!)
  await click(alice, 'Log in')
  await alice.locator('.who', { hasText: 'admin' }).waitFor()
  assert.deepEqual(await statusesIn(alice, PAYROLL), [200])
})
