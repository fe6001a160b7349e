import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { PrincipalMapping } from './principal-mapping.ts'

/**
 * Maps a name. The outcome is `is` with the mapped name, `none` if no rule matches, or `refused` if the rules are
 * invalid.
 */
function outcome(rules: string, name: string): string {
  try {
    const mapped = PrincipalMapping.parse(rules).nameOf(name)
    return mapped === undefined ? 'none\t' : `is\t${mapped}`
  } catch (error) {
    assert.ok(error instanceof SyntaxError, String(error))
    return 'refused\t'
  }
}

/** Random rules, with the results of Kafka 4.3.0's SslPrincipalMapper. */
test('mapping rules give the same results as in Kafka', () => {
  const lines = readFileSync(join(import.meta.dirname, '..', 'fixtures', 'mapping-rules.tsv'), 'utf8')
  const rows = lines.trimEnd().split('\n')
  assert.ok(rows.length > 200)
  for (const row of rows) {
    const [rules = '', name = '', kind, mapped] = row.split('\t')
    assert.equal(outcome(rules, name), `${kind}\t${mapped}`, `${rules} of ${name}`)
  }
})

test('invalid rules are rejected with the reason', () => {
  assert.throws(() => PrincipalMapping.parse('RULE:CN=(/x/'), /not a valid regular expression/)
  assert.throws(() => PrincipalMapping.parse('RULE:CN=(.*)/$2/'), /refers to \$2, but .* 1 groups/)
  assert.throws(() => PrincipalMapping.parse('DEFAULT,CN=x'), /"CN=x" does not begin with a rule/)
  assert.equal(PrincipalMapping.parse('').nameOf('CN=x'), 'CN=x')
})
