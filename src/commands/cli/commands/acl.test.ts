// Tests `chronik acl` against a node that enforces ACLs. Unauthenticated clients are User:ANONYMOUS.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { Chronik } from '#node/server/chronik.ts'
import { createCommandRunner, type RunCommand } from '../testing/run-command.ts'

let node: Chronik
let run: RunCommand

before(async () => {
  node = await Chronik.start({
    config: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': 'true',
    },
  })
  run = createCommandRunner(node.bootstrap)
})
after(() => node.stop())

test('ACLs are added, listed by the resources they cover, enforced and removed', async () => {
  await run('topic create orders')
  const added = await run('acl add --user alice --allow read,describe-configs --topic ord --prefix')
  assert.deepEqual([added.code, added.said], [0, 'added 2 ACLs'])
  const refused = await run('produce orders', { input: ['x\n'] })
  assert.deepEqual([refused.code, /AUTHORIZATION/.test(refused.said)], [1, true], refused.said)
  assert.equal((await run('acl add -u ANONYMOUS --allow write -t orders')).code, 0)
  assert.equal((await run('produce orders', { input: ['x\n'] })).code, 0)
  const listed = await run('acl list --topic orders')
  assert.equal(
    listed.out,
    [
      'principal       host  permission  operation        resource  name',
      'User:ANONYMOUS  *     allow       write            topic     orders',
      'User:alice      *     allow       describeConfigs  topic     ord…',
      'User:alice      *     allow       read             topic     ord…\n',
    ].join('\n'),
  )
  const json = await run('acl list --user alice --allow read --json')
  assert.deepEqual(JSON.parse(json.out), {
    principal: 'User:alice',
    host: '*',
    permission: 'allow',
    operation: 'read',
    resource: 'topic',
    name: 'ord',
    prefix: true,
  })
  assert.match((await run('acl list --topic other')).said, /no ACLs match/)
  assert.equal((await run('acl remove --user alice')).code, 2)
  assert.equal((await run('acl remove --user alice', { answer: false })).code, 1)
  assert.equal((await run('acl remove --user alice --yes')).said, 'removed 2 ACLs')
  assert.equal((await run('acl list --json')).out.split('\n').length, 2)
  await run('acl add --token --allow describe --topic orders')
  assert.match((await run('acl list --token')).out, /\nToken:http +\* +allow +describe +topic/)
  assert.match((await run('acl remove --user alice --yes')).said, /no ACLs match/)
})

test('an incomplete or invalid ACL is rejected with a hint at the right options', async () => {
  const cases: Readonly<Record<string, RegExp>> = {
    'add --user a --allow read': /give the resource: --topic/,
    'add --allow read --topic t': /--user/,
    'add --user a --token --allow read --topic t': /--user or --token/,
    'add --user a --topic t': /--allow or --deny/,
    'add --user a --allow reed --topic t': /unknown operation "reed"; valid operations are all, read/,
    'add --user a --allow read --topic t --group g': /give only one/,
    'add --user a --allow read --cluster --prefix': /--prefix needs/,
    'add --user a --deny read --topic t --host 10.0.0.0/33': /would match no client: .* at most 32/,
    'add --user a --deny read --topic t --host ::ffff:10.0.0.0/104': /in IPv4 notation/,
    'add --user a --allow read --topic t --host inactive-10.0.0.0/8': /without "inactive-"/,
    'add --webhook t --allow write --topic t': /an Allow has no effect on "Webhook:t"/,
    'add --webhook * --deny write --topic t': /name one topic/,
    'add --user a --deny read --topic ord*': /would match no topic/,
    'add --user a --deny read --topic * --prefix': /would match no topic/,
    'add --user a --deny read --group billing*': /billing\* is not a wildcard[^]*no ACL was added.*--force/,
    'add --user sso:* --deny read --topic t': /User:sso:\* is not a wildcard/,
    'add --user User:a --allow read --topic t': /two types of principal/,
    'add --user User:a --deny read --topic t': /two types of principal/,
    'add --user a --allow read --topic t --host 10.1.2.3/8': /would allow its whole subnet/,
    'remove --yes': /select the ACLs/,
  }
  for (const [args, wanted] of Object.entries(cases)) {
    const { code, said } = await run(`acl ${args}`)
    assert.deepEqual([code, wanted.test(said)], [2, true], said)
  }
})

test('a name that is probably a mistake is added with a warning', async () => {
  const { code, said } = await run('acl add --user carol --allow read --group billing*')
  assert.equal(code, 0)
  assert.match(said, /warning: \* in billing\* is not a wildcard/)
})

test('a subnet with host bits is added with --force', async () => {
  const { said } = await run(
    'acl add --user dan --allow read --topic t --host 10.1.2.3/8 --host 10.0.0.0/8 --host ::1/128 --force',
  )
  assert.deepEqual(said.split('\n'), [
    'warning: 10.1.2.3/8 matches its whole subnet; for one address, leave out the prefix length',
    'added 3 ACLs',
  ])
})

test('--producer and --consumer add what a transactional client needs', async () => {
  await run('acl add -u eos --producer --topic out --transactional-id app --group app')
  await run('acl add -u eos --consumer --topic in --group app')
  const { out } = await run('acl list --user eos --json')
  const grants = out
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Record<string, string>)
  assert.deepEqual(
    grants.map(({ operation, resource, name }) => `${operation} ${resource} ${name}`),
    ['read group app', 'read topic in', 'write topic out', 'write transactionalId app'],
  )
  assert.equal((await run('acl add -u eos --producer --topic out --allow read')).code, 2)
})

test('every value of a repeated option counts', async () => {
  const listed = async (options: string): Promise<string[]> =>
    ((await run(`acl list --json ${options}`)).out.match(/.+/g) ?? [])
      .map((line) => JSON.parse(line) as Record<string, string>)
      .map(({ principal, operation, name }) => `${principal} ${operation} ${name}`)
  assert.equal((await run('acl add -u u -u v --deny read --deny write -t a -t b -t b')).said, 'added 8 ACLs')
  assert.equal((await run('acl remove -u u -u v --deny write -t a -t b --yes')).said, 'removed 4 ACLs')
  assert.deepEqual(await listed('-u u -u v'), ['User:u read a', 'User:u read b', 'User:v read a', 'User:v read b'])

  await run('acl add -u w --allow read -t a --prefix')
  assert.deepEqual(await listed('-u w -t a1 -t a2'), ['User:w read a'], 'an ACL that matches twice is listed once')
  const hosts = '--host 127.0.0.1 --host 127.0.0.2'
  assert.equal((await run(`acl add -u x --consumer -t a -t b -g g ${hosts}`)).said, 'added 6 ACLs')
  assert.equal((await listed(hosts)).length, 6)
})
