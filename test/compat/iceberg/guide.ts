// Runs the examples of the Iceberg guide against `chronik dev`, and compares their output with the page's. It deviates only in the
// ports, and in taking DuckDB's extensions and Spark's package from the cache instead of downloading them.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { type EngineName, prepareEngine } from '../../../harness/iceberg/engine.ts'
import { installSpark } from '../../../harness/iceberg/install.ts'
import { ROOT } from '../../../harness/paths.ts'
import { Shell } from '../sql/shell.ts'
import type { SuiteContext, Test } from '../suite.ts'
import { once } from './values.ts'

const GUIDE = 'docs/guides/iceberg.md'
const NODES = 3
const LOAD_EXTENSIONS = 'import read; read.DuckDb()'

interface Reader {
  readonly shell: Shell
  /** The examples of one language under a heading, without those that install or start something. */
  examples(heading: string, language: string): string
}

async function fillTable(context: SuiteContext): Promise<Reader> {
  const kafka = await context.freePorts(3 * NODES)
  const [raft, http] = [kafka + NODES, kafka + 2 * NODES]
  const variables = { CHRONIK_BOOTSTRAP: `127.0.0.1:${kafka}`, CHRONIK_CLUSTER_HTTP: `127.0.0.1:${http}` }
  const shell = new Shell(context, 'iceberg-guide', variables)
  const page = readFileSync(path.join(ROOT, GUIDE), 'utf8').replaceAll('127.0.0.1:6092', `127.0.0.1:${http}`)
  const examples = (heading: string, language: string): string => {
    const section = page.split(/^## /m).find((text) => text.startsWith(`${heading}\n`)) ?? ''
    const blocks = [...section.matchAll(/^```(\w+)\n([^]*?)^```/gm)].filter(([, name]) => name === language)
    const texts = blocks.map(([, , text]) => text!).filter((text) => !/^(npm|pip) /.test(text))
    assert.ok(texts.length > 0, `${GUIDE} has no ${language} example under "${heading}"`)
    return texts.join('')
  }
  const ports = `--kafka-port ${kafka} --raft-port ${raft} --http-port ${http}`
  shell.start(`env -u CHRONIK_BOOTSTRAP -u CHRONIK_CLUSTER_HTTP chronik dev --nodes ${NODES} ${ports}`)
  await shell.out('chronik cluster wait --timeout 100')
  await shell.out(`set -e\n${examples('Start a cluster and fill a table', 'sh')}`)
  return { shell, examples }
}

export function guideTests(context: SuiteContext): Test[] {
  const filled = once(() => fillTable(context))

  async function outputOf(name: EngineName, script: string, input = ''): Promise<string> {
    const cwd = path.join(context.directory, `guide-${name}`)
    const { python, env } = await prepareEngine(name, cwd)
    const program = context.start(name === 'Spark' ? 'bash' : python, ['-c', script], { cwd, env, group: true })
    program.write(input)
    if ((await program.endInput()) !== 0) throw program.failure('failed')
    return program.stdout
  }

  async function python(name: EngineName, prelude = ''): Promise<void> {
    const reader = await filled()
    assert.equal(await outputOf(name, `${prelude}\n${reader.examples(name, 'python')}`), reader.examples(name, 'text'))
  }

  async function spark(): Promise<void> {
    const reader = await filled()
    const { jars } = await installSpark()
    const command = reader.examples('Spark', 'sh').replace(/--packages \S+:(\S+):(\S+)/, (_, artifact, version) => {
      const jar = jars.find((file) => path.basename(file) === `${artifact}-${version}.jar`)
      assert.ok(jar !== undefined, `${GUIDE} names another version of ${artifact} than the tests use`)
      return `--jars ${jar}`
    })
    const output = await outputOf('Spark', command, reader.examples('Spark', 'sql'))
    assert.ok(output.includes(reader.examples('Spark', 'text')), output)
  }

  async function latestState(): Promise<void> {
    const reader = await filled()
    const changes = [
      ['a', 'old'],
      ['b', 'old'],
      ['c', 'only'],
      ['a', 'new'],
      ['b', null],
    ]
    const configs = '--config chronik.iceberg.mode=raw --config chronik.iceberg.commit.ms=1000'
    await reader.shell.out(
      `set -e; chronik topic create customers --partitions 2 ${configs}
      chronik produce customers --json; chronik iceberg status customers --wait 100`,
      changes.map(([key, value]) => `${JSON.stringify({ key, value })}\n`).join(''),
    )
    const attach = reader.examples('DuckDB', 'python').replace(/^print.*/m, '')
    const query = `import sys; print(sorted(duckdb.sql(sys.stdin.read()).select('_kafka_key, _kafka_value').fetchall()))`
    const sql = reader.examples('Working with an Iceberg table', 'sql')
    const output = await outputOf('DuckDB', [LOAD_EXTENSIONS, attach, query].join('\n'), sql)
    assert.equal(output, "[(b'a', b'new'), (b'c', b'only')]\n")
  }

  return [
    { name: 'guide: the example for PyIceberg', run: () => python('PyIceberg') },
    { name: 'guide: the example for DuckDB', run: () => python('DuckDB', LOAD_EXTENSIONS) },
    { name: 'guide: the example for Spark', run: spark },
    { name: "guide: the query for a compacted topic's latest state", run: latestState },
  ]
}
