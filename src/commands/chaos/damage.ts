// Corrupts a node's files for a chaos run, as a failing disk would: its segments if there are any, or else its journal
// if the node is stopped.

import { closeSync, openSync, readdirSync, readSync, statSync, writeSync } from 'node:fs'
import path from 'node:path'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import { damageJournal } from '#log/storage/recovery/damage-journal.ts'

const PLACES = 6

/** Flips bits in the data directory. Returns false if there is nothing to corrupt yet. */
export async function corruptDataFiles(data: string, chance: Prng, isRunning: boolean): Promise<boolean> {
  const segments = readdirSync(data, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.log'))
    .map((name) => path.join(data, name))
    .filter((file) => statSync(file).size > 0)
    .toSorted()
  if (segments.length > 0) {
    for (let i = 0; i < PLACES; i++) flipByte(chance.pick(segments), chance)
    return true
  }
  if (isRunning) return false
  await corruptJournal(data, chance)
  return true
}

/** Flips a byte of a stopped node's journal. */
export async function corruptJournal(data: string, chance: Prng): Promise<void> {
  await damageJournal(nodeEnv({ log: { level: 'silent' } }).disk, data, chance.float())
}

function flipByte(name: string, chance: Prng): void {
  const file = openSync(name, 'r+')
  try {
    const position = chance.below(statSync(name).size)
    const byte = Buffer.alloc(1)
    readSync(file, byte, 0, 1, position)
    writeSync(file, Buffer.of((byte[0] ?? 0) ^ (1 << chance.below(8))), 0, 1, position)
  } finally {
    closeSync(file)
  }
}
