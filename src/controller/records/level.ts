// The metadata record that activates a feature level (`base/format-level.ts`). It has its own type and precedes all other records of
// its level, so that builds without feature levels reject it. They would accept a feature record and then meet unknown formats.

import { assert } from '../../base/assert.ts'
import { Level, LEVEL_FEATURE, unsupportedLevelProblem } from '../../base/format-level.ts'
import { field, int16 } from '../../protocol/schema.ts'
import { levelOf } from '../metadata/metadata-image.ts'
import { defineRecord, recordFormat } from './definition.ts'

export const level = defineRecord({
  id: 12,
  form: recordFormat('LevelRecord', [field('level', int16)]),
  problem: (record, known) =>
    record.level > known.max ? unsupportedLevelProblem(known, record.level, "the cluster's metadata") : undefined,
  apply: (state, record) => {
    assert(record.level > levelOf(state), () => `level ${record.level} after ${levelOf(state)}`)
    return { ...state, features: state.features.with(LEVEL_FEATURE, record.level) }
  },
  snapshot: { ofCluster: (state) => (levelOf(state) > Level.FIRST ? [{ level: levelOf(state) }] : []) },
  changes: 'nothing',
})
