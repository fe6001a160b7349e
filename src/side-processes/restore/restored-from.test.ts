import assert from 'node:assert/strict'
import { test } from 'node:test'
import { formatRestoredFrom, parseRestoredFrom, type RestoredFrom } from './restored-from.ts'

const formerId = 'q3Zk-1_bTnuVw8xYzA0c9g'
const mark = { copy: 'copy-1', atMs: 1798850000000, tailBytes: 4096, checksum: 4145065837 }

/** Clusters store these values, so they must never change. */
const STORED: Record<string, RestoredFrom> = {
  'q3Zk-1_bTnuVw8xYzA0c9g': { formerId, cutId: '' },
  'q3Zk-1_bTnuVw8xYzA0c9g cut=chunk-7': { formerId, cutId: 'chunk-7' },
  'q3Zk-1_bTnuVw8xYzA0c9g compacted=copy-1,1798850000000,4096,false,4145065837': {
    formerId,
    cutId: '',
    mark: { ...mark, expiresTombstones: false },
  },
  'q3Zk-1_bTnuVw8xYzA0c9g compacted=copy-1,1798850000000,4096,read,4145065837': {
    formerId,
    cutId: '',
    mark: { ...mark, expiresTombstones: 'read' },
  },
  'q3Zk-1_bTnuVw8xYzA0c9g compacted=copy-1,1798850000000,4096,true,4145065837 cut=chunk-7': {
    formerId,
    cutId: 'chunk-7',
    mark: { ...mark, expiresTombstones: true },
  },
}

test('stored values of chronik.restored.from keep their meaning', () => {
  for (const [text, value] of Object.entries(STORED)) {
    assert.deepEqual(parseRestoredFrom(text), value)
    assert.equal(formatRestoredFrom(value), text)
  }
  assert.deepEqual(parseRestoredFrom(), { formerId: '', cutId: '' })
  assert.notEqual(parseRestoredFrom(`${formerId} compacted=copy-1,1,0,true,1,more cut=chunk-7`).formerId, formerId)
})
