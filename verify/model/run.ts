// Checks the TLA+ specifications of replication, voter changes and transactions with TLC. Under the sound rules no behaviour within the
// bounds may violate an invariant. With one rule broken at a time, TLC must find a violation.
//
//   node verify/model/run.ts [--model replication|membership|transactions] [--large] [--only sound|variants] [--variant NAME]
//
// --large takes larger bounds for the sound rules (hours). --variant runs one broken rule and prints the behaviour found.
// The exit code is 0 only if the sound rules hold and every broken rule is found.

import { parseProgramArguments } from '../../harness/command-line.ts'
import { membershipModel } from './membership/model.ts'
import type { BrokenRuleCheck, TlcCheck, Model } from './model.ts'
import { replicationModel } from './replication/model.ts'
import { type TlcResult, installTlc, runTlc } from './tlc.ts'
import { transactionsModel } from './transactions/model.ts'

const MODELS = [replicationModel, membershipModel, transactionsModel]

const { values: options } = parseProgramArguments(import.meta.filename, {
  options: {
    model: { type: 'string' },
    large: { type: 'boolean', default: false },
    only: { type: 'string' },
    variant: { type: 'string' },
  },
})

/** Far above the time a variant takes on two idle cores, so that a busy machine does not cause a failure. */
const variantTimeoutMs = 600_000
const soundTimeoutMs = options.large ? 24 * 3_600_000 : 1_800_000

async function main(): Promise<boolean> {
  const models = MODELS.filter(({ name }) => (options.model ?? name) === name)
  if (models.length === 0) {
    const names = MODELS.map(({ name }) => name).join(', ')
    console.log(`model: no model "${options.model}"; there are: ${names}`)
    return false
  }
  const why = await installTlc()
  if (why !== undefined) {
    console.log(`model: not checked: ${why}`)
    return process.env['CI'] === undefined
  }
  if (options.variant !== undefined) return showVariant(models, options.variant)
  let good = true
  for (const model of models) {
    const startedMs = Date.now()
    const sound = options.only === 'variants' || (await checkSound(model))
    const found = options.only === 'sound' || (await findVariants(model))
    const verdict = sound && found ? 'ok' : 'FAILED'
    console.log(`model of ${model.name}: ${verdict}, ${seconds(Date.now() - startedMs)}`)
    good &&= sound && found
  }
  return good
}

async function checkSound(model: Model): Promise<boolean> {
  let good = true
  for (const [k, check] of model.sound(options.large).entries()) {
    const name = `sound-${k}`
    const outcome = await runTlc({ ...check, name, workers: 2, timeoutMs: soundTimeoutMs })
    const said = `${check.within}: ${counted(outcome, check)}, ${seconds(outcome.ms)}`
    if (outcome.violation === undefined) console.log(`holds  ${said}`)
    else {
      good = false
      console.log(`FAILED ${said}: ${outcome.violation.property} is violated`)
      printTrace(model, outcome)
    }
  }
  return good
}

function counted({ states }: TlcResult, { random }: TlcCheck): string {
  const number = (n: number) => n.toLocaleString('en-US')
  return random === undefined
    ? `${number(states)} distinct states`
    : `${number(states)} states in ${number(random.behaviours)} random behaviours`
}

/** Checks the broken variants two at a time, each with one thread. */
async function findVariants(model: Model): Promise<boolean> {
  const waiting = [...model.variants]
  let good = true
  const worker = async () => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const outcome = await runVariant(next)
      if (outcome.violation === undefined) good = false
      console.log(describeVariant(next, outcome))
    }
  }
  await Promise.all([worker(), worker()])
  return good
}

function runVariant(variant: BrokenRuleCheck): Promise<TlcResult> {
  return runTlc({ ...variant, workers: 1, timeoutMs: variantTimeoutMs })
}

async function showVariant(models: readonly Model[], name: string): Promise<boolean> {
  const all = models.flatMap((model) => model.variants.map((variant) => ({ model, variant })))
  const found = all.find(({ variant }) => variant.name === name)
  if (found === undefined) {
    const names = all.map(({ variant }) => variant.name).join(', ')
    console.log(`model: no variant "${name}"; there are: ${names}`)
    return false
  }
  const { model, variant } = found
  const outcome = await runVariant(variant)
  console.log(`${variant.name}: ${variant.breaks}`)
  console.log(`within ${variant.within}\n`)
  printTrace(model, outcome)
  console.log(`\n${describeVariant(variant, outcome)}`)
  return outcome.violation !== undefined
}

function describeVariant(variant: BrokenRuleCheck, { violation, states, ms }: TlcResult): string {
  const name = variant.name.padEnd(28)
  const searched = `${states.toLocaleString('en-US')} states, ${seconds(ms)}`
  if (violation === undefined) return `NOT FOUND ${name} ${searched}`
  const { scripted = 0 } = variant
  const given = scripted === 0 ? '' : ` (the first ${scripted} given)`
  const steps = `in ${violation.behaviour.length - 1} steps${given}`
  return `found  ${name} ${steps}: ${violation.property}; ${searched}`
}

function printTrace(model: Model, { violation }: TlcResult): void {
  if (violation !== undefined) console.log(model.describeTrace(violation.behaviour).join('\n'))
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`
}

process.exitCode = (await main()) ? 0 : 1
