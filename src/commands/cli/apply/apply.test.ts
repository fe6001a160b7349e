import assert from 'node:assert/strict'
import { test } from 'node:test'
import { EXPORTED_DEFAULTS_MARK } from '#commands/cluster-file/spec.ts'
import { DEAD_LETTER_TOPICS_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { describeRequester } from '#clients/client/admin/requester.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { TestStreamsMember } from '#clients/client/testing/streams-member.ts'
import { runClusterFileCommand, TEST_PASSWORDS } from './testing/run-apply.ts'
import { startApplyCluster as start } from './testing/start-cluster.ts'

const record = (name: string, type: string): string =>
  `'${JSON.stringify({ type: 'record', name, fields: [{ name: 'f', type }] })}'`

const EVERYTHING = `topics:
  later: { config: { cleanup.policy: compact, chronik.schedule.target.topic: jobs } }
  jobs: { partitions: 2, config: { chronik.queue.enable: true, retention.ms: 9223372036854775807 } }
  dlq.jobs: { config: { errors.deadletterqueue.group.enable: true } }
users: { alice: { passwordEnv: FIRST } }
acls:
  - { principal: User:alice, allow: [read, write], topic: jobs, host: ['::1', 10.0.0.0/8] }
quotas:
  - { user: '*', clientId: { name: '*' }, config: { producer_byte_rate: 9223372036854775807 } }
groups: { workers: { config: { errors.deadletterqueue.topic.name: dlq.jobs } }, app: { config: { streams.num.standby.replicas: 1 } } }
schemas:
  job: { schema: ${record('Job', 'Money')}, references: [{ name: Money, subject: money }] }
  money: { schema: ${record('Money', 'int')}, compatibility: full }
`

test('a file is planned, executed, checked and exported, and the export makes an equal cluster', async () => {
  const { run, applies, refuses, exported } = await start()
  assert.match(
    (await run('apply a.yaml', EVERYTHING)).out,
    /\+ topic jobs\n {4}partitions: 2\n[^]*Plan: 11 to create, 2 to update/,
  )
  assert.equal((await run('apply a.yaml --check', EVERYTHING)).code, 1)
  await applies(EVERYTHING)
  assert.deepEqual(await run('apply a.yaml --check', EVERYTHING), { code: 0, out: 'No changes.\n', said: '' })
  assert.match((await run('apply a.yaml', EVERYTHING.replace('FIRST', 'SECOND'))).out, /^~ user alice/)
  assert.match((await run('apply a.yaml', EVERYTHING.replace('5807', '5806'))).out, /^~ topic jobs/)
  const history = `versions: [{ schema: ${record('R', 'int')} }, { schema: ${record('R', 'string')} }]`
  await refuses(`schemas: { r: { compatibility: FULL, ${history} } }`, /not FULL compatible/)
  await applies(`schemas: { r: { compatibility: NONE, ${history} } }`)
  await applies('schemas: { r: { compatibility: FULL } }')
  const text = await exported()
  await applies('topics: { jobs: }')
  assert.equal(await exported(), text)
  const other = await start()
  await other.refuses(text, /alice does not exist, so it needs passwordFile/)
  await other.applies(text.replace('alice: {}', 'alice: { passwordEnv: FIRST }'))
  assert.equal(await other.exported(), text)

  await refuses('topics:\n  new:\n  jobs: { partitions: 1 }', /a.yaml:3: jobs has 2 partitions/)
  await refuses('topics:\n  new:\n    config:\n      retension.ms: 1', /a.yaml:4: .*did you mean retention.ms/)
  await refuses(
    `topics: { new: }\nschemas: { money: { schema: ${record('Money', 'long')} } }`,
    /a.yaml:2: .*not FULL compatible/,
  )
  await refuses(`schemas: { new: { schema: ${record('New', 'Unknown')} } }`, /a.yaml:1: new: invalid schema/)
  await refuses('acls: [{ principal: User:a, deny: read, topic: a* }]', /would match no topic/)
  await refuses('acls: [{ principal: "User:{{ name }}", deny: read, topic: a }]', /Deny may not apply[^]*open-access/)
  await refuses('acls: [{ principal: User:a, deny: read, group: a* }]', /--allow open-access/)
  await refuses('topics: {}', /jobs would be deleted, but it is the target of topic later/, '--prune topics:jobs')
  await refuses('topics: {}', /of queue jobs[^]*of group workers/, '--prune topics:dlq.jobs')
  await refuses('schemas: {}', /but job references it/, '--prune schemas:money')
  await refuses('topics: {}', /no file has acls/, '--prune acls')
  await refuses('groups: {}', /--allow shorter-retention/, '--prune groups')
  const listing = (list: string): string => `groups: { g: { config: { chronik.share.dead.letter.topics: '${list}' } } }`
  await refuses(listing('jobs:dlq.jobs,jobs:'), /--allow shorter-retention/)
  await refuses(`topics: {}\n${listing('jobs:dlq.jobs')}`, /of group g;/, '--prune topics:dlq.jobs')
  await refuses('acls: []', /the wildcard ACLs or all/, '--prune acls:User:*')
  await refuses('topics: {}', /repeat --prune/, '--prune topics:a,topics:b')
  await applies('schemas: {}', '--prune schemas')
  await applies(EVERYTHING)
})

test('each way of deleting data needs its own consent', async () => {
  const { applies, refuses, exported } = await start({ 'log.retention.hours': '1' }, 3)
  await applies(`topics:
    plain: { replicationFactor: 3 }
    _foreign:
    long: { config: { retention.ms: 7200000 } }
    short: { config: { retention.ms: 1000 } }
    table: { config: { cleanup.policy: compact } }
    jobs: { config: { chronik.queue.enable: true } }`)
  for (const [topic, config] of [
    ['plain', 'retention.ms: 3599999'],
    ['plain', 'retention.bytes: 9223372036854775807'],
    ['plain', 'cleanup.policy: compact'],
    ['long', 'retention.ms: null'],
    ['table', 'cleanup.policy: null'],
    ['table', 'cleanup.policy: [compact, delete]'],
    ['table', 'delete.retention.ms: 0'],
    ['jobs', 'chronik.queue.enable: null'],
  ]) {
    await refuses(
      `topics: { ${topic}: { config: { ${config} } } }`,
      /--allow shorter-retention/,
      '--allow topic-deletion',
    )
  }
  await refuses('topics: { long: }', /7200000 -> 3600000 \(default\)/, '--prune topic-configs')
  await applies('topics: { short: {}, long: { config: { retention.ms: -1 } } }', '--prune topic-configs')
  await refuses('topics: { plain: { replicationFactor: 1 } }', /--allow fewer-replicas/)
  await applies('topics: { plain: { replicationFactor: 1, partitions: 3 } }', '--allow fewer-replicas')
  await refuses('topics: {}', /--allow topic-deletion/, '--prune topics --allow shorter-retention')
  await applies('topics: {}', '--prune topics --allow topic-deletion')
  assert.deepEqual((await exported()).match(/^ {2}\S+:(?=\n {4}partitions)/gm), ['  _foreign:'])
})

test('each way of locking out the caller needs consent, and so does opening a resource', async () => {
  const { run, applies, refuses } = await start({ 'allow.everyone.if.no.acl.found': 'true' })
  const acl = (user: string, rule: string): string => `\n- { principal: 'User:${user}', ${rule}, cluster: true }`
  await applies('users: { ops: { passwordEnv: FIRST } }')
  await refuses(`acls:${acl('bob', 'allow: describe')}`, /you \(User:ops\) lose alter on the cluster/, '', 'ops')
  await applies(`acls:${acl('bob', 'deny: all')}${acl('ops', 'allow: all')}`, '', 'ops')
  await refuses(`acls:${acl('*', 'deny: alter')}`, /--allow lockout/, '', 'ops')
  await refuses('acls: []', /--allow lockout/, '--prune acls:User:ops', 'ops')
  await refuses('acls: []', /--allow open-access$/, '--prune acls', 'ops')
  await refuses('users: {}', /--allow lockout/, '--prune users:ops', 'ops')
  await refuses('users: { admin: { passwordEnv: SECOND } }', /--allow lockout/)
  await applies('acls: []\ntopics: { last: }', '--prune acls:User:ops --allow lockout', 'ops')
  assert.equal((await run('apply a.yaml --check --prune acls:User:ops', 'acls: []\ntopics: { last: }')).code, 0)
  await applies(`acls:${acl('*', 'deny: all')}`)
  await applies('users: { admin: { passwordEnv: SECOND } }', '--allow lockout')
  assert.equal((await run('apply a.yaml --check', 'topics: {}')).code, 2)
})

test("a password that can't be compared needs a decision", async () => {
  const { applies, refuses } = await start({ 'sasl.enabled.mechanisms': 'SCRAM-SHA-256' })
  const user = 'users: { a: { passwordEnv: FIRST, mechanisms: SCRAM-SHA-512 } }'
  const granting = (topic: string): string => `${user}\nacls: [{ principal: User:a, allow: read, topic: ${topic} }]`
  await applies(user)
  assert.match(await applies('acls: [{ principal: Group:a, deny: read, topic: a }]'), /^warning: .*Group:a/)
  await refuses(user, /password of a can't be compared.*--set-passwords or --keep-passwords/)
  assert.match(await applies(granting('x'), '--keep-passwords'), /applied 1 change/)
  assert.match(await applies(granting('y'), '--set-passwords'), /applied 2 changes/)
})

test('only --dev fits a production file to one node without ACLs', async () => {
  const { applies, refuses } = await start({ 'authorizer.class.name': '', 'super.users': '' })
  const text = `topics: { a: { replicationFactor: 3, config: { remote.storage.enable: true } } }
acls: [{ principal: User:a, allow: read, topic: a }]\n`
  await refuses(text, /a.yaml:1: [^]*a.yaml:2: ACLs can't be enforced/)
  assert.match(
    await applies(`${text}users: { a: { passwordFile: gone } }`, '--dev'),
    /ACLs are skipped[^]*user a is skipped/,
  )
})

test('a file neither deletes nor shortens a protected topic, and a prune leaves the protection', async () => {
  const { applies, refuses, exported } = await start({ 'log.retention.hours': '720' })
  const file = (configs: string): string => `topics: { a: { config: { ${configs} } } }`
  const consents = '--allow shorter-retention,topic-deletion'
  await applies(file('chronik.deletion.protection: true'))
  await applies('topics: { a: {} }', `--prune topic-configs ${consents}`)
  assert.match(await exported(), /config:\n +chronik.deletion.protection: true\n(?! +chronik)/)
  await refuses('topics: {}', /topic a is protected/, `--prune topics ${consents}`)
  await refuses(file('retention.ms: 1'), /topic a is protected/, consents)
  await refuses(file('retention.ms: 1, chronik.deletion.protection: false'), /topic a is protected/, consents)
  await refuses(file('retention.days: 30'), /did you mean retention.ms=2592000000/)
  await applies(file('chronik.deletion.protection: false'))
  await applies('topics: {}', `--prune topics ${consents}`)
})

test('a prune keeps a topic whose records its Iceberg table lacks', async () => {
  const { applies, refuses, write } = await start({ 'chronik.iceberg.warehouse': '/lake' })
  const prune = '--prune topics --allow topic-deletion'
  await applies('topics: { a: { config: { chronik.iceberg.mode: raw } } }')
  await write('a')
  await refuses('topics: {}', /table of a lacks the records of 1 offset;/, prune)
  await applies('topics: { a: { config: { chronik.iceberg.mode: "off" } } }', '--allow shorter-retention')
  await applies('topics: {}', prune)
})

test('a prune keeps a queue and its companions together, and a declared dead-letter topic keeps its records', async () => {
  const { applies, refuses, exported, write } = await start()
  const queue = 'topics:\n  jobs: { config: { chronik.queue.enable: true } }\n'
  const compacted = (name: string, more = ''): string => `  ${name}: { config: { cleanup.policy: compact${more} } }\n`
  const others = compacted('later', ', chronik.schedule.target.topic: jobs') + compacted('dlq.jobs-redriven')
  await applies(`${queue}  dlq.jobs:\n${others}${compacted('app-counts-changelog')}`)
  await applies(`${queue}  dlq.jobs:`, '--prune topic-configs')
  assert.match(await exported(), /dlq.jobs:\n(?: {4}.*\n)* {6}retention.ms: -1/)
  await applies('topics: { app-counts-changelog: { partitions: 2 } }')
  await write('app-counts-changelog')
  const grown = 'topics: { app-counts-changelog: { partitions: 3 } }'
  await refuses(grown, /is compacted, and more partitions[^]*--allow moved-keys/)
  await applies(grown, '--allow moved-keys')
  const prune = '--prune topics --allow topic-deletion'
  assert.match(await applies(queue, prune), /later is not pruned[^]*app-counts-changelog looks like an internal topic/)
  const names = async () => (await exported()).match(/(?<=^ {2})\S+(?=:\n {4}partitions)/gm)
  assert.deepEqual(await names(), ['dlq.jobs', 'dlq.jobs-redriven', 'jobs', 'later'])
  await refuses(queue, /later is deleted with .* the delayed and repeating jobs of jobs/, '--prune topics:later')
  await applies('topics: { dlq.jobs: { config: { retention.ms: null } } }', '--allow shorter-retention')
  const retargeted = `topics:\n  other:\n${compacted('later', ', chronik.schedule.target.topic: other')}`
  await refuses(retargeted, /deleting jobs would empty later/, '--prune topics:jobs --allow topic-deletion')
  const said = await applies('topics: {}', '--prune topics:jobs --prune topics:later --allow topic-deletion')
  assert.match(said, /dlq.jobs stays, although it has the failed jobs of jobs/)
  await applies('topics: {}', prune)
  assert.equal(await names(), null)
})

test('a prune needs consent to lift a Deny, and to delete the last superuser or a subject in use', async () => {
  const { cluster, target, run, applies, refuses } = await start({ 'super.users': 'User:admin;User:CN=root;Group:sre' })
  const ops = `users: { ops: { passwordEnv: FIRST } }
acls:
  - { principal: User:ops, allow: [alter, describe], cluster: true }
  - { principal: 'User:*', allow: read, topic: pay, prefix: true }
  - { principal: 'User:*', deny: read, topic: pay.secret }\n`
  const deny = (rule: string): string => `acls: [{ principal: User:bob, ${rule} }]`
  await applies(ops)
  for (const harmless of [
    'deny: write, topic: pay',
    'deny: all, topic: other',
    'deny: describeConfigs, topic: pay',
    'deny: read, topic: pay.secret',
  ]) {
    await applies(deny(harmless))
    assert.match(await applies(ops, '--prune acls'), /applied 1 change/)
  }
  await applies(deny("deny: all, topic: '*'"))
  await refuses(ops, /may give access through .*User:\*[^]*--allow deny-removal$/, '--prune acls')
  await applies('users: { leaver: { passwordEnv: FIRST } }')
  await applies('acls: [{ principal: User:leaver, allow: describe, cluster: true }]')
  const superusersSeenBy = async (user: string) => {
    const login = { mechanism: 'SCRAM-SHA-256', user, password: TEST_PASSWORDS.FIRST } as const
    const client = new Cluster(target.env, { bootstrap: [{ host: 'node-1', port: 9093 }], login })
    return (await cluster.settle(describeRequester(client).finally(() => client.close()))).superusers
  }
  assert.deepEqual([await superusersSeenBy('ops'), await superusersSeenBy('leaver')], ['User:admin', undefined])
  await refuses('users: { "User:bob": { passwordEnv: FIRST } }', /without User:, as in bob/)
  await refuses('quotas: [{ user: "User:bob", config: { producer_byte_rate: 1 } }]', /without User:, as in bob/)
  await refuses('users: { ops: {}, leaver: {} }', /without User:admin, no superuser/, '--prune users', 'ops')
  assert.match(await applies('users: { ops: {}, admin: {} }', '--prune users', 'ops'), /^applied 1 change$/)
  await applies('acls: [{ principal: User:ops, allow: describeConfigs, cluster: true }]')
  await refuses(ops, /no superuser with a password is left[^]*--allow superuser-deletion$/, '--prune users', 'ops')

  await applies(`topics: { plain: {}, checked: { config: { confluent.value.schema.validation: true } } }
schemas:
  plain-value: &one { schema: ${record('R', 'int')} }
  checked-value: *one
  checked-key: *one`)
  await refuses(
    'schemas: {}',
    /consent:\n {2}topic checked validates its values.*\n.*--allow subject-in-use$/,
    '--prune schemas',
  )
  assert.match(await applies('schemas: {}', '--prune schemas:plain*'), /the producers of topic plain may use it/)
  await applies('topics: {}\nschemas: {}', '--prune topics,schemas --allow topic-deletion')
  assert.equal((await run('apply a.yaml', '# nothing yet')).code, 0)
})

test('an export has the defaults of the cluster and the settings of the registry', async () => {
  const source = await start({ 'log.retention.hours': '1000', 'auto.create.topics.enable': 'false' })
  await source.applies(`cluster: { config: { log.cleanup.policy: compact, errors.deadletterqueue.topic.name.prefix: failed. } }
topics:
  table:
  jobs: { config: { cleanup.policy: delete, chronik.queue.enable: true, chronik.queue.dead.letter.topic: failed.all } }
  failed.all: { config: { retention.ms: null } }
registry: { compatibility: NONE, contexts: { eu: { compatibility: FULL } } }
schemas:
  r: { versions: [{ schema: ${record('R', 'int')} }, { schema: ${record('R', 'string')} }], mode: READONLY }
  ':.eu:s': { schema: ${record('R', 'int')}, config: '{"normalize": true}' }`)
  await source.applies('registry: { compatibility: FULL_TRANSITIVE, mode: READONLY }')
  const { out: text, said } = await source.run('export')
  assert.match(said, /yourself:\n {2}auto.create.topics.enable=false$/)
  assert.match(text, /log.retention.ms: 3600000000\n[^]*FULL_TRANSITIVE\n {2}mode: READONLY\n {2}contexts:\n {4}eu:/)
  assert.equal((await source.run('apply a.yaml --check', text)).code, 0)
  const { applies, refuses, exported } = await start()
  await applies(text)
  assert.equal(await exported(), text)

  await refuses('cluster: { config: { log.cleanup.policy: null } }', /topic table: cleanup.policy compact -> delete/)
  await refuses('cluster: { config: { log.retention.ms: 1000 } }', /topic jobs: retention.ms 3600000000 -> 1000/)
  await refuses('cluster: { config: { num.partitions: 2 } }', /a.yaml:1: num.partitions can't be changed/)
  await refuses('cluster: { config: { log.retention.days: 1 } }', /did you mean log.retention.ms=86400000/)
  const kept = 'config: { retention.ms: -1 }'
  await applies(
    `cluster: { config: { log.retention.ms: 1000 } }\ntopics: { jobs: { ${kept} }, failed.all: { ${kept} } }`,
  )
  await applies(
    'topics: { table: { config: { cleanup.policy: compact } }, log: { config: { cleanup.policy: delete } } }',
  )
  const both =
    'cluster: { config: { log.cleanup.policy: delete } }\ntopics: { log: { config: { cleanup.policy: null } } }'
  await refuses(both, /topic log: until the default has changed/)
})

test('an export has the values that a protected topic keeps against the static configs of its nodes', async () => {
  const source = await start()
  await source.applies('topics: { ledger: { config: { chronik.deletion.protection: true } }, open: }')
  await source.cluster.stop(1)
  source.cluster.configs.set(1, {
    'log.retention.ms': '1000',
    'log.retention.bytes': '1',
    'log.cleanup.policy': 'compact,delete',
  })
  await source.cluster.boot(1)
  const text = await source.exported()
  assert.match(
    text,
    /protection: true\n +cleanup.policy: delete\n +retention.ms: 604800000\n +retention.bytes: -1\n {2}open:\n.*\n.*\nusers/,
  )
  assert.equal((await source.run('apply a.yaml --check', text)).code, 0)
  // Without the override, the topic has the recorded default again, so nothing is deleted.
  await source.applies('topics: { ledger: { config: { retention.ms: 5000000000 } } }')
  await source.refuses('topics: { ledger: { config: { retention.ms: null } } }', /5000000000 -> 604800000/)
  const copy = await start()
  await copy.applies(text)
  assert.match((await copy.run('apply a.yaml --check --prune topic-configs', text)).out, /No changes/)
  assert.match(await copy.exported(), /cleanup.policy: delete\n +retention.bytes: -1\n +retention.ms: 604800000\n/)
})

test("turning a group's dead letters off needs consent only if it has some, or a queue could give it some", async () => {
  const { applies, refuses } = await start()
  const off = (group: string, config = "errors.deadletterqueue.topic.name: ''") =>
    `groups: { ${group}: { config: { ${config} } } }`
  await applies(`topics: { jobs: { config: { chronik.queue.enable: true } }, plain: }\n${off('workers')}`)
  await refuses(off('others'), /group others: without errors.deadletterqueue.topic.name/)
  await refuses(off('others', `${DEAD_LETTER_TOPICS_CONFIG}: 'jobs:'`), /without a topic for jobs/)
  await applies(off('others', `${DEAD_LETTER_TOPICS_CONFIG}: 'plain:'`))
})

test('a file with only comments stops a prune only of what it may have declared', async () => {
  const { cluster, target, applies } = await start()
  await applies('topics: { orders: }')
  for (const [topics, comments, code] of [
    ['{ orders: {}, added: {} }', '# topics:\n#   orders: {}', 0],
    ['{ added: {} }', '# topics:\n#   orders: {}', 2],
    ['{ added: {} }', '# Generated.', 2],
    ['{ added: {} }', '# topics:\n#   NAME: {}', 0],
  ] as const) {
    const files = { 'd/a.yaml': `topics: ${topics}`, 'd/b.yaml': comments }
    const line = 'apply d --execute --prune topics --allow topic-deletion'
    const result = await cluster.settle(runClusterFileCommand(target, 'admin', line, files))
    assert.equal(result.code, code, result.said)
    assert.match(result.said, code === 0 ? /except for comments\napplied 1 change/ : /topic orders would be pruned/)
  }
})

test('a file with only comments does not stop another file from removing a quota with null', async () => {
  const { cluster, target, applies, exported } = await start()
  const quota = (rate: number | null): string => `quotas: [{ user: alice, config: { producer_byte_rate: ${rate} } }]`
  await applies(quota(1024))
  const files = { 'd/a.yaml': quota(null), 'd/b.yaml': '# Generated.' }
  const result = await cluster.settle(runClusterFileCommand(target, 'admin', 'apply d --execute', files))
  assert.equal(result.code, 0, result.said)
  assert.doesNotMatch(await exported(), /producer_byte_rate/)
})

test('an export applies to a cluster in use, whose topics keep their retention', async () => {
  const source = await start({ 'log.retention.hours': '72', 'log.cleanup.policy': 'compact,delete' })
  await source.applies(
    'topics: { orders: {}, both: {}, jobs: { config: { chronik.queue.enable: true, cleanup.policy: delete } } }',
  )
  const text = await source.exported()
  const { run, applies, refuses, exported } = await start()
  await applies('topics: { trial: {}, both: {} }')
  assert.match(await applies(text), /keeps its own log.cleanup.policy, log.retention.ms.*--check reports that as drift/)
  const after = await exported()
  assert.match(after, /orders:\n.*\n.*\n +config:\n +cleanup.policy: compact,delete\n +retention.ms: 259200000\n/)
  assert.doesNotMatch(after, /^cluster:|(trial|both):\n.*\n.*\n +config/m)
  assert.match(await applies(text, '--prune topic-configs'), /keeps its own/)
  assert.equal(await exported(), after)
  assert.equal((await run('apply a.yaml --check', text)).code, 1)
  await refuses(text.replace(/^#.*\n/m, ''), /topic trial: retention.ms/)
  assert.match(await applies(text, '--allow shorter-retention'), /also shorten 1 topic that it lacks, such as trial/)
  assert.equal((await run('apply a.yaml --check', text)).code, 0)
})

test("a default that has drifted from the cluster's own export is reported, and restored only with consent", async () => {
  const { run, applies, refuses, exported } = await start()
  const setDefault = (ms: number | null) =>
    applies(`cluster: { config: { log.retention.ms: ${ms} } }`, '--allow shorter-retention')
  await setDefault(3_600_000)
  await applies('topics: { orders: {} }')
  const text = await exported()
  await applies('topics: { clicks: {} }')
  // With a dynamic default, even a topic that must be created again does not make the file another cluster's.
  for (const [ms, file] of [
    [-1, text.replace('topics:\n', 'topics:\n  gone: { partitions: 1 }\n')],
    [null, text],
  ] as const) {
    await setDefault(ms)
    assert.equal((await run('apply a.yaml --check', text)).code, 1)
    await refuses(file, /topic orders: retention.ms[^]*--allow shorter-retention/)
    await applies(file, '--allow shorter-retention')
    assert.match(await exported(), /log.retention.ms: 3600000/)
  }
  const { said } = await run('apply a.yaml', 'cluster: { config: { log.retention.hours: 5 } }')
  assert.match(said, /log.retention.hours has no effect while log.retention.ms is set/)
})

test('an export changes the settings of a registry with other subjects, with a warning', async () => {
  const source = await start()
  await source.applies(`registry: { compatibility: NONE, mode: READONLY }
schemas: { r: { versions: [{ schema: ${record('R', 'int')} }, { schema: ${record('R', 'string')} }] } }`)
  const text = await source.exported()
  const { applies, exported } = await start()
  await applies(`schemas: { own: { schema: ${record('Own', 'int')} } }`)
  assert.match(await applies(text), /also apply to subjects that it lacks, such as own[^]*applied 2 changes/)
  assert.match(await exported(), /^registry:\n.*NONE\n.*READONLY/m)
})

test('an export applies for a user who may not change the defaults', async () => {
  const { applies, exported } = await start()
  await applies("users: { ops: { passwordEnv: FIRST } }\nacls: [{ principal: User:ops, allow: all, topic: '*' }]")
  const text = `topics: { orders: { partitions: 1 } }
acls: []
${EXPORTED_DEFAULTS_MARK}
cluster: { config: { log.retention.ms: -1, errors.deadletterqueue.topic.name.prefix: failed. } }`
  assert.match(await applies(text, '', 'ops'), /keeps its own .*needs the ACL describeConfigs/)
  assert.match(await exported(), / retention.ms: -1/)
})

test("a user who may not read the defaults applies the cluster's own export, but can't check it", async () => {
  const { cluster, target, run, applies, refuses, exported } = await start({ 'log.retention.ms': '-1' })
  await applies(`topics: { orders: { partitions: 1 } }
users: { ops: { passwordEnv: FIRST } }
acls: [{ principal: User:ops, allow: all, topic: '*' }]`)
  const before = await exported()
  const text = (await run('export --only topics,cluster')).out
  assert.match(await applies(text, '', 'ops'), /keeps its own log\.retention\.ms.*needs the ACL describeConfigs/)
  assert.equal(await exported(), before)
  assert.equal((await run('apply a.yaml --check', text, 'ops')).code, 2)
  assert.partialDeepStrictEqual(await run('export --only topics,cluster', '', 'ops'), { code: 1, out: '' })

  const lacksAcl = /the section cluster needs the ACL describeConfigs/
  await refuses(text.replace(EXPORTED_DEFAULTS_MARK, ''), lacksAcl, '', 'ops')
  await refuses(`${text}    chronik.acl.reach: strict\n`, lacksAcl, '', 'ops')
  const files = { 'a.yaml': text, 'b.yaml': 'cluster: { config: { message.max.bytes: 4096 } }' }
  for (const paths of ['a.yaml b.yaml', 'b.yaml a.yaml']) {
    const { code, said } = await cluster.settle(runClusterFileCommand(target, 'ops', `apply ${paths} --execute`, files))
    assert.equal(code, 2, said)
    assert.match(said, lacksAcl)
  }

  const shorter = `topics: { orders: { partitions: 1, config: { retention.ms: 60000 } } }
${text.slice(text.indexOf(EXPORTED_DEFAULTS_MARK))}`
  await refuses(shorter, /needs your consent[^]*--allow shorter-retention/, '', 'ops')
  await applies(shorter, '--allow shorter-retention', 'ops')
  assert.match(await exported(), / retention.ms: 60000/)
})

test('a plan needs consent if it adds partitions to a source of a streams group', async () => {
  const { cluster, run, applies } = await start({ 'super.users': 'User:admin;User:ANONYMOUS' })
  await applies('topics: { clicks: { partitions: 1 } }')
  const client = cluster.client(cluster.simulation.host('application').boot())
  await cluster.settle(new TestStreamsMember(client, 'app', ['clicks']).heartbeat())
  const { out } = await run('apply a.yaml', 'topics: { clicks: { partitions: 2 } }')
  assert.match(out, /streams group app uses topic clicks.*--allow moved-keys/)
})
