// The layers of `src`. It has seven areas, and each area has rows of modules. A module may import only from earlier
// areas, and from earlier rows of its own area. `tidy-imports.ts` checks the real import graph against this table.

export const areas: Readonly<Record<string, readonly (readonly string[])[]>> = {
  foundation: [['base'], ['env', 'protocol'], ['records', 'security', 'schemas'], ['objects']],
  log: [['raft'], ['storage'], ['peers'], ['replication', 'health'], ['replicated-log']],
  clients: [['client'], ['queue'], ['bullmq', 'keys']],
  kafka: [
    ['partition', 'controller', 'groups', 'transactions', 'share', 'schedule', 'schema-registry', 'tiering'],
    ['lag', 'key-index'],
    ['deduplication'],
    ['broker'],
  ],
  'side-processes': [['cluster-reader', 'query', 'push'], ['backup', 'iceberg'], ['restore'], ['link']],
  node: [['admin'], ['server']],
  commands: [['testbed', 'cli-common'], ['chaos', 'cluster-file'], ['cli', 'test-cluster'], ['kafka-tools']],
}

/** All rows, lowest first. A module is named by its path below `src`, such as `log/raft`. */
const layers: readonly (readonly string[])[] = Object.entries(areas).flatMap(([area, rows]) =>
  rows.map((names) => names.map((name) => `${area}/${name}`)),
)

export const moduleNames: readonly string[] = layers.flat()

/** Returns the other modules that this module may import from. */
export function allowedImportsOf(module: string): readonly string[] {
  const row = layers.findIndex((names) => names.includes(module))
  if (row < 0) throw new Error(`no module is named ${module}`)
  const below = layers.slice(0, row).flat()
  // Raft is a pure state machine, and a client holds nothing of the server.
  if (module === 'log/raft') return ['foundation/base']
  return module.startsWith('clients/') ? below.filter((name) => !name.startsWith('log/')) : below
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
export const foldersWithRealIo: readonly string[] = [
  'src/foundation/env/node',
  'src/commands/testbed',
  'src/commands/chaos',
  'src/commands/test-cluster',
]
