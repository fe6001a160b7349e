// Iceberg tables in `chronik dev`, with real processes: the life of the writer, what `chronik iceberg verify` finds, and rewrites.

import assert from 'node:assert/strict'
import { copyFileSync, existsSync, globSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import type { Program } from '../../../harness/program.ts'
import { waitFor } from '../../../harness/wait.ts'
import type { DevStatus } from '#commands/cli/dev/control.ts'
import { isGone } from '#foundation/env/node/testing/process-state.ts'
import { Shell } from '../sql/shell.ts'
import type { Suite } from '../suite.ts'

const WAIT_MS = 90_000
const TABLE = '--partitions 1 --config chronik.iceberg.commit.ms=1000'

class DevLake {
  readonly shell: Shell
  readonly #port: number
  #supervisor: Program | undefined

  constructor(shell: Shell, port: number) {
    this.shell = shell
    this.#port = port
  }

  async start(flags = ''): Promise<Program> {
    const ports = `--kafka-port ${this.#port} --raft-port ${this.#port + 1} --http-port ${this.#port + 2}`
    this.#supervisor = this.shell.start(`chronik dev --nodes 1 ${ports} ${flags}`)
    await this.#supervisor.says(/is ready/, WAIT_MS)
    return this.#supervisor
  }

  pathOf(name: string): string {
    return path.join(this.shell.directory, 'chronik-dev', name)
  }

  async status(): Promise<Required<DevStatus>> {
    return JSON.parse(await this.shell.out('chronik dev status --json')) as Required<DevStatus>
  }

  /** Uses HTTP, which costs no process. */
  async caughtUp(): Promise<void> {
    await waitFor('tables without lag', WAIT_MS, async () => {
      const response = await fetch(`http://127.0.0.1:${this.#port + 2}/api/v1/iceberg`)
      const { tables } = (await response.json()) as {
        tables: { state: string; lag: number | null; committedAtMs: number | null }[]
      }
      return tables.every(({ state, lag, committedAtMs }) => state === 'running' && lag === 0 && committedAtMs !== null)
    })
  }

  dataFileOf(topic: string): string {
    const files = globSync(this.pathOf(`warehouse/*/${topic}/*/data/**/*.parquet`))
    assert.equal(files.length, 1)
    return files[0]!
  }

  async stop(): Promise<void> {
    await this.#supervisor?.stop()
  }
}

async function startsOnDemand(lake: DevLake): Promise<void> {
  await lake.start()
  await lake.shell.out(`chronik topic create events ${TABLE} && seq 10 | chronik produce events`)
  assert.equal((await lake.status()).icebergWriter.state, 'idle')
  assert.equal(existsSync(lake.pathOf('warehouse')), false)
  await lake.shell.fails('chronik iceberg verify events', 1, /events has no Iceberg table/)
  await lake.shell.out('chronik topic alter events --config chronik.iceberg.mode=raw')
  await lake.caughtUp()
  assert.match(await lake.shell.out('chronik iceberg status --strict'), /chronik\.events +raw +running +0 /)
}

async function verifiesWhatIsLeft(lake: DevLake): Promise<void> {
  const { shell } = lake
  // A line that is not JSON aborts the transaction, after the batches before it were written.
  const aborted = `(echo '{"value":"no"}'; sleep 2; echo '{') | chronik produce events --json --transaction`
  assert.notEqual((await shell.run(aborted)).code, 0)
  await shell.out('seq 5 | chronik produce events --transaction && chronik topic trim events --before 4 --yes')
  await lake.caughtUp()
  assert.partialDeepStrictEqual(JSON.parse(await shell.out('chronik iceberg verify events --json')), {
    rows: 15,
    compared: 11,
    notCompared: { expired: 4, compacted: 0, pending: 0 },
  })
}

async function findsDamage(lake: DevLake): Promise<void> {
  const { shell } = lake
  for (const [topic, amount] of [
    ['paid', 12],
    ['forged', 13],
  ] as const) {
    await shell.out(`set -e
      chronik topic create ${topic} ${TABLE}
      echo '{"type":"record","name":"R","fields":[{"name":"amount","type":"int"}]}' | chronik schema register ${topic}-value -
      echo '{"timestamp":1700000000000,"value":{"amount":${amount}}}' |
        chronik produce ${topic} --json --allow-expired --schema ${topic}-value
      chronik topic alter ${topic} --config chronik.iceberg.mode=schema`)
  }
  await lake.caughtUp()
  assert.match(await shell.out('chronik iceberg verify paid'), /compared +1\n/)
  const [file, forged] = [lake.dataFileOf('paid'), lake.dataFileOf('forged')]
  assert.equal(statSync(file).size, statSync(forged).size, 'only a value gives the forgery away')
  copyFileSync(forged, file)
  const report = await shell.fails('chronik iceberg verify paid', 1, /differs from its log in 1 row/)
  assert.match(report, /offset 0 of partition 0 differs from its record: the value's fields/)
  writeFileSync(file, readFileSync(file).fill(0))
  await shell.fails('chronik iceberg verify paid', 1, /^chronik: cannot read the table of paid.*\.parquet/)
  rmSync(file)
  await shell.fails(
    'chronik iceberg verify chronik.paid',
    1,
    /^chronik: cannot read the table of paid: its file \S+\.parquet is missing\. Restore/,
  )
  await shell.out('chronik iceberg drop paid --yes')
  await lake.caughtUp()
  assert.match(await shell.out('chronik iceberg verify paid'), /compared +1\n/)
}

async function rewrites(lake: DevLake): Promise<void> {
  const { shell } = lake
  await shell.out(`set -e
    chronik topic create people ${TABLE} --config chronik.iceberg.mode=schema
    printf '{"key":"%s","value":"{\\\\"n\\\\":1}"}\\n' ann bob ann | chronik produce people --json`)
  await lake.caughtUp()
  await shell.out(`echo '{"properties":{"n":{"type":"integer"}}}' | chronik schema register people-value - --type json`)
  assert.match(await shell.out('chronik iceberg rewrite people'), /rewrote 1 of 1 file .*\n.*: 3 before, 0 now/)
  const erase = 'chronik iceberg rewrite people --erase-key ann --erase-key nobody'
  await shell.fails(erase, 2, /nothing was erased/)
  assert.match(
    await shell.out(`${erase} --yes`),
    /erased 2 rows .*\n1 key had no row there: "nobody".*\nErased rows are still in 2 older snapshots .* The writer expires them by/,
  )
  assert.match(await shell.out(`${erase} --yes --purge`), /no snapshot or file of the table has the erased rows/)
  lake.dataFileOf('people')
  await waitFor('the status', WAIT_MS, async () =>
    (await shell.out('chronik iceberg status people')).includes('have left all'),
  )
  await shell.out('chronik iceberg status people --strict')
  assert.partialDeepStrictEqual(JSON.parse(await shell.out('chronik iceberg verify people --json')), {
    compared: 1,
    notCompared: { erased: 2 },
  })
  const deleted = /chronik_deleted\.people_\w+/.exec(
    await shell.out('chronik topic delete people --yes; chronik iceberg status'),
  )![0]
  await shell.fails('chronik iceberg rewrite people', 1, /has no Iceberg table/)
  await shell.fails(`chronik iceberg rewrite ${deleted} --erase-key bob --yes`, 2, /for ever; add --purge/)
  assert.match(
    await shell.out(`chronik iceberg rewrite ${deleted} --erase-key bob --yes --purge`),
    /erased 1 row .*\n.*no snapshot or file of the table has the erased rows/,
  )
  await shell.out(`chronik iceberg drop ${deleted} --yes`)
}

async function survivesKills(lake: DevLake): Promise<void> {
  const first = (await lake.status()).icebergWriter.pid!
  process.kill(first, 'SIGKILL')
  await lake.shell.out('echo more | chronik produce events')
  await lake.caughtUp()
  const second = (await lake.status()).icebergWriter
  assert.deepEqual([second.state, second.restarts], ['up', 1])
  await lake.stop()
  assert.ok(await isGone(second.pid!))

  await lake.start()
  await lake.shell.out('echo again | chronik produce events')
  await lake.caughtUp()
  assert.match(await lake.shell.out('chronik iceberg claim --yes && chronik iceberg verify events'), /rows +17\n/)
  const { supervisor, nodes, icebergWriter } = await lake.status()
  process.kill(supervisor.pid, 'SIGKILL')
  for (const { pid } of [icebergWriter, ...nodes])
    await waitFor(`the end of process ${pid}`, WAIT_MS, () => isGone(pid!))

  await lake.start('--reset --yes')
  assert.equal(existsSync(lake.pathOf('warehouse')), false)
  await lake.stop()
}

export const icebergDevSuite: Suite = {
  name: 'iceberg-dev',
  needs: [],
  async tests(context) {
    const port = await context.freePorts(3)
    const variables = { CHRONIK_BOOTSTRAP: `127.0.0.1:${port}`, CHRONIK_CLUSTER_HTTP: `127.0.0.1:${port + 2}` }
    const lake = new DevLake(new Shell(context, 'iceberg-dev', variables), port)
    // Each test continues with the cluster of the one before.
    return Object.entries({
      'the writer starts when a topic first needs it': startsOnDemand,
      'verify skips aborted records, and says which rows have outlived their records': verifiesWhatIsLeft,
      'verify finds a changed value and a damaged file, and drop repairs the table': findsDamage,
      'rewrite decodes rows again, erases keys, and says where their rows remain': rewrites,
      'a killed writer is restarted, and none outlives its cluster': survivesKills,
    }).map(([name, run]) => ({ name, timeoutMs: 4 * WAIT_MS, run: () => run(lake) }))
  },
}
