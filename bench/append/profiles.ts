// Profiles this process and prints the most expensive modules and functions. Each function returns a callback that ends its profile.

import { writeFileSync } from 'node:fs'
import { type HeapProfiler, type Runtime, Session } from 'node:inspector/promises'

const MODULES_SHOWN = 16
const FUNCTIONS_SHOWN = 60

type Sample = readonly [frame: Runtime.CallFrame, weight: number]

export async function profileCpu(file: string): Promise<() => Promise<void>> {
  const session = new Session()
  session.connect()
  await session.post('Profiler.enable')
  await session.post('Profiler.start')
  return async () => {
    const { profile } = await session.post('Profiler.stop')
    writeFileSync(file, JSON.stringify(profile))
    const busy = profile.nodes.filter(({ callFrame }) => callFrame.functionName !== '(idle)')
    print(busy.map(({ callFrame, hitCount = 0 }) => [callFrame, hitCount]))
  }
}

export async function profileAllocations(): Promise<() => Promise<void>> {
  const session = new Session()
  session.connect()
  const sampling = {
    samplingInterval: 16_384,
    includeObjectsCollectedByMajorGC: true,
    includeObjectsCollectedByMinorGC: true,
  }
  await session.post('HeapProfiler.startSampling', sampling)
  return async () => {
    const { head } = (await session.post('HeapProfiler.stopSampling')).profile
    print(allocationsOf(head, head.callFrame))
  }
}

/** Allocations of a built-in function are attributed to its caller. */
function allocationsOf(
  { callFrame, selfSize, children }: HeapProfiler.SamplingHeapProfileNode,
  caller: Runtime.CallFrame,
): Sample[] {
  const frame = callFrame.url.startsWith('file:') || caller.url === '' ? callFrame : caller
  return [[frame, selfSize], ...children.flatMap((child) => allocationsOf(child, frame))]
}

function print(samples: readonly Sample[]): void {
  const fileOf = ({ url }: Runtime.CallFrame): string => url.replace(/^file:.*\/(src|bench)\//, '')
  printTop(samples, MODULES_SHOWN, (frame) => fileOf(frame).split(/[/:]/)[0] || 'native')
  printTop(samples, FUNCTIONS_SHOWN, (f) => `${f.functionName} ${fileOf(f)}:${f.lineNumber + 1}`)
}

function printTop(samples: readonly Sample[], count: number, nameOf: (frame: Runtime.CallFrame) => string): void {
  const sum = (some: readonly Sample[]): number => some.reduce((all, [, one]) => all + one, 0)
  const total = sum(samples)
  const lines = [...Map.groupBy(samples, ([frame]) => nameOf(frame))]
    .map(([name, some]) => ({ name, percent: (100 * sum(some)) / total }))
    .toSorted((a, b) => b.percent - a.percent)
    .map(({ name, percent }) => `${percent.toFixed(1).padStart(7)}%  ${name}\n`)
  console.log(lines.slice(0, count).join(''))
}
