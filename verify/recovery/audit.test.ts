// The audit finds each kind of fault that a recovery can cause.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { auditLedger } from './audit.ts'

const TRANSFERS = ['1 a b 5', '2 b a 3']
const LEDGER = ['1 a -5 -5', '1 b 5 5', '2 b -3 2', '2 a 3 -2']

test('a ledger passes only with each debit and credit once, on the balance before it', () => {
  assert.deepEqual(auditLedger(TRANSFERS, LEDGER), [])
  assert.deepEqual(auditLedger(TRANSFERS, LEDGER.slice(0, 3)), ['the balances add up to -3', 'never applied: 2 a 3'])
  assert.deepEqual(auditLedger(TRANSFERS, [...LEDGER, '2 b -3 -1', '2 a 3 1']), [
    'applied twice: 2 b -3 -1',
    'applied twice: 2 a 3 1',
  ])
  assert.equal(auditLedger(TRANSFERS.slice(0, 1), LEDGER)[0], 'not in the input: 2 b -3 2')
  assert.equal(auditLedger(TRANSFERS, LEDGER.with(3, '2 a 3 3'))[1], 'does not follow the balance -5: 2 a 3 3')
})
