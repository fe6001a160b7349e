// The metadata record that marks all eras up to `era` as used (law R17 in docs/laws.md). It keeps a partition that was
// restored from an old disk snapshot from using an era twice.

import { assert } from '#foundation/base/assert.ts'
import { field, int32 } from '#foundation/protocol/schema.ts'
import { defineRecord, recordFormat } from './definition.ts'

export const reservedEraRecord = defineRecord({
  id: 55,
  form: recordFormat('ReservedEraRecord', [field('era', int32)]),
  apply: (state, { era }) => {
    assert(era > state.reservedEra, () => `era ${era} is reserved again`)
    return { ...state, reservedEra: era }
  },
  snapshot: { ofCluster: ({ reservedEra: era }) => (era > 0 ? [{ era }] : []) },
  // No metadata listener is notified of this record.
  changes: 'nothing',
})
