// Tests when an empty directory may replace a lost one (laws R5, R6).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '#foundation/base/brand.ts'
import type { FormationStatus } from './formation-status.ts'
import { nextDiskReplacementStep } from './new-disk.ts'

const WHOLE: FormationStatus = {
  version: 1,
  peers: '',
  lost: false,
  formed: null,
  whole: true,
  replaced: [],
  asks: null,
}
const HURT = { ...WHOLE, whole: false }
const knowing = (...replaced: string[]): FormationStatus => ({ ...WHOLE, replaced })

/** Node 1 starts with the empty directory `new`. The cluster knows it as `old`. */
function step(lost: string | undefined, ...others: (FormationStatus | undefined)[]) {
  const said = others.map((status, i) => [asNodeId(i + 2), status] as const)
  return nextDiskReplacementStep({
    nodeId: asNodeId(1),
    own: 'new',
    voter: 'old',
    lost,
    lossAccepted: false,
    others: new Map(said),
  })
}

test("a new disk is rejected, with the lost directory's id, unless the operator has named that directory", () => {
  for (const lost of [undefined, 'other', 'old+1.x']) {
    const { kind, ...rest } = step(lost, WHOLE, WHOLE)
    assert.equal(kind, 'refused')
    assert.match(JSON.stringify(rest), /--lost-directory old:/)
  }
  const [some, all] = [knowing('old+1.x'), knowing('old+2.y', 'third+3.z')]
  for (const again of [step('old', some, all), step('old', all, some)]) {
    assert.match(JSON.stringify(again), /--lost-directory y:/)
  }
})

test("a replacement that is lost too is named by its whole id or by its own part, and not by an earlier one's", () => {
  const peer = knowing('old+2.y')
  const kinds = ['old+2.y', 'y', 'x', 'old+1.x', 'old', ''].map((lost) => step(lost, peer, peer).kind)
  assert.deepEqual(kinds, ['ask', 'ask', 'refused', 'refused', 'refused', 'refused'])
})

test('the lost directory may be one of several that the operator names', () => {
  assert.deepEqual(step('other, old', WHOLE, WHOLE), step('old', WHOLE, WHOLE))
  assert.equal(step('other,older', WHOLE, WHOLE).kind, 'refused')
})

test('all peers must have reported, and a majority of the cluster must be intact', () => {
  assert.match(JSON.stringify(step('old', WHOLE, undefined)), /wait.*missing: 3/)
  assert.match(JSON.stringify(step('old', WHOLE, HURT)), /wait.*only 1 of 3 is/)
  assert.match(JSON.stringify(step('old', WHOLE)), /wait.*only 1 of 2 is/)
  assert.match(JSON.stringify(step('old', WHOLE, WHOLE, HURT, HURT)), /wait.*only 2 of 5 are/)
  assert.equal(step('old', WHOLE, WHOLE, WHOLE, HURT).kind, 'ask')
})

test('a new disk asks its peers and takes over once all have recorded it, also when resuming an earlier attempt', () => {
  const asks = (as: string, missing: string) => {
    const why = `every other node must record the replacement; missing: ${missing}`
    return { kind: 'ask', as, why }
  }
  assert.deepEqual(step('old', WHOLE, WHOLE), asks('old+1.new', '2, 3'))
  const some = step('old', knowing('old+1.new'), WHOLE)
  assert.deepEqual(some, asks('old+1.new', '3'))
  const all = step('old', knowing('old+1.new', 'x+1.y'), knowing('old+1.new'))
  assert.deepEqual(all, { kind: 'accepted', as: 'old+1.new', known: ['old+1.new', 'x+1.y', 'old+1.new'] })
  assert.deepEqual(step('old+1.x', knowing('old+1.x'), WHOLE), asks('old+2.new', '2, 3'))
})
