// Tests nodes that are reverted to a disk snapshot, and then write other records at the epochs and offsets that the bucket already has.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { fetchValues, produce } from '#kafka/broker/testing/requests.ts'
import { ROLLBACK_MESSAGE } from '#foundation/env/sim/defects.ts'
import { deleteRecords } from '#foundation/protocol/messages/delete-records.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { TIER_LIMITS } from '#kafka/tiering/tier-limits.ts'
import { TIERING_SETTLE_MS, TieredStorageSimulation } from '#node/server/testing/tiered-cluster.ts'

const TIERED = {
  'remote.storage.enable': 'true',
  'segment.bytes': '4096',
  'retention.ms': '-1',
  'local.retention.bytes': '1',
}
const SMALL_PAGES = { ...TIER_LIMITS, listedSegments: 2, pageSegments: 2 }
const PADDING = ' '.repeat(3000)

/** A cluster in which node 1 has the only replica of `t`. All records have the same size, and by default timestamp. */
class Drill {
  readonly world = new TieredStorageSimulation()
  readonly cluster
  readonly sim
  #snapshots = 0

  constructor(nodes: number, limits = TIER_LIMITS) {
    this.cluster = this.world.cluster('node', nodes, { 'chronik.object.check.interval.ms': '2000' }, limits)
    this.sim = this.cluster.sim
    this.world.simulation.defects.expect(ROLLBACK_MESSAGE)
  }

  async begin(): Promise<this> {
    await this.cluster.boot()
    await this.sim.create('t', { assignments: [[1]], configs: TIERED })
    await this.write('aa')
    return this
  }

  async restart(whileDown?: () => void): Promise<void> {
    this.sim.kill(1)
    whileDown?.()
    await this.sim.boot(1)
    await this.sim.until('t is led', () => this.sim.leaderOf('t') === 1, 30_000)
  }

  /** Returns a function that reverts node 1. The restart after the snapshot and the one after the rollback begin the same epoch. */
  async snapshot(): Promise<() => Promise<void>> {
    const disks = this.world.cluster(`snapshot${this.#snapshots++}`, 1)
    await this.restart(() => disks.copyFrom(this.cluster, 'snapshot'))
    return () => this.restart(() => this.cluster.copyFrom(disks, 'snapshot', [1]))
  }

  /** Writes one record for each letter. */
  async write(letters: string, timestampMs = 1_700_000_000_000): Promise<void> {
    const client = await this.sim.connect(1)
    for (const letter of letters) {
      const batch = buildBatch([{ key: null, value: Buffer.from(letter + PADDING), timestampMs }], {})
      assert.equal((await this.sim.settle(produce(client, 't', batch))).errorCode, 0)
    }
    await this.sim.pass(TIERING_SETTLE_MS)
  }

  async trim(offset: number): Promise<void> {
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset }] }]
    await this.sim.settle((await this.sim.connect(1)).send(deleteRecords, 1, { topics, timeoutMs: 1000 }))
    await this.sim.pass(TIERING_SETTLE_MS)
  }

  async claim(): Promise<void> {
    await this.sim.settle(this.sim.node(1).tiers!.claim())
    await this.sim.pass(2 * TIERING_SETTLE_MS)
  }

  /** Asserts that the records from `start` on are these, and that they come from the bucket. */
  async assertTiered(letters: string, start = 0): Promise<void> {
    const client = await this.sim.connect(1)
    let read = ''
    while (read.length < letters.length) {
      const [value] = await this.sim.settle(fetchValues(client, 't', start + read.length, { maxWaitMs: 500 }))
      read += value!.trim().at(-1)!
    }
    assert.equal(read, letters)
    assert.ok(this.cluster.localStart >= start + letters.length - 1, 'the records have left the disk')
    assert.equal(this.cluster.metric('chronik_remote_damaged_partitions')[0], 0)
  }

  /** Deletes the first object whose key matches. */
  lose(pattern: RegExp): void {
    assert.ok(this.world.s3.server.objects.delete(this.world.objects.find((key) => pattern.test(key))!))
  }

  async advice(): Promise<string> {
    const { advice = [] } = await this.sim.settle(this.sim.node(1).tiers!.check(false))
    return advice.map(({ text }) => text).join()
  }

  get segments() {
    return [...this.world.s3.server.objects].filter(([key]) => key.endsWith('.log'))
  }
}

for (const [what, nodes, restarts] of [
  ['cluster', 1, 0],
  ['node', 3, 0],
  ['node whose epoch is behind that of its manifest', 3, 2],
] as const) {
  test(`a reverted ${what} serves its new records, and keeps the objects from before the rollback`, async () => {
    const drill = await new Drill(nodes).begin()
    const revert = await drill.snapshot()
    for (let i = 0; i < restarts; i++) await drill.restart()
    await drill.write('bbb')
    const { segments } = drill
    await revert()
    await drill.write('cccc')
    if (nodes === 1) await drill.claim()
    await drill.assertTiered('aacccc')
    for (const [key, object] of segments) assert.equal(drill.world.s3.server.objects.get(key), object)
  })

  test(`a trim from before the rollback deletes no new record of a reverted ${what}`, async () => {
    const drill = await new Drill(nodes).begin()
    const revert = await drill.snapshot()
    for (let i = 0; i < restarts; i++) await drill.restart()
    await drill.write('bbb')
    await drill.trim(restarts === 0 ? 4 : 5)
    await revert()
    await drill.write('cccc')
    if (nodes === 1) await drill.claim()
    await drill.assertTiered('cccc', 2)
  })
}

test('a corrupt last object does not hide that the ones before it are from before the rollback', async () => {
  const drill = await new Drill(1).begin()
  const revert = await drill.snapshot()
  await drill.write('bbbb')
  const [key, last] = drill.segments.at(-1)!
  drill.world.s3.server.objects.set(key, { ...last, bytes: new Uint8Array(last.bytes.length) })
  await revert()
  await drill.write('ccccc')
  await drill.claim()
  await drill.assertTiered('aaccccc')
})

test('a second rollback does not adopt the manifest that the first one has set aside', async () => {
  const drill = await new Drill(1).begin()
  const revert = await drill.snapshot()
  await drill.write('bbbb')
  for (let i = 0; i < 3; i++) await drill.restart()
  await drill.write('b')
  await revert()
  await drill.write('cc')
  await drill.claim()
  const revertAgain = await drill.snapshot()
  await drill.write('d')
  await revertAgain()
  await drill.write('ee')
  await drill.claim()
  await drill.assertTiered('aaccee')
})

test('a topic that was deleted after the snapshot is reported as damaged until it is trimmed', async () => {
  const drill = await new Drill(1).begin()
  const revert = await drill.snapshot()
  await drill.cluster.deleteTopic()
  await revert()
  await drill.write('cc')
  await drill.claim()
  assert.deepEqual(drill.cluster.metric('chronik_remote_damaged_partitions'), [1])
  await drill.trim(2)
  await drill.assertTiered('cc', 2)
})

test('no deletion is advised while the manifest of a rollback awaits its replacement', async () => {
  const drill = await new Drill(1).begin()
  const revert = await drill.snapshot()
  for (const letters of ['bbb', 'cc']) {
    await drill.write(letters)
    await revert()
    assert.match(await drill.advice(), /^Delete nothing\. Nothing is repaired/)
    await drill.sim.settle(drill.sim.node(1).tiers!.claim())
    assert.match(await drill.advice(), /^Delete nothing\. Only a list/)
    await drill.sim.pass(2 * TIERING_SETTLE_MS)
    assert.equal(await drill.advice(), '')
  }
  await drill.write('dd')
  await drill.assertTiered('aadd')
})

for (const [what, pattern] of [
  ['newer segment', /0{19}3-.*\.log$/],
  ['newer manifest', /manifest-/],
] as const) {
  test(`a missing ${what} hides no record from before the rollback, in two rollbacks`, async () => {
    const drill = await new Drill(1).begin()
    const revert = await drill.snapshot()
    await drill.write('bbbb')
    await revert()
    drill.lose(pattern)
    await drill.write('ccc')
    await drill.claim()
    await drill.assertTiered('aaccc')
    const revertAgain = await drill.snapshot()
    await drill.write('ddd')
    await revertAgain()
    drill.lose(/0{19}6-.*\.log$/)
    await drill.write('ee')
    await drill.claim()
    await drill.assertTiered('aacccee')
  })
}

test('a trim is advised only for lost records that have no intact ones before them', async () => {
  const drill = await new Drill(1).begin()
  await drill.write('bb')
  const revert = await drill.snapshot()
  await drill.write('cc')
  await revert()
  drill.lose(/0{19}1-.*\.log$/)
  await drill.claim()
  assert.match(await drill.advice(), /consumers to offset 2\. A trim would also remove offsets 0 to 0/)
  for (const offset of [0, 2]) {
    const [value] = await drill.sim.settle(fetchValues(await drill.sim.connect(1), 't', offset, { maxWaitMs: 500 }))
    assert.equal(value!.trim().at(-1), 'aab'[offset])
  }
  drill.lose(/0{19}0-.*\.log$/)
  assert.match(await drill.advice(), /"chronik topic trim t --partition 0 --before offset:2"/)
})

test('a missing page is written again, also beside the segments of an abandoned history', async () => {
  const drill = await new Drill(1, SMALL_PAGES).begin()
  const revert = await drill.snapshot()
  await drill.restart()
  await drill.write('bbbbbb')
  await revert()
  await drill.write('cccccc')
  await drill.claim()
  const { objects } = drill.world.s3.server
  const pages = drill.world.objects.filter((key) => key.includes('/page-'))
  assert.ok(pages.length > 2)
  await drill.restart(() => {
    for (const key of pages) objects.delete(key)
  })
  await drill.sim.pass(TIERING_SETTLE_MS)
  await drill.assertTiered('aacccccc')
})

test('a missing page is written again while uploads are disabled', async () => {
  const drill = await new Drill(1, SMALL_PAGES).begin()
  await drill.write('bbbbbb')
  const disabled = { 'remote.log.copy.disable': 'true', 'local.retention.bytes': '-2' }
  await drill.sim.settle(alterConfig(drill.sim.client(), { type: 'topic', name: 't' }, disabled))
  await drill.restart(() => drill.lose(/\/page-/))
  await drill.sim.pass(TIERING_SETTLE_MS)
  await drill.assertTiered('aabbbbbb')
})

for (const [list, limits, difference] of [
  ['page', SMALL_PAGES, 'epochs'],
  ['page', SMALL_PAGES, 'timestamps'],
  ['manifest', TIER_LIMITS, 'epochs'],
] as const) {
  test(`a ${list} that is missing with its segments is not made from twins with other ${difference}`, async () => {
    const drill = await new Drill(1, limits).begin()
    const revert = await drill.snapshot()
    if (difference === 'epochs') await drill.restart()
    await drill.write('bbbbbb', difference === 'timestamps' ? 1_600_000_000_000 : undefined)
    await revert()
    const abandoned = new Set(drill.world.objects)
    await drill.write('cccccc')
    await drill.claim()
    const lost = drill.world.objects.filter((key) => !abandoned.has(key) && new RegExp(`/${list}-|log$`).test(key))
    await drill.restart(() => {
      for (const key of lost) drill.world.s3.server.objects.delete(key)
    })
    await drill.sim.pass(3 * TIERING_SETTLE_MS)
    const { damaged } = await drill.sim.settle(drill.sim.node(1).tiers!.check(false))
    assert.match(damaged[0]?.name ?? 'nothing', new RegExp(`/${list}-`))
  })
}

test('a node that has cached a page deletes no duplicate upload that the rewritten page lists', async () => {
  const drill = await new Drill(1, SMALL_PAGES).begin()
  await drill.write('aaa')
  await drill.restart()
  await drill.write('b')
  await drill.assertTiered('aaaaab')
  const { objects } = drill.world.s3.server
  for (const key of drill.world.objects.filter((name) => /\/0{20}-/.test(name))) {
    const duplicate = key.replace(/[0-9a-f]+(?=\.\w+$)/, (id) => 'f'.repeat(id.length))
    objects.set(duplicate, objects.get(key)!)
  }
  for (const key of drill.world.objects) if (key.includes('/page-')) objects.delete(key)
  await drill.sim.pass(TIERING_SETTLE_MS)
  await drill.sim.settle(drill.sim.node(1).tiers!.check(true))
  await drill.restart()
  await drill.sim.pass(TIERING_SETTLE_MS)
  assert.equal(await drill.advice(), '')
  await drill.assertTiered('aaaaab')
})
