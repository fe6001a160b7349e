// ListGroups (key 16): lists the groups that this node coordinates. v4: filter by state; v5: filter by type (KIP-848).

import { defineApi } from '../message.ts'
import { array, field, int16, int32, int8, string, struct } from '../schema.ts'

const listedGroup = struct([
  field('groupId', string),
  field('protocolType', string),
  field('groupState', string, { since: 4, ignorable: true }),
  field('groupType', string, { since: 5, ignorable: true }),
])

export const listGroups = defineApi({
  name: 'ListGroups',
  versions: [0, 5],
  request: struct([
    field('statesFilter', array(string), { since: 4 }),
    field('typesFilter', array(string), { since: 5 }),
    // Chronik's own: asks whether groups that the caller may not describe read this topic, apart from `exceptGroup`.
    field('readersOf', string, { since: 3, tag: 10_000, default: '' }),
    field('exceptGroup', string, { since: 3, tag: 10_001, default: '' }),
  ]),
  response: struct([
    field('throttleTimeMs', int32, { since: 1, ignorable: true }),
    field('errorCode', int16),
    field('groups', array(listedGroup)),
    // 1 if there are such groups, 0 if there are none, and -1 if the node does not say.
    field('hiddenReaders', int8, { since: 3, tag: 10_000, default: -1 }),
  ]),
})
