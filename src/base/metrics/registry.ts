// The metrics of one node. Whoever does something counts it here (counters, histograms); what merely is (offsets, sizes,
// states) stays with its owner and is read when somebody asks. Names follow Prometheus' conventions, which are checked
// where a metric is declared.
//
//   const refused = metrics.counter({ name: 'chronik_…_total', help: '…' })         refused.add()
//   const byApi = metrics.histograms({ …, labels: ['api'] }, SECONDS)                 byApi.of('Fetch').observe(0.002)
//   metrics.read('gauge', { name: 'chronik_…', help: '…' }, () => things.size)

import { assert } from '../assert.ts'
import type { Buckets } from './buckets.ts'
import { Histogram, Observations } from './histogram.ts'

export interface Definition {
  readonly name: string
  /** One sentence without its full stop. */
  readonly help: string
}

export interface LabelledDefinition extends Definition {
  /** What their values can be must have a bound: topics, groups and nodes that exist, names from a table. */
  readonly labels: readonly string[]
}

export type MetricType = 'counter' | 'gauge' | 'histogram'

/** All series of one name. */
export interface Family extends LabelledDefinition {
  readonly type: MetricType
  readonly series: () => Iterable<Series | Pause>
}

/** Yielded by who has a lot to look at and nothing to tell yet: the caller may pause here, as it may between two series. */
export type Pause = undefined

export interface Series {
  /** Values of the family's labels. */
  readonly labels: readonly string[]
  readonly value: number | Observations
}

export class Counter {
  #value = 0

  get value(): number {
    return this.#value
  }

  add(amount = 1): void {
    this.#value += amount
  }
}

/** Instruments by the values of their labels; whoever counts often keeps the one it needs. */
export class Labelled<Instrument> {
  readonly #make: () => Instrument
  readonly #byLabels = new Map<string, { labels: readonly string[]; instrument: Instrument }>()

  constructor(make: () => Instrument) {
    this.#make = make
  }

  /** The one of these values, in the order of the definition's labels; made on first use. */
  of(...labels: readonly string[]): Instrument {
    const key = labels.length === 1 ? labels[0]! : JSON.stringify(labels)
    let found = this.#byLabels.get(key)
    if (found === undefined) {
      found = { labels, instrument: this.#make() }
      this.#byLabels.set(key, found)
    }
    return found.instrument
  }

  all(): Iterable<{ readonly labels: readonly string[]; readonly instrument: Instrument }> {
    return this.#byLabels.values()
  }
}

const NAME = /^[a-z][a-z0-9]*(_[a-z0-9]+)+$/
const LABEL = /^[a-z][a-z0-9_]*$/
const NONE: readonly string[] = []

export class Metrics {
  readonly #families = new Map<string, Family>()
  readonly #refreshes: (() => Promise<void>)[] = []

  /**
   * For values that take a while to find out: called by `refresh`. It must settle soon, whatever the disk or another node
   * does, and not reject.
   */
  beforeReading(refresh: () => Promise<void>): void {
    this.#refreshes.push(refresh)
  }

  /** Before all of them are read; without it, some may be old or missing. */
  async refresh(): Promise<void> {
    await Promise.all(this.#refreshes.map((refresh) => refresh()))
  }

  /** By name. */
  families(): readonly Family[] {
    return [...this.#families.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1))
  }

  counter(definition: Definition): Counter {
    const counter = new Counter()
    this.read('counter', definition, () => counter.value)
    return counter
  }

  counters(definition: LabelledDefinition): Labelled<Counter> {
    const counters = new Labelled(() => new Counter())
    this.readEach('counter', definition, function* () {
      for (const { labels, instrument } of counters.all()) {
        yield { labels, value: instrument.value }
      }
    })
    return counters
  }

  histogram(definition: Definition, buckets: Buckets): Histogram {
    return this.histograms({ ...definition, labels: NONE }, buckets).of()
  }

  histograms(definition: LabelledDefinition, buckets: Buckets): Labelled<Histogram> {
    const histograms = new Labelled(() => new Histogram(buckets))
    this.#declare({
      ...definition,
      type: 'histogram',
      series: function* () {
        for (const { labels, instrument } of histograms.all()) {
          yield { labels, value: instrument.snapshot() }
        }
      },
    })
    return histograms
  }

  /** A value that somebody else keeps; no series while it is undefined. */
  read(type: 'counter' | 'gauge', definition: Definition, value: () => number | undefined): void {
    this.readEach(type, { ...definition, labels: NONE }, function* () {
      const now = value()
      if (now !== undefined) yield { labels: NONE, value: now }
    })
  }

  readEach(
    type: 'counter' | 'gauge',
    definition: LabelledDefinition,
    series: () => Iterable<(Series & { readonly value: number }) | Pause>,
  ): void {
    this.#declare({ ...definition, type, series })
  }

  /** The sum over the series of a counter or gauge, or over those with these labels. */
  sum(name: string, where: Readonly<Record<string, string>> = {}): number {
    let sum = 0
    for (const { value } of this.#find(name, where)) {
      assert(typeof value === 'number', () => `${name} is a histogram`)
      sum += value
    }
    return sum
  }

  /** What a histogram has observed so far, over all its series or those with these labels; undefined where there are none. */
  observations(name: string, where: Readonly<Record<string, string>> = {}): Observations | undefined {
    let all: Observations | undefined
    for (const { value } of this.#find(name, where)) {
      assert(value instanceof Observations, () => `${name} is no histogram`)
      all = all === undefined ? value : all.plus(value)
    }
    return all
  }

  /** Of one metric, for who reads them in several turns of the event loop. */
  series(name: string): Iterable<Series | Pause> {
    return this.#family(name).series()
  }

  #family(name: string): Family {
    const family = this.#families.get(name)
    assert(family !== undefined, () => `there is no metric ${name}`)
    return family
  }

  *#find(name: string, where: Readonly<Record<string, string>>): Iterable<Series> {
    const family = this.#family(name)
    const wanted = Object.entries(where).map(([label, value]) => {
      const index = family.labels.indexOf(label)
      assert(index >= 0, () => `${name} has no label ${label}`)
      return { index, value }
    })
    for (const series of family.series()) {
      if (series === undefined) continue
      if (wanted.every(({ index, value }) => series.labels[index] === value)) yield series
    }
  }

  #declare(family: Family): void {
    const { name, type, labels } = family
    assert(NAME.test(name), () => `${name} is no name for a metric`)
    assert(name.endsWith('_total') === (type === 'counter'), () => `${name}: counters end with _total`)
    assert(
      labels.every((label) => LABEL.test(label) && label !== 'le'),
      () => `${name}: labels`,
    )
    assert(!this.#families.has(name), () => `the metric ${name} is declared twice`)
    this.#families.set(name, family)
  }
}
