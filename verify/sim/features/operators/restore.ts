// The operator runs `chronik restore`, and starts it again after each kill or failure until it is complete.

import { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import { type Command, describeOutcome } from '../../client/command.ts'
import { restoreOnce } from '../../client/restore.ts'
import { BACKUP_NAME, backupStoreOptions } from './backup-job.ts'
import { TopicHistory } from './topic-history.ts'
import type { TrackedCluster } from './site.ts'
import type { OperatorClusters } from './deployment.ts'

export interface RestoreRunOptions {
  readonly source: TrackedCluster
  readonly target: TrackedCluster
  /** The topics to restore, or undefined for all. */
  readonly topics: readonly string[] | undefined
  /** The time up to which the backup had reported itself complete before the restore began. */
  readonly reportedMs: number
}

export async function restore(deployment: OperatorClusters, wanted: RestoreRunOptions): Promise<void> {
  const { source, target, topics, reportedMs } = wanted
  const chance = deployment.world.simulation.chance.split('restore')
  const names = topics ?? [...source.topics.keys()]
  // Register the topics in the target cluster now, so that producers try to write to them during the restore.
  for (const name of names) {
    const topic = source.topics.get(name)!
    const history = new TopicHistory(topic.partitions)
    target.topics.set(name, { ...topic, history, isRestoring: true })
  }
  /** The backup as each restore attempt opened it. It may have grown between attempts. */
  const opened: PointInTimeBackupView[] = []
  for (let isDone = false; !isDone;) {
    const command = deployment.command('restore', target, async (cluster, env) => {
      const store = deployment.world.store.storeOf(env, backupStoreOptions(deployment))
      const backup = await PointInTimeBackupView.open(store, { backup: BACKUP_NAME })
      if (backup === undefined) throw new Error('there is no complete backup')
      opened.push(backup)
      await restoreOnce(
        { env, cluster, store, backup, topics, sealer: undefined },
        { names, isRepeated: opened.length > 1 },
      )
    })
    if (deployment.world.phase === 'working') disturb(deployment, target, command, chance)
    const outcome = await command.outcome
    deployment.world.note(`restore of ${names.join(', ')} into ${target.name}: ${describeOutcome(outcome)}`)
    isDone = outcome.kind === 'done'
    if (!isDone) await deployment.world.sleep(chance.between(100, 1_000))
  }
  const upToMs = Math.max(reportedMs, Math.min(...opened.map((backup) => backup.upToMs)))
  const atMs = Math.max(...opened.map((backup) => backup.atMs))
  for (const name of names) {
    const topic = target.topics.get(name)!
    topic.history.inherit(source.topics.get(name)!.history, { upToMs, atMs })
    topic.isRestoring = false
  }
}

/** Injects extra faults into the restore, which takes only tens of milliseconds and would rarely be hit by the planned faults. */
function disturb(deployment: OperatorClusters, target: TrackedCluster, command: Command<void>, chance: Prng): void {
  const soon = (strike: () => void): void =>
    deployment.world.simulation.after(chance.between(1, chance.pick([20, 60, 200])), strike)
  if (chance.chance(0.5)) soon(() => command.kill())
  // Do not crash nodes in seeds with a clone step, which needs all faults to be known in advance.
  if (chance.chance(0.25) && !deployment.plan.steps.some(({ name }) => name === 'clone')) {
    const [id, how] = [chance.pick(target.cluster.ids), chance.pick(['kill', 'cut'] as const)]
    soon(() => {
      deployment.world.note(`${how} node ${id} of ${target.name}`)
      target.cluster.crash(id, how, 100)
    })
  }
}
