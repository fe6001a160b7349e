// An `OrderBlock` as a partition's leader reports it to other nodes, and they to clients.

import { bool, field, int64Clamped, string, struct } from './schema.ts'

export const orderBlockSchema = struct([
  field('offset', int64Clamped),
  field('reason', string),
  field('behind', int64Clamped),
  field('total', int64Clamped),
  field('stopsPartition', bool),
])
