// `chronik consume` without a group. What it prints is what it has received, and its messages are its reports.

import { SimulatedCliRunner } from '#commands/cli/testing/sim-commands.ts'
import { type Account, WHOLE_TOPIC } from '../account.ts'
import { TOPIC } from '../fetch.ts'
import { type ReaderRow, TELLS_OF_EVERY_GAP } from '../row.ts'

export const consumeCommand: ReaderRow = {
  kind: 'reader',
  name: '`chronik consume`',
  cells: { ...TELLS_OF_EVERY_GAP, trimmed: 'stops' },
  lives: ['running', 'paused'],
  prepare:
    ({ site, account }) =>
    () => {
      const line = `consume ${TOPIC} --bootstrap ${site.bootstrap.join()} --from beginning --format %p,%o,%v;`
      const process = new SimulatedCliRunner(site.cluster).start(line, {
        onWrite: () => {
          const printed = process.out.at(-1)!.matchAll(/(\d+),(\d+),(\d+);/g)
          account.receiveOnce(
            Array.from(printed, ([, p, o, value]) => ({ partition: Number(p), offset: Number(o), value: value! })),
          )
        },
        onSay: (text) => {
          site.world.note(`consume: ${text}`)
          readMessage(account, text)
        },
      })
      site.adopt(process.host)
      const failed = process.exited.then(() => account.stopped(new Map([[WHOLE_TOPIC, process.said.at(-1)!]])))
      void site.watch('consume', failed)
      return { host: process.host, stop: () => Promise.resolve(process.kill()) }
    },
}

function readMessage(account: Account, text: string): void {
  const [, skipped] = /skipping (\d+) offset/.exec(text) ?? []
  const [, partition, from, last] = /-(\d+) was rolled back; offsets (\d+) to (\d+)/.exec(text) ?? []
  if (skipped !== undefined) account.missed(Number(skipped))
  if (last !== undefined)
    account.mayHaveMissed({ partition: Number(partition), from: Number(from), to: Number(last) + 1 })
  if (/has lost its records|created again/.test(text)) account.toldOfChange()
}
