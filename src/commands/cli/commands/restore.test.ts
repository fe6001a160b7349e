// `chronik restore` end to end: two in-process single-node clusters, and a backup in a directory.

import assert from 'node:assert/strict'
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { hostPort } from '#foundation/base/hosts.ts'
import { temporaryDirectory } from '#foundation/env/node/files/temporary-directory.ts'
import { Chronik } from '#node/server/chronik.ts'
import { createCommandRunner, type CommandRunResult } from '../testing/run-command.ts'

const TOKEN = 'the-token-of-the-nodes'

/** Starts two empty clusters with a store and key files, which last until the test ends. */
async function startClusters(t: TestContext) {
  const directory = await temporaryDirectory()
  const nodes: Chronik[] = []
  t.after(async () => {
    for (const node of nodes) await node.stop()
    await directory.remove()
  })
  const path = (name: string): string => join(directory.path, name)
  writeFileSync(path('token'), `${TOKEN}\n`, { mode: 0o600 })
  writeFileSync(path('key'), 'the key of the backup\n', { mode: 0o600 })
  writeFileSync(path('other'), 'another key\n', { mode: 0o600 })
  writeFileSync(path('password'), 'a password\n', { mode: 0o600 })
  mkdirSync(path('store'))
  const start = async () => {
    const node = await Chronik.start({ http: { host: '127.0.0.1', port: 0 }, httpToken: TOKEN })
    nodes.push(node)
    const environment = {
      CHRONIK_BOOTSTRAP: node.bootstrap,
      CHRONIK_CLUSTER_HTTP: hostPort(node.http!),
      CHRONIK_HTTP_TOKEN_FILE: path('token'),
    }
    const run = createCommandRunner(node.bootstrap)
    return (args: string) =>
      run(args.replace('KEY', path('key')).replace('OTHER', path('other')).replace('STORE', path('store')), {
        environment,
        input: ['1\n2\n3\n'],
      })
  }
  return { atOld: await start(), atNew: await start(), newBootstrap: nodes[1]!.bootstrap, directory }
}

test('a second cluster gets the data of the first, and existing data is not overwritten', async (t) => {
  const { atOld, atNew, directory } = await startClusters(t)
  await atOld('topic create orders --partitions 2')
  assert.equal((await atOld('produce orders')).code, 0)
  assert.equal((await atOld(`user add alice --password-file ${directory.path}/password`)).code, 0)
  const none = await atNew('restore --store STORE')
  assert.deepEqual([none.code, /no complete backup cluster/.test(none.said)], [1, true])
  assert.equal((await atOld('backup --store STORE --once --key-file KEY')).code, 0)

  const early = await atNew('restore --store STORE --at 2020-01-01')
  assert.deepEqual([early.code, /no complete backup cluster as of 2020/.test(early.said)], [1, true])
  const earliest = await atNew(`restore --store STORE --key-file KEY --dry-run ${suggestedAt(early)}`)
  assert.deepEqual([earliest.code, /in the future/.test(earliest.said)], [0, false])
  const future = await atNew('restore --store STORE --key-file KEY --dry-run --at 2999-01-01')
  assert.deepEqual([future.code, /2999-01-01 .* is in the future/.test(future.said)], [0, true])
  const shut = await atNew('restore --store STORE --key-file OTHER')
  assert.deepEqual([shut.code, /nothing was restored:\n.*a different one/.test(shut.said)], [1, true])
  assert.match((await atNew('restore --store STORE --key-file KEY-typo')).said, /typo; give the key with which/)
  const keyless = await atNew('restore --store STORE')
  assert.deepEqual([keyless.code, /give --key-file, or --without-credentials/.test(keyless.said)], [1, true])
  const dry = await atNew('restore --store STORE --without-credentials --dry-run')
  assert.match(
    dry.out,
    /^orders: 2 partitions, 1 replica, cleanup.policy=delete, retention.ms=604800000, retention.bytes=-1\n\d+ bytes in 1 topic\n/,
  )
  assert.match(
    dry.out,
    /topic\nleft out: users' credentials, which a run with --key-file .*\nthe backup has no schemas: .*\n$/,
  )
  assert.doesNotMatch((await atNew('topic list')).out, /orders/)

  const restored = await atNew('restore --store STORE --key-file KEY --without-credentials --strict')
  assert.equal(restored.code, 0, restored.said)
  assert.match(restored.out, /^topics +1, with 2 partitions\nrecords +\d+ bytes\ngroups +0\nusers +0\n/)
  assert.match(restored.out, /\nup to +\d.*: later writes may be missing/)
  assert.doesNotMatch(restored.out, /webhooks|repeats/)
  const withKey = await atNew('restore --store STORE --key-file KEY --skip-existing')
  assert.match(withKey.out, /^topics +0,.*\nusers +1\n.*topics that already exist: orders\n/s)
  assert.doesNotMatch(withKey.out, /delete/)
  const records = await atNew('consume orders --until-end')
  assert.deepEqual(records.out.trim().split('\n').toSorted(), ['1', '2', '3'])
  const again = await atNew('restore --store STORE --key-file KEY')
  assert.deepEqual([again.code, /nothing was restored:\ntopic orders already exists/.test(again.said)], [1, true])
  assert.match(again.said, /if an earlier restore completed them, nothing is left to do/)
  assert.doesNotMatch(again.said, /delete/)
  const renamed = await atNew(
    'restore --store STORE --topic orders --with-companions --rename orders=copy --topic-config retention.ms=-1',
  )
  assert.equal(renamed.code, 0, renamed.said)
  assert.doesNotMatch(renamed.out, /schemas/)
  assert.equal((await atNew('consume copy --until-end')).out.length, records.out.length)
  const twice = await atNew('restore --store STORE --topic orders --rename orders=copy')
  assert.match(twice.said, /topic copy already exists\n.*--rename orders=orders-restored\n/s)
  for (const wrong of ['--rename orders', '--topic-config chronik.restoring=false', '--replication-factor 0']) {
    assert.equal((await atNew(`restore --store STORE ${wrong}`)).code, 2, wrong)
  }

  await atNew('backup --store STORE --name next --once --key-file KEY')
  const repeat = 'restore --store STORE --key-file KEY --skip-existing --dry-run'
  for (const line of [repeat, 'backup verify --store STORE', 'backup drill --store STORE']) {
    const { code, said } = await atNew(line)
    assert.deepEqual([code, /choose one with --name next, or --name cluster/.test(said)], [1, true], line)
  }
  assert.equal((await atNew('backup verify --store STORE --name cluster')).code, 0)
  const named = await atNew(`${repeat} --name cluster`)
  assert.deepEqual([named.code, /warning: the store has newer backups than cluster: next/.test(named.said)], [0, true])
})

test('the lag in time of restored records is a lower bound', async (t) => {
  const { atOld, atNew } = await startClusters(t)
  for (const step of ['produce orders', 'consume orders --group billing --max 1']) await atOld(step)
  await atOld('backup --store STORE --once --without-credentials')
  const isLowerBound = async (): Promise<boolean> =>
    JSON.parse((await atNew('group describe billing --json')).out).progress[0].isLagSecondsLowerBound
  await atNew('restore --store STORE')
  assert.equal(await isLowerBound(), true)
  for (const step of ['consume orders --group billing --until-end', 'produce orders']) await atNew(step)
  assert.equal(await isLowerBound(), false)
})

/** Extracts the `--at` option that the command's output suggests. */
function suggestedAt({ said }: CommandRunResult): string {
  const [, day, time] = /--at "(\S+) (\S+[+-]\d\d:\d\d)"/.exec(said) ?? assert.fail(said)
  return `--at ${day}T${time}`
}

test('a deleted topic is restored with the --at that the refusal names', async (t) => {
  const { atOld } = await startClusters(t)
  const backup = 'backup --store STORE --name deleted --once'
  await atOld('topic create payments')
  for (const step of ['produce payments', backup, 'produce payments', backup]) await atOld(step)
  for (const step of ['topic delete payments --yes', backup]) await atOld(step)

  const restore = 'restore --store STORE --name deleted --topic'
  const refused = await atOld(`${restore} payments`)
  assert.equal(refused.code, 1)
  assert.equal((await atOld(`${restore} payments ${suggestedAt(refused)}`)).code, 0)
  assert.equal((await atOld('consume payments --until-end')).out, '1\n2\n3\n'.repeat(2))
  assert.doesNotMatch((await atOld(`${restore} never`)).said, /--at "/)

  await atOld(backup)
  const reused = await atOld(`${restore} payments --rename payments=copy`)
  assert.deepEqual([reused.code, /nothing was restored:\n.* 2 topics of that name/.test(reused.said)], [1, true])
  assert.equal((await atOld(`${restore} payments --rename payments=copy --dry-run ${suggestedAt(reused)}`)).code, 0)
})

test('a copy that lacks an object is restored with the --at that the error names', async (t) => {
  const { atOld, atNew, directory } = await startClusters(t)
  const folder = join(directory.path, 'store/backups/gap')
  const chunks = (): string[] => {
    const path = join(folder, readdirSync(folder)[0]!, 'chunks')
    return readdirSync(path)
      .map((name) => join(path, name))
      .toSorted()
  }
  const backUpMore = async (): Promise<number> => {
    await atOld('produce refunds')
    await atOld('backup --store STORE --name gap --once')
    return chunks().length
  }
  await atOld('topic create refunds')
  const intact = await backUpMore()
  await backUpMore()
  await backUpMore()
  rmSync(chunks()[intact]!)

  const restore = 'restore --store STORE --name gap --topic refunds'
  const failed = await atNew(restore)
  assert.equal(failed.code, 1)
  assert.doesNotMatch(failed.said, /--topic/)
  assert.equal((await atNew(`${restore} ${suggestedAt(failed)}`)).code, 0)
  assert.equal((await atNew('consume refunds --until-end')).out, '1\n2\n3\n')
})

test('a repeated restore brings back a removed user and quota only when asked to', async (t) => {
  const { atOld, atNew, directory } = await startClusters(t)
  const password = `--password-file ${directory.path}/password`
  for (const step of [`user add bob ${password}`, 'quota set --user bob --produce 1000', 'topic create clicks']) {
    assert.equal((await atOld(step)).code, 0, step)
  }
  const backup = '--store STORE --name repeated --key-file KEY'
  await atOld(`backup ${backup} --once`)
  await atNew('topic create in-use')
  assert.match((await atNew(`restore ${backup}`)).out, /the restore adds to it:\n  user bob\n  quotas of user bob\n/)
  for (const at of [atNew, atOld]) {
    for (const step of ['user delete bob --yes', 'quota remove --user bob --yes', 'topic delete clicks --yes']) {
      assert.equal((await at(step)).code, 0, step)
    }
    for (const flags of ['--dry-run', '']) {
      assert.match(
        (await at(`restore ${backup} ${flags}`)).out,
        /brings them back\):\n  user bob\n  quotas of user bob\n/,
      )
    }
    assert.doesNotMatch(`${(await at('user list')).out}${(await at('quota list')).out}`, /bob/)
  }
  assert.match(
    (await atNew(`restore ${backup} --restore-removed --skip-existing`)).out,
    /\nusers +1\nACLs +0\nquotas +1\n/,
  )
  assert.equal((await atNew(`restore ${backup} --restore-removed --topic clicks`)).code, 2)
})

test('a restore says how to resume schedules and webhooks, and what to do about an emptied schedule topic', async (t) => {
  const { atOld, atNew, newBootstrap } = await startClusters(t)
  for (const line of [
    'topic create mails -c chronik.webhook.signature.required=true',
    'topic create mails-later -c chronik.schedule.target.topic=mails -c cleanup.policy=compact',
    'backup --store STORE --name mails --once',
  ]) {
    const { code, said } = await atOld(line)
    assert.equal(code, 0, said)
  }
  const { said, out } = await atNew('restore --store STORE --name mails --topic mails')
  await atOld('topic delete mails --yes')
  const restoreDeleted = () => atOld('restore --store STORE --name mails --topic mails')
  assert.match((await restoreDeleted()).said, /run "chronik topic delete mails-later", and repeat/)
  await atOld('topic delete mails-later --yes')
  assert.match((await restoreDeleted()).out, /^topics +2,/)
  assert.match(out, /mails refuses webhooks until "chronik webhook set mails --scheme <github\|/)
  assert.ok(`${said}${out}`.includes(`chronik.schedule.paused --bootstrap ${newBootstrap}"`), said)
})

test('backup list, backup verify and restore report the same time and topics', async (t) => {
  const { atOld, atNew } = await startClusters(t)
  await atOld('topic create orders --partitions 2')
  await atOld('produce orders')
  // The group makes the cluster create an internal topic, which no restore has.
  assert.equal((await atOld('consume orders --group readers --from-beginning --max 1')).code, 0)
  assert.equal((await atOld('backup --store STORE --once')).code, 0)
  const verified = (await atNew('backup verify --store STORE')).out
  const restored = (await atNew('restore --store STORE')).out
  const topicsIn = (text: string) => /^topics +(.*)/m.exec(text)?.[1]
  assert.deepEqual([verified, restored].map(topicsIn), ['1, with 2 partitions', '1, with 2 partitions'])
  const time = /^up to +(.*)/m.exec(verified)![1]!
  assert.ok(restored.includes(`\nup to      ${time}: `), restored)
  const [head, row] = (await atNew('backup list --store STORE')).out.split('\n').map((line) => line.split(/ {2,}/))
  assert.deepEqual(head!.slice(1, 4), ['records up to', 'earliest --at', 'latest --at'])
  assert.equal(row![1], time)
})
