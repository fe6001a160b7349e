// The module layers. A module may import only from modules in earlier rows, never from its own row. `tidy.ts` checks the real import
// graph against this table.

export const layers: readonly (readonly string[])[] = [
  ['base'],
  ['env', 'protocol', 'raft'],
  ['records', 'security', 'schemas'],
  ['storage', 'client', 'objects'],
  ['peers', 'queue'],
  ['replication', 'health'],
  ['replicated-log'],
  ['partition', 'controller', 'groups', 'transactions', 'share', 'schedule', 'schema-registry', 'tiering'],
  ['broker', 'backup', 'query'],
  ['restore'],
  ['link', 'iceberg'],
  ['admin'],
  ['server'],
  ['chaos'],
  ['cli', 'test-cluster'],
]

export const moduleNames: readonly string[] = layers.flat()

/** Modules with stricter rules than their row. `raft`, a pure state machine, and `protocol` may import only `base`. */
const narrower: Readonly<Record<string, readonly string[]>> = { raft: ['base'], protocol: ['base'] }

/** Returns the other modules that this module may import from. */
export function allowedImportsOf(room: string): readonly string[] {
  const row = layers.findIndex((names) => names.includes(room))
  if (row < 0) throw new Error(`no room is named ${room}`)
  return narrower[room] ?? layers.slice(0, row).flat()
}

/** The top-level folders outside `src`, and which other folders each may import. Code that two of them need belongs in `harness`. */
export const allowedImportsOutsideSrc: Readonly<Record<string, readonly string[]>> = {
  harness: ['src'],
  bench: ['src', 'harness'],
  test: ['src', 'console', 'harness'],
  tools: ['src', 'harness'],
  verify: ['src', 'harness'],
}

/** The folders that may use real I/O, clocks and randomness: the environment adapters, the chaos tool, and `chronik/testing`. */
export const foldersWithRealIo: readonly string[] = ['src/env/node', 'src/chaos', 'src/test-cluster']
