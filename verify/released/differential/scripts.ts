// Runs a script, which is a list of command lines, with both builds in step. Each build has a simulation of its own.

import { Simulation } from '#foundation/env/sim/simulation.ts'
import { breaksOfShape } from '../loaded/outputs.ts'
import type { Build } from './builds.ts'
import type { Comparison, Difference } from './comparison.ts'
import { KEPT_SETTINGS, STOPPED_BY_PROTECTION, SYNONYM_SYMPTOM } from './known-differences.ts'
import { type Configs, Deployment } from './deployment.ts'
import { drawNodeConfigs } from './draw.ts'
import { type Invocation, type Outcome, runCommand } from './shell.ts'
import { type ClusterState, compareStates, readState } from './state.ts'

type ClusterName = 'production' | 'staging'

export interface Step extends Invocation {
  /** Production by default. */
  readonly cluster?: ClusterName
  /** A fact that the generator knows, and that tells an accepted difference from a break. */
  readonly note?: string
  /** Saves the output in this file, for later steps. */
  readonly redirect?: string
  /** Reads the files that the release has saved, like a pipeline whose export dates from before the upgrade. */
  readonly readsReleasedFiles?: boolean
}

export interface Script {
  /** Puts the clusters in use. The state is compared only after the last of these steps. */
  readonly setup: readonly Step[]
  readonly steps: readonly Step[]
}

/** The clusters and files of one side of the comparison. */
class Side {
  readonly files: Record<string, string> = {}
  readonly deployments = new Map<ClusterName, Deployment>()

  constructor(seed: number, configs: ReadonlyMap<ClusterName, Configs>) {
    const simulation = new Simulation(seed)
    for (const [name, own] of configs) this.deployments.set(name, new Deployment(simulation, name, own))
  }

  async start(build: Build): Promise<void> {
    for (const deployment of this.deployments.values()) await deployment.start(build)
  }

  async run(build: Build, step: Step, savedFiles = this.files): Promise<Outcome> {
    const deployment = this.deployments.get(clusterOf(step))!
    const outcome = await runCommand(build, deployment, { ...step, files: { ...savedFiles, ...step.files } })
    if (step.redirect !== undefined) this.files[step.redirect] = outcome.stdout
    await deployment.pass(AFTERMATH_MS)
    return outcome
  }

  state(cluster: ClusterName): Promise<ClusterState> {
    const deployment = this.deployments.get(cluster)!
    return deployment.settle(readState(deployment))
  }
}

/** The time for what a node does after it has responded, and for the caches of its HTTP API to expire. */
const AFTERMATH_MS = 3_000

const clusterOf = ({ cluster = 'production' }: Step): ClusterName => cluster

function describeStep(step: Step): string {
  const { line, user, terminal, readsReleasedFiles } = step
  const circumstances = [
    clusterOf(step),
    user && `as ${user}`,
    terminal && `${terminal} terminal`,
    readsReleasedFiles && "the release's file",
    step.note,
  ]
  return `${line.replaceAll(/ +/g, ' ').trim()} [${circumstances.filter(Boolean).join(', ')}]`
}

/** Parses one JSON document or JSON lines. Other text stays a string, which differs from any object. */
function parseOutput(stdout: string): unknown[] {
  if (!/^[[{]/.test(stdout)) return [stdout]
  const documents = stdout.trim().split(/\n(?=[[{])/)
  return documents.map((document): unknown => JSON.parse(document))
}

function compareOutcomes({ line }: Step, expected: Outcome, actual: Outcome): string[] {
  // A refusal is a guard, and the exit code of a check is an alarm. Programs rely on both.
  if (expected.exit !== 0)
    return actual.exit === 0
      ? [`exits with 0, where the release exits with ${expected.exit}: ${expected.stderr}\nnow: ${actual.stderr}`]
      : []
  if (actual.exit !== 0) return [`${actual.exit === 'hangs' ? 'hangs' : `exits with ${actual.exit}`}: ${actual.stderr}`]
  if (!line.includes('--json') || expected.stdout === '') return []
  return breaksOfShape(parseOutput(expected.stdout), parseOutput(actual.stdout), 'the JSON output')
}

/** Ends once the states differ, because later steps would only repeat that difference. */
export async function compareScript(comparison: Comparison, { setup, steps }: Script): Promise<Difference[]> {
  const { seed, random, released, tested, log, count } = comparison
  const clusters = [...new Set([...setup, ...steps].map(clusterOf))]
  const configs = new Map(clusters.map((name) => [name, drawNodeConfigs(random)]))
  const origin = random.pick(['new', 'upgraded', 'upgraded and finalized'] as const)
  log(`the tested clusters are ${origin}, with ${JSON.stringify(Object.fromEntries(configs))}`)
  const [reference, candidate] = [new Side(seed, configs), new Side(seed, configs)]
  const differences: Difference[] = []
  const report = (subject: string, symptoms: readonly string[]): void =>
    void differences.push(...symptoms.map((symptom) => ({ subject, symptom })))
  const logOutcome = (side: string, { exit, stdout, stderr }: Outcome): void =>
    log(`  ${side}: ${exit}\n${stdout}${stderr}`.trimEnd().replaceAll('\n', '\n    '))

  /** Returns the subject for a difference of the states. Undefined if the release hangs, or the outcomes differ. */
  const runStep = async (build: Build, step: Step): Promise<string | undefined> => {
    log(`$ chronik ${describeStep(step)} ${JSON.stringify(step.files) ?? ''}`)
    const expected = await reference.run(released, step)
    logOutcome('release', expected)
    if (expected.exit === 'hangs') return undefined
    const actual = await candidate.run(build, step, step.readsReleasedFiles ? reference.files : candidate.files)
    logOutcome('tested', actual)
    if (build === tested)
      count(`chronik ${step.line.split(' ')[0]}${expected.exit === 0 ? '' : ', which the release fails'}`)
    const symptoms = compareOutcomes(step, expected, actual)
    const subject =
      describeStep(step) +
      (KEPT_SETTINGS.test(expected.stderr) ? ', where the release keeps settings' : '') +
      (STOPPED_BY_PROTECTION.test(expected.stderr) ? ', where a protection stops the release halfway' : '')
    report(subject, symptoms)
    return symptoms.length === 0 ? subject : undefined
  }
  const divergenceOf = async (cluster: ClusterName): Promise<string[]> => {
    const symptoms = compareStates(await reference.state(cluster), await candidate.state(cluster))
    const others = symptoms.filter((symptom) => !SYNONYM_SYMPTOM.test(symptom))
    // If a default itself differs, so do its synonyms.
    if (others.length === 0) report(`the configs of ${cluster}`, symptoms)
    return others
  }

  const founder = origin === 'new' ? tested : released
  await reference.start(released)
  await candidate.start(founder)
  for (const step of setup) await runStep(founder, step)
  if (origin !== 'new') {
    await reference.start(released)
    await candidate.start(tested)
  }
  for (const [cluster, deployment] of candidate.deployments) {
    if (origin === 'upgraded and finalized') await deployment.finalize()
    report(`the setup [${cluster}, ${origin}]`, await divergenceOf(cluster))
  }
  if (differences.some(({ symptom }) => !SYNONYM_SYMPTOM.test(symptom))) return differences
  for (const step of steps) {
    const subject = await runStep(tested, step)
    const divergence = await divergenceOf(clusterOf(step))
    if (subject !== undefined) report(subject, divergence)
    if (divergence.length > 0) return differences
  }
  count('scripts that ran to their end')
  return differences
}
