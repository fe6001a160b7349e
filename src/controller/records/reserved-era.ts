// The metadata record that marks all eras of leader epochs up to `era` as used, so that no rollback begins one again (law R17).

import { assert } from '../../base/assert.ts'
import { field, int32 } from '../../protocol/schema.ts'
import { defineRecord, recordFormat } from './definition.ts'

export const reservedEraRecord = defineRecord({
  id: 55,
  form: recordFormat('ReservedEraRecord', [field('era', int32)]),
  apply: (state, { era }) => {
    assert(era > state.reservedEra, () => `era ${era} is reserved again`)
    return { ...state, reservedEra: era }
  },
  snapshot: { ofCluster: ({ reservedEra: era }) => (era > 0 ? [{ era }] : []) },
  changes: 'nothing',
})
