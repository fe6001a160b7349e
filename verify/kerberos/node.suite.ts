// node.suite.ts [--logins N]: what concerns only Chronik: its start, its shards, its name rules and its memory.

import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { after, before, test } from 'node:test'
import { parseArgs } from 'node:util'
import * as fc from 'fast-check'
import { temporaryFolder } from '#foundation/env/node/testing/temporary-folder.ts'
import { parseKerberosNameRules } from '#foundation/security/identity/kerberos-names.ts'
import { ROOT } from '../../harness/paths.ts'
import { REALM } from './kdc.ts'
import { ALICE, KerberosRig, SERVICE } from './rig.ts'

const LOGINS = Number(parseArgs({ options: { logins: { type: 'string', default: '10000' } } }).values.logins)
const GROWTH_MEGABYTES_MAX = 5
/** Keeps garbage out of the measurement. Otherwise V8 grows and shrinks the heap by 70 MB, which would hide a leak. */
const WITHOUT_GARBAGE = [
  '--max-semi-space-size=1',
  '--max-old-space-size=512',
  '--expose-gc',
  '--import=data:text/javascript,setInterval(gc,1000).unref()',
]

after(() => rig.stop())
const rig = new KerberosRig(temporaryFolder('kerberos'))
before(() => rig.start())

const login = (port: number, manner = 'usual') => rig.java('login', port, ALICE, 'kafka', manner)

test("every shard accepts tickets by Kafka's variables, and none accepts a replay from another", async (t) => {
  const { node, port } = await rig.startNode(t, rig.jaasOf(SERVICE), { CHRONIK_SHARDS: '2' })
  await node.ready()
  for (const shardPort of [port, port + 1]) assert.equal(await login(shardPort), 'served')
  assert.equal(await rig.java('replay', port), 'closed')
  assert.equal((await node.stop()).code, 0)
})

test('a node needs no krb5.conf, and lets clients retry while its keytab is missing', async (t) => {
  const { node, port } = await rig.startNode(t, rig.jaasOf(SERVICE), { CHRONIK_SASL_KERBEROS_CONFIG_FILE: '/dev/null' })
  await node.ready()
  const keytab = rig.kdc.keytabOf(SERVICE)
  renameSync(keytab, `${keytab}.away`)
  const outcome = await login(port)
  renameSync(`${keytab}.away`, keytab)
  assert.equal(outcome, 'closed')
  assert.equal(await login(port), 'served')
})

test('the right key serves under any version number, but only for its own principal, and only once', async (t) => {
  const [principal, other] = [`versions/localhost@${REALM}`, `other/localhost@${REALM}`]
  const keytab = path.join(rig.directory, 'versions.keytab')
  for (const name of [principal, other]) {
    await rig.kdc.add(name)
    await rig.kdc.setPassword(name, 'current')
  }
  await rig.kdc.addKeyFromPassword(keytab, { principal: other, password: 'current', version: 1 })
  await rig.kdc.addKeyFromPassword(keytab, { principal, password: 'outdated', version: 9 })
  const { node, port } = await rig.startNode(t, rig.jaasOf(principal, keytab))
  await node.ready()
  const loginTo = (service: string, manner = 'usual') => rig.java('login', port, ALICE, service, manner)
  assert.equal(await loginTo('versions'), 'refused')
  await rig.kdc.addKeyFromPassword(keytab, { principal, password: 'current', version: 1 })
  assert.deepEqual([await loginTo('other'), await loginTo('versions', 'mutual')], ['refused', 'served'])
  assert.deepEqual([await loginTo('versions'), await rig.java('replay', port)], ['served', 'closed'])
})

test('empty name rules admit nobody', async (t) => {
  const name = 'SASL_KERBEROS_PRINCIPAL_TO_LOCAL_RULES'
  for (const variable of [`KAFKA_${name}`, `KAFKA_LISTENER_NAME_SASL__PLAINTEXT_GSSAPI_${name}`, `CHRONIK_${name}`]) {
    const { node, port } = await rig.startNode(t, rig.jaasOf(SERVICE), { [variable]: '' })
    await node.ready()
    assert.equal(await login(port), 'refused', variable)
    assert.match(node.output, /refuses every Kerberos ticket/)
    await node.stop()
  }
})

test('a start fails with the name of what is unusable', async (t) => {
  const valid = rig.jaasOf(SERVICE)
  const libraries = mkdtempSync(path.join(rig.directory, 'libraries-'))
  const garbage = path.join(libraries, 'libgssapi_krb5.so.2')
  writeFileSync(garbage, '[libdefaults')
  for (const [module, variables, message] of [
    [rig.jaasOf(SERVICE, '/no/such.keytab'), {}, /keytab \/no\/such\.keytab/],
    [rig.jaasOf(`kafka/other@${REALM}`, rig.kdc.keytabOf(SERVICE)), {}, /the key of kafka\/other@OURS\.TEST/],
    [valid, { LD_LIBRARY_PATH: libraries }, /libgssapi_krb5\.so\.2 .* libgssapi-krb5-2/],
    [valid, { CHRONIK_SASL_KERBEROS_CONFIG_FILE: '/no/krb5.conf' }, /there is no file \/no\/krb5\.conf/],
    [valid, { CHRONIK_SASL_KERBEROS_CONFIG_FILE: garbage }, /Kerberos: krb5\.conf is invalid: Improper format/],
  ] as const) {
    const { node } = await rig.startNode(t, module, variables)
    await node.says(message)
    assert.equal(await node.endInput(), 1)
  }
})

test('a node without GSSAPI loads neither koffi nor the library', async (t) => {
  const { node } = await rig.startNode(t, 'org.apache.kafka.common.security.scram.ScramLoginModule required;')
  await node.ready()
  const mapped = readFileSync(`/proc/${node.pid}/maps`, 'utf8')
  assert.match(mapped, /\/node$/m)
  assert.doesNotMatch(mapped, /koffi|krb5/)
})

test("the name rules agree with Kafka's KerberosShortNamer", async (t) => {
  const choice = (options: string) => fc.constantFrom(...options.split(' '))
  const joined = (...parts: fc.Arbitrary<string>[]) => fc.tuple(...parts).map((texts) => texts.join(''))
  const optional = (part: fc.Arbitrary<string>) => fc.option(part, { nil: '', freq: 3 })
  const word = fc.string({ unit: choice('a b A admin kafka . - _ 1 $ é ß İ'), minLength: 1, maxLength: 3 })
  const instances = fc.array(joined(choice('/'), word), { maxLength: 2 }).map((texts) => texts.join(''))
  const principal = joined(word, optional(instances), choice(`@${REALM} @${REALM} @ours.test @B.TEST @X${REALM}`))
  const substitution = joined(
    choice(String.raw`s/(@).* s/^(.*)@.*$ s/(a)|b s/(a*) s/(\W) s/(?i)(A) s/(\Q.\E) s/([^a-z]+?) s/(.)(.) s/(\d)$`),
    choice(String.raw`// /x/ /$1/ /$0$1/ /$11/ /\$1/ /@/`),
    optional(choice('g')),
  )
  const rule = joined(
    choice(
      'RULE:[1:$1] RULE:[1:$1@$0] RULE:[1:$0-$1] RULE:[2:$1] RULE:[2:$1@$0] RULE:[2:$2_$1] RULE:[2:$1/$2] RULE:[3:$3]',
    ),
    optional(choice(String.raw`(.*) (.*@OURS\.TEST) (a.*) (admin|kafka) (^\w+$) ([a-z.]+@.*) (\p{L}+) ()`)),
    optional(substitution),
    optional(choice('/ /L /U L U')),
  )
  const rules = fc.array(fc.option(rule, { nil: 'DEFAULT' }), { minLength: 1, maxLength: 4 })
  const numRuns = 5_000
  let named = 0
  const agrees = fc.property(rules, principal, async (texts, name) => {
    const user = parseKerberosNameRules(texts, REALM)(name)
    // Kafka would also accept an empty user name, which counts as none in this comparison.
    assert.equal(user ?? '', await rig.java('short-name', REALM, texts.join(), name))
    if (user !== undefined) named++
  })
  await fc.assert(agrees, { numRuns })
  t.diagnostic(`${named} of ${numRuns} principals got a name`)
  assert.ok(named > numRuns / 5 && named < numRuns)
})

test(`memory is flat over ${LOGINS} logins, among which others fail or end halfway`, async (t) => {
  const program = [process.execPath, ...WITHOUT_GARBAGE, path.join(ROOT, 'src/commands/cli/main.ts')] as const
  const { server, port } = await rig.startServer('chronik', { program })
  const residentMegabytes = (): number =>
    Number(/RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${server.pid}/status`, 'utf8'))![1]) / 1024
  const samples: number[] = []
  for (let count = 1; count <= LOGINS; count++) {
    assert.equal(await login(port, count % 2 === 0 ? 'mutual' : 'usual'), 'served')
    if (count % 10 === 0) assert.equal(await login(port, 'abandon'), 'abandoned')
    if (count % 20 === 0) assert.equal(await login(port, count % 40 === 0 ? 'damage-first' : 'damage-last'), 'refused')
    if (count % 100 === 0) samples.push(residentMegabytes())
  }
  // Garbage comes and goes, so each tenth of the run counts with its minimum. The first half warms the heaps up.
  const tenths = Array.from({ length: 10 }, (_value, index) =>
    Math.round(Math.min(...samples.slice((index * samples.length) / 10, ((index + 1) * samples.length) / 10))),
  )
  const cacheBytes = statSync(path.join(rig.directory, 'chronik/data/kerberos.rcache')).size
  t.diagnostic(`resident MB by tenth: ${tenths.join(' ')}; replay cache: ${cacheBytes} bytes`)
  assert.ok(tenths[9]! - tenths[5]! <= GROWTH_MEGABYTES_MAX, tenths.join(' '))
})
