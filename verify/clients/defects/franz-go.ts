// Reproduces the defect of franz-go's group member.

import { Program } from '../../../harness/program.ts'
import { FRANZ_GO_LOOKUP_ERROR, franzGoMember } from '../franz-go.ts'
import { CLIENT_ID, WAIT_MS_MAX } from './responses.ts'
import type { Reproduction } from './site.ts'

/** Less than the session timeout of 45 s, for which the client is meant to retry. */
const GIVES_UP_MS_MAX = 30_000

/** All nodes refuse connections, so that the lookups fail for certain. With one node down, the client must pick that one twice. */
export const failedCoordinatorLookups: Reproduction = {
  outcome: 'error',
  outcomeWithRemedy: 'error, then the next record',
  async run(site, withRemedy) {
    const topic = await site.createTopic([1])
    await site.write(topic, 1)
    const member = new Program(await franzGoMember.build(), [site.bootstrap, topic, topic, CLIENT_ID, 'auto', '0'])
    try {
      await member.says(/given 0 0/, WAIT_MS_MAX)
      await site.whileUnreachable(() => member.says(FRANZ_GO_LOOKUP_ERROR, GIVES_UP_MS_MAX))
      if (!withRemedy) return this.outcome
      await site.write(topic, 1)
      await member.says(/given 0 1/, WAIT_MS_MAX)
      return this.outcomeWithRemedy
    } finally {
      await member.kill()
    }
  },
}
