// A link from a secured Apache Kafka, with only the ACLs that docs/guides/link.md asks for: authentication, check, verify and metadata.

import assert from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { waitFor } from '../../../harness/wait.ts'
import { parseAddress } from '#foundation/base/parse-options.ts'
import { withClusterAt } from '#commands/testbed/clients/addresses.ts'
import { sleep } from '#commands/testbed/processes/process.ts'
import { readCommandConfig } from '#commands/cli-common/connect/command-config.ts'
import { createCommandRunner, type CommandRunSetup } from '#commands/cli/testing/run-command.ts'
import { setPassword } from '#clients/client/admin/users.ts'
import { BrokerConnection } from '#clients/client/connection.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { metadata } from '#foundation/protocol/messages/metadata.ts'
import { Chronik } from '#node/server/chronik.ts'
import { SOURCE_VERSIONS, type SourceVersion } from '../link/kafka-source.ts'
import { PASSWORD, type SecuredSource, SASL_SESSION_MS, startSecuredSource } from '../link/secured-source.ts'
import type { SuiteContext, Suite } from '../suite.ts'
import { CONNECTION_DEFAULTS } from '#clients/client/connection-options.ts'

const WAIT_MS = 60_000

/** Runs a command, asserts its exit code, and returns what it printed. */
type Run = (line: string, setting?: CommandRunSetup & { readonly exit?: number }) => Promise<string>

interface Bench extends SecuredSource {
  readonly version: SourceVersion
  readonly kafka: Run
  readonly chronik: Run
}

const TESTS: Readonly<Record<string, (bench: Bench) => Promise<void>>> = {
  'every way to authenticate': authenticate,
  'a connection outlives its SASL session': reauthenticate,
  'check names what would not work': check,
  'configs, ACLs and quotas are followed up to the promotion': follow,
  'verify accepts what only Kafka has compacted, and the markers of a failover': verifyCompacted,
}

export const linkMetadataSuite: Suite = {
  name: 'link-metadata',
  needs: ['java'],
  tests: (context) =>
    SOURCE_VERSIONS.flatMap((version) => {
      let bench: Promise<Bench> | undefined
      return Object.entries(TESTS).map(([name, test]) => ({
        name: `Kafka ${version}: ${name}`,
        timeoutMs: 5 * WAIT_MS,
        run: async () => test(await (bench ??= prepare(context, version))),
      }))
    }),
}

const runnerFor =
  (bootstrap: string): Run =>
  async (line, { exit = 0, ...setting } = {}) => {
    const { code, out, said } = await createCommandRunner(bootstrap)(line, setting)
    assert.equal(code, exit, `${line}: ${out}${said}`)
    return line.includes('--json') ? out : out + said
  }

async function prepare(context: SuiteContext, version: SourceVersion): Promise<Bench> {
  // Stop the Kafka of the previously tested version before starting the next one.
  await context.endSuite()
  const { bootstrap, logins } = await startSecuredSource(context, version)
  const node = await Chronik.start({
    config: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
    },
  })
  context.afterSuite(() => node.stop())
  await withClusterAt(nodeEnv(), bootstrap, (cluster) => setPassword(cluster, 'link', PASSWORD))
  const kafka = runnerFor(bootstrap)
  await kafka('acl add --user link --allow describe,describe-configs --cluster')
  await kafka('acl add --user link --allow read,describe-configs --topic *')
  await kafka('acl add --user link --allow describe --group *')
  await kafka('quota set --user alice --produce 1000000')
  await kafka('topic create orders --partitions 2 --config unclean.leader.election.enable=true')
  await kafka('produce orders', { input: ['a\nb\nc\n'] })
  await kafka('consume orders --group billing --until-end')
  return { bootstrap, version, logins, kafka, chronik: runnerFor(node.bootstrap) }
}

async function authenticate({ logins, chronik }: Bench): Promise<void> {
  for (const file of Object.values(logins)) {
    assert.match(
      await chronik(`link check --from-config ${file} --topic orders`),
      /up to 3 records .* 1 group, 5 ACLs, 1 quota/,
    )
  }
  for (const [login, right, wrong, message] of [
    ['plain', PASSWORD, 'other', /the source: .*user link: Authentication failed/],
    ['plain', 'SASL_PLAINTEXT', 'PLAINTEXT', /requires SASL, use --from-config/],
    ['scram-256', /^ssl.*/gm, '', /ssl\.truststore\.location in the --from-config file/],
    ['oauth-unsecured', '_sub', '_name', /rejects the OAuth token/],
  ] as const) {
    const file = `${logins[login]}.wrong`
    await writeFile(file, (await readFile(logins[login]!, 'utf8')).replace(right, wrong))
    assert.match(await chronik(`link check --from-config ${file}`, { exit: 1 }), message)
  }
}

async function reauthenticate({ logins }: Bench): Promise<void> {
  const outlive = async (login: string): Promise<void> => {
    const config = await readCommandConfig(logins[login]!, readFile)
    const options = { ...CONNECTION_DEFAULTS, ...config.connection }
    const connection = await BrokerConnection.open(nodeEnv(), parseAddress(config.bootstrap!, login), options)
    await sleep(SASL_SESSION_MS + 500)
    await Promise.all([1, 2, 3].map(() => connection.request(metadata, () => ({ topics: [] }))))
    connection.close()
  }
  await Promise.all(['plain', 'scram-512', 'oauth-java'].map(outlive))
}

async function check({ version, logins, kafka, chronik }: Bench): Promise<void> {
  await kafka('acl add --user link --deny read --topic private')
  await kafka('topic create private --partitions 1')
  await kafka('produce private', { input: ['a\n'] })
  if (version === '2.8') {
    await kafka('topic create ancient --partitions 1 --config message.format.version=0.10.2')
    await kafka('produce ancient --acks 1', { input: ['a\n'] })
  }
  const text = await chronik(`link check --from-config ${logins['plain']}`, { exit: 1 })
  assert.match(text, /orders: not copied: unclean\.leader\.election\.enable=true/)
  assert.match(text, /create these SCRAM users .*: link\n/)
  assert.match(text, /Problems:[^]*private: .*TOPIC_AUTHORIZATION_FAILED/)
  if (version === '2.8')
    assert.match(text, /ancient: message\.format\.version[^]*ancient: .*format from before Kafka 0\.11/)
}

async function follow({ logins, kafka, chronik }: Bench): Promise<void> {
  const from = `--from-config ${logins['scram-512']} --topic orders`
  const shows = (line: string, pattern: RegExp, isThere = true) =>
    waitFor(`${pattern} in ${line}`, WAIT_MS, async () => pattern.test(await chronik(line)) === isThere)
  await chronik('acl add --user local --allow read --topic orders')
  await kafka('acl add --user alice --allow read --topic orders')
  let isDone = false
  const link = chronik(`link start ${from} --json`, { stopWhen: () => isDone })
  const changes = async (): Promise<void> => {
    await shows('link status', /orders +following/)
    await shows('topic describe orders', /retention\.ms\W+3600000000/)
    await shows('acl list', /alice/)
    await kafka('acl add --user * --deny write --topic *')
    await kafka('acl remove --user alice --yes')
    await kafka('quota set --user alice --produce 2000000')
    await kafka('topic alter orders --config retention.ms=7200000')
    await shows('acl list', /alice/, false)
    await shows('quota list --json', /2000000/)
    await shows('topic describe orders', /retention\.ms\W+7200000/)
    assert.match(await chronik(`link verify ${from}`), /orders +3 +0 +equal/)
    assert.match(await chronik(`link promote ${from} --yes`), /Promoted 1 topic with the offsets of 1 group/)
  }
  await Promise.all([link, changes().finally(() => (isDone = true))])
  const acls = await chronik('acl list')
  assert.match(acls, /User:local/)
  assert.doesNotMatch(acls, /deny +write/)
}

async function verifyCompacted({ bootstrap, kafka, chronik }: Bench): Promise<void> {
  const from = `--from ${bootstrap} --topic state`
  await kafka('topic create state --partitions 1 --config cleanup.policy=compact')
  await withClusterAt(nodeEnv(), bootstrap, async (cluster) => {
    const producer = new TransactionalProducer(cluster, { transactionalId: 'state' })
    await producer.init()
    const write = async (keys: string, value: string | null, end: 'commit' | 'abort' = 'commit') => {
      await producer.begin()
      const record = { topic: 'state', value: value === null ? null : Buffer.from(value) }
      await Promise.all(keys.split('').map((key) => producer.send({ ...record, key: Buffer.from(key) })))
      await producer[end]()
    }
    await write('abcd', '1')
    await write('ad', '2', 'abort')
    await write('b', '3')
    await write('c', null)
    await chronik(`link start ${from} --json`, { stopWhen: (line) => line.includes('following') })
    assert.match(await chronik(`link verify ${from}`), /state +8 +0 +equal/)
    await kafka('topic alter state -c segment.ms=100 -c min.cleanable.dirty.ratio=0 -c delete.retention.ms=0 --yes')
    // Wait until Kafka has compacted the topic, so that only b=3 and d=1 remain of the records that the link copied.
    await waitFor('compaction', 2 * WAIT_MS, async () => {
      await sleep(500)
      await write('a', '4')
      return /state +2 /.test(await chronik(`link verify ${from}`))
    })
    await producer.begin()
    await producer.send({ topic: 'state', key: Buffer.from('e'), value: Buffer.from('5') })
    await chronik('topic delete state --yes')
    await kafka('topic alter state --reset-config delete.retention.ms')
    await chronik(`link start ${from} --json`, { stopWhen: (line) => line.includes('following') })
    assert.match(await chronik('link failover --topic state --yes'), /aborted 1 open transaction/)
    assert.match(await chronik(`link verify ${from}`), / 1 +equal so far/)
    producer.close()
  })
}
