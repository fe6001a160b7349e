// The configs that keep a node with an empty data directory from founding a second cluster (decision 0105).
// To found a cluster is to bootstrap it. A node that has lost its disk must rejoin its cluster instead.

import { type ConfigTable, enumConfig, stringConfig } from '../definition.ts'

export const foundingConfigs = {
  'chronik.founding': enumConfig({
    default: 'allowed',
    values: ['allowed', 'never'],
    documentation: 'Whether this node may found a new cluster if its data directory is empty.',
  }),
  'chronik.founding.marker.file': stringConfig({
    default: '',
    documentation:
      'A file on another volume than the data directory, which the node creates once it belongs to a cluster. While ' +
      'the file exists, the node behaves as with chronik.founding=never.',
  }),
} satisfies ConfigTable
