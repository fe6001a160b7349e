// An `OrderBlock` as a partition's leader reports it to other nodes, and they to clients.

import { bool, field, int64, string, struct } from './schema.ts'

export const orderBlockSchema = struct([
  field('offset', int64),
  field('reason', string),
  field('behind', int64),
  field('total', int64),
  field('stopsPartition', bool),
])
