// The console under the conditions that its users have: a background tab, few ACLs, shards, and nodes that fail.

import path from 'node:path'
import { sleep } from '#commands/testbed/processes/process.ts'
import { ChronikServer } from '#commands/testbed/processes/server.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import type { ConfigEntry, GroupDetail, TopicDetail } from '../../../console/api/types.ts'
import { equal } from '../clients/host.ts'
import type { ConsolePage } from '../console-page.ts'
import type { Test } from '../suite.ts'
import { SASL_WITH_ACLS_SETTINGS, withSecuredConsole } from './console-guarded.ts'
import { commandJson, createTopic, ownPageTest, showsValues } from './console-own-page.ts'
import type { ConsoleFixture } from './console.ts'

const OUTAGE = { expected: /net::ERR_|status of 50[34]/ }

export function conditionTests(bench: ConsoleFixture): readonly Test[] {
  return [
    ownPageTest(bench, 'conditions: pages load in a background tab', backgroundTab),
    { name: 'conditions: a user with few ACLs', run: () => fewAcls(bench), timeoutMs: 120_000 },
    { name: 'conditions: a machine with shards', run: () => shards(bench), timeoutMs: 120_000 },
    { name: 'conditions: a dialog outlasts the restart of its node', run: () => restartedNode(bench) },
    ownPageTest(bench, 'conditions: the overview names a topic that is offline', offlineTopic, OUTAGE),
    ownPageTest(
      bench,
      "conditions: counts and configs are the command line's, also after a failover",
      agreement,
      OUTAGE,
    ),
  ]
}

/** A headless browser has no hidden tabs. */
const HIDE = `Object.defineProperty(document, 'hidden', { get: () => window.isShown !== true })`
const SHOW = `window.isShown = true; document.dispatchEvent(new Event('visibilitychange'))`

async function backgroundTab(console: ConsolePage): Promise<void> {
  await createTopic(console, 'background', ['seen'])
  await console.page.addInitScript(HIDE)
  const pages = {
    query: /^Run/,
    configs: 'broker.rack',
    'topics/background': /^Show \d+ defaults$/,
    'messages/background': 'seen',
    events: 'from node',
  }
  for (const [place, text] of Object.entries(pages)) {
    await console.go(place)
    await console.page.reload()
    await console.page.getByRole('heading', { level: 1 }).waitFor()
    await console.page.evaluate('new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve, 100)))')
    await console.page.evaluate(SHOW)
    await console.shows(text)
  }
}

/** The pages that need an ACL on the cluster. */
const DENIED = ['overview', 'events', 'configs', 'users', 'acls', 'quotas', 'chaos']

function fewAcls(bench: ConsoleFixture): Promise<void> {
  const settings = [...SASL_WITH_ACLS_SETTINGS, 'super.users=User:admin']
  return withSecuredConsole(bench, { name: 'few-acls', secret: 'admin:right', settings }, async (console) => {
    const { page } = console
    const post = async (route: string, data: object): Promise<void> => {
      const headers = { authorization: `Basic ${btoa('admin:right')}`, 'content-type': 'application/json' }
      const response = await fetch(`${console.origin}/api/v1${route}`, {
        method: 'POST',
        headers,
        body: JSON.stringify(data),
      })
      equal(response.ok, true, await response.text())
    }
    await post('/users', { name: 'ann', password: 'secret' })
    for (const name of ['hers', 'hidden']) await post('/topics', { name, partitions: 1 })
    const acl = {
      principal: 'User:ann',
      host: '*',
      permission: 'allow',
      resource: 'topic',
      name: 'hers',
      prefix: false,
    }
    await post('/acls', { acl: { ...acl, operation: 'read' } })
    // A slow node's login methods are still found out.
    await page.route('**/api/v1/session', (route) => sleep(2500).then(() => route.continue()))
    await page.reload()
    await page.getByLabel('Password').waitFor()
    await page.unrouteAll({ behavior: 'wait' })
    await console.fill('User', 'ann')
    await console.fill('Password', 'secret')
    await console.submit('Log in')
    for (const place of DENIED) {
      await console.go(place)
      await page.locator(`.menu [aria-current][href="#/${place}"]`).waitFor()
      await page.locator('main').getByText('Not authorized', { exact: true }).waitFor()
    }
    await console.go('topics')
    await console.same(
      'the topics',
      async () => (await console.rows('Topics')).map(([name]) => name),
      async () => ['hers'],
    )
    await console.go('topics/hers')
    await page.getByRole('region', { name: 'Configuration' }).getByText('Not authorized', { exact: true }).waitFor()
    await console.go('messages/hers')
    await console.shows('There are no messages here')
    await post('/topics/hers/records', { value: 'for ann' })
    await showsValues(console, ['for ann'])
    await console.press('Produce message')
    await console.press(/^Produce$/)
    await page.getByRole('dialog').getByRole('alert').filter({ hasText: /write/i }).waitFor()
  })
}

async function shards({ open, directory }: ConsoleFixture): Promise<void> {
  const port = await freePorts(30)
  const settings = ['--shards', '2', '--raft', `127.0.0.1:${port + 20}`]
  const server = new ChronikServer({ directory: path.join(directory, 'shards'), port, httpPort: port + 10, settings })
  await server.start()
  try {
    const console = await open(port + 10)
    await console.shows('The machine is up')
    await createTopic(console, 'spread', [], { partitions: 4 })
    await console.go('messages/spread')
    await console.shows('There are no messages here')
    const { partitionsDetail } = await console.api<TopicDetail>('/topics/spread')
    equal(new Set(partitionsDetail.map(({ leader }) => leader)).size, 2, 'the shards that lead a partition')
    for (const { partition } of partitionsDetail) {
      await console.api('/topics/spread/records', 'POST', { partition, value: `in ${partition}` })
      await console.shows(`in ${partition}`)
    }
    await showsTopicAsCommandDoes(console, server.bootstrap, 'spread')
    await console.go('configs')
    await console.page.getByLabel('Node', { exact: true }).selectOption({ index: 1 })
    await console.shows('broker.rack')
    equal(console.complaints(), [], 'complaints of the page')
    await console.page.close()
  } finally {
    await server.stop()
  }
}

async function restartedNode({ console, cluster }: ConsoleFixture): Promise<void> {
  await createTopic(console, 'patient')
  await console.go('messages/patient')
  await console.shows('Live from node 1')
  await console.press('Produce message')
  await console.fill('Value', 'typed with care')
  // The console probes the other nodes just before it would switch, so after the second round it has stayed once.
  const probed = () =>
    console.page.waitForEvent('request', (request) => request.url().endsWith(`${cluster.httpPort(2)}/livez`))
  await cluster.kill(1)
  try {
    await probed()
    await probed()
    await console.shows('The dialog keeps your input')
  } finally {
    await cluster.start(1)
  }
  await console.page.getByText('The dialog keeps your input').waitFor({ state: 'detached' })
  await console.submit('Produce')
  await showsValues(console, ['typed with care'])
  equal(console.complaints(OUTAGE.expected), [], 'complaints of the page')
}

async function offlineTopic(console: ConsolePage, { cluster }: ConsoleFixture): Promise<void> {
  await createTopic(console, 'lonely', [], { partitions: 3, replicationFactor: 1 })
  const { partitionsDetail } = await console.api<TopicDetail>('/topics/lonely')
  const node = partitionsDetail.flatMap(({ replicas }) => replicas).find((id) => id !== 1)!
  await cluster.kill(node)
  try {
    await console.shows(/partitions (is|are) offline/)
    await console.page
      .getByRole('region', { name: 'State of the cluster' })
      .getByRole('link', { name: 'lonely' })
      .waitFor()
  } finally {
    await cluster.start(node)
    await console.shows('3 of 3 nodes are up')
    await console.api('/topics/lonely?consent=true', 'DELETE')
  }
}

/** Compares the leaders and offsets of the partitions, and the name, value and meaning of every config. */
async function showsTopicAsCommandDoes(console: ConsolePage, bootstrap: string, topic: string): Promise<void> {
  type Described = { partitions: { leader: number; start: number; end: number }[] }
  await console.go(`topics/${topic}`)
  await console.same(
    'the partitions',
    async () => (await console.rows('Partitions')).map((cells) => [cells[1], cells[3], cells[4]]),
    async () => {
      const [described] = await commandJson<Described>(bootstrap, `topic describe ${topic}`)
      return described!.partitions.map(({ leader, start, end }) => [`node ${leader}`, String(start), String(end)])
    },
  )
  await console.press(/^Show \d+ defaults$/)
  const columns = ['code', '.value strong', 'p'].map((part) => console.page.locator(`.configs ${part}`))
  const configs = await commandJson<ConfigEntry>(bootstrap, `topic describe ${topic} --configs`)
  const wanted = [
    configs.map(({ name }) => name),
    configs.map(({ value }) => value || '(empty)'),
    configs.map(({ documentation }) => documentation),
  ]
  await console.same(
    'the configs',
    () => Promise.all(columns.map((cells) => cells.allTextContents())),
    async () => wanted,
  )
}

async function agreement(console: ConsolePage, { cluster }: ConsoleFixture): Promise<void> {
  const bootstrap = `127.0.0.1:${cluster.kafkaPort(1)}`
  await createTopic(console, 'agreed', ['1', '2', '3', '4', '5'], {
    partitions: 3,
    configs: { 'retention.ms': '3600000' },
  })
  await console.api('/groups/agreeing/offsets', 'POST', { topic: 'agreed', to: { offset: 1 } })
  const compare = async (): Promise<void> => {
    await showsTopicAsCommandDoes(console, bootstrap, 'agreed')
    await console.go('groups/agreeing')
    await console.same(
      'the offsets of the group',
      async () =>
        (await console.rows('Offsets')).map((cells) => cells.slice(2, 5).map((cell) => Number.parseInt(cell))),
      async () => {
        const [group] = await commandJson<{ progress: GroupDetail['offsets'] }>(bootstrap, 'group describe agreeing')
        return group!.progress.map(({ committed, end, lag }) => [committed, end, lag])
      },
    )
    await console.go('configs')
    const values = await commandJson<{ value: string | null }>(bootstrap, 'cluster config describe --node 1 --all')
    const wanted = values.flatMap(({ value }) => (value === null ? [] : value || '(empty)'))
    await console.same(
      "the node's configs",
      () => console.page.locator('.configs .value strong').allTextContents(),
      async () => wanted,
    )
  }
  await compare()
  await cluster.kill(2)
  try {
    await console.go('')
    await console.shows('2 of 3 nodes are up')
    await compare()
  } finally {
    await cluster.start(2)
  }
  await console.go('')
  await console.shows('3 of 3 nodes are up')
}
