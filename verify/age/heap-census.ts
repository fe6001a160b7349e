// Attributes the heap to the class fields that hold it, so that a small leak shows beside a large process, and is named. A child
// process reads the snapshot, because the next census could otherwise find the last one still in memory.

import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { writeHeapSnapshot } from 'node:v8'

interface HeapSnapshot {
  readonly snapshot: {
    readonly meta: Record<'node_fields' | 'edge_fields', string[]> & Record<'node_types' | 'edge_types', [string[]]>
  }
  readonly nodes: readonly number[]
  readonly edges: readonly number[]
  readonly strings: readonly string[]
}

/** These hold data for the field that refers to them. */
const CONTAINER = /^(Object|\w*Array|Buffer|(Weak|Persistent|Sparse)?(Map|Set)|Promise|Heap|Fifo|Deque|system.*)$/
/** The compiler's data grows while the code warms up. */
const COMPILER_TYPES = ['code', 'object shape']
const PAYLOAD = 'system / JSArrayBufferData'

/**
 * Returns the bytes by `Class.field`, which is the last such field on an object's shortest path from the roots. Instances of the
 * `ignored` classes are not entered. The contents of buffers are counted apart, as `Class.field (buffers)`.
 */
export function heapCensus(ignored: ReadonlySet<string>): Map<string, number> {
  const directory = mkdtempSync(path.join(tmpdir(), 'chronik-heap-'))
  try {
    const file = writeHeapSnapshot(path.join(directory, 'snapshot'))
    const output = execFileSync(process.execPath, [import.meta.filename, file, ...ignored], { maxBuffer: 2 ** 26 })
    return new Map(JSON.parse(output.toString()))
  } finally {
    rmSync(directory, { recursive: true })
  }
}

function bytesByHolder(
  { snapshot, nodes, edges, strings }: HeapSnapshot,
  ignored: ReadonlySet<string>,
): Map<string, number> {
  const { node_fields: fields, edge_fields: edgeFields, node_types: types, edge_types: edgeTypes } = snapshot.meta
  const column = (field: string) => {
    const at = fields.indexOf(field)
    return (node: number): number => nodes[node * fields.length + at]!
  }
  const [typeOf, nameOf, sizeOf, edgeCountOf] = [
    column('type'),
    column('name'),
    column('self_size'),
    column('edge_count'),
  ]
  const count = nodes.length / fields.length
  const firstEdges = new Uint32Array(count + 1)
  for (let node = 0; node < count; node++)
    firstEdges[node + 1] = firstEdges[node]! + edgeCountOf(node) * edgeFields.length

  const bytes = new Map<string, number>()
  // A map is iterated in insertion order, so it is also the queue of the breadth-first search.
  const holders = new Map([[0, 'modules']])
  for (const [node, holder] of holders) {
    const [type, name] = [types[0][typeOf(node)]!, strings[nameOf(node)]!]
    if (COMPILER_TYPES.includes(type) || (type === 'object' && ignored.has(name))) continue
    const key = name === PAYLOAD ? `${holder} (buffers)` : holder
    bytes.set(key, (bytes.get(key) ?? 0) + sizeOf(node))
    const isInstance = type === 'object' && !CONTAINER.test(name)
    for (let at = firstEdges[node]!; at < firstEdges[node + 1]!; at += edgeFields.length) {
      const [edgeType, target] = [edgeTypes[0][edges[at]!], edges[at + 2]! / fields.length]
      if (edgeType === 'weak' || holders.has(target)) continue
      holders.set(target, isInstance && edgeType === 'property' ? `${name}.${strings[edges[at + 1]!]}` : holder)
    }
  }
  return bytes
}

if (import.meta.main) {
  const [file, ...ignored] = process.argv.slice(2)
  console.log(JSON.stringify([...bytesByHolder(JSON.parse(readFileSync(file!, 'utf8')), new Set(ignored))]))
}
