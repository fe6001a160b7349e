// The clusters that the pairs of states run on: a simulated Chronik cluster, and a real Apache Kafka.

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { throwIfInstallFailed, tryInstall } from '../../harness/install/provide.ts'
import { KafkaServer } from '../../harness/kafka/kafka-server.ts'
import { startSecuredSimCluster, TEST_PASSWORDS } from '#commands/cli/apply/testing/run-apply.ts'
import { alterConfig, configsOfTopics } from '#clients/client/admin/configs.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { setPassword } from '#clients/client/admin/users.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { poll, sleepFor } from '#foundation/env/retry.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { PairRun } from './pairs.ts'

const PAIRS_PER_SEED = 10
const ALLOW_EVERYONE = 'allow.everyone.if.no.acl.found'

type Counter = (what: string) => void

/** Even seeds have allow.everyone.if.no.acl.found. Every fifth has three nodes, and kills them too. */
export async function runOnChronik(seed: number, count: Counter): Promise<void> {
  const [allowsEveryone, nodes] = [seed % 2 === 0, seed % 5 === 0 ? 3 : 1]
  const { cluster, target } = await startSecuredSimCluster({
    seed,
    nodes,
    config: { [ALLOW_EVERYONE]: String(allowsEveryone) },
  })
  const { random, timers } = target.env
  let restarted = Promise.resolve()
  const restart = async (id: number): Promise<void> => {
    await sleepFor(timers, random.below(4))
    cluster.kill(id)
    count('kills of a node')
    await cluster.begin(id)
    await sleepFor(timers, 3_000)
  }
  const disturb = (): void => {
    if (nodes > 1 && random.below(20) === 0) restarted = restart(1 + random.below(nodes))
  }
  const settle = (): Promise<void> => restarted.then(() => sleepFor(timers, nodes > 1 ? 100 : 0))
  const run = new PairRun({ ...target, allowsEveryone, settle, disturb }, random, count)
  await cluster.settle(run.run(PAIRS_PER_SEED), 3_600_000)
}

export async function runOnKafka(seed: number, count: Counter): Promise<void> {
  throwIfInstallFailed(await tryInstall('java'))
  const allowsEveryone = seed % 2 === 0
  const port = await freePorts(3)
  const bootstrap = `127.0.0.1:${port + 2}`
  const directory = mkdtempSync(path.join(tmpdir(), 'chronik-apply-'))
  const settings = [
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users=User:admin;User:ANONYMOUS',
    'sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512',
    'connection.failed.authentication.delay.ms=0',
    ...[256, 512].map(
      (bits) =>
        `listener.name.sasl_plaintext.scram-sha-${bits}.sasl.jaas.config=` +
        'org.apache.kafka.common.security.scram.ScramLoginModule required;',
    ),
    ...(allowsEveryone ? [`${ALLOW_EVERYONE}=true`] : []),
  ]
  const jvmFlags = ['-Xmx512m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC']
  const kafka = new KafkaServer({
    directory,
    port,
    settings,
    jvmFlags,
    moreListeners: [`SASL_PLAINTEXT://${bootstrap}`],
  })
  const env = nodeEnv({ log: { level: 'silent' } })
  const client = new Cluster(env, { bootstrap: [{ host: '127.0.0.1', port }] })
  let marks = 0
  // A broker publishes metadata in order. Once it shows a second mark, it has published everything that came with the first.
  const settle = async (): Promise<void> => {
    for (const mark of [++marks, ++marks].map(String)) {
      await alterConfig(client, { type: 'topic', name: '__mark' }, { 'flush.ms': mark })
      const isShown = await poll(env, { delay: 5, timeoutMs: 30_000 }, async () => {
        const entries = (await configsOfTopics(client, ['__mark'])).get('__mark')
        return Array.isArray(entries) && entries.some(({ name, value }) => name === 'flush.ms' && value === mark)
      })
      assert.ok(isShown, 'the broker lags behind its controller')
    }
  }
  try {
    await kafka.start()
    await createTopic(client, { name: '__mark' })
    await setPassword(client, 'admin', TEST_PASSWORDS.FIRST)
    await settle()
    const { random } = new Simulation(seed).host('states').boot()
    await new PairRun({ env, bootstrap, allowsEveryone, hidesAllowEveryone: true, settle }, random, count).run(
      PAIRS_PER_SEED,
    )
  } finally {
    client.close()
    await kafka.kill()
    rmSync(directory, { recursive: true })
  }
}
