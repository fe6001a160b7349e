// Checks that the pipeline could resume exactly once in a recovered cluster. It knows nothing of stamps or cuts: it compares what
// consumers see there with the records that the source committed, which name their transaction and their input.

import assert from 'node:assert/strict'
import { formatTopicPartition, type SimTopicPartition } from '../../client/client.ts'
import { tokenOf } from '../../client/fetch.ts'
import type { CommittedRecord } from '../../cluster/committed-log.ts'
import type { RecoveredPartition, Recovery } from '../../world/recovery.ts'
import { BALANCES, MAILS, ORDERS, type Origin, originOf, RECEIPTS, type Stage, STAGES, TRANSFERS } from './pipeline.ts'

export type SourceReader = (place: SimTopicPartition) => readonly CommittedRecord[]

interface Entry {
  readonly name: string
  readonly offset: number
  readonly key: string
  readonly origin: Origin | undefined
  readonly isCommitted: boolean
  /** True if consumers of the recovered cluster see it, or it was committed and lay below the log start offset at the cut. */
  readonly isKept: boolean
}

interface ComparedPartition extends RecoveredPartition {
  readonly entries: readonly Entry[]
}

export async function findPipelineFault(readSource: SourceReader, recovery: Recovery): Promise<string | undefined> {
  const compared = new Map<SimTopicPartition, ComparedPartition>()
  for (const place of [ORDERS, ...TRANSFERS, RECEIPTS, MAILS, BALANCES]) {
    const recovered = await recovery.partitionOf(place)
    assert((recovered.emptyFrom ?? -1) < recovered.start, 'an emptied partition began below its log start offset')
    compared.set(place, { ...recovered, entries: entriesOf(place, readSource(place), recovered) })
  }
  const entries = [...compared].flatMap(([place, one]) => (place === BALANCES ? [] : one.entries))
  const leaked = entries.find(({ isKept, isCommitted }) => isKept && !isCommitted)
  if (leaked !== undefined) return `${leaked.name} is visible, but the source did not commit it`
  const kept = entries.filter(({ isKept, origin }) => isKept && origin !== undefined)
  const transactions = new Set(kept.map(({ origin }) => origin!.transaction))
  const missing = entries.find(({ isKept, origin }) => !isKept && origin && transactions.has(origin.transaction))
  if (missing !== undefined) return `transaction ${missing.origin!.transaction} is torn: it lacks ${missing.name}`
  for (const stage of STAGES) {
    const group = { name: stage.name, kind: 'consumer' } as const
    const offset = recovery.offsetOf && ((await recovery.offsetOf(group, stage.input)) ?? 0)
    const fault = findStageFault(stage, compared.get(stage.input)!, compared.get(stage.outputs[0]!)!, offset)
    if (fault !== undefined) return fault
  }
  return findBalanceFault(compared.get(BALANCES)!, transactions)
}

function entriesOf(
  place: SimTopicPartition,
  records: readonly CommittedRecord[],
  recovered: RecoveredPartition,
): Entry[] {
  return records.flatMap(({ offset, key, value, fate }) => {
    if (fate === 'marker') return []
    const isCommitted = fate === 'commit'
    const isKept = offset < (recovered.emptyFrom ?? recovered.start) ? isCommitted : recovered.visible.has(offset)
    const name = `${formatTopicPartition(place)}@${offset}`
    return { name, offset, key: tokenOf(key), origin: originOf(tokenOf(value)), isCommitted, isKept }
  })
}

/** `resumesAt` is the offset of the stage's group, if it is known. */
function findStageFault(
  stage: Stage,
  input: ComparedPartition,
  output: ComparedPartition,
  resumesAt: number | undefined,
): string | undefined {
  const results = output.entries.filter(({ isKept, origin }) => isKept && origin!.stage === stage.name)
  const resultsByInput = Map.groupBy(results, ({ origin }) => origin!.inputOffset)
  for (const { name, offset, isKept } of input.entries) {
    const count = resultsByInput.get(offset)?.length ?? 0
    if (!isKept && count > 0) return `${stage.name} has output for ${name}, which is absent`
    if (!isKept) continue
    if (count === 0 && offset < input.start) return `${name} is deleted, but ${stage.name} has no output for it`
    if (resumesAt === undefined) continue
    const resumes = `${stage.name} resumes at ${resumesAt}`
    if (count === 0 && offset < resumesAt) return `${resumes}, and skips ${name}`
    if (count + Number(offset >= resumesAt) > 1 && !stage.commitsPlainly) return `${resumes}, and repeats ${name}`
  }
  return undefined
}

/** Compaction may have removed any record but the latest of each key. */
function findBalanceFault({ entries, end }: ComparedPartition, transactions: ReadonlySet<string>): string | undefined {
  const latestOf = (some: readonly Entry[]) => new Map(some.map(({ key, name }) => [key, name]))
  const isDue = ({ offset, origin }: Entry): boolean => (origin ? transactions.has(origin.transaction) : offset < end)
  const [wanted, found] = [latestOf(entries.filter(isDue)), latestOf(entries.filter(({ isKept }) => isKept))]
  const key = [...wanted.keys(), ...found.keys()].find((one) => wanted.get(one) !== found.get(one))
  return key && `the latest record of ${key} is ${found.get(key) ?? 'missing'} instead of ${wanted.get(key) ?? 'none'}`
}
