// A feature is at a level. That of the formats has a record of its own since its second one (`level.ts`).

import { LEVEL_FEATURE } from '../../base/format-level.ts'
import { field, int16, string } from '../../protocol/schema.ts'
import { define, form } from './definition.ts'

export const feature = define({
  id: 9,
  form: form('FeatureRecord', [field('name', string), field('level', int16)]),
  apply: (state, { name, level }) => ({ ...state, features: state.features.with(name, level) }),
  snapshot: {
    ofCluster: ({ features }) =>
      Array.from(features, ([name, level]) => ({ name, level })).filter(({ name }) => name !== LEVEL_FEATURE),
  },
  changes: 'nothing',
})
