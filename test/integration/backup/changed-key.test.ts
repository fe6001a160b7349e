// Tests that a backup neither changes the key of the users' credentials nor leaves them out by accident.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SecretSealer } from '#foundation/security/crypto/sealed.ts'
import { BackedUpCluster, metadataSourceOf } from '#node/server/testing/backed-up.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import type { BackupOptions } from '#side-processes/backup/backup-run.ts'
import type { MetadataSource } from '#side-processes/backup/cluster-state.ts'

test('the key changes only with --new-base, and a first user does not stop a backup without a key', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  const world = await BackedUpCluster.of(cluster)
  const once = (options: Partial<BackupOptions>) => cluster.settle(world.backup(options).once(), 60_000)
  const [sealer, another] = [new SecretSealer('a key'), new SecretSealer('another key')]
  await once({ sealer })
  await once({ sealer })
  await assert.rejects(once({ sealer: another }), /--key-file is not the key/)
  await assert.rejects(once({ sealer: another, renewMs: 1 }), /--key-file is not the key/)
  await once({ sealer: another, isNewBase: true })
  await once({ sealer: another })

  const source = metadataSourceOf(cluster)
  let lacksKey = false
  const metadata: MetadataSource = {
    ...source,
    read: (wanted) => source.read(wanted).then((copied) => copied && { ...copied, lacksKey }),
  }
  const keyless = world.backup({ metadata, name: 'keyless' })
  const running = keyless.continuously()
  await cluster.until('the copy is complete', () => keyless.upToMs >= 0, 60_000)
  assert.equal(keyless.problems.length, 0)
  lacksKey = true
  await cluster.create('orders')
  const changedMs = world.nowMs
  await cluster.until('the backup continues', () => keyless.upToMs > changedMs, 60_000)
  assert.match(keyless.problems[0]!.text, /has SCRAM users/)
  keyless.end()
  await cluster.settle(running, 60_000)
})
