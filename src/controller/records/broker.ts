// The metadata record that registers a node's identity and addresses.

import { array, field, int32, nullable, string, struct } from '../../protocol/schema.ts'
import { withRegistered } from '../members/member-records.ts'
import type { BrokerImage } from '../metadata/metadata-image.ts'
import { define, type Form, form, nodeId } from './definition.ts'

const listener = struct([
  field('name', string),
  field('host', string),
  field('port', int32),
  field('securityProtocol', string),
])

const image: Form<BrokerImage> = form(
  'BrokerRecord',
  [
    field('nodeId', nodeId),
    field('directoryId', string),
    field('rack', nullable(string)),
    field('listeners', array(listener)),
    field('raft', nullable(string), { since: 1, default: null }),
    field('http', nullable(string), { since: 1, default: null }),
  ],
  { read: [0, 1], written: 1 },
)

const whole: Form<{ readonly broker: BrokerImage }> = {
  encode: ({ broker }) => image.encode(broker),
  decode: (bytes) => ({ broker: image.decode(bytes) }),
}

export const broker = define({
  id: 2,
  form: whole,
  apply: (state, record) => ({
    ...state,
    brokers: state.brokers.with(String(record.broker.nodeId), record.broker),
    members: withRegistered(state.members, record.broker),
  }),
  snapshot: { ofCluster: ({ brokers }) => Array.from(brokers.values(), (one) => ({ broker: one })) },
  changes: 'brokersChanged',
})
