// Formats the status of scrubs as text. A scrub rereads a node's files to find corruption, and a pass is one run over
// all of them.

import type { OperationResponse } from '#node/admin/api/operation.ts'
import type { Operations } from '#node/admin/api/operations.ts'
import { isoTimeOf } from '#foundation/objects/iso-time.ts'
import { bytesText, plural } from '#commands/cli-common/terminal/amounts.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'

export type ScrubStatus = OperationResponse<Operations['scrubStatus']>
export type NodeScrubRow = ScrubStatus['nodes'][number]

const PROBLEMS: Readonly<Record<NonNullable<NodeScrubRow['problem']>, string>> = {
  down: 'is down',
  'no-response': 'does not respond',
}
const HIDDEN_FILE = 'a file of a topic that you may not describe'

export function scrubText({ nodes }: ScrubStatus): string {
  const rows = nodes.map((node) => {
    const { running, last, damageCount } = node.scrub ?? {}
    const pass = running ?? last
    const completed = last && `${isoTimeOf(last.endedMs).slice(0, 19)}Z`
    const verified = pass && bytesText(pass.verifiedBytes)
    return [
      node.nodeId,
      stateText(node),
      verified ?? '-',
      pass?.findingCount ?? '-',
      damageCount ?? '-',
      completed ?? '-',
    ]
  })
  const table = textTable(['NODE', 'SCRUB', 'VERIFIED', 'FOUND', 'UNREPAIRED', 'LAST COMPLETED'], rows)
  const notes = nodes.flatMap((node) => notesOf(node).map((note) => `node ${node.nodeId}: ${note}\n`))
  return notes.length === 0 ? table : `${table}\n${notes.join('')}`
}

export const scrubProgressText = ({ nodes }: ScrubStatus): string =>
  nodes.map((node) => `node ${node.nodeId}: ${stateText(node)}`).join(', ')

/** What an operator must attend to. */
export function scrubProblems({ nodeId, problem, scrub }: NodeScrubRow): string[] {
  if (problem !== null) return [`node ${nodeId} ${PROBLEMS[problem]}`]
  const count = scrub?.damageCount ?? 0
  return count === 0 ? [] : [`node ${nodeId} has ${plural(count, 'damaged file')}`]
}

function stateText({ problem, scrub }: NodeScrubRow): string {
  if (scrub === null) return problem === 'down' ? 'down' : 'no response'
  const { running, last, damage } = scrub
  if (running !== null) return `${Math.floor((100 * running.verifiedBytes) / Math.max(1, running.totalBytes))}%`
  if (damage.some(({ state }) => state === 'repairing')) return 'repairing'
  return last === null ? 'not started' : 'complete'
}

function notesOf({ scrub }: NodeScrubRow): string[] {
  if (scrub === null) return []
  const { running, last, damage, damageCount, isDirect } = scrub
  const { findings = [], findingCount = 0 } = running ?? last ?? {}
  const more = (count: number, what: string): string[] => (count > 0 ? [`and ${count} more ${what}`] : [])
  return [
    ...findings.map(({ file }) => `found damage in ${file ?? HIDDEN_FILE}`),
    ...more(findingCount - findings.length, 'found'),
    ...damage.map(({ file, from, to, reason }) => {
      const offsets = from === null || to === null ? '' : `, offsets ${from} to ${to - 1}`
      return `not repaired: ${file ?? HIDDEN_FILE}${offsets}: ${reason}`
    }),
    ...more(damageCount - damage.length, 'not repaired'),
    ...(isDirect === false ? ['direct I/O is unavailable, so the page cache may hide damage on the disk'] : []),
  ]
}
