// Reproduces the defects of librdkafka's consumer, with the applications of librdkafka.py.

import { outcomeOf, startPython } from './python.ts'
import type { Reproduction } from './site.ts'

/** `close` discards the prefetched records, but stores the offset of the marker behind them. */
export const closeWithPrefetchedRecords: Reproduction = {
  outcome: 'received 0, committed 11',
  outcomeWithRemedy: 'received 0, committed 1',
  async run(site, withRemedy) {
    return outcomeOf(startPython('librdkafka.py close-early', site, await site.createTopic([1]), withRemedy))
  },
}

/**
 * Node 2 leads in two epochs. In the later one, the client asks where node 1's epoch ended. Meanwhile a late Fetch response takes it
 * past that end, and a Metadata response makes this the position under validation. The correct response then looks like a truncation.
 * Chronik responds with the log end offset instead (law R15.8).
 */
export const falseTruncation: Reproduction = {
  outcome: 'received 0 10 11',
  outcomeOnChronik: 'received 0 1 2 3 4 5 6 7 8 9 10 11',
  outcomeWithRemedy: 'received 0 1 2 3 4 5 6 7 8 9 10 11',
  async run(site, withRemedy) {
    const { responses } = site
    // Partition 1 keeps the connection to node 1 in use, so that metadata arrives while that to node 2 is held.
    const topic = await site.createTopic([1, 1])
    await site.write(topic, 10)
    const application = await startPython('librdkafka.py slow', site, topic, withRemedy).says(/busy/)
    const [firstValidation] = await Promise.all([responses.hold('OffsetForLeaderEpoch', 2), site.moveLeader(topic, 2)])
    await site.write(topic, 1)
    firstValidation.release()
    const lateFetch = await responses.hold('Fetch', 2)
    // The client must not learn that node 3 leads in between, or it discards the late response.
    const [resumeLeader, resumeOthers] = [responses.pauseRequests(2), responses.pauseRequests(1, 3)]
    for (const leader of [3, 2]) await site.moveLeader(topic, leader)
    resumeOthers()
    for (const step of [() => application.write('refresh\n'), lateFetch.release]) {
      step()
      await responses.pass('Metadata', 1, 3)
    }
    resumeLeader()
    await responses.pass('OffsetForLeaderEpoch', 2, 1)
    await responses.pass('Metadata', 1, 3)
    application.child.stdin?.end()
    await application.says(/waiting/)
    await site.write(topic, 1)
    return outcomeOf(application)
  },
}

/** The coordinator moves between SyncGroup and OffsetFetch. */
export const failedOffsetFetch: Reproduction = {
  outcome: 'received nothing',
  outcomeWithRemedy: 'received 0',
  async run(site, withRemedy) {
    const topic = await site.createTopic([1])
    await site.write(topic, 1)
    await site.moveCoordinator(1)
    const application = startPython('librdkafka.py join', site, topic, withRemedy)
    const assignment = await site.responses.hold('SyncGroup', 1)
    await site.moveCoordinator(2)
    assignment.release()
    return outcomeOf(application)
  },
}
