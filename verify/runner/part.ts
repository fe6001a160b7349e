// What a part of `npm run verify` consists of, and which of its commands each tier runs.

/** A program and its arguments, run in the repository's root. */
export type Command = readonly [program: string, ...args: string[]]

/** A place in the gate. The run's seed chooses one of its commands, so that different versions and nights run different ones. */
export interface Slot {
  /** The time that the slowest choice may take on two idle 2 GHz cores, once its programs are installed. */
  readonly budgetSeconds: number
  readonly choices: readonly Command[]
}

export interface Part {
  readonly name: string
  readonly what: string
  /** What `npm run verify` runs. */
  readonly gate: readonly Slot[]
  /** What a release must pass on its frozen commit besides the gate, whichever choices its seed takes. */
  readonly release?: readonly Command[]
  /** What `--rotation` runs besides the gate's choices, because no slot has room for it. */
  readonly rotation?: readonly Command[]
  /** What CI runs on every change. */
  readonly sample: readonly Command[]
  /** The sample does not depend on real time, so CI runs it at a low priority beside the samples of real processes. */
  readonly isCpuBound?: true
  /** By default, any change to a page or picture that a command can reach voids its result (inputs.ts). */
  readonly docsRead?: DocsRead
}

/** What a part's commands read of the documentation, if not all of it. The examples are the manual's code blocks, with its headings. */
export type DocsRead = 'examples' | 'nothing'

export type Tier = 'gate' | 'release' | 'rotation' | 'sample'

/** A command that a run has chosen. */
export interface Job {
  readonly part: Part
  readonly command: Command
  /** Only the choices of the gate have budgets. */
  readonly budgetSeconds?: number
}

export const slot = (budgetSeconds: number, ...choices: Command[]): Slot => ({ budgetSeconds, choices })

const wordsOf = (text: string): string[] => text.split(' ').filter((word) => word !== '')

/** Runs a task of package.json. */
export const task = (name: string, args = ''): Command => ['node', 'tools/run.mjs', name, ...wordsOf(args)]

export const node = (args: string): Command => ['node', ...wordsOf(args)]

/** Runs these scenarios, which are separated by spaces, of `npm run failures`, `npm run guest` or `npm run kubernetes`. */
export const scenarios = (name: string, names: string, args = ''): Command =>
  task(name, `${names.replaceAll(/\S+/g, '--scenario $&')} ${args}`)

/** The command once for each `--share I/N`. */
export const shares = (command: Command, count: number): Command[] =>
  Array.from({ length: count }, (_, i) => [...command, '--share', `${i + 1}/${count}`])

export function jobsOf(part: Part, tier: Tier, seed: number): Job[] {
  const unbudgeted = (commands: readonly Command[] = []): Job[] => commands.map((command) => ({ part, command }))
  switch (tier) {
    case 'gate':
      return gateOf(part, seed)
    case 'release':
      return distinct([...gateOf(part, seed), ...unbudgeted(part.release)])
    case 'rotation':
      return distinct([...choicesOf(part), ...unbudgeted(part.rotation)])
    case 'sample':
      return unbudgeted(part.sample)
  }
}

function gateOf(part: Part, seed: number): Job[] {
  return part.gate.map(({ budgetSeconds, choices }) => {
    const command = choices[seed % choices.length]
    if (command === undefined) throw new Error(`a slot of ${part.name} has no command`)
    return { part, command, budgetSeconds }
  })
}

/** The commands that some seeds leave out of the gate. */
const choicesOf = (part: Part): Job[] =>
  part.gate
    .filter(({ choices }) => choices.length > 1)
    .flatMap(({ budgetSeconds, choices }) => choices.map((command) => ({ part, command, budgetSeconds })))

const distinct = (jobs: readonly Job[]): Job[] =>
  jobs.filter((job, i) => jobs.findIndex(({ command }) => textOf(command) === textOf(job.command)) === i)

export const budgetSecondsOf = (jobs: readonly Job[]): number =>
  jobs.reduce((sum, { budgetSeconds = 0 }) => sum + budgetSeconds, 0)

/** The command as a developer would type it. */
export function textOf(command: Command): string {
  return command
    .map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word}'`))
    .join(' ')
    .replace(/node tools\/run\.mjs (\S+)( ?)/, (_, name: string, more: string) => `npm run ${name}${more && ' -- '}`)
}
