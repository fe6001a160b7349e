// Tests mixed-version clusters: which feature level is active, how it rises, and which builds are then rejected.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { FeatureLevelRange } from '#foundation/base/format-level.ts'
import { apiVersions } from '#foundation/protocol/messages/api-versions.ts'
import { updateFeatures } from '#foundation/protocol/messages/update-features.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

const OLD: FeatureLevelRange = { min: 36, max: 36 }
const NOW: FeatureLevelRange = { min: 36, max: 37 }
const NEXT: FeatureLevelRange = { min: 37, max: 38 }

function clusterOf(levels: readonly FeatureLevelRange[], config: Record<string, string> = {}): SimCluster {
  const cluster = SimCluster.off({ nodes: levels.length, config })
  for (const [i, range] of levels.entries()) cluster.levels.set(i + 1, range)
  return cluster
}

const levelOn = (cluster: SimCluster, id: number): number | undefined => cluster.node(id).admin.view().level?.inForce

const levelsOf = (cluster: SimCluster): (number | undefined)[] => cluster.up.map((id) => levelOn(cluster, id))

async function refusalOf(cluster: SimCluster, id: number, levels: FeatureLevelRange): Promise<string> {
  cluster.levels.set(id, levels)
  return cluster.refusal(id)
}

async function replace(cluster: SimCluster, id: number, levels: FeatureLevelRange): Promise<void> {
  await cluster.stop(id)
  cluster.levels.set(id, levels)
  await cluster.boot(id)
}

test('a new cluster starts at the highest level that all its founders support', async () => {
  const same = clusterOf([NOW, NOW, NOW])
  await same.boot(1, 2, 3)
  assert.deepEqual(levelsOf(same), [37, 37, 37])
  const mixed = clusterOf([NOW, OLD, NOW])
  await mixed.boot(1, 2, 3)
  assert.deepEqual(levelsOf(mixed), [36, 36, 36])
})

test('the level rises automatically once all nodes have supported the next one long enough, and not before', async () => {
  const cluster = clusterOf([OLD, OLD, OLD], { 'chronik.upgrade.delay.ms': '60000' })
  await cluster.boot(1, 2, 3)
  for (const id of [1, 2]) await replace(cluster, id, NOW)
  await cluster.pass(120_000)
  assert.deepEqual(levelsOf(cluster), [36, 36, 36])
  await replace(cluster, 3, NOW)
  await cluster.pass(50_000)
  // A short outage does not reset the delay, but the level does not rise during it.
  await cluster.stop(2)
  await cluster.pass(15_000)
  assert.deepEqual(levelsOf(cluster), [36, 36])
  await cluster.boot(2)
  await cluster.until('it rises', () => levelsOf(cluster).every((level) => level === 37), 5_000)
})

test('until the level rises, any node can be downgraded, which resets the delay', async () => {
  const cluster = clusterOf([NOW, NOW, OLD], { 'chronik.upgrade.delay.ms': '30000' })
  await cluster.boot(1, 2, 3)
  await replace(cluster, 3, NOW)
  await cluster.pass(20_000)
  await replace(cluster, 1, OLD)
  await cluster.pass(20_000)
  await replace(cluster, 1, NOW)
  await cluster.pass(25_000)
  assert.deepEqual(levelsOf(cluster), [36, 36, 36])
  await cluster.until('it rises', () => levelsOf(cluster).every((level) => level === 37), 15_000)
})

test('the level rises even if every node restarts during the delay', async () => {
  const cluster = clusterOf([OLD, OLD, OLD], { 'chronik.upgrade.delay.ms': '60000' })
  await cluster.boot(1, 2, 3)
  for (const id of [1, 2, 3]) await replace(cluster, id, NOW)
  for (const _ of [1, 2]) {
    await cluster.pass(25_000)
    assert.deepEqual(levelsOf(cluster), [36, 36, 36])
    for (const id of [1, 2, 3]) await replace(cluster, id, NOW)
  }
  await cluster.until('it rises', () => levelsOf(cluster).every((level) => level === 37), 25_000)
})

test('an operator completes the upgrade immediately, or learns what blocks it', async () => {
  const cluster = clusterOf([NOW, OLD, NOW], { 'chronik.upgrade.delay.ms': '-1' })
  await cluster.boot(1, 2, 3)
  const upgrade = (dryRun = false) => {
    return cluster.settle(cluster.node(1).admin.upgrade({ dryRun }))
  }
  const blocked = async (message: RegExp): Promise<void> => {
    const result = await upgrade()
    assert.ok(!result.ok && result.error.code === 'UPGRADE_BLOCKED', JSON.stringify(result))
    assert.match(result.error.message, message)
  }
  await blocked(/^node 2 runs 0\.\d+\.\d+ that supports only level 36: install this version there/)
  await cluster.stop(2)
  await blocked(/missing: node 2$/)
  cluster.levels.set(2, NOW)
  await cluster.boot(2)
  await cluster.pass(200_000)
  assert.deepEqual(levelsOf(cluster), [36, 36, 36])
  assert.deepEqual(await upgrade(true), { ok: true, value: { before: 36, level: 37 } })
  assert.deepEqual(levelsOf(cluster), [36, 36, 36])
  assert.deepEqual(await upgrade(), { ok: true, value: { before: 36, level: 37 } })
  await cluster.until('all know', () => levelsOf(cluster).every((level) => level === 37), 1_000)
  assert.deepEqual(await upgrade(), { ok: true, value: { before: 37, level: 37 } })
})

test('a node that is not upgraded yet reports that, instead of reporting nothing to do', async () => {
  const cluster = clusterOf([NOW, { min: 36, max: 38 }, { min: 36, max: 38 }])
  await cluster.boot(1, 2, 3)
  for (const id of [1, 2]) {
    const result = await cluster.settle(cluster.node(id).admin.upgrade({ dryRun: false }))
    assert.ok(!result.ok, JSON.stringify(result))
    assert.match(result.error.message, /^node 1 runs .* supports levels 36 to 37: install this version/)
  }
})

test('a cluster whose founder dies immediately starts at a level that the others support', async () => {
  const formed = new Set<string>()
  const cluster = SimCluster.off({
    nodes: 3,
    log: (line) => {
      if (line.includes('the cluster is formed')) formed.add(line)
    },
  })
  for (const id of [1, 2, 3]) cluster.levels.set(id, NEXT)
  const begun = [1, 2].map((id) => cluster.begin(id))
  void cluster.begin(3)
  await cluster.until('it is formed', () => formed.size >= 3, 20_000)
  cluster.kill(3)
  await cluster.settle(Promise.all(begun))
  assert.ok([1, 2].every((id) => (levelOn(cluster, id) ?? 0) >= NEXT.min))
})

test('a build that is too old or too new for the cluster is refused, with what to do', async () => {
  const cluster = clusterOf([NOW, NOW, NOW])
  await cluster.boot(1, 2, 3)
  await cluster.pass(1_000)
  await cluster.stop(3)
  assert.match(
    await refusalOf(cluster, 3, OLD),
    /is at feature level 37, .* supports only level 36: start the node with the version that it ran before/,
  )
  cluster.kill(3)
  assert.equal(await refusalOf(cluster, 3, NEXT), 'it started')
  const old = clusterOf([OLD, OLD, OLD])
  await old.boot(1, 2, 3)
  await old.stop(3)
  assert.match(
    await refusalOf(old, 3, NEXT),
    /an earlier version still runs on node 1, 2\. This version runs from level 37 on/,
  )
})

test('a node that was started as an older build while the level rose exits when it reads the new level', async () => {
  const cluster = clusterOf([NOW, NOW, OLD], { 'chronik.upgrade.delay.ms': '-1' })
  await cluster.boot(1, 2, 3)
  await replace(cluster, 3, NOW)
  const raised = cluster.node(1).admin.upgrade({ dryRun: false })
  // Kill node 3, so that its data directory does not record the new feature level.
  cluster.kill(3)
  const result = await cluster.settle(raised)
  assert.ok(result.ok, JSON.stringify(result))
  cluster.levels.set(3, OLD)
  cluster.begin(3).catch(() => undefined)
  await cluster.until('it ends', () => !cluster.host(3).alive, 5_000)
  assert.deepEqual(levelsOf(cluster), [37, 37])
  cluster.levels.set(3, NOW)
  await cluster.boot(3)
  assert.equal(levelOn(cluster, 3), 37)
})

test("Kafka's tools see the levels as a feature, and raise it on any node", async () => {
  const cluster = clusterOf([NOW, OLD, NOW], { 'chronik.upgrade.delay.ms': '-1' })
  await cluster.boot(1, 2, 3)
  const update = async (id: number, updates: [string, number, number?][], validateOnly = false) => {
    const client = await cluster.connect(id)
    const featureUpdates = updates.map(([feature, maxVersionLevel, upgradeType = 1]) => {
      return { feature, maxVersionLevel, upgradeType }
    })
    const answer = client.send(updateFeatures, 2, { featureUpdates, validateOnly })
    const { errorCode, errorMessage } = await cluster.settle(answer)
    client.close()
    return `${errorCode} ${errorMessage}`
  }
  const features = async (id: number) => {
    const client = await cluster.connect(id)
    const request = { clientSoftwareName: 'a-test', clientSoftwareVersion: '1' }
    const answer = await cluster.settle(client.send(apiVersions, 4, request))
    client.close()
    const supported = answer.supportedFeatures.find(({ name }) => name === 'chronik.version')
    const finalized = answer.finalizedFeatures.find(({ name }) => name === 'chronik.version')
    return [supported?.minVersion, supported?.maxVersion, finalized?.maxVersionLevel]
  }
  assert.deepEqual(
    [await features(1), await features(2)],
    [
      [36, 37, 36],
      [36, 36, 36],
    ],
  )
  assert.match(await update(3, [['chronik.version', 37]]), /^95 chronik.version can't be set to 37: node 2 /)
  assert.equal(await update(3, [['chronik.version', 36]]), '0 null')
  await replace(cluster, 2, NOW)
  assert.equal(await update(3, [['chronik.version', 37]], true), '0 null')
  assert.match(
    await update(3, [
      ['chronik.version', 37],
      ['metadata.version', 20],
    ]),
    /^95 metadata/,
  )
  assert.match(await update(1, [['chronik.version', 38]]), /^95 .* supports levels 36 to 37: install/)
  assert.match(await update(1, [['chronik.version', 37, 2]]), /^95 .* at feature level 36, which is lower/)
  assert.deepEqual(levelsOf(cluster), [36, 36, 36])
  assert.equal(await update(3, [['chronik.version', 37]]), '0 null')
  assert.deepEqual(await features(3), [36, 37, 37])
  assert.match(await update(3, [['chronik.version', 36, 3]]), /^95 .* at feature level 37, which cannot be lowered/)
})
