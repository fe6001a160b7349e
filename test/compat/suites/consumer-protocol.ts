// Four client libraries in one group of the consumer protocol (KIP-848), on three nodes, while members and nodes are killed.

import { equal } from '../clients/host.ts'
import { TIMEOUT_MS, GroupFixture } from '../groups/trial.ts'
import { assertNoViolations, ownershipViolations, recordKeysWithEvent } from '../groups/verdicts.ts'
import type { Library } from '../groups/workers.ts'
import type { Suite } from '../suite.ts'

const PARTITIONS = 12
const LIBRARIES: readonly Library[] = ['java', 'librdkafka', 'franz-go', 'platformatic']

/** The tests depend on each other and must run in order. */
export const consumerProtocolSuite: Suite = {
  name: 'consumer-protocol',
  needs: ['java', 'python-newest', 'go'],
  async tests(context) {
    if (context.server.kind !== 'chronik') return []
    const trial = await GroupFixture.open(context, 'consumer-protocol', PARTITIONS)
    trial.startProducing(PARTITIONS, String)
    return [
      { name: 'four libraries convert a classic group', run: () => convert(trial) },
      { name: 'members go on when their coordinator is killed', run: () => failOver(trial) },
      { name: 'a classic member leaves and joins', run: () => cycleClassicMember(trial) },
      { name: 'members and nodes are killed during rebalances', run: () => killBoth(trial) },
      { name: 'every record is read, and no partition had two owners', run: () => judge(trial) },
    ].map((test) => ({ ...test, timeoutMs: 3 * TIMEOUT_MS }))
  },
}

/** Waits until the group consists of the running workers, and each of them reads. */
async function settle(trial: GroupFixture): Promise<void> {
  await trial.untilAllReport('read')
  await trial.until('a stable group of the running workers', async () => {
    const { state, members } = await trial.describeGroup()
    return state === 'Stable' && members.length === trial.workers.running.length
  })
}

async function convert(trial: GroupFixture): Promise<void> {
  trial.workers.start('librdkafka', 'classic')
  await settle(trial)
  equal((await trial.describeGroup()).type, 'classic', 'the type of the group')
  for (const library of LIBRARIES) trial.workers.start(library, 'consumer')
  await settle(trial)
  equal((await trial.describeGroup()).type, 'consumer', 'the type of the group')
}

async function failOver(trial: GroupFixture): Promise<void> {
  await trial.crash((await trial.describeGroup()).coordinator)
  await settle(trial)
}

async function cycleClassicMember(trial: GroupFixture): Promise<void> {
  await trial.workers.stop(trial.workers.running.find(({ protocol }) => protocol === 'classic')!)
  await settle(trial)
  trial.workers.start('librdkafka', 'classic')
  await settle(trial)
}

async function killBoth(trial: GroupFixture): Promise<void> {
  for (const worker of trial.workers.running) {
    if (worker.protocol === 'classic') continue
    const { coordinator } = await trial.describeGroup()
    await trial.workers.replace(worker)
    await trial.crash(coordinator)
  }
  await settle(trial)
}

async function judge(trial: GroupFixture): Promise<void> {
  const { workers, produced } = trial
  await trial.stopProducing()
  await trial.until('every record to be read', () => {
    const read = recordKeysWithEvent('read', workers.events)
    return [...produced.keys()].every((key) => read.has(key))
  })
  await Promise.all(workers.running.map((worker) => workers.stop(worker)))
  assertNoViolations(ownershipViolations(workers.events))
  const count = (type: string): number => workers.events.filter((one) => one.type === type).length
  console.log(`        ${produced.size} records, ${count('read')} reads, ${count('assigned')} partitions assigned`)
}
