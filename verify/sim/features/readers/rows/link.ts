// A cluster link, whose copy is a topic of another cluster.

import { isLinkStoppedPermanently } from '#foundation/base/features/topic-link.ts'
import { dumpLog, linkOptions } from '#node/server/testing/linked.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'
import { SOURCE_PARTITION_MISSING_MESSAGE } from '#side-processes/link/copy/source-topics.ts'
import { WriteQueue } from '#side-processes/link/copy/write-queue.ts'
import { RunningClusterLink } from '#side-processes/link/link-run.ts'
import { describeLinks } from '#side-processes/link/link-state.ts'
import { replaceMethod } from '../../../world/replace.ts'
import { WHOLE_TOPIC } from '../account.ts'
import { TOPIC } from '../fetch.ts'
import { ALWAYS_EXACT, atEveryLoss, type ReaderRow } from '../row.ts'

export const link: ReaderRow = {
  kind: 'reader',
  name: 'cluster link',
  cells: { ...ALWAYS_EXACT, recreated: 'stops', trimmed: 'tells', ...atEveryLoss('stops') },
  lives: ['running', 'paused', 'stopped'],
  async prepare({ site, id, account }) {
    const { simulation } = site.world
    const destination = await SimCluster.start({
      simulation,
      nodes: 1,
      hostPrefix: 'destination',
      config: SMALL_INTERNAL_TOPICS,
    })
    site.adopt(destination.host(1))
    const inspector = destination.client(site.boot(`${id}-inspector`).env)
    // The copy is trimmed like its source, so it may lose a record again before anyone looks.
    site.world.instrument(
      replaceMethod(WriteQueue.prototype, 'push', (_self, original, [run]) => {
        account.passedThrough(run.bytes)
        return original(run)
      }),
    )
    const countMissed = account.missedCounter()
    const look = async (): Promise<void> => {
      const linked = (await describeLinks(inspector)).find(({ name }) => name === TOPIC)
      if (linked === undefined) return
      const states = [...linked.partitions.values()]
      countMissed(states.reduce((sum, { missed }) => sum + missed, 0))
      const stops = states
        .filter((state) => isLinkStoppedPermanently(state) || state.stopped?.endsWith(SOURCE_PARTITION_MISSING_MESSAGE))
        .map(({ index, stopped }) => [index, stopped!] as const)
      // The link can't add a partition to a topic that it has stopped copying.
      const isAllStopped = stops.length === linked.partitionCount
      account.stopped(new Map(isAllStopped ? [...stops, [WHOLE_TOPIC, stops[0]![1]]] : stops))
      const logs = Array.from({ length: linked.partitionCount }, async (_, partition) => {
        const { records } = await dumpLog(inspector, { topic: TOPIC, partition })
        return records.map(({ offset, value }) => ({ partition, offset, value: value! }))
      })
      account.holds((await Promise.all(logs)).flat())
    }
    return () => {
      const { host, env, client } = site.boot(id)
      const planTopics = () => Promise.resolve(new Map([[TOPIC, { replicationFactor: 1, configs: {} }]]))
      const selection = { includesTopic: (name: string) => name === TOPIC, copiesGroups: false, planTopics }
      const run = new RunningClusterLink({ ...linkOptions(env, client, destination.client(env)), ...selection })
      const ended = site.watch(id, run.run())
      return { host, look, stop: () => (run.stop(), ended) }
    }
  },
}
