// The console and the HTTP API of three nodes behind Debian's nginx: with its defaults, and with the site of the manual.
// Run it with `node --test test/sso/nginx.suite.ts`, after `npm run build`.

import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { after, before, test } from 'node:test'
import type { Browser, Page } from 'playwright-core'
import { openBrowser, openPage } from '../../harness/browser.ts'
import { install, NGINX } from '../../harness/install/provide.ts'
import { ROOT } from '../../harness/paths.ts'
import { Program } from '../../harness/program.ts'
import { HANG_MS } from '#foundation/env/node/testing/event-loop.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { confirmAtProvider, CookieJar } from '../integration/identity/provider.ts'
import { bearer, type SsoCluster, startSsoCluster } from '../integration/identity/sso-cluster.ts'

let sso: SsoCluster
let nginx: Program
let browser: Browser
/** `defaults` is the console's public address. `bare` has not even Debian's `proxy_params`. */
let sites: Record<'defaults' | 'manual' | 'bare', string>

const portOf = (url: string): string => new URL(url).port
const upstreams = (): string[] => sso.nodes.map(({ http }) => `127.0.0.1:${http!.port}`)

function sitesConfig(): string {
  const page = readFileSync(`${ROOT}/docs/operations/reverse-proxy.md`, 'utf8')
  const manual = /```nginx\n([^`]+)```/
    .exec(page)![1]!
    .replaceAll(/kafka-(\d)\.example\.com:\d+/g, (_, n: string) => upstreams()[Number(n) - 1]!)
    .replace('443 ssl', `127.0.0.1:${portOf(sites.manual)}`)
    .replaceAll(/ssl_certificate.*/g, '')
  const site = (url: string, lines: string) => `server { listen 127.0.0.1:${portOf(url)}; location / { ${lines} } }`
  return [
    manual,
    site(sites.defaults, 'include proxy_params; proxy_pass http://chronik;'),
    site(sites.bare, `proxy_pass http://${upstreams()[0]};`),
  ].join('\n')
}

/** Runs Debian's own configuration, with other sites and with its files in `directory`. */
async function startNginx(directory: string): Promise<Program> {
  mkdirSync(directory)
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((use) => `${use}_temp_path ${use};`)
  const config = readFileSync('/etc/nginx/nginx.conf', 'utf8')
    .replace(/^user .*/m, `user ${userInfo().username};`)
    .replace(/^worker_processes .*/m, 'worker_processes 1;')
    .replaceAll(/\/run\/|\/var\/log\/nginx\//g, `${directory}/`)
    .replaceAll(/include \/etc\/nginx\/(conf\.d|modules-enabled)\/.*/g, '')
    .replace(/include \/etc\/nginx\/sites-enabled\/.*/, () => [...temporary, sitesConfig()].join('\n'))
    .replaceAll('include proxy_params', 'include /etc/nginx/proxy_params')
  writeFileSync(`${directory}/nginx.conf`, config)
  const args = ['-p', directory, '-c', 'nginx.conf', '-e', 'stderr', '-g', 'daemon off;']
  const program = new Program(NGINX, args, { group: true })
  await program.until('nginx to listen', () => fetch(`${sites.defaults}/livez`).catch(() => false))
  return program
}

before(async () => {
  await install('nginx')
  await install('chromium')
  const base = await freePorts(3)
  const [defaults = '', manual = '', bare = ''] = [0, 1, 2].map((i) => `http://127.0.0.1:${base + i}`)
  sites = { defaults, manual, bare }
  sso = await startSsoCluster({ size: 3, consoleOrigin: defaults })
  nginx = await startNginx(`${sso.directory}/nginx`)
  browser = await openBrowser()
})
after(async () => {
  await browser?.close()
  await nginx?.stop()
  await sso?.stop()
})

async function logIn(user: string, returnTo: string) {
  const jar = new CookieJar()
  const headers = { origin: sites.defaults, 'content-type': 'application/json' }
  const body = JSON.stringify({ returnTo })
  const begun = await fetch(`${sites.defaults}/api/v1/session/oidc`, { method: 'POST', headers, body })
  assert.equal(begun.status, 200)
  jar.store(begun.headers.getSetCookie())
  const callback = await confirmAtProvider(((await begun.json()) as { url: string }).url, user)
  const finished = await fetch(callback, { headers: { cookie: jar.header }, redirect: 'manual' })
  assert.deepEqual([finished.status, finished.headers.get('location')], [303, returnTo], user)
  jar.store(finished.headers.getSetCookie())
  return { cookie: jar.header }
}

async function logInAtProvider(page: Page, user: string): Promise<void> {
  const click = (name: string) => page.getByRole('button', { name, exact: true }).click()
  await click('Log in with single sign-on')
  await page.fill('[name=login]', user)
  await page.fill('[name=password]', 'any')
  await click('Sign-in')
  await click('Continue')
}

/** The number of groups that each node reports. */
async function groupCounts(site: string, headers: Record<string, string>): Promise<unknown[]> {
  const counts = []
  for (let i = 0; i < sso.nodes.length; i++) {
    const response = await fetch(`${site}/api/v1/session`, { headers })
    counts.push(response.ok ? ((await response.json()) as { groups?: [] }).groups?.length : response.status)
  }
  return counts
}

test('a stream is not held back', async () => {
  const headers = bearer(await sso.provider.token('root'))
  const response = await fetch(`${sites.defaults}/api/v1/stream`, { headers })
  // With buffering, nginx passes on only full buffers, which end in the middle of an event.
  const ends: boolean[] = []
  for await (const piece of response.body!.pipeThrough(new TextDecoderStream())) {
    if (ends.push(piece.endsWith('\n\n')) === 4) break
  }
  assert.ok(ends.includes(true))
})

test('users with any number of groups log in, also from the longest address of a page', async () => {
  for (const count of [1, 22, 23, 24, 61, 200]) {
    const session = await logIn(`in-${count}`, `/#${'"'.repeat(1000)}`)
    assert.deepEqual(await groupCounts(sites.defaults, session), [count, count, count])
  }
  assert.deepEqual(await groupCounts(sites.defaults, await logIn('longest', '/')), [200, 200, 200])
})

test('a session with 200 groups outlasts a rolling restart', async () => {
  const session = await logIn('in-200', '/')
  for (const i of sso.nodes.keys()) await sso.restart(i)
  assert.deepEqual(await groupCounts(sites.defaults, session), [200, 200, 200])
})

test("the manual's site passes a bearer token with 200 groups, a long URL and a large record", async () => {
  const many = bearer(await sso.provider.token('many'))
  assert.deepEqual(await groupCounts(sites.defaults, many), [400, 400, 400])
  assert.deepEqual(await groupCounts(sites.manual, many), [200, 200, 200])
  assert.equal((await fetch(`${sites.manual}/livez?${'a'.repeat(100_000)}`)).status, 200)
  const headers = { ...bearer(await sso.provider.token('root')), 'content-type': 'application/json' }
  const post = async (path: string, body: object): Promise<void> => {
    const response = await fetch(`${sites.manual}/api/v1${path}`, {
      method: 'POST',
      headers,
      body: JSON.stringify(body),
    })
    assert.ok(response.ok, await response.text())
  }
  await post('/topics', { name: 'large', partitions: 1, configs: { 'max.message.bytes': '4000000' } })
  await post('/topics/large/records', { value: 'v'.repeat(2_000_000) })
})

test('in a browser, a superuser with 200 groups logs in, and the overview is live', async () => {
  const { page } = await openPage(browser)
  page.setDefaultTimeout(HANG_MS)
  await page.goto(sites.defaults)
  await logInAtProvider(page, 'rootOfMany')
  await page.locator('.who', { hasText: 'sso:rootOfMany' }).waitFor()
  await page.getByText(/^Live from node \d/).waitFor()
  await page.getByRole('button', { name: 'Log out' }).click()
  await page.getByRole('button', { name: 'Log in with single sign-on' }).waitFor()
})

test("in a browser, a topic's live view follows new messages through a rolling restart", async () => {
  const { page } = await openPage(browser)
  page.setDefaultTimeout(HANG_MS)
  const headers = { ...bearer(await sso.provider.token('root')), 'content-type': 'application/json' }
  const post = async (path: string, body: object): Promise<void> => {
    const response = await fetch(`${sites.defaults}/api/v1${path}`, {
      method: 'POST',
      headers,
      body: JSON.stringify(body),
    })
    assert.ok(response.ok, await response.text())
  }
  await post('/topics', { name: 'followed', partitions: 1 })
  await page.goto(`${sites.defaults}/#/messages/followed`)
  await logInAtProvider(page, 'root')
  await page.locator('.live-mark').waitFor()
  await post('/topics/followed/records', { value: 'before the restarts' })
  await page.getByText('before the restarts').waitFor()
  await page.getByRole('button', { name: 'Produce message' }).click()
  await page.getByRole('textbox', { name: 'Value', exact: true }).fill('typed before them')
  for (const i of sso.nodes.keys()) await sso.restart(i)
  await post('/topics/followed/records', { value: 'after the restarts' })
  await page.getByText('after the restarts').waitFor()
  await page.getByRole('button', { name: 'Produce', exact: true }).click()
  await page.getByRole('cell', { name: 'typed before them' }).waitFor()
  assert.equal(new URL(page.url()).origin, sites.defaults)
  await page.close()
})

test('in a browser, a password works at an address that the node was not told of', async () => {
  const { page } = await openPage(browser)
  page.setDefaultTimeout(HANG_MS)
  await page.goto(sites.bare)
  await page.getByRole('button', { name: 'Use a password' }).click()
  await page.fill('[autocomplete=username]', 'admin')
  await page.fill('[type=password]', 'first')
  await page.getByRole('button', { name: 'Log in', exact: true }).click()
  await page.locator('.who', { hasText: 'admin' }).waitFor()
})
