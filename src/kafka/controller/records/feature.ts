// The metadata record that sets a feature's level. From level 2 on, the cluster's feature level
// (`CHRONIK_FEATURE_NAME`) has its own record (`level.ts`).

import { CHRONIK_FEATURE_NAME } from '#foundation/base/format-level.ts'
import { field, int16, string } from '#foundation/protocol/schema.ts'
import { defineRecord, recordFormat } from './definition.ts'

export const feature = defineRecord({
  id: 9,
  form: recordFormat('FeatureRecord', [field('name', string), field('level', int16)]),
  apply: (state, { name, level }) => ({ ...state, features: state.features.with(name, level) }),
  snapshot: {
    ofCluster: ({ features }) =>
      Array.from(features, ([name, level]) => ({ name, level })).filter(({ name }) => name !== CHRONIK_FEATURE_NAME),
  },
  // The record sets no flag in the notification that metadata listeners get.
  changes: 'nothing',
})
