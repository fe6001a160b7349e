// client.suite.ts [--kafka]: Chronik's own client logs in with the tickets of a real KDC. With --kafka, the server is
// Apache Kafka.

import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { after, before, test } from 'node:test'
import { parseArgs } from 'node:util'
import { Cluster } from '#clients/client/cluster.ts'
import { readCommandConfig } from '#commands/cli-common/connect/command-config.ts'
import { run, sleep } from '#commands/testbed/processes/process.ts'
import { nodeClientEnv } from '#foundation/env/node/embedded/client-env.ts'
import { temporaryFolder } from '#foundation/env/node/testing/temporary-folder.ts'
import { ROOT } from '../../harness/paths.ts'
import { childProcessEnvironment, Program } from '../../harness/program.ts'
import { waitFor } from '../../harness/wait.ts'
import { REALM } from './kdc.ts'
import { ALICE, CHRONIK, KerberosRig, SERVICE } from './rig.ts'

const isKafka = parseArgs({ options: { kafka: { type: 'boolean', default: false } } }).values.kafka
const TICKET_SECONDS = 6
const KRB5_MODULE = 'sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required'

after(() => rig.stop())
const rig = new KerberosRig(temporaryFolder('kerberos'))
const { kdc } = rig
const noTickets = { KRB5CCNAME: `FILE:${rig.directory}/no-tickets` }
let port = 0
let files = 0

before(async () => {
  await rig.start()
  port = (await rig.startServer(isKafka ? 'kafka' : 'chronik', {}, ['connections.max.reauth.ms=2000'])).port
})

function propertiesFile(...lines: string[]): string {
  const file = path.join(rig.directory, `client-${files++}.properties`)
  const common = ['security.protocol=SASL_PLAINTEXT', `chronik.sasl.kerberos.config.file=${kdc.configFile}`]
  writeFileSync(file, [...common, ...lines].join('\n'))
  return file
}

const keytabFile = (principal: string, keytab?: string) =>
  propertiesFile(`sasl.jaas.config=${rig.jaasOf(principal, keytab)}`)

async function chronik(words: string, file: string, { env = noTickets as object, input = '', at = port } = {}) {
  const args = [...words.split(' '), '--bootstrap', `localhost:${at}`, '--command-config', file]
  const { code, stdout, stderr } = await run(CHRONIK, args, { env: { ...env }, input })
  return { code, text: `${String(stdout)}${stderr}` }
}

async function succeeds(...args: Parameters<typeof chronik>): Promise<string> {
  const { code, text } = await chronik(...args)
  assert.equal(code, 0, text)
  return text
}

/** Returns what opens a connection and uses it for `durationMs`, as one long-running process would. */
async function connector(file: string): Promise<(durationMs?: number) => Promise<void>> {
  const { connection } = await readCommandConfig(file, (name) => readFile(name))
  return async (durationMs = 0) => {
    const cluster = new Cluster(nodeClientEnv(), { ...connection, bootstrap: [{ host: '127.0.0.1', port }] })
    try {
      await cluster.refresh([])
      for (let ms = 0; ms < durationMs; ms += 500) await sleep(500).then(() => cluster.refresh([]))
    } finally {
      cluster.close()
    }
  }
}

test("commands log in with the property files of Kafka's Java client and of librdkafka", async () => {
  const env = await kdc.kinit(ALICE)
  await succeeds('produce orders', keytabFile(ALICE), { input: 'first\n' })
  const keytab = ['sasl.kerberos.principal=alice', `sasl.kerberos.keytab=${kdc.keytabOf(ALICE)}`]
  assert.match(await succeeds('topic list', propertiesFile('sasl.mechanisms=GSSAPI', ...keytab)), /orders/)
  const cache = propertiesFile('sasl.kerberos.service.name=kafka', `${KRB5_MODULE} useTicketCache=true renewTGT=true;`)
  assert.match(await succeeds('topic list', cache, { env }), /orders/)
})

test('a login that fails says why, and is not retried', async () => {
  const stale = `stale@${REALM}`
  await kdc.add(stale)
  await kdc.setPassword(stale, 'another key')
  const cache = (options: string) => propertiesFile(`${KRB5_MODULE} useTicketCache=true ${options};`)
  const alices = `ticketCache="${(await kdc.kinit(ALICE))['KRB5CCNAME']}"`
  for (const [file, message] of [
    [cache(`${alices} principal="bob"`), /does not match desired name/],
    [cache(`${alices} serviceName="broker"`), /no ticket for broker\/localhost: .*not found.*check the service name/],
    [keytabFile(ALICE, '/no/such.keytab'), /keytab \/no\/such.keytab: .*(not found|No such file)/],
    [keytabFile(ALICE, kdc.keytabOf(stale)), /it has no such key/],
    [keytabFile(stale), /stale@OURS.TEST can not log in .*(incorrect|integrity|Preauth)/],
  ] as const) {
    await assert.rejects((await connector(file))(), { code: 'refused', message })
  }
  const { code, text } = await chronik('topic list', cache(''))
  assert.match(`${code} ${text}`, /^1 .*ticket cache has no valid ticket .*no-tickets.*run kinit/)
})

test('a process outlives its tickets, an outage of the KDC, and its helper', async () => {
  const [worker, person] = [`worker@${REALM}`, `person@${REALM}`]
  for (const name of [worker, person]) await kdc.add(name, '-maxlife', `${TICKET_SECONDS} seconds`)
  const cache = (await kdc.kinit(person, '-r', '1h'))['KRB5CCNAME']
  const withKeytab = await connector(keytabFile(worker))
  const withCache = await connector(propertiesFile(`${KRB5_MODULE} useTicketCache=true ticketCache="${cache}";`))
  const withLongTicket = await connector(keytabFile(ALICE))
  await Promise.all([withCache(), withLongTicket()])
  // Meanwhile the cache's ticket is renewed without a login, and this connection re-authenticates.
  await withKeytab((TICKET_SECONDS + 2) * 1000)
  await withCache()

  await kdc.stop()
  await withLongTicket()
  await sleep((TICKET_SECONDS + 1) * 1000)
  await assert.rejects(withKeytab(), { name: 'RequestError', message: /Cannot contact any KDC/ })
  await assert.rejects(withCache(), { name: 'RequestError', message: /renewal failed: .*run kinit/ })
  await kdc.resume()
  await kdc.kinit(person)
  await withCache()
  await waitFor(
    'a login with the keytab',
    20_000,
    () =>
      withKeytab().then(
        () => true,
        () => false,
      ),
    500,
  )

  const helper = String((await run('pgrep', ['-P', `${process.pid}`, '-f', 'client-program'])).stdout)
  assert.match(helper, /^\d+\n$/)
  process.kill(Number(helper), 'SIGKILL')
  await waitFor(
    'a login with a new helper',
    20_000,
    () =>
      withLongTicket().then(
        () => true,
        () => false,
      ),
    500,
  )
})

test('a job queue logs in, and the program exits afterwards', async () => {
  const sasl = { mechanism: 'GSSAPI', principal: ALICE, keytab: kdc.keytabOf(ALICE) }
  const code = `const { Queue } = require(${JSON.stringify(path.join(ROOT, 'dist/lib/queue.cjs'))})
    const queue = new Queue('orders', ${JSON.stringify({ bootstrap: `localhost:${port}`, sasl })})
    queue.add({}).then(() => queue.close()).then(() => console.log('added'))`
  const env = { KRB5_CONFIG: kdc.configFile, ...noTickets }
  const { stdout, stderr } = await run(process.execPath, ['--input-type=commonjs', '--eval', code], { env })
  assert.equal(String(stdout), 'added\n', stderr)
})

test('a cluster with Kerberos alone is administered, linked and backed up', async (t) => {
  const keytab = path.join(rig.directory, 'own.keytab')
  writeFileSync(keytab, readFileSync(kdc.keytabOf(SERVICE)), { mode: 0o600 })
  const { node, port: at, http } = await rig.startNode(t, rig.jaasOf(SERVICE, keytab), { CHRONIK_HTTP_METRICS: 'all' })
  await node.ready()
  const file = keytabFile(ALICE)
  assert.match(await succeeds('whoami', file, { at }), /User:alice\n.*\n.*Kerberos ticket/)
  await succeeds('schema list', file, { at })
  const refusal = await (await fetch(`http://${http}/schema-registry/subjects`)).text()
  assert.match(refusal, /no password or token yet.*Kerberos tickets are accepted only from chronik commands/)

  const linkArgs = `link start --from localhost:${port} --from-config ${file} --topic orders --command-config ${file}`
  const env = childProcessEnvironment({ CHRONIK_BIN: undefined, ...noTickets })
  const link = new Program(CHRONIK, [...linkArgs.split(' '), '--bootstrap', `localhost:${at}`], { env })
  t.after(() => link.stop())
  const isCopied = async () =>
    (await chronik('consume orders --from-beginning --until-end', file, { at })).text.includes('first')
  await waitFor(() => `the copy of a record: ${link.output}`, 60_000, isCopied, 1_000)
  await link.stop()
  await succeeds(`backup --once --store ${mkdtempSync(path.join(rig.directory, 'backup-'))}`, file, { at })

  renameSync(keytab, `${keytab}.away`)
  await node.says(/can not verify Kerberos tickets.*own\.keytab/)
  assert.match(await (await fetch(`http://${http}/metrics`)).text(), /^chronik_unhealthy\{.*cause="kerberos".*\} 1$/m)
  renameSync(`${keytab}.away`, keytab)
  await node.says(/can verify Kerberos tickets again/)
  assert.doesNotMatch(await succeeds('cluster status', file, { at }), /degraded/)
})
