// The input of `bench/interfaces.ts`: distinct JSON events of about 200 bytes. Their lengths vary, and some are not ASCII.

const CITIES = ['Berlin', 'Cairo', 'Delhi', 'Lagos', 'Lima', 'São Paulo', 'Osaka', 'Oslo', 'Perth', 'Quito', 'Seoul']
const STATUSES = ['new', 'paid', 'shipped']
const NOTES = ['leave at the door', 'ring twice, then call the customer', 'the gate code is on the label', 'fragile']

export interface BenchEvent {
  readonly id: number
  /** Holds the event's only at sign, by which a reader can count events without parsing them. */
  readonly customer: string
  readonly city: string
  readonly status: string
  readonly amount: number
  readonly weight: number
  readonly time: string
  readonly note: string
}

export function benchEventOf(index: number): BenchEvent {
  return {
    id: 1_000_000_000 + index,
    customer: `customer-${(index * 7919) % 100_003}@example.com`,
    city: CITIES[index % CITIES.length]!,
    status: STATUSES[index % STATUSES.length]!,
    amount: (index * 37) % 1000,
    weight: (index % 977) / 8,
    time: new Date(1_800_000_000_000 + index * 13).toISOString(),
    note: `parcel ${index}: ${NOTES[index % NOTES.length]!}`,
  }
}

/** The events in `[from, to)`, as JSON lines. */
export function eventLines(from: number, to: number): string {
  return Array.from({ length: to - from }, (_, i) => `${JSON.stringify(benchEventOf(from + i))}\n`).join('')
}

export function countEvents(bytes: Buffer): number {
  let count = 0
  for (let at = bytes.indexOf(0x40); at >= 0; at = bytes.indexOf(0x40, at + 1)) count++
  return count
}
