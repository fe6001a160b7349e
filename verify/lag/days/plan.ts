// Draws two days in the life of a cluster: its applications, what goes wrong with them, and what happens to their
// topics and to the nodes. Times are in seconds.

import { Prng } from '#foundation/env/sim/prng.ts'

export const [MINUTE, HOUR, DAY] = [60, 3_600, 86_400]
export const STEP = 10
export const END = 2 * DAY
const APPLICATIONS = 3

export interface ProducerPlan {
  /** Records per second and partition, on average. */
  readonly rate: number
  /** 0 for a steady producer. Otherwise it writes one batch per period, within `writeSeconds`. */
  readonly period: number
  readonly writeSeconds: number
  readonly firstAt: number
  /** From then on, records are `GROWTH` times as large. */
  readonly growsAt: number
}
export const RECORD_BYTES = 100
export const GROWTH = 20

/** `assign` commits without membership, as Flink does. `periodic` is a job that runs until it has caught up. */
export type Client = 'librdkafka' | 'java' | 'assign' | 'periodic' | 'share'

/**
 * `hang` leaves the group after max.poll.interval.ms, and `retry` keeps polling. `trickle` gets one record through
 * every seven minutes, and `fail` rejects every job.
 */
export type Trouble = 'hang' | 'retry' | 'trickle' | 'die' | 'slow' | 'crash-loop' | 'fail'

export interface Incident {
  readonly trouble: Trouble
  readonly from: number
  readonly to: number
}

export type TopicEvent = 'deploy' | 'add-partition' | 'recreate' | 'trim' | 'accept-loss' | 'reset' | 'move-leader'
export type ClusterEvent = 'restart' | 'crash' | 'move-coordinator' | 'restore-snapshot'

export interface ApplicationPlan {
  readonly name: string
  readonly producer: ProducerPlan
  readonly client: Client
  /** Of a periodic job, the time between its runs. */
  readonly interval: number
  /** The consumer's speed, in multiples of the producer's average. */
  readonly speed: number
  readonly autoOffsetReset: 'earliest' | 'latest'
  readonly retention: { readonly seconds: number; readonly bytes: number; readonly segmentBytes: number }
  /** Only the last segments are local. */
  readonly isTiered: boolean
  readonly unsubscribesAt: number
  readonly incidents: readonly Incident[]
  readonly events: ReadonlyMap<number, TopicEvent>
}

export interface Plan {
  readonly applications: readonly ApplicationPlan[]
  readonly events: ReadonlyMap<number, { readonly kind: ClusterEvent; readonly downSeconds: number }>
}

const TROUBLES: Readonly<Record<Client, readonly Trouble[]>> = {
  librdkafka: ['hang', 'hang', 'trickle', 'die', 'slow', 'crash-loop'],
  java: ['hang', 'retry', 'trickle', 'die', 'slow', 'crash-loop'],
  assign: ['die', 'retry', 'slow'],
  periodic: ['die'],
  share: ['retry', 'die', 'slow', 'fail', 'fail'],
}

class Dice extends Prng {
  /** A whole number of steps. */
  seconds(min: number, max: number): number {
    return STEP * Math.round((min + this.float() * (max - min)) / STEP)
  }
}

export function drawPlan(seed: number): Plan {
  const dice = new Dice(`days ${seed}`)
  const applications = Array.from({ length: APPLICATIONS }, (_, index) => drawApplication(dice, `s${seed}-${index}`))
  const events = new Map<number, { kind: ClusterEvent; downSeconds: number }>()
  for (let at = dice.seconds(MINUTE, 3 * HOUR); at < END;) {
    const kind =
      dice.below(25) === 0 ? 'restore-snapshot' : dice.pick<ClusterEvent>(['restart', 'crash', 'move-coordinator'])
    events.set(at, { kind, downSeconds: kind === 'move-coordinator' ? STEP : dice.seconds(STEP, 90) })
    // In a rolling restart, the next one follows soon.
    at += dice.below(3) === 0 ? dice.seconds(3 * MINUTE, 5 * MINUTE) : dice.seconds(HOUR, 5 * HOUR)
  }
  return { applications, events }
}

function drawApplication(dice: Dice, name: string): ApplicationPlan {
  const client = dice.pick<Client>([
    'librdkafka',
    'librdkafka',
    'librdkafka',
    'java',
    'java',
    'assign',
    'periodic',
    'share',
  ])
  const period = client === 'periodic' ? 0 : dice.pick([0, 0, 0, 0, 10 * MINUTE, HOUR, HOUR, DAY])
  const producer = {
    rate: dice.pick([0.5, 5, 200]),
    period,
    writeSeconds: dice.pick([STEP, STEP, period >= HOUR ? 2 * MINUTE : 30]),
    firstAt: period === 0 ? 0 : dice.seconds(0, Math.min(period, 6 * HOUR)),
    growsAt: dice.below(3) === 0 ? dice.seconds(HOUR, END) : Infinity,
  }
  const intervals = { periodic: [20 * MINUTE, HOUR], share: [STEP], assign: [STEP, MINUTE, 3 * MINUTE] }
  const interval = dice.pick(
    client === 'java' || client === 'librdkafka' ? [STEP, STEP, STEP, 30, MINUTE, 3 * MINUTE] : intervals[client],
  )
  // A healthy consumer has room: the topic keeps several batches or runs, and two hours of the larger records.
  const keptSeconds = Math.max(2 * HOUR, 4 * period, 4 * interval) * (1 + dice.float())
  const bytes = Math.round(keptSeconds * producer.rate * RECORD_BYTES * (producer.growsAt < END ? GROWTH : 1))
  const limit = dice.pick(['age', 'size', 'size', 'none'])
  const retention = {
    seconds: limit === 'age' ? Math.round(keptSeconds) : 7 * DAY,
    bytes: limit === 'size' ? bytes : -1,
    segmentBytes: Math.round(bytes / dice.pick([4, 16])),
  }
  const canUnsubscribe = client === 'librdkafka' || client === 'java'
  const unsubscribesAt = canUnsubscribe && dice.below(5) === 0 ? dice.seconds(DAY, END - HOUR) : Infinity
  const events = new Map<number, TopicEvent>()
  for (let at = dice.seconds(HOUR, 4 * HOUR); at < END; at += dice.seconds(20 * MINUTE, 5 * HOUR)) {
    const rare = ['add-partition', 'recreate', 'trim', 'accept-loss', 'reset'] as const
    events.set(at, dice.below(3) === 0 ? dice.pick(rare) : dice.pick(['deploy', 'move-leader']))
  }
  const incidents = drawIncidents(dice, client, period).filter(({ to }) => to < unsubscribesAt - 4 * HOUR)
  // Larger records matter most when a group has just stopped.
  const long = incidents.find(({ from, to }) => to - from > 2 * HOUR)
  if (long !== undefined && producer.growsAt < END) producer.growsAt = long.from + 15 * MINUTE
  return {
    name,
    producer,
    client,
    interval,
    speed: client === 'periodic' ? 20 : dice.pick([2.5, 5, 50]),
    autoOffsetReset: client === 'share' ? 'earliest' : dice.pick(['earliest', 'latest']),
    retention,
    isTiered: dice.below(4) === 0,
    unsubscribesAt,
    incidents,
    events,
  }
}

function drawIncidents(dice: Dice, client: Client, period: number): Incident[] {
  const incidents: Incident[] = []
  if ((client === 'java' || client === 'librdkafka') && period === 0 && dice.below(4) === 0)
    incidents.push({ trouble: 'crash-loop', from: 0, to: dice.seconds(20 * MINUTE, HOUR) })
  // Some applications never have one.
  if (dice.below(6) === 0) return incidents
  for (let from = dice.seconds(4 * HOUR, 8 * HOUR); from < END;) {
    const trouble = dice.pick(TROUBLES[client])
    const length = dice.below(3) === 0 ? dice.seconds(2 * HOUR, 6 * HOUR) : dice.seconds(11 * MINUTE, HOUR)
    const to = from + length + (trouble === 'slow' ? 4 * period : 0)
    incidents.push({ trouble, from, to })
    from = to + (dice.below(3) === 0 ? dice.seconds(MINUTE, 10 * MINUTE) : dice.seconds(3 * HOUR, 12 * HOUR))
  }
  return incidents
}
