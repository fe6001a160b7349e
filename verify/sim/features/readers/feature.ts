// Runs rows of the table of readers (`table.ts`) through two events of a topic's life, and judges them by a model of the log.

import { Prng } from '#foundation/env/sim/prng.ts'
import type { Feature } from '../../world/feature.ts'
import type { World } from '../../world/world.ts'
import type { Verdict } from './account.ts'
import { READER_BUGS } from './bugs.ts'
import { TopicEvents } from './events.ts'
import { ReaderRun, WriterRun } from './participants.ts'
import { drawReadersPlan, PAIRS, type ReadersPlan } from './plan.ts'
import { type DrivenRow, EVENTS, type TopicEvent } from './row.ts'
import { PATIENCE_MS, TopicSite } from './site.ts'
import { DRIVEN_ROWS } from './table.ts'

const cellName = (row: DrivenRow, event: TopicEvent): string => `[${row.name} | ${event}]`
const pairName = (first: TopicEvent, second: TopicEvent): string => `[${first} > ${second}]`

export const readers: Feature = {
  name: 'readers',
  bugs: READER_BUGS,
  isStandalone: true,
  counters: [
    ...DRIVEN_ROWS.flatMap((row) =>
      EVENTS.filter((event) => typeof row.cells[event] === 'string').map((event) => cellName(row, event)),
    ),
    ...PAIRS.map((pair) => pairName(...pair)),
  ],
  create: (world) => ({ check: () => new TopicLife(world).run() }),
}

const LOOK_MS = { first: 100, max: 5_000 }
/** A log that regrows past its old end hides a loss from a reader that only compares offsets. */
const RECORDS_MAX = { usual: 5, regrowth: 16 }

class TopicLife {
  readonly #world: World
  readonly #chance: Prng
  readonly #plan: ReadersPlan
  readonly #site: TopicSite
  readonly #events: TopicEvents
  readonly #readers: ReaderRun[] = []
  readonly #writers: WriterRun[] = []
  /** The events that each reader has yet to be judged on. */
  readonly #unjudged = new Map<ReaderRun, TopicEvent[]>()

  constructor(world: World) {
    const { seed, needs } = world.spec
    this.#world = world
    this.#chance = new Prng(`readers of seed ${seed}`)
    this.#plan = drawReadersPlan(seed, this.#chance, needs)
    this.#site = new TopicSite(world, this.#chance, this.#plan)
    this.#events = new TopicEvents(this.#site, (event, at) => {
      for (const reader of this.#readers) reader.account.onReplaced(event, at, reader.isAlive)
    })
    const { nodes, events, rows } = this.#plan
    world.note(
      `${nodes} nodes; ${events.join(', ')}; ${rows.map(({ row, life }) => `${row.name} (${life})`).join(', ')}`,
    )
  }

  get #hasFailed(): boolean {
    return this.#world.problems.length > 0
  }

  async run(): Promise<void> {
    const { events, pair } = this.#plan
    await this.#setUp()
    for (const [i, event] of events.entries()) {
      if (!this.#hasFailed)
        await this.#undergo(
          event,
          events.slice(i).some((later) => later.endsWith('snapshot')),
        )
    }
    if (!this.#hasFailed) await this.#finish()
    if (!this.#hasFailed && pair !== undefined) this.#world.count(pairName(...pair))
    this.#site.close()
  }

  async #setUp(): Promise<void> {
    const site = this.#site
    await site.nodes.serving()
    await site.createTopic()
    for (const [i, { row, life }] of this.#plan.rows.entries()) {
      const id = `row-${i}`
      if (row.kind === 'writer') this.#writers.push(new WriterRun(site, row, await row.prepare({ site, id })))
      else {
        this.#readers.push(new ReaderRun(site, row, life))
        await this.#readers.at(-1)!.prepare(id)
      }
    }
    // On a single node, this snapshot is older than the groups.
    await site.observe()
    if (this.#plan.events.includes('older snapshot') && this.#chance.chance(0.3)) this.#events.takeSnapshot()
    for (const reader of this.#readers) if (reader.life !== 'late') reader.arrive()
    await this.#write(RECORDS_MAX.usual)
    await this.#judgeWriters()
    await this.#judge()
  }

  async #undergo(event: TopicEvent, needsSnapshot: boolean): Promise<void> {
    const site = this.#site
    if (needsSnapshot) this.#events.takeSnapshot()
    await this.#comeAndGo()
    // A fetch that was waiting when its reader was paused still gets the first of these writes.
    await site.settle(site.write(RECORDS_MAX.usual))
    await this.#write(RECORDS_MAX.usual)
    // Some events meet readers that have caught up, and others meet them in the middle of their work.
    if (this.#chance.chance(0.6)) await this.#judge()
    await this.#comeAndGo()
    if (this.#hasFailed) return
    this.#world.note(`event: ${event}`)
    this.#world.featureFaults += 1
    for (const reader of this.#readers) {
      if (event === 'trimmed') reader.account.onTrim()
      if (!reader.account.isStopped) this.#unjudged.set(reader, [...(this.#unjudged.get(reader) ?? []), event])
    }
    await this.#events.begin[event]()
    site.restartOperator()
    const written = site.write(this.#chance.pick(Object.values(RECORDS_MAX)))
    await this.#events.finish(event)
    await site.settle(written)
    await site.observe()
    await this.#judgeWriters(event)
    await this.#judge()
  }

  /** Everyone returns. Then those that store their positions start again, which shows what was stored. */
  async #finish(): Promise<void> {
    await this.#write(RECORDS_MAX.usual)
    for (const reader of this.#readers) reader.arrive()
    await this.#judge()
    if (this.#hasFailed) return
    const resuming = this.#readers.filter(({ row }) => row.lives.includes('stopped'))
    await this.#site.settle(Promise.all(resuming.map((reader) => reader.leave('stopped'))))
    await this.#write(RECORDS_MAX.usual)
    for (const reader of resuming) reader.arrive()
    await this.#judge()
  }

  async #write(countMax: number): Promise<void> {
    await this.#site.settle(this.#site.write(countMax))
    await this.#site.observe()
  }

  async #comeAndGo(): Promise<void> {
    const moves = this.#readers.map(async (reader) => {
      const { life } = reader
      if (life !== 'paused' && life !== 'stopped') return
      if (this.#chance.chance(0.6)) return reader.leave(life)
      reader.arrive()
      await reader.ready()
    })
    await this.#site.settle(Promise.all(moves))
  }

  async #judgeWriters(event?: TopicEvent): Promise<void> {
    for (const writer of this.#writers) {
      const verdict = await writer.judge()
      if (verdict !== undefined) return this.#report(writer.row.name, verdict)
      if (event !== undefined) this.#world.count(cellName(writer.row, event))
    }
  }

  /** Waits until the readers that are present owe nothing. */
  async #judge(): Promise<void> {
    const present = this.#readers.filter(({ isPresent }) => isPresent)
    let behind = present
    const deadlineMs = this.#world.nowMs + PATIENCE_MS
    for (let pauseMs = LOOK_MS.first; behind.length > 0 && this.#world.nowMs < deadlineMs && !this.#hasFailed;) {
      await this.#site.cluster.pass(pauseMs)
      pauseMs = Math.min(pauseMs * 1.3, LOOK_MS.max)
      if (pauseMs === LOOK_MS.max) this.#world.note(`waiting for ${behind.map(({ row }) => row.name).join(', ')}`)
      await this.#site.settle(Promise.all(behind.map((reader) => reader.look())))
      behind = behind.filter(({ account }) => account.findFault() === undefined && account.findDebt() !== undefined)
    }
    if (this.#hasFailed) return
    for (const reader of present) {
      const { row, life, account } = reader
      const verdict = account.findFault() ?? account.findDebt()
      if (verdict !== undefined) this.#report(`${row.name} (${life})`, verdict)
      account.settle()
      for (const judged of this.#unjudged.get(reader)?.splice(0) ?? []) this.#world.count(cellName(row, judged))
    }
  }

  #report(where: string, { name, text }: Verdict): void {
    const { nodes, events } = this.#plan
    this.#world.report({ name, where, text: `${text} (${nodes === 1 ? 'one node; ' : ''}${events.join(', ')})` })
  }
}
