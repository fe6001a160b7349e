// `chronik user` against a node in this process.

import assert from 'node:assert/strict'
import { chmod, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { temporaryFolder } from '#foundation/env/node/testing/temporary-folder.ts'
import { Chronik } from '#node/server/chronik.ts'
import { createCommandRunner } from '../testing/run-command.ts'

test('users are added, listed, given another password, and deleted', async (t) => {
  const node = await Chronik.start()
  t.after(() => node.stop())
  const run = createCommandRunner(node.bootstrap)
  const saysOf = async (...call: Parameters<typeof run>): Promise<string> => {
    const { code, out, said } = await run(...call)
    return `${code} ${out}${said}`
  }
  assert.equal(await saysOf('user list'), '0 there are no users')
  assert.equal(await saysOf('user add alice', { secrets: ['a', 'a'] }), '0 added alice')
  assert.match(await saysOf('user add bob', { secrets: ['a', 'b'] }), /^1 .*do not match/)
  assert.match(await saysOf('user add bob', { secrets: [''] }), /^1 .*is empty/)
  assert.match(await saysOf('user add User:bob --replace'), /^2 .*without User:, as in bob/)
  assert.match(await saysOf(['user', 'add', 'bob ']), /^2 .*white space/)
  assert.match(await saysOf('user add bob'), /^2 .*--password-file/)
  const input = ['from input\n']
  assert.equal(await saysOf('user add bob --password-file -', { input }), '0 added bob')

  const folder = temporaryFolder('user', t)
  const path = join(folder, 'password')
  await writeFile(path, 'from a file\n')
  await chmod(path, 0o600)
  assert.match(await saysOf(`user add bob --password-file ${path}`), /^2 .*user bob exists; --replace/)
  assert.equal(await saysOf(`user add bob --password-file ${path} --replace`), '0 changed the password of bob')
  const { out } = await run('user list --json')
  assert.deepEqual(
    out
      .trim()
      .split('\n')
      .map((line): unknown => JSON.parse(line)),
    ['alice', 'bob'].map((name) => ({ name, mechanisms: ['SCRAM-SHA-256', 'SCRAM-SHA-512'] })),
  )
  assert.match(await saysOf('user delete bob'), /^2 .*\n.*user delete bob .*--yes/)
  assert.equal(await saysOf('user delete bob', { answer: true }), '0 deleted bob')
  assert.match(await saysOf('user delete bob --yes'), /^1 .*chronik user list/)
  assert.match(await saysOf('user list'), /^0 user +mechanisms\nalice +SCRAM-SHA-256, SCRAM-SHA-512\n$/)
})

test('commands authenticate with the client config file, and say what to do if it is missing', async (t) => {
  const NAME = 'SASL_PLAINTEXT'
  const node = await Chronik.start({
    listeners: [{ name: NAME, securityProtocol: NAME, host: '127.0.0.1', port: 0 }],
    firstUser: { name: 'admin', password: 'secret' },
  })
  t.after(() => node.stop())
  const run = createCommandRunner(node.bootstrap)
  const folder = temporaryFolder('user', t)
  const fileWith = async (password: string): Promise<string> => {
    const path = join(folder, password)
    await writeFile(path, `security.protocol=${NAME}\nsasl.username=admin\nsasl.password=${password}\n`)
    return path
  }
  const list = (options: string) => run(`user list ${options}`)
  assert.match((await list(`--command-config ${await fileWith('secret')}`)).out, /^admin /m)
  const wrong = await list(`--command-config ${await fileWith('other')}`)
  assert.match(wrong.said, /user admin: Authentication failed/)
  assert.match((await list('')).said, /requires SASL, use --command-config/)
})

test('a typed password replaces another only after confirmation', async (t) => {
  const NAME = 'SASL_PLAINTEXT'
  const node = await Chronik.start({
    listeners: [{ name: NAME, securityProtocol: NAME, host: '127.0.0.1', port: 0 }],
    firstUser: { name: 'admin', password: 'secret' },
  })
  t.after(() => node.stop())
  const folder = temporaryFolder('user', t)
  const admin = join(folder, 'admin')
  await writeFile(admin, `security.protocol=${NAME}\nsasl.username=admin\nsasl.password=secret\n`)
  const run = createCommandRunner(node.bootstrap)
  const add = (flags: string, answer: boolean) =>
    run(`user add alice --command-config ${admin} ${flags}`, { answer, secrets: ['typed', 'typed'] })
  const authenticates = async (directory: string): Promise<boolean> =>
    (await run(`topic list --command-config ${folder}/${directory}/alice.properties`)).code === 0

  assert.equal((await add(`--client-files ${folder}/first`, false)).code, 0, 'a new user needs no confirmation')
  const refused = await add('', false)
  assert.equal(refused.code, 1)
  assert.match(refused.said, /nothing was changed; .*chronik acl add --user alice/)
  assert.equal((await add(`--client-files ${folder}/second`, false)).code, 1)
  assert.equal(await authenticates('first'), true)
  const scripted = await add(`--client-files ${folder}/second --replace`, false)
  assert.equal(scripted.code, 0, 'a script that runs at a terminal is not asked')
  assert.deepEqual([await authenticates('first'), await authenticates('second')], [false, true])
  assert.equal((await add('', true)).said, 'changed the password of alice')
  assert.equal(await authenticates('second'), false)
})

test('a user is added with ACLs and with client config files', async (t) => {
  const NAME = 'SASL_PLAINTEXT'
  const node = await Chronik.start({
    listeners: [{ name: NAME, securityProtocol: NAME, host: '127.0.0.1', port: 0 }],
    firstUser: { name: 'admin', password: 'secret' },
    config: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin',
      'group.initial.rebalance.delay.ms': '0',
    },
  })
  t.after(() => node.stop())
  const folder = temporaryFolder('user', t)
  const admin = join(folder, 'admin')
  const login = 'security.protocol=SASL_PLAINTEXT\nsasl.username=admin\nsasl.password=secret\n'
  await writeFile(admin, login)
  const run = createCommandRunner(node.bootstrap)
  const as = (user: string, line: string, input: readonly string[] = []) =>
    run(`${line} --command-config ${user}`, { input })
  assert.equal((await as(admin, 'topic create orders')).code, 0)
  assert.equal((await as(admin, 'topic create others')).code, 0)
  const add = `user add alice --allow read --allow write --topic orders --topic refunds --group billing`
  const files = join(folder, 'clients')
  assert.equal((await as(admin, `${add} --client-files ${files}`)).code, 0)
  for (const file of ['alice.properties', 'alice.kcat'].map((name) => join(files, name))) {
    assert.equal((await as(file, 'produce orders', ['a\n'])).code, 0)
    assert.equal((await as(file, 'consume orders --until-end --group billing')).code, 0)
    assert.match((await as(file, 'produce others', ['a\n'])).said, /TOPIC_AUTHORIZATION_FAILED/)
  }
  const mistyped = await as(admin, 'user revoke alise')
  assert.match(`${mistyped.code} ${mistyped.said}`, /^2 .*did you mean alice[^]*nobody was revoked[^]*--yes/)
  assert.match((await as(admin, 'user revocations')).said, /no user is revoked/)
  for (const line of ['user revoke carol --yes', 'user revoke carol']) assert.equal((await as(admin, line)).code, 0)
  for (const wrong of ['--allow read', '--topic orders', '--allow fly --topic orders']) {
    assert.equal((await as(admin, `user add bob ${wrong}`)).code, 2, wrong)
  }
  assert.equal((await as(admin, `user add a/b --client-files ${folder}`)).code, 2)
  const lines = `user add bob --client-files ${folder} --password-file -`
  assert.equal((await as(admin, lines, ['p\nsecurity.protocol=PLAINTEXT'])).code, 2)
  const all = 'user add * --allow read --topic orders --password-file -'
  assert.equal((await as(admin, all, ['p'])).code, 2)
  assert.doesNotMatch((await as(admin, 'user list')).out, /bob|a\/b|\*/)
  assert.match(
    (await as(admin, `user add carol --client-files ${admin}/none`)).said,
    /carol was saved.*run the command again/,
  )
})

test('deleting a user warns of the ACLs that remain', async (t) => {
  const node = await Chronik.start({
    config: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
    },
  })
  t.after(() => node.stop())
  const run = createCommandRunner(node.bootstrap)
  for (const user of ['alice --allow read --topic orders', 'bob'])
    await run(`user add ${user}`, { secrets: ['a', 'a'] })
  assert.equal((await run('user delete bob --yes')).said, 'deleted bob')
  assert.match((await run('user delete alice --yes')).said, /warning: .* 1 ACL;.*acl remove --user alice/)
})
