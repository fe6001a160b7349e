// What the credentials follow from that are shown to who logs in under a name that no user has: the same on all nodes, for ever. It is
// written with the first user.

import { bytes, field } from '../../protocol/schema.ts'
import { define, form } from './definition.ts'

export const decoySeed = define({
  id: 17,
  isSecret: true,
  form: form('DecoySeedRecord', [field('seed', bytes)]),
  apply: (state, { seed }) => ({ ...state, decoySeed: seed.slice() }),
  snapshot: { ofCluster: ({ decoySeed: seed }) => (seed === undefined ? [] : [{ seed }]) },
  changes: 'nothing',
})
