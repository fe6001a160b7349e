// Checks segment files and their indexes with Kafka's DumpLogSegments.

import { readdirSync } from 'node:fs'
import path from 'node:path'
import type { JavaClient } from './client.ts'
import { check } from './clients/host.ts'

/** Returns the offsets of all records in a directory. Throws if the tool reports a problem with a segment or an index. */
export async function dumpSegmentOffsets(java: JavaClient, directory: string): Promise<number[]> {
  const names = readdirSync(directory).sort()
  const logs = names.filter((name) => name.endsWith('.log'))
  const indexes = names.filter((name) => name.endsWith('.index') || name.endsWith('.timeindex'))
  check(indexes.length >= logs.length, `indexes: ${names.join(' ')}`)
  const dump = async (files: readonly string[], how: string): Promise<string> => {
    const list = files.map((name) => path.join(directory, name)).join(',')
    const main = 'org.apache.kafka.tools.DumpLogSegments'
    const { status, out, err } = await java.tool(main, ['--files', list, how])
    check(status === 0, `DumpLogSegments ${how} ended with ${status}\n${out}\n${err}`)
    checkComplaints(`${out}\n${err}`)
    return out
  }
  const dumped = await dump(logs, '--deep-iteration')
  check(!/isvalid: false/.test(dumped), 'every batch is valid')
  await dump(indexes, '--index-sanity-check')
  await dump(indexes, '--verify-index-only')
  return [...dumped.matchAll(/^\| offset: (\d+) /gm)].map((match) => Number(match[1]))
}

function checkComplaints(said: string): void {
  // Ignore a false positive: Kafka 4.3 reports the first record of each later segment as following offset -1.
  const lines = said.split('\n').filter((line) => !line.startsWith('|') && !/^ +-1 is followed by/.test(line))
  const complaint = /(is followed by|mismatch|corrupt|out of order|error|larger than)[^\n]*/i.exec(lines.join('\n'))
  check(complaint === null, `DumpLogSegments complains: ${complaint?.[0] ?? ''}`)
}
