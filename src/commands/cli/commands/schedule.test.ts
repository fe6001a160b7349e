// Tests `chronik produce --delay` and `--at`, and `chronik schedule`, on a simulated node.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SimulatedCliRunner } from '../testing/sim-commands.ts'

test('records are scheduled, listed, replaced, cancelled and delivered', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  const cli = new SimulatedCliRunner(cluster)
  const first = await cli.run('produce mail --delay 20s -k : --key-as-id -H h=1', { input: 'a:old\nb:two\n' })
  assert.match(first.said, /2 records.* written to mail, due in 20s/)
  await cli.out('produce mail --delay 10s --id a --transaction', { input: 'new\n' })
  await cli.out('produce mail-scheduled --at tomorrow --id \u001b[2J', { input: 'late\n' })
  assert.match((await cli.run('produce mail --at -1h', { input: 'early\n' })).said, /has passed; give a later time/)
  await cli.out('produce mail --delay 1d --id c', { input: 'unwanted\n' })
  assert.match(await cli.out('schedule list'), /mail-scheduled +mail +4 +0 +0/)
  const listed = await cli.run('schedule list mail --max 3')
  assert.match(listed.out, /\na .* waiting +3\nb .* waiting +b +3\nG1sySg== \(base64\) /)
  assert.match(listed.said, /4 schedules pending in mail-scheduled, of which 3 are listed/)
  await cli.out('schedule cancel mail --base64 G1sySg==')
  const cancelled = await cli.run('schedule cancel mail c absent')
  assert.deepEqual([cancelled.code, /c is cancelled\nabsent was not pending/.test(cancelled.said)], [1, true])
  assert.equal(await cli.out('consume mail --until-end'), '')
  await cluster.pass(21_000)
  assert.equal(await cli.out('consume mail --until-end --format %k=%v,'), '=new,b=two,')
  assert.equal(await cli.out('schedule list mail --json'), '')

  await cli.out('produce other --cron @yearly --tz Asia/Tokyo --id yearly', { input: 'later\n' })
  await cli.out('produce other --every 2h --id often', { input: 'now\n' })
  await cli.out('produce other --deduplicate 1h -k : --key-as-id', { input: 'a:first\na:second\n' })
  assert.match(
    await cli.out('schedule list other --repeating'),
    /\noften .* every 2h\nyearly .* @yearly \(Asia\/Tokyo\)\n$/,
  )
  await cluster.pass(100)
  assert.equal(await cli.out('consume other --until-end'), 'now\nfirst\n')

  for (const [options, input, message] of [
    ['--delay 10', 'x', /no unit/],
    ['--delay 1s --partition 0', 'x', /omit --partition/],
    ['--every 1h', 'x', /need --id/],
    ['--cron 5 --id a', 'x', /not a cron pattern/],
    ['-H chronik-deliver-at=1', 'x', /would be delivered at once/],
    ['--id a', 'x', /need --delay or --at/],
    ['--delay 1s --json', '{"key":"k","value":null}', /record 1: a record without a value/],
    ['--delay 1s --key-as-id', 'x', /needs a key/],
    ['--delay 1h --id a', 'x\ny', /record 2: --id is for a single record/],
    ['--delay 400d', 'x', /chronik\.schedule\.delay\.max\.ms/],
  ] as const) {
    const { code, said } = await cli.run(`produce mail ${options}`, { input })
    assert.notEqual(code, 0, options)
    assert.match(said, message)
  }
  await cli.out('produce mail-scheduled -k : --key-format string -H chronik-deliver-at=2020-01-01T00:00:00Z', {
    input: 'own:x',
  })
  await cli.out('topic alter mail-scheduled --config chronik.schedule.paused=true')
  assert.match(
    (await cli.run('produce mail --delay 1s', { input: 'x' })).said,
    /warning: mail-scheduled does not deliver, .*"chronik topic alter mail-scheduled --reset-config chronik.schedule.paused"/,
  )

  // The schedule topic is deleted before the second line, and then also replaced by an ordinary topic.
  for (const [timing, isReplaced] of [
    ['--delay 1h', false],
    ['--every 1h', false],
    ['--cron @daily', false],
    ['--deduplicate 1h', false],
    ['--delay 1h', true],
  ] as const) {
    const stream = cli.start(`produce mail ${timing} -k : --key-as-id --timeout 5`, { input: 'a:x\nb:y', open: true })
    await cluster.pass(1000)
    await cli.out('topic delete mail-scheduled --yes')
    if (isReplaced) await cli.out('topic create mail-scheduled')
    stream.endInput()
    const { code, said } = await stream.result()
    assert.equal(code, 1, said)
    assert.match(said, isReplaced ? /not a schedule topic/ : /1 not written/)
  }
})
