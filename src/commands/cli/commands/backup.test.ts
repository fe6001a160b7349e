// `chronik backup` end to end: a node in this process, a store in a directory.

import assert from 'node:assert/strict'
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { BackupBaseInfo } from '#side-processes/backup/bases.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import { callHttp } from '#foundation/env/node/http/http-client.ts'
import { temporaryDirectory } from '#foundation/env/node/files/temporary-directory.ts'
import { Chronik } from '#node/server/chronik.ts'
import { createCommandRunner, type CommandRunResult, type CommandRunSetup } from '../testing/run-command.ts'

const TOKEN = 'the-token-of-the-nodes'

let node: Chronik
let directory: Awaited<ReturnType<typeof temporaryDirectory>>
let run: (args: string, setting?: CommandRunSetup) => Promise<CommandRunResult>

before(async () => {
  directory = await temporaryDirectory()
  const tokenFile = join(directory.path, 'token')
  const keyFile = join(directory.path, 'key')
  writeFileSync(tokenFile, `${TOKEN}\n`, { mode: 0o600 })
  writeFileSync(keyFile, 'the key of the backup\n', { mode: 0o600 })
  node = await Chronik.start({
    http: { host: '127.0.0.1', port: 0 },
    httpToken: TOKEN,
    config: { 'chronik.iceberg.warehouse': join(directory.path, 'store-lake') },
  })
  const environment = { CHRONIK_BOOTSTRAP: node.bootstrap, CHRONIK_HTTP_TOKEN_FILE: tokenFile }
  const runCommand = createCommandRunner(node.bootstrap)
  run = (args, setting) =>
    runCommand(args.replace('KEY', keyFile).replace('STORE', join(directory.path, 'store')), {
      environment,
      input: ['1\n2\n3\n'],
      ...setting,
    })
})
after(async () => {
  await node.stop()
  await directory.remove()
})

test('a cluster is backed up, listed and verified, with its credentials encrypted by a key', async () => {
  await run('topic create orders')
  assert.equal((await run('produce orders')).code, 0)
  const missing = await run('backup --store STORE --once')
  assert.deepEqual([missing.code, /there is no directory/.test(missing.said)], [1, true])
  mkdirSync(join(directory.path, 'store'))
  writeFileSync(join(directory.path, 'password'), 'a password\n', { mode: 0o600 })
  assert.equal((await run(`user add alice --password-file ${directory.path}/password`)).code, 0)

  const withoutKey = await run('backup --store STORE --once')
  assert.equal(withoutKey.code, 1)
  assert.match(withoutKey.said, /has SCRAM users, .* --key-file .* --without-credentials/)
  assert.match((await run('backup verify --store STORE')).said, /no complete backup/)

  const copied = await run('backup --store STORE --once --key-file KEY')
  assert.deepEqual([copied.code, /^everything up to .* is in the backup$/.test(copied.said)], [0, true])
  const listed = JSON.parse((await run('backup list --store STORE --json')).out) as BackupBaseInfo
  assert.equal(listed.name, 'cluster')
  assert.ok(listed.fromMs !== null && listed.toMs !== null && listed.upToMs !== null)
  const [, from, to] = (await run('backup list --store STORE')).out.match(/[\d-]{10} [\d:]{8}\S*/g)!
  const verifiedAt = async (time: string) =>
    JSON.parse((await run(`backup verify --store STORE --json --at ${time.replace(' ', 'T')}`)).out).upToMs
  assert.ok((await verifiedAt(from!)) <= listed.upToMs)
  assert.equal(await verifiedAt(to!), listed.upToMs)
  const whole = await run('backup verify --store STORE --key-file KEY')
  assert.equal(whole.code, 0)
  assert.match(whole.out, /\nrecords +\d+ bytes in \d+ objects?\n(.*\n)*passwords +of 1 user\n/)
  assert.match((await run('backup verify --store STORE')).out, /passwords +encrypted; --key-file/)
  const config = join(directory.path, 'node.toml')
  writeFileSync(config, 'chronik.object.store = "s3://bucket"\nchronik.s3.region = "here"\n')
  assert.equal((await run(`backup list --store STORE --config ${config}`)).code, 0)

  const azure = `backup list --store azure://box --config ${config} --set chronik.azure.account.name=acme`
  const keyless = `${azure} --set chronik.azure.endpoint=http://127.0.0.1 --set chronik.azure.credentials.file=${config}`
  assert.match((await run(keyless)).said, /must contain an account key or a SAS token/)
  assert.match((await run(`${keyless} --set chronik.s3.encryption=AES256`)).said, /encryption has no effect/)

  writeFileSync(join(directory.path, 'key'), 'another key\n')
  const shut = await run('backup verify --store STORE --key-file KEY')
  assert.deepEqual([shut.code, /encrypted with a different one/.test(shut.out)], [1, true])
  assert.match(shut.out, /topics +1, with 1 partition\n.*\npasswords +encrypted with another key\n/)
  assert.match(shut.said, /is intact, but --key-file is not the key/)
  assert.doesNotMatch(shut.said, /damage/)
  const none = await run('backup verify --store STORE --name other')
  assert.deepEqual([none.code, /no complete backup other/.test(none.said)], [1, true])
})

test('the error for a damaged copy names the older copy, and deleting a copy requires --yes', async () => {
  const [source, folder] = ['cluster', 'two'].map((name) => join(directory.path, 'store/backups', name)) as [
    string,
    string,
  ]
  const [older, newer] = ['01767225600000-000000000000', '01767225600001-000000000000'] as const
  for (const copy of [older, newer]) {
    cpSync(join(source, readdirSync(source)[0]!), join(folder, copy), { recursive: true })
  }
  const chunks = join(folder, newer, 'chunks')
  const chunk = join(chunks, readdirSync(chunks).toSorted()[0]!)
  const bytes = readFileSync(chunk)
  // Corrupt a record first, then the index.
  for (const at of [70, bytes.length - 1]) {
    bytes[at]! ^= 1
    writeFileSync(chunk, bytes)
    const { code, said } = await run('backup verify --store STORE --name two')
    assert.deepEqual([code, said.includes(`--copy ${older}`)], [1, true], said)
  }
  const restore = await run('restore --store STORE --name two')
  assert.deepEqual([restore.code, restore.said.includes(`--copy ${older}`)], [1, true])
  assert.equal((await run(`backup verify --store STORE --name two --copy ${older}`)).code, 0)
  assert.match((await run('backup list --store STORE')).out, new RegExp(`two +damaged .*${newer}`))
  const remove = `backup delete --store STORE --name two --copy ${newer}`
  assert.deepEqual([(await run(remove)).code, existsSync(chunk)], [1, true])
  assert.deepEqual([(await run(`${remove} --yes`)).code, existsSync(chunk)], [0, false])
  assert.equal((await run('backup verify --store STORE --name two')).code, 0)
})

test('invalid arguments are rejected with advice', async () => {
  for (const [args, why] of [
    ['backup --once', /--store s3:/],
    ['backup --store STORE --name a/b', /--name: use up to 100 letters/],
    ['backup --store STORE --keep 0', /--keep/],
    ['backup --store STORE --key-file KEY --without-credentials', /cannot be used with/],
    ['backup --store STORE-lake/backups --once', /overlaps the Iceberg warehouse/],
    ['restore --store STORE --transactions all', /"all" is neither cut nor latest/],
    ['backup --store s3://bucket --once', /needs credentials/],
    ['backup list --store STORE --set chronik.s3.region=x', /no effect without/],
  ] as const) {
    const { code, said } = await run(args)
    assert.deepEqual([code, why.test(said)], [2, true], `${args}: ${said}`)
  }
})

test('a user without the DescribeConfigs ACL is refused only if the Iceberg warehouse is unknown or overlaps', async (t) => {
  const store = join(directory.path, 'secured')
  mkdirSync(store)
  const secured = await Chronik.start({
    listeners: [{ name: 'SASL_PLAINTEXT', securityProtocol: 'SASL_PLAINTEXT', host: '127.0.0.1', port: 0 }],
    http: { host: '127.0.0.1', port: 0 },
    firstUser: { name: 'admin', password: 'secret' },
    config: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin',
      'chronik.iceberg.warehouse': `${store}-lake`,
    },
  })
  t.after(() => secured.stop())
  const http = `chronik.http=http://${hostPort(secured.http!)}`
  const login = `${http}\nsecurity.protocol=SASL_PLAINTEXT\nsasl.username=admin\nsasl.password=secret\n`
  writeFileSync(join(directory.path, 'admin.properties'), login)
  const runAs = (user: string, line: string) =>
    createCommandRunner(secured.bootstrap)(`${line} --command-config ${directory.path}/${user}.properties`)
  await runAs('admin', `user add backup --client-files ${directory.path}`)

  await runAs('admin', 'acl add --user backup --allow clusterAction --cluster')
  const unknown = await runAs('backup', `backup --store ${store} --once --without-credentials`)
  assert.deepEqual([unknown.code, /needs the Describe ACL/.test(unknown.said)], [1, true], unknown.said)
  assert.deepEqual(readdirSync(store), [])

  await runAs('admin', 'acl add --user backup --allow describe --cluster')
  const apart = await runAs('backup', `backup --store ${store} --once --without-credentials`)
  assert.deepEqual([apart.code, /iceberg/i.test(apart.said)], [0, false], apart.said)
  await runAs('admin', 'topic create payroll')
  const unread = await runAs('backup', `backup --store ${store} --once --without-credentials`)
  const stale = await run(`backup verify --store ${store}`)
  assert.deepEqual([unread.code, stale.code, /topic payroll is/.test(stale.said)], [1, 1, true], stale.said)
  mkdirSync(`${store}-lake/backups`, { recursive: true })
  const inside = await runAs('backup', `backup --store ${store}-lake/backups --once`)
  assert.deepEqual([inside.code, /overlaps the Iceberg warehouse/.test(inside.said)], [2, true], inside.said)
})

test('an anonymous backup of an open cluster with users is told how to get or omit their credentials', async (t) => {
  const open = await Chronik.start({
    http: { host: '127.0.0.1', port: 0 },
    firstUser: { name: 'ada', password: 'secret' },
  })
  t.after(() => open.stop())
  const store = join(directory.path, 'of-open')
  mkdirSync(store)
  const backUp = (option: string) => createCommandRunner(open.bootstrap)(`backup --store ${store} --once ${option}`)
  const refused = await backUp(`--key-file ${directory.path}/key`)
  assert.equal(refused.code, 1)
  assert.match(refused.said, /only a backup that logs in gets the users' credentials; .* --without-credentials/)
  assert.equal((await backUp('--without-credentials')).code, 0)
})

test('a single run waits out an election at its start, and fails when it is stopped early', async () => {
  let refusals = 0
  const error = { code: 'NO_LEADER', message: 'no active controller' }
  const stopped = await run('backup --store STORE --once --name stopped --key-file KEY', {
    stopsAtOnce: true,
    callHttp: (address, call) =>
      call.path.includes('/metadata') && refusals++ === 0
        ? Promise.resolve({ status: 503, body: JSON.stringify({ error }) })
        : callHttp(address, call),
  })
  assert.equal(stopped.code, 1)
  assert.match(stopped.said, /the backup was interrupted/)
})
