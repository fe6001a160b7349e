import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asLogId } from '#foundation/base/brand.ts'
import { eraOf } from '#foundation/base/era.ts'
import { COMMAND_OK, commandError } from '#kafka/controller/commands.ts'
import { applyRecord, EMPTY_METADATA } from '#kafka/controller/metadata/metadata-state.ts'
import { LossTerms } from './loss-terms.ts'

function rig() {
  const controller = {
    image: EMPTY_METADATA,
    isAvailable: true,
    reserveEra: (eraMin: number) => {
      if (!controller.isAvailable) return Promise.resolve({ ...commandError('NOT_CONTROLLER', 'down'), era: 0 })
      const era = Math.max(eraMin, controller.image.reservedEra + 1)
      controller.image = applyRecord(controller.image, { type: 'reservedEra', era })
      return Promise.resolve({ ...COMMAND_OK, era })
    },
  }
  /** Returns a node's function that accepts a loss in a log whose replicas know only era 0, and gives the chosen era. */
  const startNode = () => {
    const terms = new LossTerms({ clock: { nowMs: () => 0, monotonicMs: () => 0 }, metadata: () => controller })
    return async (log: string, isOwnRollback = false): Promise<number | undefined> => {
      const chosen = await terms.choose(new Map([[asLogId(log), asLeaderEpoch(1_000_000)]]), isOwnRollback)
      const term = chosen?.get(asLogId(log))
      return term && eraOf(term).era
    }
  }
  return { controller, startNode }
}

test('an era serves many partitions, but no partition twice, although the clock stands still', async () => {
  const { startNode } = rig()
  const [first, second] = [startNode(), startNode()]
  assert.deepEqual([await first('a-0'), await first('a-1'), await first('a-0')], [1, 1, 2])
  assert.deepEqual([await second('b-0'), await first('b-0')], [3, 4])
})

test('rolled-back nodes that keep retrying use one era each', async () => {
  const { startNode } = rig()
  const [first, second] = [startNode(), startNode()]
  for (let attempt = 0; attempt < 3; attempt++) {
    assert.deepEqual([await first('a-0', true), await second('b-0', true)], [1, 2])
  }
})

test('no term is chosen without the controller', async () => {
  const { controller, startNode } = rig()
  controller.isAvailable = false
  assert.equal(await startNode()('a-0'), undefined)
})
