// What the runner needs to know of a TLA+ specification.

/** One run of TLC. */
export interface Check {
  /** The bounds, in words. */
  readonly within: string
  /** The directory of the specification. */
  readonly library: string
  /** The text of MC.tla, which extends the specification. */
  readonly module: string
  /** The text of MC.cfg. */
  readonly configuration: string
  /** Random behaviours instead of all. */
  readonly random?: { readonly behaviours: number; readonly depth: number } | undefined
}

/** The specification with one rule broken. TLC must find a violation. */
export interface BrokenCheck extends Check {
  readonly name: string
  /** What is done instead of the rule. */
  readonly breaks: string
  /** How many first steps are scripted. */
  readonly scripted?: number
}

export interface Model {
  readonly name: string
  sound(large: boolean): readonly Check[]
  readonly variants: readonly BrokenCheck[]
  /** Turns the states of a counterexample, as TLC prints them, into lines for people. */
  describeTrace(states: readonly string[]): string[]
}
