// The problems that a seed can report, in addition to the anomalies of its history.

import type { AnomalyName } from '../../../src/chaos/history/anomaly.ts'

/** The meaning of each problem name. `verify/sim/findings.md` shows this table. */
export const problemMeanings = {
  'two-leaders': 'One epoch had two leaders.',
  'double-vote': 'A replica voted twice in one term.',
  'vote-forgotten': 'A replica forgot its vote in a restart.',
  'leader-incomplete': 'A leader lacks a committed entry.',
  'log-mismatch': 'Two replicas committed different logs.',
  'replicas-differ': 'At the end, the replicas of a partition hold different bytes.',
  'vote-not-durable': 'A vote was sent before it was durable.',
  'ack-not-durable': 'An acknowledgement was sent before the data was durable.',
  'commit-back': 'The commit position of a replica moved back.',
  'commit-above-end': 'The commit position of a replica is beyond its log end.',
  'term-back': 'The term of a replica moved back.',
  uncommitted: 'A client saw a record or offset that no replica knew to be committed.',
  'node-with-amnesia': 'A node serves clients although its data directory was wiped.',
  'released-too-much': 'A replica deleted local records that are not in the bucket.',
  'bucket-incomplete': 'An object that the metadata refers to is missing or has other content.',
  'bucket-loss-unnoticed': 'An object vanished from the bucket, and no node reported it or uploaded it again.',
  'bucket-false-alarm': 'A node reported missing objects although the bucket had all that it needed.',
  'bucket-untidy': 'Orphaned objects stayed in the bucket after the faults had ended.',
  'rollback-unreported': 'A peer had seen a rolled-back node in a later state, yet the status did not report it.',
  'needless-divergence': 'Nodes diverged although a reachable peer knew of the rollback.',
  'decay-remains': 'A corrupt segment was still in place after two scrub intervals.',
  'second-suspect': 'Repairs left two replicas of one partition as suspects.',
  'record-lost': 'An acknowledged record was missing or changed before retention or a trim could delete it.',
  'backup-lost': 'Data that a backup reported as backed up can no longer be restored.',
  'cut-inconsistent': 'A cut, or a recovery with one, tore a transaction, or made a pipeline skip or repeat its input.',
  'restore-differs':
    "A restored topic's records, transactions or group offsets were not those that its backup had to hold.",
  'wrongly-fenced': 'The original cluster (not its clone) stayed locked out of its tiered storage bucket.',
  'node-failed': 'A node exited or failed to start without cause.',
  'client-failed': 'A client or command got a response that makes no sense, or crashed.',
  'wire-order': 'Responses on a connection did not arrive in the order of the requests.',
  'response-back': 'A response had a lower log end offset or leader epoch than an earlier one on its connection.',
  'leader-hidden': 'A node reported a healthy partition without a leader, or a leader that is not among its brokers.',
  'stale-session': 'A fetch session did not report an offset that a sessionless fetch had seen.',
  'retry-written': 'A retried batch was written twice.',
  'sequence-forgotten': 'A broker lost the state of an idempotent producer.',
  'out-of-order': 'An idempotent producer got an out-of-order error for batches that were in order.',
  'newest-lost': 'Compaction lost the newest record of a key.',
  'deleted-key-back': 'A deleted key reappeared after compaction.',
  'not-compacted': 'A superseded record, an expired tombstone or an expired producer outlasted compaction.',
  'not-expired': 'A new transactional id was refused although idle ones could have expired.',
  'wrongly-expired': 'Early expiry removed an open transaction or a recent id, or let a fenced producer return.',
  'compacted-again': 'A restart made a node compact a clean log.',
  'aborted-read': 'A `read_committed` consumer received a record of an aborted transaction.',
  'unstable-read':
    'A `read_committed` consumer received a record, or a last stable offset, beyond an open transaction.',
  'stale-stable-offset': 'The last stable offset of a partition moved back.',
  'torn-transaction': 'A transaction was committed in one partition and aborted in another.',
  'lost-transaction': 'A committed record was aborted, missing, or hidden from a `read_committed` consumer.',
  'aborted-committed':
    'A transaction was committed although its producer aborted it, was fenced, or was told that it failed.',
  'wrong-offset': 'A record is not at the offset that its acknowledgement named.',
  'not-exactly-once': 'An input record has no committed output, or more than one.',
  'offset-without-output': "A transaction's offset was visible although its output was not committed.",
  'offset-lost': "A group's committed offset was older than one whose commit had been confirmed.",
  'read-cycle': "Transactions read each other's records in a cycle.",
  'hanging-transaction': 'A transaction stayed open in a partition after its coordinator had ended it.',
  'wrong-voters': "A replica's voters were not those of its last epoch start.",
  'no-quorum': 'An election, a commit or a log start lacked a majority of one voter set.',
  'learner-campaigned': 'A replica campaigned although its own configuration does not name it.',
  'illegal-change':
    'An epoch began with voters that may not follow the previous ones yet, or under a leader that is not among them.',
  'learner-ahead': 'A replica that is no voter was sent uncommitted entries.',
  'floor-lost': 'A replica could vote for a log that lacks a commit that it had held as a voter.',
  'deleted-too-early': 'A replica was deleted before its removal was committed and recorded.',
  'healed-too-early': 'A suspect replica was healed before every other voter had confirmed the term.',
  'tombstones-not-kept': 'Compaction was free to remove tombstones that a learner had yet to copy.',
  'wrong-member': 'A node was admitted twice, or under a wrong id.',
  'below-level': 'A partition was reassigned before the feature level allowed it.',
  'move-stalled': 'A partition took no writes for 5 s after its new replica had died.',
  'change-stuck': 'After the faults had ended, a join, removal or reassignment did not finish.',
  'two-owners': 'Two members of a group owned one partition at the same time.',
  'not-converged': 'After the faults had ended, a group did not assign each partition to one member.',
  redelivered: 'A share group delivered a record after its acceptance or rejection was confirmed.',
  'delivered-early': 'A share group delivered a record before its back-off had passed.',
  'too-many-deliveries': "A record's delivery count exceeded the group's limit.",
  'attempt-lost': "A record's delivery count included an attempt that reached no consumer and was not lost on the way.",
  'stale-receipt': 'A node confirmed a receipt whose record had already been acknowledged.',
  'finished-twice':
    "A worker's acceptance of a job was confirmed, although another's was too, or the job has a dead letter.",
  'lock-lost': 'A planned leader move or a graceful restart ended the lock of a running job.',
  'limit-exceeded': 'A share group got more records than its rate or concurrency limit allows.',
  'record-dropped': 'A share group passed a record that was not accepted, archived for a reason, or dead-lettered.',
  'record-stuck': 'After the faults had ended, a share group did not finish all records.',
  'wrong-dead-letter': 'A record was dead-lettered although it was aborted, or neither rejected nor out of attempts.',
  'job-lost': 'A schedule was ended without its copy, or was neither delivered nor pending.',
  'job-repeated': 'An occurrence or a deduplicated schedule had two copies, or a window had two schedules.',
  'job-not-unique': 'A job was added while an earlier one with its unique id was unfinished.',
  'job-dropped': 'A job was dropped although no job with its unique id was unfinished.',
  'job-early': 'A schedule was delivered before its due time.',
  'job-withdrawn':
    'A schedule was delivered or kept although it was aborted, or replaced or cancelled before its due time.',
  'job-stuck': 'After the faults had ended, due schedules stayed pending.',
  'id-reused': 'A schema id stood for two schemas.',
  'version-reused': 'A version of a subject had two ids without a permanent deletion in between.',
  'schema-lost': 'A node did not find a schema whose registration had been acknowledged.',
  'registry-differs': 'A response about a subject did not reflect exactly its acknowledged changes.',
  'incompatible-accepted': "A schema was registered although it is incompatible with the subject's latest one.",
  'invalid-id-stored': "A topic that validates schema ids stored an id that is not its subject's.",
  'valid-id-refused': 'A batch with a registered schema id got an error that is not retriable.',
  'copy-differs': "A linked topic's records, transactions or group offsets were not the source's.",
  'divergence-missed': 'A link or an Iceberg table did not stop although its source was truncated or re-created.',
  'table-differs': 'A snapshot of an Iceberg table did not hold each committed record below its offsets exactly once.',
  'table-file-missing': 'A file was deleted while an Iceberg table referred to it, or too soon afterwards.',
  'table-stuck': 'After the faults had ended, an Iceberg table did not catch up.',
  'not-demoted': 'A sick node was not demoted in time, its status did not name the cause, or it still led a partition.',
  'wrongly-demoted': 'A node was demoted although it was no worse than its peers.',
  'majority-demoted': 'More than a minority of the nodes was demoted.',
  'not-served': 'While a node was sick, a new client could not produce, read a backlog, commit or create a topic.',
  'still-slow': 'With a sick node, the p99 of the produce latency stayed above twice the healthy one.',
  'stale-authorization': 'A request succeeded more than 15 s after a Deny ACL had forbidden it.',
  'wrong-expiry':
    'Under a moving coordinator, a silent member or an open transaction did not expire, or a live member did.',
  'not-recovered': 'After its sickness had ended, a node stayed demoted or got no leadership back.',
  'slow-at-distance': 'Among distant nodes, a failover, a move or a write took too long, or too many leader epochs.',
  'leader-misplaced': 'After the faults had ended, a leadership did not return to the preferred rack.',
  'wrong-estimate': 'A move that was falling behind its producers had an estimate of the time left.',
  'wrongly-down': 'A node was declared down while it was running and reachable.',
  'not-quiet': 'After the faults had ended, elections, transfers, or heavy traffic or CPU use went on.',
  'no-progress': 'A client made no progress after the faults had ended.',
  stuck: 'A client, backup or restore did not finish.',
  'not-settled': 'After the faults had ended, a partition had no leader or a lagging replica.',
  'not-read': 'A partition could not be read to its end.',
  broken: 'The simulator process for this seed crashed or timed out.',
  'left-too-early': 'A node completed a controlled shutdown while the others still needed it.',
  'not-upgraded': 'The cluster did not raise its feature level to the one that all nodes support.',
} as const

export type ProblemName = AnomalyName | keyof typeof problemMeanings

export interface Problem {
  readonly name: ProblemName
  readonly where: string
  readonly text: string
}

export function formatErrorStack(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  // Drop the event loop's frames, which differ from run to run.
  const stack = (error.stack ?? '').split('\n').filter((line) => !line.includes('node:internal'))
  return stack.length === 0 ? String(error) : stack.join('\n')
}
