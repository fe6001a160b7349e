// Tests on simulated clusters that neither a reconciling tool nor a change of a group makes a protected queue lose jobs.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { PROTECTION_CONFIG } from '#foundation/base/config/topic/deletion-protection.ts'
import { SimulatedCliRunner } from '#commands/cli/testing/sim-commands.ts'
import { alterConfig, configAlterationOf, type ConfigResource, describeConfig } from '#clients/client/admin/configs.ts'
import { removeShareOffsets, resetShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG } from './app.ts'

const QUEUE = { type: 'topic', name: 'pay' } as const
const REFUSED = { error: 'POLICY_VIOLATION' }

async function start(nodes: number, config: Record<string, string> = {}) {
  const lines: string[] = []
  const cluster = SimCluster.off({
    nodes,
    log: (line) => void lines.push(line),
    config: { ...CONFIG, 'log.retention.check.interval.ms': '500', ...config },
  })
  await cluster.boot(...cluster.ids)
  const [app, shell] = [new App(cluster), new SimulatedCliRunner(cluster)]
  await shell.out(
    `topic create pay --partitions 1 -c chronik.queue.enable=true -c retention.ms=1000 -c ${PROTECTION_CONFIG}=true`,
  )
  return {
    app,
    shell,
    lines,
    reset: (group: string, offset: number) =>
      app.settle(resetShareOffsets(app.admin, group, [{ topic: 'pay', partition: 0, offset }])),
    /** Sends the request as a client that is not Chronik's. */
    alterAsTool: async (resource: ConfigResource, changes: Record<string, string | null>, node = 1) => {
      const request = { resources: [configAlterationOf(resource, Object.entries(changes))], validateOnly: false }
      const client = await cluster.connect(node)
      const [result] = (await app.settle(client.send(APIS.IncrementalAlterConfigs, 1, request))).responses
      if (result!.errorCode === 0) assert.equal(result!.errorMessage, null)
      return errorName(result!.errorCode)
    },
  }
}

test('a tool that deletes unknown overrides is refused, and only a deliberate request lifts the protection', async () => {
  const { app, shell, alterAsTool } = await start(3)
  const valueOf = async (config: string) =>
    (await app.settle(describeConfig(app.admin, QUEUE))).find(({ name }) => name === config)?.value
  const removal = { [PROTECTION_CONFIG]: null, [`${PROTECTION_CONFIG}.defaults`]: null }
  for (const node of app.cluster.ids) assert.equal(await alterAsTool(QUEUE, removal, node), REFUSED.error)
  assert.equal(await alterAsTool(QUEUE, { ...removal, 'retention.ms': '2000' }), REFUSED.error)
  assert.deepEqual([await valueOf(PROTECTION_CONFIG), await valueOf('retention.ms')], ['true', '1000'])
  await alterAsTool(QUEUE, { [PROTECTION_CONFIG]: 'false' })
  await alterAsTool(QUEUE, removal)
  assert.equal(await valueOf(PROTECTION_CONFIG), undefined)
  assert.equal(await alterAsTool(QUEUE, { [PROTECTION_CONFIG]: 'true' }), 'NONE')
  await shell.out(`topic alter pay --reset-config ${PROTECTION_CONFIG}`)
  assert.equal(await valueOf(PROTECTION_CONFIG), undefined)
})

test('a node warns that it ignores a deletion of the recorded defaults, unless the protection ends too', async () => {
  const { lines, alterAsTool } = await start(1, { 'log.retention.hours': '48' })
  const removal = { [`${PROTECTION_CONFIG}.defaults`]: null }
  const warnings = () => lines.filter((line) => /protection\.defaults was ignored.*pay/.test(line)).length
  assert.deepEqual([await alterAsTool(QUEUE, removal), warnings()], ['NONE', 1])
  assert.deepEqual([await alterAsTool(QUEUE, { ...removal, 'retention.ms': '1' }), warnings()], [REFUSED.error, 1])
  assert.deepEqual([await alterAsTool(QUEUE, { ...removal, [PROTECTION_CONFIG]: 'false' }), warnings()], ['NONE', 1])
  assert.deepEqual([await alterAsTool(QUEUE, removal), warnings()], ['NONE', 1])
})

test('a group cannot abandon the jobs of a protected queue, and harmless changes succeed', async () => {
  const { app, shell, reset } = await start(3)
  await app.add('pay', 1, 2)
  await app.configureGroup('late', { 'share.auto.offset.reset': 'latest' })
  await assert.rejects(reset('first', 2), REFUSED)
  assert.equal(await shell.out('group list --json'), '')
  await reset('pay', 0)
  await shell.out('group delete pay --yes')
  await reset('pay', 0)
  const audit = app.worker('pay', () => undefined, { group: 'audit' })
  await app.until(/^completed/, 2)
  await assert.rejects(reset('audit', 9), { error: 'NON_EMPTY_GROUP' })
  await app.settle(audit.close())
  for (const line of ['group reset-offsets pay --all-topics --to-latest --execute', 'group delete pay --yes']) {
    const { code, said } = await shell.run(line)
    assert.match(said, /unfinished .* first set chronik.deletion.protection=false/)
    assert.equal(code, 1)
  }
  await assert.rejects(app.settle(removeShareOffsets(app.admin, 'pay', ['pay'])), REFUSED)
  await reset('pay', -1)
  await assert.rejects(app.configureGroup('pay', { 'share.auto.offset.reset': 'latest' }), REFUSED)
  await reset('pay', 0)
  await app.configureGroup('pay', { 'share.auto.offset.reset': 'latest' })
  await app.cluster.pass(500)
  await assert.rejects(reset('pay', -1), REFUSED)
  await reset('pay', 0)
  await reset('late', 2)
  await shell.out('group delete audit --yes --allow-rerun')
  await app.cluster.pass(3000)
  assert.deepEqual(await app.values('pay'), ['1', '2'])

  await shell.out(`topic alter pay -c ${PROTECTION_CONFIG}=false`)
  await reset('pay', 1)
  await shell.out(`topic alter pay -c ${PROTECTION_CONFIG}=true -c retention.ms=-1`)
  await reset('pay', 2)
})

test('retention keeps a failed job without a safe dead letter, unless the group discards those of an unprotected queue', async () => {
  const { app, shell } = await start(1)
  const [name, list] = ['errors.deadletterqueue.topic.name', 'chronik.share.dead.letter.topics']
  await shell.out('topic create dlq.all -c errors.deadletterqueue.group.enable=true')
  const cases = [
    { queue: 'off', isProtected: false, configs: { [name]: '' }, isKept: true },
    { queue: 'discarding', isProtected: false, configs: { [list]: 'discarding:' }, isKept: false },
    { queue: 'guarded', isProtected: true, configs: { [list]: 'guarded:' }, isKept: true },
    { queue: 'exposed', isProtected: true, configs: { [name]: 'dlq.all' }, isKept: true },
    { queue: 'covered', isProtected: true, configs: { [list]: 'covered:dlq.covered' }, isKept: false },
  ]
  await shell.out('topic create dlq.covered -c errors.deadletterqueue.group.enable=true')
  const startJob = () => ({ exit: Promise.resolve({ code: 65, signal: null }), kill: () => undefined })
  for (const { queue, isProtected, configs } of cases) {
    await shell.out(
      `topic create ${queue} -c chronik.queue.enable=true -c retention.ms=1000 -c ${PROTECTION_CONFIG}=${isProtected}`,
    )
    await app.configureGroup(queue, configs)
    await shell.out(`produce ${queue}`, { input: 'job\n' })
    await shell.out(`consume ${queue} --share ${queue} --until-end --exec reject`, { startJob })
  }
  await app.cluster.pass(3_000)
  for (const { queue, isKept } of cases) assert.deepEqual(await app.values(queue), isKept ? ['job'] : [], queue)
})

test('deadLetterTopic: null ends with the option', async () => {
  const { app } = await start(1)
  for (const [job, options] of [
    ['discarded', { deadLetterTopic: null }],
    ['kept', {}],
  ] as const) {
    await app.add('mails', job)
    const worker = app.worker('mails', () => Promise.reject(new Error('bad')), { attempts: 1, ...options })
    await app.until(/^dead/)
    await app.settle(worker.close())
  }
  assert.deepEqual(await app.values('dlq.mails'), ['"kept"'])
})

test("Chronik's programs lift the protection by deleting it", async () => {
  const { app, alterAsTool } = await start(1)
  const isProtected = async () =>
    (await app.settle(describeConfig(app.admin, QUEUE))).some(({ name }) => name === PROTECTION_CONFIG)
  await alterAsTool(QUEUE, { [PROTECTION_CONFIG]: 'true' })
  assert.ok(await isProtected())
  await app.settle(alterConfig(app.admin, QUEUE, { [PROTECTION_CONFIG]: null }))
  assert.ok(!(await isProtected()))
})
