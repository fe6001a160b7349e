// Tests that a restore notices when its defaults may select the wrong topic or the wrong backup.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { deletedTopicHints, listLaterBackups, reusedNameRefusals } from '#commands/cli/backup/ambiguous-choice.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { copyBackupStore } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

test('a name that a deleted topic with records had is ambiguous, and so is a backup that has a successor', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  const world = await BackedUpCluster.of(cluster)
  const backUp = async (name = 'test') => {
    await cluster.pass(1_000)
    await cluster.settle(world.backup({ name }).once(), 60_000)
    return (await PointInTimeBackupView.open(await copyBackupStore(world), { backup: name }))!
  }
  const names = ['reports', 'unused']
  for (const name of names) await cluster.create(name)
  await cluster.settle(world.produce('reports', 1, () => world.acknowledged.length >= 3))
  await backUp('concurrent')
  assert.deepEqual(await reusedNameRefusals(await backUp(), names), [])

  for (const name of names) {
    await world.deleteTopic(name)
    await cluster.create(name)
  }
  const choices = /^topic reports was deleted and created again.*\n.* has 0 bytes of records\n.* has [1-9].*$/
  assert.match((await reusedNameRefusals(await backUp(), names)).join('\n'), choices)
  await world.deleteTopic('reports')
  const last = await backUp()
  assert.match((await deletedTopicHints(last, names)).join('\n'), choices)

  await backUp('concurrent')
  const { atMs } = await backUp('second')
  await backUp('third')
  const [store, ended] = [await copyBackupStore(world), { name: 'test', endMs: last.recordsUpToMs }]
  assert.deepEqual(await listLaterBackups(store, ended), ['third', 'second'])
  assert.deepEqual(await listLaterBackups(store, { ...ended, atMs }), ['second'])
})
