// Priorities, the pause of a queue and removed jobs, with the share consumers of other libraries.

import { sleep } from '#commands/testbed/processes/process.ts'
import { PRIORITY_HEADER, QUEUE_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { cancelJob, setQueuePaused } from '#clients/client/admin/jobs.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { equal } from '../clients/host.ts'
import { GROUP, GroupFixture, TIMEOUT_MS, TOPIC } from '../groups/trial.ts'
import type { Library } from '../groups/workers.ts'
import type { Suite } from '../suite.ts'

const LIBRARIES: readonly Library[] = ['java', 'franz-go', 'librdkafka']
const JOBS = 300
const PAUSE_MS = 2000

export const jobControlsSuite: Suite = {
  name: 'job-controls',
  needs: ['java', 'python-newest', 'go'],
  async tests(context) {
    if (context.server.kind !== 'chronik') return []
    const trial = await GroupFixture.open(context, 'job-controls', 1, { [QUEUE_CONFIG]: 'true' })
    return LIBRARIES.map((library) => ({
      name: `${library} gets no job in a pause, and then all but the removed ones by priority`,
      run: () => runByPriority(trial, library),
      timeoutMs: TIMEOUT_MS,
    }))
  },
}

async function runByPriority(trial: GroupFixture, library: Library): Promise<void> {
  const { cluster, workers } = trial
  const producer = new Producer(cluster, { codec: 'lz4', batchBytes: 1024 })
  const add = async (priority: number) => {
    const headers = [{ key: Buffer.from(PRIORITY_HEADER), value: Buffer.from(`${priority}`) }]
    const { offset } = await producer.send({ topic: TOPIC, key: null, value: Buffer.from('ACCEPT'), headers })
    return { offset, priority }
  }
  const worker = workers.start(library, 'share')
  const offsetsOf = (type: string): number[] =>
    workers.events.filter((event) => event.worker === worker.name && event.type === type).map(({ offset }) => offset)
  const first = await add(0)
  await trial.until('the first job', () => offsetsOf('accepted').includes(first.offset))
  await setQueuePaused(cluster, TOPIC, true)
  const jobs = await Promise.all(Array.from({ length: JOBS }, (_, i) => add((i * 7) % 5)))
  producer.abort()
  for (const { offset } of jobs.splice(10, 3)) {
    const job = { topic: TOPIC, partition: 0, groupId: GROUP, offset, includesActive: false }
    equal(await cancelJob(cluster, job), 'cancelled', 'the removal')
  }
  await sleep(PAUSE_MS)
  equal(offsetsOf('read').length, 1, 'the jobs that were read before the end of the pause')
  await setQueuePaused(cluster, TOPIC, false)
  await trial.untilShareGroupHasNoLag(1)
  await workers.stop(worker)
  const expected = [first, ...jobs.toSorted((a, b) => a.priority - b.priority)].map(({ offset }) => offset)
  equal(offsetsOf('read').join(), expected.join(), 'the order of the jobs')
}
