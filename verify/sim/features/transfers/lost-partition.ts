// A backup follows a cluster that loses one partition of a transaction (law R13.9). The main cluster must keep its records, so this
// runs on a cluster of its own.

import { BackupRun } from '#side-processes/backup/backup-run.ts'
import { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { MemoryStore } from '#side-processes/backup/testing/memory-store.ts'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { chooseCut } from '#side-processes/restore/cut-choice.ts'
import { excusesTear } from '../backup/store.ts'
import { metadataSourceOf, valuesInBackup } from '#node/server/testing/backed-up.ts'
import { initTransactionalProducer, SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'
import { COMMAND_CLIENT_OPTIONS } from '../../client/command.ts'
import { RESTART_CHECK_INTERVAL_MS, SecondaryCluster } from '../../cluster/side-cluster.ts'
import type { World } from '../../world/world.ts'

const NODES = 3
const [TOPIC, BACKUP] = ['ledger', 'ledger']
/** Long enough for a chunk, and too short for a new cut. */
const RUN_MS = 3_500

/** A restore must not promise a cut from before the loss, of whose transaction it has only a part. */
export async function losePartition(world: World): Promise<void> {
  const cluster = new SecondaryCluster(world, { hostPrefix: 'lossy', nodes: NODES, config: SMALL_INTERNAL_TOPICS })
  const supervise = (): void => {
    cluster.supervise()
    world.simulation.after(RESTART_CHECK_INTERVAL_MS, supervise)
  }
  supervise()
  await world.until(() => cluster.isServing)
  const env = world.simulation.host('lossy-operator').boot()
  const store = new MemoryStore()
  const connect = () => cluster.client(env, COMMAND_CLIENT_OPTIONS)
  const newBackup = (): BackupRun => {
    const options = { name: BACKUP, isNewBase: false, keep: undefined, renewMs: Infinity, metrics: new Metrics() }
    return new BackupRun({ ...options, env, store, cluster: connect(), metadata: metadataSourceOf(cluster) })
  }
  const commit = async (text: string): Promise<void> => {
    const producer = await initTransactionalProducer(connect(), 'teller')
    await producer.begin()
    for (let partition = 0; partition < NODES; partition++) {
      await producer.send({ topic: TOPIC, partition, key: null, value: Buffer.from(text) })
    }
    await producer.commit()
  }

  await createTopic(connect(), { name: TOPIC, partitions: NODES, replicationFactor: 1 })
  await commit('before')
  await newBackup().once()
  await cluster.loseDisk(world.simulation.chance.split('lost node').pick(cluster.ids))
  await commit('after')
  const run = newBackup()
  world.simulation.after(RUN_MS, () => run.end())
  await run.continuously()
  for (const id of cluster.ids) cluster.crash(id, 'kill', Infinity)

  const view = (await PointInTimeBackupView.open(store, { backup: BACKUP, atMs: undefined }))!
  const metadata = await view.metadata()
  const request = { mode: undefined, topicIds: new Set(metadata.topicsById.keys()), earlierCuts: [] }
  const { cut, warnings } = await chooseCut(view, metadata, request)
  const parts = [...(await valuesInBackup(store, view)).values()].filter((one) => [...one.values()].includes('before'))
  if (parts.length === NODES) return
  world.count('cuts voided by a loss')
  if (cut === undefined || excusesTear(warnings)) return
  const text = `its cut has a transaction in only ${parts.length} of ${NODES} partitions, and the restore does not warn`
  world.report({ name: 'cut-inconsistent', where: 'the backup after a loss', text })
}
