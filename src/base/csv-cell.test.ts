import assert from 'node:assert/strict'
import { test } from 'node:test'
import { csvNumberCell } from './csv-cell.ts'

test('a number stays a number, unless a spreadsheet would round it or run it', () => {
  const cases = [
    ['-5', 'INTEGER', '-5'],
    ['-999999999999999', 'BIGINT', '-999999999999999'],
    ['9007199254740993', 'BIGINT', `"'9007199254740993"`],
    ['-9007199254740993', 'BIGINT', `"'-9007199254740993"`],
    ['12.500000000000000000', 'DECIMAL(38,18)', '12.500000000000000000'],
    ['0.000000000000000001', 'DECIMAL(38,18)', '0.000000000000000001'],
    ['1.000000000000000001', 'DECIMAL(38,18)', `"'1.000000000000000001"`],
    ['0.30000000000000004', 'DOUBLE', '0.30000000000000004'],
    ['-Infinity', 'DOUBLE', `"'-Infinity"`],
  ] as const
  for (const [text, type, expected] of cases) assert.equal(csvNumberCell(text, type), expected)
})
