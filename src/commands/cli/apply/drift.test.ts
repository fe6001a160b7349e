import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Failure } from '#foundation/base/failure.ts'
import { runClusterFileCommand } from './testing/run-apply.ts'
import { startApplyCluster as start } from './testing/start-cluster.ts'

const CONSENT = '--allow shorter-retention'
const PROTECTED = 'chronik.deletion.protection: true'
const DAY_MS = 86_400_000
const retention = (days: number | null): string => `retention.ms: ${days && days * DAY_MS}`
const file = (defaultDays: number | null, topics: Record<string, string> = {}): string => {
  const entries = Object.entries(topics).map(([name, config]) => `${name}: { config: { ${config} } }`)
  return `cluster: { config: { log.${retention(defaultDays)} } }\ntopics: { ${entries.join(', ')} }`
}

test('a plan protects a topic only after it has lowered the default that the topic or its companion inherits', async () => {
  const queue = `chronik.queue.enable: true, ${retention(30)}`
  for (const [before, after] of [
    [{ ledger: '' }, { ledger: PROTECTED }],
    [{ other: '' }, { other: retention(30), created: PROTECTED }],
    [
      { 'dlq.pay': `errors.deadletterqueue.group.enable: true, ${retention(null)}`, pay: queue },
      { pay: `${queue}, ${PROTECTED}` },
    ],
  ] as const) {
    const { run, applies } = await start()
    await applies(file(10, before))
    await applies(file(2, after), CONSENT)
    assert.equal((await run('apply a.yaml --check', file(2, after))).code, 0)
  }
})

test('a topic that is about to be protected needs consent to fall back to the static default', async () => {
  const { applies, refuses } = await start({ 'log.retention.hours': '48' })
  await applies(file(3, { ledger: '' }))
  await refuses(file(null, { ledger: PROTECTED }), /topic ledger: retention.ms 259200000 -> 172800000/)
})

test('a plan that a protected topic would stop halfway is refused before any change', async () => {
  const { run, applies, refuses } = await start()
  await applies(file(5, { inherits: PROTECTED }))
  await refuses(file(10, { inherits: retention(6) }), /topic inherits is protected.*864000000 -> 518400000/, CONSENT)
  assert.equal((await run('apply a.yaml --check', file(10, { inherits: retention(6) }))).code, 1)
  await applies(file(5, { inherits: retention(6) }))
  await applies(file(10))
  await refuses(file(8, { inherits: retention(null) }), /topic inherits is protected.*864000000 -> 691200000/, CONSENT)
  await applies(file(8))
  await applies(file(8, { inherits: retention(null) }))
})

test('a check shows the other drift beside what cannot be undone', async () => {
  const { run, applies, exported } = await start()
  await applies(file(2, { ledger: PROTECTED, clicks: retention(1) }))
  const text = await exported()
  await applies('topics: { ledger: { partitions: 2 } }')
  const alone = await run('apply a.yaml --check', text)
  assert.deepEqual([alone.code, alone.out], [2, ''])
  await applies(file(10, { clicks: retention(3) }))
  const { code, out, said } = await run('apply a.yaml --check', text)
  assert.equal(code, 2)
  assert.match(out, /~ cluster config[^]*~ topic clicks\n +retention.ms: 259200000 -> 86400000/)
  assert.match(said, /2 problems:\n.*topic ledger inherits that.*\n.*partitions can't be removed/)
})

test('a check of an export names the settings that the cluster has gained since', async () => {
  const { cluster, target, run, applies, exported } = await start()
  const text = await exported()
  assert.deepEqual(await run('apply a.yaml --check', text), { code: 0, out: 'No changes.\n', said: '' })
  await applies(`${file(1)}\nregistry: { compatibility: NONE, config: '{"normalize": true}' }`)
  const { code, out, said } = await run('apply a.yaml --check', text)
  assert.deepEqual([code, out], [0, 'No changes.\n'])
  assert.match(said, /^warning: .*: log.retention.ms=86400000, registry compatibility=NONE, registry normalize=true$/)
  for (const quiet of [await exported(), 'topics: {}'])
    assert.equal((await run('apply a.yaml --check', quiet)).said, '')

  const callRegistry = () => Promise.reject(new Failure('no route'))
  const cutOff = await cluster.settle(
    runClusterFileCommand({ ...target, callRegistry }, 'admin', 'apply a.yaml --check', { 'a.yaml': text }),
    120_000,
  )
  assert.equal(cutOff.code, 0)
  assert.match(cutOff.said, /registry's settings could not be read.*no route[^]*log.retention.ms=/)
})
