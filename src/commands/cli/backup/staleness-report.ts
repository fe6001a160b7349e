// Names the stale parts of a backup with their age, for `restore`, `backup verify` and `backup drill`.

import type { StaleItem } from '#side-processes/backup/stale-items.ts'
import { timeLeftText } from '#commands/cli-common/terminal/amounts.ts'
import { formatTimeToSecond } from './backup-copy.ts'

const ITEMS_SHOWN = 1000
const PARTITIONS_SHOWN = 10

export function staleLines(items: readonly StaleItem[]): string[] {
  const more = items.length - ITEMS_SHOWN
  return [...items.slice(0, ITEMS_SHOWN).map(lineOf), ...(more > 0 ? [`${more} more topics and groups are stale`] : [])]
}

function lineOf(item: StaleItem): string {
  const { upToMs, behindMs } = item
  const time =
    upToMs === null ? '' : `${formatTimeToSecond(upToMs)}, ${timeLeftText(behindMs! / 1000)} older than the rest`
  if (item.kind === 'topic') {
    const more = item.partitions.length - PARTITIONS_SHOWN
    const list = `${item.partitions.slice(0, PARTITIONS_SHOWN).join(', ')}${more > 0 ? ` and ${more} more` : ''}`
    const which = `partition${item.partitions.length > 1 ? 's' : ''} ${list}`
    return upToMs === null
      ? `topic ${item.name} is incomplete: the backup never reached the end of ${which}`
      : `topic ${item.name} is stale: the backup has ${which} only up to ${time}`
  }
  if (item.kind === 'coordinator') {
    return `a coordinator was unavailable, so the backup may lack groups${upToMs === null ? '' : ` that were created after ${time}`}`
  }
  const offsets = `the offsets of ${item.kind === 'group' ? `group ${item.name}` : 'all groups'}`
  return upToMs === null ? `${offsets} are missing, or of unknown age` : `${offsets} are stale: as of ${time}`
}
