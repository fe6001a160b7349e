// Checks the TLA+ specifications of replication, voter changes, idle groups, transactions, cuts and rollbacks with TLC. Under the sound
// rules no behaviour within the bounds may violate an invariant. With one rule broken at a time, TLC must find a violation.
//
//   node verify/model/run.ts [--model replication|membership|idle|transactions|cut|rollback] [--large] [--only sound|variants]
//                            [--variant NAME] [--rotate N]
//
// --large takes larger bounds for the sound rules (hours). --variant runs one broken rule and prints the behaviour found.
// --rotate runs every broken rule, the cheap bounds, and one of the expensive bounds, which N selects. It lists the others.
// The exit code is 0 only if the sound rules hold and every broken rule is found.

import { parseProgramArguments } from '../../harness/command-line.ts'
import type { BrokenRuleCheck, TlcCheck, Model, SoundCheck } from './model.ts'
import { MODELS } from './models.ts'
import { leftOutByRotation } from './rotation.ts'
import { type TlcResult, installTlc, runTlc } from './tlc.ts'

const { values: options } = parseProgramArguments(import.meta.filename, {
  options: {
    model: { type: 'string' },
    large: { type: 'boolean', default: false },
    only: { type: 'string' },
    variant: { type: 'string' },
    rotate: { type: 'string' },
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
  if (!Number.isSafeInteger(Number(options.rotate ?? 0))) {
    console.log(`model: --rotate takes an integer, not ${options.rotate}`)
    return false
  }
  const why = await installTlc()
  if (why !== undefined) {
    console.log(`model: not checked: ${why}`)
    return process.env['CI'] === undefined
  }
  if (options.variant !== undefined) return showVariant(models, options.variant)
  const sound = new Map(models.map((model) => [model, options.only === 'variants' ? [] : model.sound(options.large)]))
  const leftOut =
    options.rotate === undefined ? [] : leftOutByRotation([...sound.values()].flat(), Number(options.rotate))
  let good = true
  for (const [model, checks] of sound) {
    const startedMs = Date.now()
    const kept = checks.filter((check) => !leftOut.includes(check))
    const holds = await checkModel(model, kept)
    for (const check of checks) {
      if (leftOut.includes(check)) console.log(`left out by --rotate ${options.rotate}: ${check.within}`)
    }
    console.log(`model of ${model.name}: ${holds ? 'ok' : 'FAILED'}, ${seconds(Date.now() - startedMs)}`)
    good &&= holds
  }
  return good
}

/** Runs each expensive check with two threads. Then runs the cheap ones and the broken variants two at a time, each with one thread. */
async function checkModel(model: Model, sound: readonly SoundCheck[]): Promise<boolean> {
  const results: boolean[] = []
  const waiting: (() => Promise<boolean>)[] = []
  for (const [k, check] of sound.entries()) {
    const run = () => checkSound(model, check, `sound-${k}`)
    if (check.isCheap) waiting.push(run)
    else results.push(await run())
  }
  if (options.only !== 'sound') for (const variant of model.variants) waiting.push(() => findVariant(variant))
  const worker = async () => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) results.push(await next())
  }
  await Promise.all([worker(), worker()])
  return !results.includes(false)
}

async function checkSound(model: Model, check: SoundCheck, name: string): Promise<boolean> {
  const outcome = await runTlc({ ...check, name, workers: check.isCheap ? 1 : 2, timeoutMs: soundTimeoutMs })
  const said = `${check.within}: ${counted(outcome, check)}, ${seconds(outcome.ms)}`
  const { violation } = outcome
  console.log(violation === undefined ? `holds  ${said}` : `FAILED ${said}: ${violation.property} is violated`)
  printTrace(model, outcome)
  return violation === undefined
}

function counted({ states }: TlcResult, { random }: TlcCheck): string {
  const number = (n: number) => n.toLocaleString('en-US')
  return random === undefined
    ? `${number(states)} distinct states`
    : `${number(states)} states in ${number(random.behaviours)} random behaviours`
}

async function findVariant(variant: BrokenRuleCheck): Promise<boolean> {
  const outcome = await runVariant(variant)
  console.log(describeVariant(variant, outcome))
  return outcome.violation !== undefined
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
