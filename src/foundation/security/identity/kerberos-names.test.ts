// Fixed examples of the name rules. verify/kerberos compares them with Kafka's on generated names.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseKerberosNameRules } from './kerberos-names.ts'

test('the first matching rule names the user, and a doubtful principal has no name', () => {
  const rules = [String.raw`RULE:[2:$2.$1@$0](.*@B)s/\.(\w+)@B/-$1/L`, 'RULE:[1:$1@$0](root@A)', 'DEFAULT']
  const userOf = parseKerberosNameRules(rules, 'A')
  assert.deepEqual(['ann@A', 'ann/host@A', 'Ann/Web@B'].map(userOf), ['ann', 'ann', 'web-ann'])
  const nameless = ['ann@B', 'ann@a', 'root@A', 'a/b/c@A', 'ann', '@A', 'ann\\/x@A', 'ann\r@A', 'WELLKNOWN/ANONYMOUS@A']
  for (const principal of nameless) assert.equal(userOf(principal), undefined, principal)
  assert.equal(parseKerberosNameRules(['RULE:[1:$1]s/.*//', 'DEFAULT'], 'A')('ann@A'), undefined)
})

test('without a rule, no principal has a name', () => {
  assert.equal(parseKerberosNameRules([], 'A')('alice@A'), undefined)
})

test('a rule is refused if it is malformed, or if it would mean something else than in Java', () => {
  for (const [rule, message] of [
    ['default', /is not a rule/],
    ['RULE:[1:$2]', /can use \$0 to \$1/],
    ['RULE:[1:$1]s/a/$1/', /can use \$0 to \$0/],
    ['RULE:[1:$1]s/a/$/', /can use \$0 to \$0/],
    ['RULE:[1:$1]([a-z&&[^r]].*)', /combines character classes/],
    ['RULE:[1:$1]s/a(?=b)//', /not a regular expression of RE2/],
  ] as const) {
    assert.throws(() => parseKerberosNameRules([rule], 'A'), message)
  }
})

test('no principal gets a name that stands for other clients, or that can not be revoked', () => {
  const userOf = parseKerberosNameRules(['RULE:[1:$1]/U', 'DEFAULT'], 'A')
  for (const principal of ['anonymous@A', 'ANONYMOUS/host@A', '*@A', `${'a'.repeat(1_001)}@A`]) {
    assert.equal(userOf(principal), undefined, principal)
  }
  assert.equal(userOf('anonymous/host@A'), 'anonymous')
})
