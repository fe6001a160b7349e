// What a run does not show, in plain sentences that follow from what it did. Who reads "nothing was lost" should know how
// much that says.

import type { Findings } from '../report-data.ts'
import { isProven } from './verdict.ts'
import { count, grouped } from './words.ts'

/** Of runs in which a fault does lose something as often as is said, so many would find nothing. */
const CHANCE_UNSEEN = 0.05
const RARE = 0.01

export function limitsOf(findings: Findings): string[] {
  return [...ofFaults(findings), ...ofLoad(findings), ...ofMachine(findings)]
}

/**
 * With a probability p of a loss, n faults pass without one with a probability of (1 - p)^n. The largest p at which that is
 * still as likely as CHANCE_UNSEEN is what n faults without a loss leave open.
 */
export function lossLeftOpen(faults: number): number {
  return 1 - CHANCE_UNSEEN ** (1 / faults)
}

function ofFaults(findings: Findings): string[] {
  const { faults, anomalies } = findings
  if (faults.length === 0) return ['No faults were injected, so this run says nothing about fault tolerance.']
  if (!isProven(findings) || anomalies.length > 0) return []
  // Nodes that are destroyed together are one disaster.
  const disasters = findings.failovers.filter(({ what }) => what === 'not in the backup').length
  const often = disasters > 0 ? disasters : faults.length
  const isKill = faults.every(({ kind }) => kind === 'kill')
  const noun = disasters > 0 ? 'disaster' : isKill ? 'kill' : 'fault'
  const bound = percent(lossLeftOpen(often))
  const needed = Math.ceil(Math.log(CHANCE_UNSEEN) / Math.log(1 - RARE))
  const more = often < needed ? `; ${needed} ${noun}s would lower this bound to ${percent(RARE)}` : ''
  const passed = `After ${count(often, noun)} without a loss`
  return [`${passed}, the probability that one ${noun} loses data is at most ${bound}, with 95% confidence${more}.`]
}

/** Rounded up, since it is a bound. */
function percent(part: number): string {
  const digits = part < 0.1 ? 10 : 1
  return `${Math.ceil(Number((part * 100 * digits).toFixed(6))) / digits}%`
}

function ofLoad({ phases, partitions, totals }: Findings): string[] {
  const spans = phases.flatMap((phase) => phase.spans)
  const ms = spans.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0)
  if (ms === 0 || totals.attempted === 0) return []
  const rate = count(Math.round((totals.attempted * 1000) / ms), 'record')
  return [
    `The load was ${rate} per second on ${count(partitions, 'partition')}. A heavier load may reveal other problems.`,
  ]
}

function ofMachine({ givenCluster, nodes, faults }: Findings): string[] {
  const survives = 'the writes of a killed process survive in the page cache'
  if (givenCluster !== null) {
    return [`Unless power was cut, a missing fsync would go undetected: ${survives}.`]
  }
  const killed = faults.some(({ kind }) => kind === 'kill' || kind === 'corruption')
  return [
    `No power was cut, so a missing fsync would go undetected${killed ? `: ${survives}` : ''}.`,
    `All ${grouped(nodes)} nodes shared one machine and its clock.`,
  ]
}
