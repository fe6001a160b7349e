// The metadata record that forms the cluster and assigns its id.

import { assert } from '../../base/assert.ts'
import { field, string } from '../../protocol/schema.ts'
import { define, form } from './definition.ts'

export const cluster = define({
  id: 1,
  form: form('ClusterRecord', [field('clusterId', string)]),
  apply: (state, { clusterId }) => {
    assert(state.clusterId === '', () => `cluster ${state.clusterId} renamed`)
    return { ...state, clusterId }
  },
  snapshot: { ofCluster: ({ clusterId }) => (clusterId === '' ? [] : [{ clusterId }]) },
  changes: 'nothing',
})
