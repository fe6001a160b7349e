// The metrics registry of one node. Events are recorded here in counters and histograms. State (offsets, sizes) stays
// with its owner and is read through a callback at scrape time. Names follow the Prometheus conventions, which are
// checked on declaration.
//
//   const refused = metrics.counter({ name: 'chronik_…_total', help: '…' })         refused.add()
//   const byApi = metrics.histograms({ …, labels: ['api'] }, SECONDS)                 byApi.of('Fetch').observe(0.002)
//   metrics.read('gauge', { name: 'chronik_…', help: '…' }, () => things.size)

import { assert } from '../assert.ts'
import type { HistogramBuckets } from './buckets.ts'
import { Histogram, HistogramSnapshot } from './histogram.ts'
import { StallReports } from './stall-reports.ts'

export interface MetricDefinition {
  readonly name: string
  /** One sentence without its full stop. */
  readonly help: string
}

export interface LabelledMetricDefinition extends MetricDefinition {
  /**
   * The label names. Their cardinality must be bounded: existing topics, groups and nodes, or names from a fixed table.
   */
  readonly labels: readonly string[]
}

export type MetricType = 'counter' | 'gauge' | 'histogram'

export interface MetricFamily extends LabelledMetricDefinition {
  readonly type: MetricType
  readonly series: () => Iterable<MetricSeries | ScrapeYieldPoint>
}

/** A scan of many series yields this value now and then, to give the caller a chance to return to the event loop. */
export type ScrapeYieldPoint = undefined

export interface MetricSeries {
  readonly labels: readonly string[]
  readonly value: number | HistogramSnapshot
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

/**
 * One counter or histogram per combination of label values. Hot paths should cache the instrument instead of looking it
 * up each time.
 */
export class LabelledMetric<Instrument> {
  readonly #make: () => Instrument
  readonly #byLabels = new Map<string, { labels: readonly string[]; instrument: Instrument }>()

  constructor(make: () => Instrument) {
    this.#make = make
  }

  /**
   * Returns the instrument for these label values, in the order of the definition's labels. Creates it on first use.
   */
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
  /** Receives the durations of latency-critical operations, so that the node can log why one was slow. */
  readonly stalls = new StallReports()
  readonly #families = new Map<string, MetricFamily>()
  readonly #refreshes: (() => Promise<void>)[] = []

  /**
   * Registers a callback that updates slow-to-obtain values before a scrape (see `refresh`). The callback must never
   * reject, and must resolve promptly even if the disk or another node hangs.
   */
  beforeReading(refresh: () => Promise<void>): void {
    this.#refreshes.push(refresh)
  }

  /** Runs the refresh callbacks. Call it before a scrape; otherwise some values may be stale or missing. */
  async refresh(): Promise<void> {
    await Promise.all(this.#refreshes.map((refresh) => refresh()))
  }

  families(): readonly MetricFamily[] {
    return [...this.#families.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1))
  }

  counter(definition: MetricDefinition): Counter {
    const counter = new Counter()
    this.read('counter', definition, () => counter.value)
    return counter
  }

  counters(definition: LabelledMetricDefinition): LabelledMetric<Counter> {
    const counters = new LabelledMetric(() => new Counter())
    this.readEach('counter', definition, function* () {
      for (const { labels, instrument } of counters.all()) {
        yield { labels, value: instrument.value }
      }
    })
    return counters
  }

  histogram(definition: MetricDefinition, buckets: HistogramBuckets): Histogram {
    return this.histograms({ ...definition, labels: NONE }, buckets).of()
  }

  histograms(definition: LabelledMetricDefinition, buckets: HistogramBuckets): LabelledMetric<Histogram> {
    const histograms = new LabelledMetric(() => new Histogram(buckets))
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

  /** Registers a metric whose value is read from a callback. It has no series while the callback returns undefined. */
  read(type: 'counter' | 'gauge', definition: MetricDefinition, value: () => number | undefined): void {
    this.readEach(type, { ...definition, labels: NONE }, function* () {
      const now = value()
      if (now !== undefined) yield { labels: NONE, value: now }
    })
  }

  readEach(
    type: 'counter' | 'gauge',
    definition: LabelledMetricDefinition,
    series: () => Iterable<(MetricSeries & { readonly value: number }) | ScrapeYieldPoint>,
  ): void {
    this.#declare({ ...definition, type, series })
  }

  /** Sums the series of a counter or gauge that match the labels in `where`. */
  sum(name: string, where: Readonly<Record<string, string>> = {}): number {
    let sum = 0
    for (const { value } of this.#find(name, where)) {
      assert(typeof value === 'number', () => `${name} is a histogram`)
      sum += value
    }
    return sum
  }

  /** Merges the series of a histogram that match the labels in `where`. Returns undefined if none matches. */
  observations(name: string, where: Readonly<Record<string, string>> = {}): HistogramSnapshot | undefined {
    let all: HistogramSnapshot | undefined
    for (const { value } of this.#find(name, where)) {
      assert(value instanceof HistogramSnapshot, () => `${name} is no histogram`)
      all = all === undefined ? value : all.plus(value)
    }
    return all
  }

  /** Iterates over the series of one metric, for callers that spread the read over several turns of the event loop. */
  series(name: string): Iterable<MetricSeries | ScrapeYieldPoint> {
    return this.#family(name).series()
  }

  #family(name: string): MetricFamily {
    const family = this.#families.get(name)
    assert(family !== undefined, () => `there is no metric ${name}`)
    return family
  }

  *#find(name: string, where: Readonly<Record<string, string>>): Iterable<MetricSeries> {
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

  #declare(family: MetricFamily): void {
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
