// The warnings of a consumer whose position has moved. They are printed even with --quiet, because records are missing
// from its output, or printed ones no longer exist.

import type { ConsumerOptions } from '#clients/client/consumer/consumer-options.ts'
import { describeDoubt } from '#clients/client/reader/truncation.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'

export type PositionNotes = Required<Pick<ConsumerOptions, 'onSkip' | 'onTruncation' | 'onRecreation'>>

export function positionNotes(say: (line: string) => void): PositionNotes {
  return {
    onSkip: ({ topic, partition, from, to }) =>
      say(
        `warning: offset ${from} of ${topic}-${partition} was deleted before it was read; ` +
          `skipping ${plural(to - from, 'offset')} to ${to}`,
      ),
    onTruncation: ({ topic, partition, from, to, uncertainFrom, logStart = 0 }) => {
      const name = `${topic}-${partition}`
      if (to < from) say(`${name} has lost its records from offset ${to} on; going back there from offset ${from}`)
      if (uncertainFrom === undefined) return
      say(`warning: ${name} was rolled back; ${describeDoubt(uncertainFrom, to, logStart)}`)
    },
    onRecreation: ({ topic, partition, from, isRemoved }) =>
      say(
        `warning: ${topic} was deleted and created again; any records of the old partition ${partition} from offset ` +
          `${from} on are gone, and ${isRemoved ? 'the new topic has no such partition' : 'the new one is read from its beginning'}`,
      ),
  }
}
