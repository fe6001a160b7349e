import assert from 'node:assert/strict'
import { test } from 'node:test'
import { askEngine, type MemoryTopic, topicOfValues } from '../testing/engine-in-process.ts'

const column = (values: readonly string[], sample?: number): MemoryTopic =>
  topicOfValues(
    values.map((v, n) => ({ n, v })),
    sample,
  )

/** The rows, separated by `;`, and then any warnings. Or the error. */
const answer = (t: MemoryTopic, sql: string): Promise<string> =>
  askEngine({ t }, sql).then(
    ({ rows, warnings }) => [rows.map((row) => row.map(String).join(' ')).join('; '), ...warnings].join('\n'),
    String,
  )

async function assertAnswers(t: MemoryTopic, answers: Readonly<Record<string, string | RegExp>>): Promise<void> {
  for (const [sql, expected] of Object.entries(answers)) {
    if (typeof expected === 'string') assert.equal(await answer(t, sql), expected, sql)
    else assert.match(await answer(t, sql), expected, sql)
  }
}

test('numbers in strings are ordered by value, and an empty string is NULL', () =>
  assertAnswers(
    topicOfValues([
      { name: 'screw', price: '9', old: '10' },
      { name: 'drill', price: '120', old: '99.5' },
      { name: 'gift', price: '', old: '' },
      { name: 'hammer', price: '025', old: '25' },
    ]),
    {
      'SELECT min(price), max(price), arg_max(name, price), max(greatest(price, old)), max(price, 2), max(name) FROM t':
        '9 120 drill 120 ["120","025"] screw',
      'SELECT sum(price), median(price), percentile_disc(0.9) WITHIN GROUP (ORDER BY price), max(trim(old)), min(least(price, 10)) FROM t':
        '154 25 120 99.5 9',
      'WITH c AS (SELECT * FROM t) SELECT name, rank() OVER (ORDER BY price) FROM c ORDER BY price DESC':
        'drill 3; hammer 2; screw 1; gift 4',
      "SELECT count_if(price BETWEEN '9' AND '100'), count_if(price > old) FROM t": '2 1',
      'SELECT count_if(price > (SELECT avg(price) FROM t)), count_if(old = 50 * 2) FROM t': '1 0',
      'SELECT column_name, min, max FROM (SUMMARIZE SELECT name, price FROM t)': 'name drill screw; price 9 120',
      "SELECT x FROM (PIVOT (SELECT 'x' AS k, price FROM t) ON k IN ('x') USING max(price))": '120',
      'SELECT max(v) FROM (UNPIVOT t ON price, old INTO NAME k VALUE v)': '120',
      "SELECT max(price::VARCHAR), min(COLUMNS('price')::VARCHAR) = '', count(COLUMNS('old')) FROM t": '9 true 4',
      "SELECT max(COLUMNS('price')) FROM t": /^QueryError.*"price" of t .* COLUMNS would compare as text/,
      'SELECT list_max(list(price)) FROM t': /^QueryError.*list_max would compare as text/,
      'SELECT name FROM t ORDER BY (price, name)': /^QueryError.*rows or lists would compare as text/,
      "SELECT name FROM t WHERE price > upper('10')": /^QueryError.*invalid with their types/,
    },
  ))

test('integers beyond a DOUBLE stay exact, also beside a fraction', async () => {
  const large = ['9007199254740993', '9007199254740992']
  await assertAnswers(column([...large, '7']), { 'SELECT max(v), sum(v) FROM t': `${large[0]} 18014398509481992` })
  await assertAnswers(column([...large, '.5']), {
    'SELECT list(n ORDER BY v) FROM t': '[2,1,0]',
    'SELECT v FROM t UNION ALL SELECT n FROM t ORDER BY 1 LIMIT 3': '0; .5; 1',
  })
})

test('a value that is no plain number fails the query, unless a filter excludes it', async () => {
  const strays = ['n/a', 'NaN', '1,200', '1 200', '$5', '1_000']
  for (const [i, stray] of strays.entries()) {
    const sql = ['SELECT max(v) FROM t', 'FROM t ORDER BY v', 'SELECT sum(v) FROM t'][i % 3]!
    const message = await answer(column(['9', '25', stray, stray, stray], 2), sql)
    assert.ok(message.includes(`"v" of t is used as a number, but has the value "${stray}"`), message)
  }
  await assertAnswers(column(['9', 'n/a', '120']), {
    "SELECT max(v) FROM t WHERE v <> 'n/a' AND v > 5": '120',
    'SELECT rank() OVER (ORDER BY v) FROM t':
      /^QueryError: The field "v" of t is used as a number, .*"n\/a".*VARCHAR\.$/,
  })
  await assertAnswers(column(['9', 'n/a', '-', '#DIV/0!']), { 'SELECT max(v) FROM t': /the value "n\/a"/ })
  await assertAnswers(column(['９', '１２０']), { 'SELECT max(v) FROM t': /the value "９"/ })
  await assertAnswers(column(['9,50 €', '120,00 €']), {
    'SELECT max(v) FROM t': /the value "9,50 €". Convert/,
    "SELECT n FROM t WHERE v > '10,00 €'": /cannot be compared with "10,00 €"/,
    "SELECT max(replace(replace(v, ' €', ''), ',', '.')) FROM t": '120.00',
  })
})

test('1.200 is a fraction, except beside decimal commas', async () => {
  await assertAnswers(column(['1.200', '0.125', '950']), { 'SELECT sum(v), min(v) FROM t': '951.325 0.125' })
  await assertAnswers(column(['1.200', '950', '2,5']), { 'SELECT sum(v) FROM t WHERE n < 2': /the value "1.200"/ })
})

test('words sort as text, and the numbers among them by value', async () => {
  const order = 'SELECT list(n ORDER BY v), max(v) FROM t'
  await assertAnswers(column(['Up', '1984', 'Alien', '300', 'Heat']), { [order]: '[3,1,2,4,0] Up' })
  await assertAnswers(column(['9a0b', '9100', '1e10', '0fff', 'c3d4']), { [order]: '[3,2,1,0,4] c3d4' })
  await assertAnswers(column(['192.168.100.200', '192.168.100.101']), { [order]: '[1,0] 192.168.100.200' })
  const records = ['9', '120', '25'].map((text) => ({
    value: null,
    key: Buffer.from(text),
    headers: ['size', 'trace', 'span'].map((key) => ({
      key: Buffer.from(key),
      value: Buffer.from(key === 'size' ? text : key + text),
    })),
  }))
  const size = "[h.value FOR h IN _kafka_headers IF h.key = 'size'][-1]"
  await assertAnswers(
    { records },
    { [`SELECT max(_kafka_key), max(${size}), count_if(${size} > '10') FROM t`]: '120 120 2' },
  )
})

test('a short number in quotes is refused beside codes of one length', () =>
  assertAnswers(column(['01067', '10115', '80331']), {
    "SELECT min(v), count_if(v BETWEEN '10000' AND '19999'), count_if(v::VARCHAR < '2') FROM t": '01067 1 2',
    "SELECT n FROM t WHERE v < '2'": /may be a number or the start of a code/,
  }))

test('dates in another format than ISO 8601 are not ordered', async () => {
  await assertAnswers(column(['01.02.2024', 'n/a', '15.01.2024']), {
    'SELECT max(v) FROM t': /^QueryError.*such as "01.02.2024".*strptime/,
    "SELECT n FROM t WHERE v >= '20.01.2024'": /^QueryError.*strptime/,
    "SELECT arg_max(n, try_strptime(v, '%d.%m.%Y')) FROM t": '0',
  })
  await assertAnswers(column(['2024-01-15', '', 'n/a', '2024-01-02', '1/2/24']), {
    'SELECT min(v) FROM t WHERE n < 4': '2024-01-02',
    'SELECT min(v) FROM t': /used as a time, but has the value "1\/2\/24"/,
  })
  await assertAnswers(column(['2024-01-15']), { "FROM t WHERE v > '10.01.2024'": /cannot be compared with "10.01/ })
})

test('a TIMESTAMP never drops a UTC offset', async () => {
  await assertAnswers(column(['2026-01-02T10:00:00+02:00']), {
    "SELECT TIMESTAMP '2026-01-02 10:00:00 +05:30'": /^QueryError.*Write TIMESTAMPTZ '2026-01-02 10:00:00\+05:30'/,
    "SELECT '2027-01-02T10:33:02-08'::DATETIME": /would ignore the UTC offset/,
    "SELECT TRY_CAST('2027-01-02 10:33:02+0030' AS TIMESTAMP_MS)": /would ignore the UTC offset/,
    'SELECT v::TIMESTAMP FROM t': /^QueryError.*"v" of t has times with a UTC offset/,
    'SELECT trim(v)::TIMESTAMP FROM t': /^QueryError.*\+02:00 has a UTC offset/,
    'SELECT hour(left(v, 19)::TIMESTAMP), hour(v::TIMESTAMPTZ::TIMESTAMP) FROM t': '10 8',
    "SELECT TIMESTAMP '2026-01-02 09:00:00+00:00' > '2026-01-02 10:00:00+02:00'": 'true',
  })
})
