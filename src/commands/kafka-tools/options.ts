// The option rules that Chronik's versions of Kafka's command-line tools share.

import { Command, type Option } from 'commander'
import { usageError } from '#foundation/base/failure.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { collectRepeatedOption } from '#commands/cli-common/connect/cluster-access.ts'
import { optionAlias } from '#commands/cli-common/kafka-option-aliases.ts'

/** Kafka's parser skips words that belong to no option, and scripts have them: `--cluster kafka-cluster`. */
export function toolWithoutOperands(context: CliContext): Command {
  return new Command().allowExcessArguments().hook('preAction', ({ args: { length } }) => {
    // Do not quote them, because they may be the rest of a password.
    const words = length === 1 ? '1 argument belongs' : `${length} arguments belong`
    if (length > 0) context.say(`warning: ${words} to no option; as in Kafka, that has no effect`)
  })
}

export const repeatedAlias = (flags: string, attribute: string): Option =>
  optionAlias(flags, attribute).argParser(collectRepeatedOption)

const flagOf = (attribute: string): string => `--${attribute.replaceAll(/[A-Z]/g, '-$&').toLowerCase()}`

export function exactlyOneOf<Choice extends string>(
  options: Partial<Record<Choice, unknown>>,
  choices: readonly Choice[],
): Choice {
  const [first, second] = choices.filter((choice) => options[choice] !== undefined)
  if (first !== undefined && second === undefined) return first
  throw usageError(`give exactly one of ${choices.map(flagOf).join(', ')}`)
}

/** Throws a usage error if any of `others` is given, because they have no meaning with the option `chosen`. */
export function refuseWith<Given extends object>(
  options: Given,
  chosen: keyof Given & string,
  others: readonly (keyof Given & string)[],
): void {
  const other = others.find((name) => options[name] !== undefined)
  if (options[chosen] === undefined || other === undefined) return
  throw usageError(`${flagOf(other)} cannot be used with ${flagOf(chosen)}`)
}

export const parseSignedNumber = (text: string, option: string): number =>
  /^-\d+$/.test(text) ? -parseWholeNumber(text.slice(1), option) : parseWholeNumber(text, option)

export function wholeNamePattern(text: string, option: string): RegExp {
  try {
    return new RegExp(`^(?:${text})$`)
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    throw usageError(`${option}: ${text} is not a regular expression`)
  }
}

/** Kafka's tools also read a topic pattern as a list, and drop the quotes that a script has left around it. */
export const topicPattern = (text: string, option: string): RegExp =>
  wholeNamePattern(text.replaceAll(/ |^["']+|["']+$/g, '').replaceAll(',', '|'), option)
