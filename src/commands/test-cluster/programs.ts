// The programs behind `chronik/testing`, in the source tree and in the built package (tools/build/bundle.mjs).

import path from 'node:path'

const isBuilt = !import.meta.filename.endsWith('.ts')

export const TEST_SUPERVISOR_PROGRAM = isBuilt
  ? path.join(import.meta.dirname, '../load/test-supervisor.js')
  : path.join(import.meta.dirname, 'supervisor.ts')

export const TEST_NODE_PROGRAM = isBuilt
  ? path.join(import.meta.dirname, '../cli/test-node.js')
  : path.join(import.meta.dirname, '../cli/test-node.ts')
