// Tests the `chronik link` commands between two in-process nodes. Record replication is tested in src/side-processes/link.

import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { hostPort } from '#foundation/base/hosts.ts'
import { Chronik } from '#node/server/chronik.ts'
import type { ChronikOptions } from '#node/server/options.ts'
import { createCommandRunner, type CommandRunSetup } from '../testing/run-command.ts'

const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
}

async function side(t: TestContext, config: Readonly<Record<string, string>>, options: ChronikOptions = {}) {
  const node = await Chronik.start({ ...options, config, http: { host: '127.0.0.1', port: 0 } })
  t.after(() => node.stop())
  const http = hostPort(node.http!)
  const environment = { CHRONIK_BOOTSTRAP: node.bootstrap }
  /** Runs the command and returns its output and messages. */
  const run = async (line: string, { exit = 0, ...setting }: CommandRunSetup & { exit?: number } = {}) => {
    const { code, out, said } = await createCommandRunner(node.bootstrap)(line, { ...setting, environment })
    assert.equal(code, exit, `${line}: ${out}${said}`)
    return line.includes('--json') ? out : out + said
  }
  return { node, http, run }
}

test('check, start, verify, promote and failover, with ACLs and schemas', async (t) => {
  const [source, { node, http, run }] = [await side(t, AUTHORIZER), await side(t, AUTHORIZER)]
  const from = `--from ${source.node.bootstrap}`
  const all = `${from} --from-registry http://${source.http}/schema-registry`
  for (const topic of ['orders', 'logs']) {
    await source.run(`topic create ${topic} --partitions 1`)
    await source.run(`produce ${topic}`, { input: ['a\nb\n'] })
  }
  await source.run('acl add --user alice --allow read --topic orders')
  await source.run('schema register one - --type avro', { input: ['"int"'] })
  assert.match(await run(`link check ${all}`), /2 topics .* 4 records .* 1 ACL, 0 quotas, 1 schema version[^]*alice/)
  assert.match(await run(`link start ${all} --http ${source.http}`, { exit: 2 }), /different clusters/)
  assert.match(await run(`link verify ${from}`, { exit: 1 }), /logs, orders: it is not linked/)

  await run(`link start ${all} --json`, { stopWhen: (line) => /"topics":2.*"following"/.test(line) })
  assert.match(await run('link status'), /orders +inactive +1 +0 /)
  assert.match(
    await (await fetch(`http://${http}/api/v1/links?search=ord`)).text(),
    /"orders".*"inactive".*"total":1.*"unreportedSources":\[\]/,
  )
  const post = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"value":"a"}' }
  assert.match(
    await (await fetch(`http://${http}/api/v1/topics/__chronik_link/records`, post)).text(),
    /only a cluster link/,
  )
  assert.ok(node.metrics.sum('chronik_link_lag_seconds', { topic: 'orders' }) > 0)
  for (const topic of ['orders', 'logs']) await source.run(`produce ${topic}`, { input: ['c\n'] })
  assert.match(await run(`link verify ${from}`), /orders +2 +1 +equal so far/)

  await source.run('schema register two - --type avro', { input: ['"long"'] })
  await source.run('acl add --user * --deny write --topic *')
  assert.match(await run(`link promote ${from} --yes`, { exit: 2 }), /give --from-registry/)
  for (const command of [source.run, run]) await command('topic create taken --partitions 1')
  assert.match(await run(`link promote ${all} --yes`, { exit: 1 }), /taken: not linked/)
  await run('topic delete taken --yes')
  assert.match(await run(`link promote ${all} --yes`, { exit: 1 }), /taken: in the source, but never linked/)
  await source.run('topic delete taken --yes')
  const promote = `link promote ${all} --topic ord* --quiet-seconds 0.01`
  await run(promote, { answer: false, exit: 1 })
  for (const group of ['moved', 'tried']) {
    await source.run(`group reset-offsets ${group} --topic orders --to-earliest --execute`)
    await run(`group reset-offsets ${group} --topic orders --to-latest --execute`)
  }
  assert.match(await run(`${promote} --yes --moved-group moved`, { exit: 1 }), /would skip those records: tried\./)
  await run('group delete tried --yes')
  assert.match(
    await run(`${promote} --yes --moved-group moved`),
    /Promoted 1 topic with the offsets of 1 group: orders[^]*deny write topic \*\): not copied/,
  )
  assert.match(await run(promote), /Already promoted: orders/)
  await run('produce orders', { input: ['new\n'] })
  await run('schema register three - --type avro', { input: ['"string"'], exit: 1 })

  assert.match(
    await run('link failover --yes'),
    /May be missing here:\n {2}logs: records that the source acknowledged after/,
  )
  await run('schema register three - --type avro', { input: ['"string"'] })
  assert.match(
    await run(`link verify ${from}`, { exit: 1 }),
    /orders +3 +0 +equal\n[^]*logs-0: offsets 2 to 2 are only in the source/,
  )
  assert.match(await run(`link promote ${from}`), /logs-0: offsets 2 to 2/)
  await source.run('topic create stray --partitions 1')
  await source.run('schema register four - --type avro', { input: ['"float"'] })
  assert.match(await run(`link check ${all}`, { exit: 1 }), /stray: every topic of this link is promoted/)
  await run(`link start ${all} --topic stray,tpyo --skip acls --json`, { stopWhen: (line) => /"following"/.test(line) })
  assert.match(
    await run('link status --topic strya'),
    /'tpyo' matches no topic of the source[^]*'strya' matches no linked/,
  )
  assert.match(
    await run('link status'),
    /Problems:\n[^]*schemas.*\n[^]*Warnings:\n[^]*ACLs: not copied \(--skip acls\)/,
  )
  assert.match(await (await fetch(`http://${http}/api/v1/links`)).text(), /"kind":"schema","severity":"error"/)
  assert.ok(node.metrics.sum('chronik_link_problems', { kind: 'schema', severity: 'error' }) > 0)
  const late = await source.run('consume logs --partition 0 --from 2 --json --until-end --quiet')
  await run('produce logs --json', { input: [late] })
  assert.equal(await run('consume logs --until-end --quiet'), 'a\nb\nc\n')
})

test('what cannot be linked is refused with the reason', async (t) => {
  const [source, { node, run }] = [await side(t, AUTHORIZER), await side(t, { 'chronik.partitions.max': '4' })]
  const from = `--from ${source.node.bootstrap}`
  await source.run('acl add --user alice --allow read --group g')
  for (const command of [source.run, run]) await command('topic create taken --partitions 1')
  assert.match(await run(`link check ${from}`, { exit: 1 }), /taken: this cluster has another topic[^]*no authorizer/)
  assert.match(await run(`link start ${from}`, { exit: 1 }), /--skip acls.*no authorizer/)
  await run(`link check ${from} --skip acls --exclude tak*`)
  assert.match(await run(`link check ${from} --skip acls --topic tak.*`, { exit: 1 }), /matches no topic.*try 'tak\*'/)
  assert.match(await run(`link check --from ${source.http}`, { exit: 1 }), /not that of the console, the HTTP API/)
  for (const topic of ['a', 'b']) await source.run(`topic create ${topic} --partitions 2`)
  assert.match(
    await run(`link check ${from} --skip acls --topic a,b`, { exit: 1 }),
    /all topics together.*chronik\.partitions\.max/,
  )
  for (const [line, message] of Object.entries({
    'promote --from-registry http://a:hunter2@127.0.0.1': /^(?![^]*hunter2).*remove the credentials/,
    start: /name the source cluster/,
    [`start --from ${node.bootstrap}`]: /the same cluster/,
    [`start ${from} --rate 50`]: /--rate: 50 is not a rate/,
    [`check ${from} --topic .*`]: /regular expressions are not supported/,
    [`check ${from} --skip users`]: /not one of groups, /,
  })) {
    assert.match(await run(`link ${line}`, { exit: 2 }), message)
  }
})

test("a failover warns of a topic whose link has ended, and not of an earlier link's report", async (t) => {
  const [source, { run }] = [await side(t, {}), await side(t, {})]
  for (const topic of ['a', 'b']) await source.run(`topic create ${topic} --partitions 1`)
  for (const topic of ['a', 'b']) {
    await run(`link start --from ${source.node.bootstrap} --topic ${topic} --json`, {
      stopWhen: (line) => /"following"/.test(line),
    })
  }
  assert.equal((await run('link failover --topic b --yes')).match(/after the link last reported/g)?.length, 1)
  assert.match(
    await run('link failover --topic a --yes', { stopsAtOnce: true }),
    /a: group offsets and configs that changed after its link[^]*a second Ctrl-C/,
  )
})

test('the check warns if the link could take no cut', async (t) => {
  const open = { ...AUTHORIZER, 'super.users': 'User:admin', 'allow.everyone.if.no.acl.found': 'true' }
  const [source, { run }] = [await side(t, { ...open, 'offsets.topic.num.partitions': '1' }), await side(t, {})]
  const check = `link check --from ${source.node.bootstrap} --skip acls`
  await source.run('topic create a --partitions 1')
  await source.run('group reset-offsets g --topic a --to-latest --execute')
  assert.doesNotMatch(await run(check), /may tear/)
  await source.run('acl add --user * --allow describe --topic __consumer_offsets')
  assert.match(await run(check), /may tear transactions: .* read topic __consumer_offsets/)
  assert.doesNotMatch(await run(`${check},groups`), /may tear/)
})

test('a fail-back refuses to start while this cluster has a user that the source lacks', async (t) => {
  const [east, west] = [await side(t, {}), await side(t, {})]
  await east.run('topic create a --partitions 1')
  await east.run('user add mallory --password-file -', { input: ['password\n'] })
  const following = { stopWhen: (line: string) => /"following"/.test(line) }
  await west.run(`link start --from ${east.node.bootstrap} --json`, following)
  await west.run('link failover --yes')
  await east.run('topic delete a --yes')
  const from = `--from ${west.node.bootstrap}`
  assert.match(await east.run(`link start ${from}`, { exit: 1 }), /mallory.*--keep-users/)
  await east.run(`link start ${from} --keep-users --json`, following)
  assert.match(await east.run(`link promote ${from} --yes`, { exit: 1 }), /nothing was promoted.*mallory/)
})

test('after a failover, no context assigns an id that the source may have assigned since the last copy', async (t) => {
  const [source, { run }] = [await side(t, {}), await side(t, {})]
  const registry = `http://${source.http}/schema-registry`
  const register = async (command: typeof run, subject: string, type: string): Promise<number> =>
    JSON.parse(await command(`schema register ${subject} - --type avro --json`, { input: [`"${type}"`] })).id
  await source.run('topic create a --partitions 1')
  const put = {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: '{"context":".eu","upTo":5000000}',
  }
  assert.match(await (await fetch(`${registry}/v1/import/reserved-ids`, put)).text(), /upTo/)
  for (const context of ['', ':.eu:']) await register(source.run, `${context}copied`, 'int')
  await run(`link start --from ${source.node.bootstrap} --from-registry ${registry} --json`, {
    stopWhen: (line) => /"following"/.test(line),
  })
  await run('link failover --yes')
  for (const context of ['', ':.eu:', ':.new:']) {
    const uncopied = await register(source.run, `${context}uncopied`, 'long')
    assert.ok((await register(run, `${context}own`, 'string')) >= uncopied + 100_000, context)
  }
})

test('a registry must be copied or skipped, and a promotion copies what changed after the link stopped', async (t) => {
  const [source, { run }] = [
    await side(t, { 'offsets.topic.num.partitions': '1' }),
    await side(t, { 'offsets.topic.num.partitions': '1', 'chronik.quotas.max': '1' }),
  ]
  const from = `--from ${source.node.bootstrap}`
  await source.run('topic create a --partitions 1')
  await source.run('schema register a-value - --type avro', { input: ['"int"'] })
  for (const group of ['deleted', 'kept'])
    await source.run(`group reset-offsets ${group} --topic a --to-latest --execute`)
  for (const command of ['check', 'start'])
    assert.match(await run(`link ${command} ${from}`, { exit: 1 }), /seems to have a schema registry/)
  await run(`link start ${from} --skip schemas --json`, { stopWhen: (line) => /"groups":2/.test(line) })
  await source.run('group delete deleted --yes')
  await source.run('group alter kept --config share.isolation.level=read_committed')
  await source.run('user add mallory --password-file -', { input: ['password\n'] })
  await source.run('user revoke mallory --yes')
  for (const user of ['a', 'b']) await source.run(`quota set --user ${user} --produce 1000`)
  const promote = `link promote ${from} --quiet-seconds 0.01 --yes`
  assert.match(await run(promote, { exit: 1 }), /--skip quotas[^]*chronik.quotas.max/)
  assert.match(await run(`${promote} --skip quotas`), /delete them here too: deleted\n/)
  assert.match(await run('group configs kept'), /share.isolation.level\W+read_committed/)
  assert.match(await run('user revocations'), /mallory/)
})

test('a queue is linked, promoted and failed over with its companions', async (t) => {
  const [source, { run }] = [await side(t, {}), await side(t, {})]
  const from = `--from ${source.node.bootstrap}`
  await source.run('topic create dlq.shared --partitions 1 --config errors.deadletterqueue.group.enable=true')
  const queue = '--config chronik.queue.enable=true --config chronik.queue.dead.letter.topic=dlq.shared'
  for (const name of ['mails', 'alerts']) await source.run(`topic create ${name} --partitions 1 ${queue}`)
  await source.run('produce mails --delay 1h', { input: ['later\n'] })
  assert.match(await run(`link check ${from} --topic mails`), /3 topics/)
  assert.match(await run(`link check ${from} --topic mails --exclude *-scheduled`), /2 topics/)
  await run(`link start ${from} --topic mails,alerts --json`, {
    stopWhen: (line) => /"topics":4.*"following"/.test(line),
  })
  assert.match(await run(`link promote ${from} --topic alerts --yes`, { exit: 1 }), /dlq.shared: it also serves mails/)
  assert.match(await run('link failover --topic mails --yes'), /Promoted 3 topics: dlq.shared, mails, mails-scheduled/)
})
