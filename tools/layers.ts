// The one table of rooms and who may import whom: each room imports only from rooms in earlier rows; rooms of one row
// never import each other. `tidy.ts` checks the real import graph against it.

export const layers: readonly (readonly string[])[] = [
  ['base'],
  ['env', 'protocol', 'raft'],
  ['records', 'security', 'schemas'],
  ['storage', 'client', 'objects'],
  ['peers'],
  ['replication'],
  ['replicated-log'],
  ['partition', 'controller', 'groups', 'transactions', 'share', 'schema-registry', 'tiering'],
  ['broker', 'backup'],
  ['restore'],
  ['link'],
  ['admin'],
  ['server'],
  ['chaos'],
  ['cli'],
]

export const rooms: readonly string[] = layers.flat()

/** `raft` is a pure state machine: of the rooms to its left it may use `base` alone. */
const narrower: Readonly<Record<string, readonly string[]>> = { raft: ['base'], protocol: ['base'] }

/** The rooms that `room` may import from, itself left out. */
export function mayImport(room: string): readonly string[] {
  const row = layers.findIndex((names) => names.includes(room))
  if (row < 0) throw new Error(`no room is named ${room}`)
  return narrower[room] ?? layers.slice(0, row).flat()
}

/** The folders beside the product, and which other folders each may import. What two of them need belongs in `harness`. */
export const outside: Readonly<Record<string, readonly string[]>> = {
  harness: ['src'],
  bench: ['src', 'harness'],
  test: ['src', 'console', 'harness'],
  tools: ['src', 'harness'],
  verify: ['src', 'harness'],
}

/** Where the real world is allowed: the adapters behind the ports, and what starts and breaks real processes. */
export const openToWorld: readonly string[] = ['src/env/node', 'src/chaos']
