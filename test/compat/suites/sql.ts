// `chronik sql` and `chronik search` as real processes: the guide's queries with their answers, exit codes, signals, pipes and the prompt.

import assert from 'node:assert/strict'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import path from 'node:path'
import { DuckDBInstance } from '@duckdb/node-api'
import { extractConsoleExamples, matchesDocumentedOutput } from '../../../harness/docs/manual-commands.ts'
import { ROOT } from '../../../harness/paths.ts'
import { withClusterAt } from '#commands/testbed/clients/addresses.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { Shell } from '../sql/shell.ts'
import type { Suite, SuiteContext } from '../suite.ts'

const GUIDE = 'docs/guides/sql.md'
const BIG = '9007199254740993'
/** Runs until it is stopped, without reading a topic. */
const ENDLESS = 'SELECT sum(hash(i)) FROM range(1000000000000) t(i)'

const TESTS: Readonly<Record<string, (shell: Shell, context: SuiteContext) => Promise<void>>> = {
  [`the commands of ${GUIDE} print what it shows`]: followGuide,
  'a query comes from an argument, a file or a pipe, and stays exact in every format': formats,
  'a mistake gets a message that names it': mistakes,
  'undecodable records and open transactions are reported': warnings,
  "a record's text never reaches the terminal as an escape": escapes,
  'Ctrl-C and a closed pipe end a query, and leave nothing behind': interruptions,
  'the prompt, at a real terminal': prompt,
}

export const sqlSuite: Suite = {
  name: 'sql',
  needs: [],
  tests(context) {
    const { kind, bootstrap, port } = context.server
    if (kind !== 'chronik') return []
    const variables = { CHRONIK_BOOTSTRAP: bootstrap, CHRONIK_CLUSTER_HTTP: `127.0.0.1:${port + 1}` }
    return Object.entries(TESTS).map(([name, test], i) => ({
      name,
      timeoutMs: 300_000,
      run: () => test(new Shell(context, `sql-${i}`, variables), context),
    }))
  },
}

async function followGuide(shell: Shell): Promise<void> {
  const steps = extractConsoleExamples(readFileSync(path.join(ROOT, GUIDE), 'utf8'))
  assert.ok(steps.filter(({ output }) => output !== '').length >= 10, 'the guide shows ten answers')
  const wrong: string[] = []
  for (const { command, output } of steps) {
    assert.doesNotMatch(command, /:\d{4,5}\b|:\/\//, 'an example that the test runs must not name an address')
    const { code, out } = await shell.run(`exec 2>&1; ${command}`)
    if (code === 0 && matchesDocumentedOutput(output, out)) continue
    wrong.push(`$ ${command}\n${out}exit code ${code}; the page shows:\n${output}`)
  }
  assert.equal(wrong.join('\n'), '')
}

async function formats(shell: Shell): Promise<void> {
  await shell.out('chronik produce exact -p 0', `{"id":${BIG},"note":"=1+1"}\n{"id":-1,"price":0.10}\n`)
  const sql = 'SELECT id, note, price FROM exact ORDER BY id'
  const options = `--column 'price=DECIMAL(20,2)' --memory 64MB`
  assert.equal(
    await shell.out(`chronik sql --json ${options}`, `-- from a pipe\n${sql};\n`),
    `{"id":-1,"note":null,"price":0.10}\n{"id":${BIG},"note":"=1+1","price":null}\n`,
  )
  assert.equal(
    await shell.out(`cat > q.sql; chronik sql --csv --file q.sql ${options}`, `\ufeff${sql}\r\n`),
    `"id","note","price"\n-1,,0.10\n${BIG},"'=1+1",\n`,
  )
  assert.equal(await shell.out(`chronik sql '${sql}' --output exact.parquet`), '')
  const database = await DuckDBInstance.create(':memory:', { autoinstall_known_extensions: 'false' })
  const file = path.join(shell.directory, 'exact.parquet')
  const read = await (await database.connect()).runAndReadAll('SELECT id FROM read_parquet($1)', [file])
  database.closeSync()
  assert.deepEqual(read.getRows(), [[-1n], [BigInt(BIG)]])
  assert.equal(
    await shell.out(`chronik sql 'FROM exact WHERE _kafka_partition = 0 AND _kafka_offset >= 1' --explain --json`),
    '{"topic":"exact","partition":0,"start":1,"end":2,"offsets":1}\n',
  )
}

async function mistakes(shell: Shell): Promise<void> {
  await shell.out('chronik topic create typos --partitions 1 && chronik produce typos', '{"amount":1}\n')
  for (const [line, code, message] of [
    [`sql 'SELECT amuont FROM typos'`, 2, /amuont[^]*amount/],
    [`sql 'FROM typo'`, 1, /typo\b[^]*typos/],
    [`sql 'DROP TABLE typos'`, 2, /SELECT/],
    [`sql 'FROM typos' --column amount=NUMBR`, 2, /NUMBR/],
    [`sql 'FROM typos' --output missing/x.parquet`, 1, /^chronik: cannot write missing\/x.parquet/],
    [`sql 'FROM typos' --output .`, 1, /^chronik: cannot write \./],
    [`sql 'FROM typos' --output x.csv`, 2, /--csv > x.csv/],
    [`sql 'FROM typos' --memory 2`, 2, /--memory: 2 is not a size/],
    ['sql SELECT 1', 2, /in quotes/],
    ['sql', 2, /the query is empty/],
    ['search typo a', 1, /typo\b/],
    [`search typos ''`, 2, /at least one word/],
    ['search typos a --partition 1', 2, /only partitions 0 to 0/],
    ['search typos a --since 2x', 2, /--since: .*x is not one of/],
    ['search typos a --since 1h --until 2h', 2, /--since must be earlier/],
  ] as const) {
    assert.equal(await shell.fails(`chronik ${line}`, code, message), '')
  }
}

async function warnings(shell: Shell, { server }: SuiteContext): Promise<void> {
  const unknownSchema = Buffer.from([0, 0, 1, 0, 0, 2]).toString('base64')
  await shell.out('chronik produce damaged --json -p 0', `{"value":{"n":1}}\n{"valueBase64":"${unknownSchema}"}\n`)
  const undecodable = /cannot decode the record at damaged-0 offset 1: .*65536[^]*1 record could not be decoded/
  const counts = 'SELECT count(*) AS records, count(n) AS n, count(_kafka_error) AS errors FROM damaged'
  assert.equal(
    await shell.fails(`chronik sql -q --json '${counts}'`, 1, undecodable),
    '{"records":2,"n":1,"errors":1}\n',
  )
  assert.match(
    await shell.fails(`chronik search damaged '"n":1'`, 1, undecodable),
    /^\S+ {2}0:0 {2}NULL {2}\{"n":1\}\n$/,
  )

  await shell.out('chronik produce pending -p 0', 'committed\n')
  await withClusterAt(nodeEnv(), server.bootstrap, async (cluster) => {
    const producer = new TransactionalProducer(cluster, { transactionalId: 'sql-pending' })
    await producer.init()
    await producer.begin()
    await producer.send({ topic: 'pending', partition: 0, key: null, value: Buffer.from('not committed') })
    await shell.out('chronik produce pending -p 0', 'committed later\n')
    const { code, out, said } = await shell.run('chronik search pending committed')
    await producer.abort()
    producer.close()
    assert.match(said, /^2 hits .*; records in open transactions do not count\n$/m)
    assert.match(out, /^\S+ {2}0:0 {2}NULL {2}committed\n\S+ {2}0:2 {2}NULL {2}committed later\n$/)
    assert.equal(code, 0)
  })
}

async function escapes(shell: Shell): Promise<void> {
  const text = 'wanted\u001b[2J\u009b\r\u202e'
  const record = { key: text, value: { [text]: text, plain: text }, headers: { [text]: text } }
  await shell.out('chronik produce escapes --json', JSON.stringify(record))
  const lines = [`sql 'FROM escapes'`, 'search escapes wanted'].flatMap((line) => [
    line,
    `${line} --json`,
    `${line} --csv`,
  ])
  for (const line of [...lines, `sql 'SELECT plain::INTEGER FROM escapes'`]) {
    const { out, said } = await shell.run(`chronik ${line}`)
    assert.match(out + said, /wanted\\u001b/, line)
    assert.doesNotMatch(out + said, /[^\P{Cc}\n]|\u202e/u, line)
  }
}

async function interruptions(shell: Shell): Promise<void> {
  const rows = 'FROM range(1000000000000)'
  assert.deepEqual(await shell.run(`chronik sql --json '${rows}' | head -1`), {
    code: 0,
    out: '{"range":0}\n',
    said: '',
  })

  const printing = await shell
    .start(`chronik sql '${rows} WHERE range < 3000 OR range % 999999999989 = 0'`)
    .says(/ 7\n/)
  assert.deepEqual(await printing.stop('SIGINT'), { code: 1, signal: null })
  assert.match(printing.stderr, /^chronik: stopped after \d+ rows; the result is incomplete\n$/)

  const writing = shell.start(`chronik sql '${ENDLESS}' --output sum.parquet`)
  const files = (): string[] => readdirSync(shell.directory).filter((name) => /^(sum|chronik-\w+$)/.test(name))
  await writing.until('a draft of the file', () => files().some((name) => name.startsWith('sum')), { pollMs: 20 })
  assert.deepEqual(await writing.stop('SIGINT'), { code: 1, signal: null })
  assert.equal(writing.stderr, 'chronik: stopped\n')
  assert.deepEqual(files(), [])
}

async function prompt(shell: Shell): Promise<void> {
  await shell.out('chronik produce prompt.v1', '{"n":20}\n{"n":22}\n')
  const open = async () => {
    const terminal = await shell.start(`env TERM=xterm script -qec 'exec chronik sql' /dev/null`).says(/sql> /, 60_000)
    const type = async (keys: string, expected: RegExp): Promise<void> => {
      const from = terminal.output.length
      terminal.write(keys)
      await terminal.until(String(expected), () => expected.test(terminal.output.slice(from)), {
        timeoutMs: 60_000,
        pollMs: 10,
      })
    }
    return { terminal, type }
  }
  const first = await open()
  await first.type('.topics\r', /prompt\.v1[^]*sql> /)
  await first.type('.columns prompt.v1\r', /n +BIGINT[^]*sql> /)
  await first.type('SELECT nope;\r', /error: .*nope[^]*sql> /)
  await first.type('SELECT abandoned\r', /\.\.\.> /)
  await first.type('\u0003', /sql> /)
  await first.type(`${ENDLESS};\r`, /running for/)
  await first.type('\u0003', /error: stopped[^]*sql> /)
  await first.type('SELECT sum(n) AS total -- of all;\rFROM promp', /FROM promp/)
  await first.type('\t', /"prompt\.v1"/)
  await first.type(';\r', /total\s+42\s[^]*sql> /)
  first.terminal.write('\u0004')
  assert.equal((await first.terminal.ended).code, 0)

  const history = path.join(shell.directory, '.local/state/chronik/sql-history')
  assert.equal(statSync(history).mode & 0o777, 0o600)
  assert.doesNotMatch(readFileSync(history, 'utf8'), /abandoned/)
  const second = await open()
  await second.type('\u001b[A', /SELECT sum\(n\) AS total FROM "prompt\.v1";/)
  await second.type('\r', /total\s+42\s[^]*sql> /)
  await second.type('SELECT 6 * 7 AS a;\rSELECT 6 * 8 AS b;\r.quit\r', /a\s+42\s[^]*b\s+48\s/)
  assert.equal((await second.terminal.ended).code, 0)
}
