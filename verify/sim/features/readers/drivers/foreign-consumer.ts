// A consumer that relies on its coordinator alone: it never looks for a truncation, and trusts its positions while it is a member.
// It knows topic ids, and follows `auto.offset.reset=earliest`. Rows that use it test what the cluster stores for a group.

import { KafkaError, throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { fetchCommittedWithEpochs, type OffsetCommitter } from '#clients/client/consumer/group-offsets.ts'
import type { Coordinator } from '#clients/client/coordinator.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { offsetCommit } from '#foundation/protocol/messages/offset-commit.ts'
import { TIMEOUT_MS } from '../../positions/readers.ts'
import { type Account, WHOLE_TOPIC } from '../account.ts'
import { type FetchedValue, fetchFrom, TOPIC } from '../fetch.ts'
import { ALWAYS_EXACT, type ReaderRow, type RowContext } from '../row.ts'
import { type Application, POLL_MS, runApplication } from './application.ts'
import { FatalGroupError, type GroupProtocol, type Member, openMember } from './members.ts'

/** Without a leader epoch, with that of the last record, with the one that was fetched (as Sarama does), or in a transaction. */
export type CommitStyle = 'no epoch' | 'record epoch' | 'fetched epoch' | 'transactional'

export interface Position {
  readonly partition: number
  offset: number
  epoch: number
}

/** A row for a group of this protocol. A seed picks one of the styles. */
export const groupRow = (name: string, protocol: GroupProtocol, styles: readonly CommitStyle[]): ReaderRow => ({
  kind: 'reader',
  name,
  cells: { ...ALWAYS_EXACT, trimmed: 'tells' },
  // The topology of a streams group can't change to another topic.
  lives: protocol === 'streams' ? ['running', 'paused', 'stopped'] : ['running', 'paused', 'stopped', 'late'],
  async prepare(context) {
    const style = context.site.chance.pick(styles)
    context.site.world.note(`${context.id} commits: ${style}`)
    const earlier = context.life === 'late' ? await readAnotherTopic(context, protocol) : undefined
    return () =>
      runApplication(context, (client) => new ForeignConsumer(context, client, { protocol, style, after: earlier?.() }))
  },
})

/** Gives the group a member that reads another topic. Returns a function that makes it leave. */
async function readAnotherTopic(context: RowContext, protocol: GroupProtocol): Promise<() => Promise<void>> {
  const topic = `other-${context.id}`
  await context.site.cluster.create(topic)
  const process = runApplication({ ...context, id: topic }, (client) => {
    const member = openMember(protocol, client, context.id, topic)
    const step = async (): Promise<void> => {
      await client.refresh([topic])
      await member.sync()
      await sleepFor(client.env.timers, 2 * POLL_MS)
    }
    return { step: () => step().catch((error: unknown) => stopIfFatal(context, error)), close: () => member.leave() }
  })
  return () => process.stop()
}

function stopIfFatal({ account }: RowContext, error: unknown): never {
  if (!(error instanceof FatalGroupError)) throw error
  account.stopped(new Map([[WHOLE_TOPIC, `a fatal error: ${error.message}`]]))
  throw error.cause
}

/** Fetches the committed offsets, or 0 where the group has none. */
export async function fetchPositions(
  coordinator: Coordinator,
  groupId: string,
  partitions: readonly number[],
): Promise<Position[]> {
  const wanted = partitions.map((partition) => ({ topic: TOPIC, partition }))
  const committed = await fetchCommittedWithEpochs(coordinator, groupId, wanted, TIMEOUT_MS, true)
  return partitions.map((partition) => {
    const { offset = 0, leaderEpoch = -1 } = committed.find((found) => found.partition === partition) ?? {}
    return { partition, offset, epoch: leaderEpoch }
  })
}

/** Receives the records from the position on, and moves it. */
export async function advance(
  account: Account,
  client: Cluster,
  topicId: string,
  position: Position,
): Promise<FetchedValue[]> {
  try {
    const records = await fetchFrom(client, { topicId, ...position })
    account.receive(records)
    position.offset += records.length
    return records
  } catch (error) {
    if (!(error instanceof KafkaError) || error.error !== 'OFFSET_OUT_OF_RANGE') throw error
    const [start] = await findOffsets(client, [{ topic: TOPIC, partition: position.partition, at: 'beginning' }])
    // Beyond the end, it waits for its coordinator, because a reset would hide that the coordinator does nothing.
    if (start!.offset <= position.offset) return []
    account.missed(start!.offset - position.offset)
    position.offset = start!.offset
    return advance(account, client, topicId, position)
  }
}

export function commitPositions(
  coordinator: Coordinator,
  {
    groupId,
    generationId,
    memberId,
    topicId,
  }: OffsetCommitter & { readonly groupId: string; readonly topicId: string },
  positions: readonly Position[],
): Promise<void> {
  const partitions = positions.map(({ partition, offset, epoch }) => ({
    partitionIndex: partition,
    committedOffset: offset,
    committedLeaderEpoch: epoch,
    committedMetadata: '',
  }))
  const request = { groupId, generationIdOrMemberEpoch: generationId, memberId, topics: [{ topicId, partitions }] }
  return coordinator.call({ timeoutMs: TIMEOUT_MS }, async (connection) => {
    const { topics } = await connection.request(offsetCommit, () => request)
    for (const { errorCode } of topics[0]!.partitions) throwIfError(errorCode, 'commit')
  })
}

interface ConsumerSettings {
  readonly protocol: GroupProtocol
  readonly style: CommitStyle
  /** It joins once this has resolved. */
  readonly after: Promise<void> | undefined
}

class ForeignConsumer implements Application {
  readonly #context: RowContext
  readonly #client: Cluster
  readonly #settings: ConsumerSettings
  readonly #member: Member
  #topicId = ''
  #positions: Position[] = []
  #uncommitted: FetchedValue[] = []
  #producer: TransactionalProducer | undefined

  constructor(context: RowContext, client: Cluster, settings: ConsumerSettings) {
    this.#context = context
    this.#client = client
    this.#settings = settings
    this.#member = openMember(settings.protocol, client, context.id, TOPIC)
  }

  async step(): Promise<void> {
    await this.#settings.after
    try {
      await this.#sync()
      await this.#receive()
    } catch (error) {
      this.#member.noteError(error)
      stopIfFatal(this.#context, error)
    }
    await sleepFor(this.#client.env.timers, POLL_MS)
  }

  close(): Promise<void> {
    return this.#member.leave()
  }

  async #sync(): Promise<void> {
    await this.#client.refresh([TOPIC])
    const { topicId = '' } = this.#client.topic(TOPIC) ?? {}
    const { partitions, isFresh } = await this.#member.sync()
    const stays = ({ partition }: { readonly partition: number }): boolean =>
      !isFresh && topicId === this.#topicId && partitions.includes(partition)
    this.#positions = this.#positions.filter(stays)
    this.#uncommitted = this.#uncommitted.filter(stays)
    this.#topicId = topicId
    const added = partitions.filter((partition) => !this.#positions.some((kept) => kept.partition === partition))
    if (added.length > 0)
      this.#positions.push(...(await fetchPositions(this.#member.coordinator, this.#context.id, added)))
  }

  async #receive(): Promise<void> {
    const { style } = this.#settings
    const fetches = this.#positions.map(async (position) => {
      const records = await advance(this.#context.account, this.#client, this.#topicId, position)
      this.#uncommitted.push(...records)
      if (style === 'no epoch') position.epoch = -1
      if (style === 'record epoch') position.epoch = records.at(-1)?.epoch ?? position.epoch
    })
    const failure = (await Promise.allSettled(fetches)).find((outcome) => outcome.status === 'rejected')
    const moved = this.#positions.filter(({ partition }) =>
      this.#uncommitted.some((record) => record.partition === partition),
    )
    if (moved.length > 0) await (style === 'transactional' ? this.#commitInTransaction(moved) : this.#commit(moved))
    this.#context.account.confirm(this.#uncommitted.splice(0))
    if (failure !== undefined) throw failure.reason
  }

  #commit(positions: readonly Position[]): Promise<void> {
    const { coordinator, committer } = this.#member
    return commitPositions(coordinator, { ...committer, groupId: this.#context.id, topicId: this.#topicId }, positions)
  }

  async #commitInTransaction(positions: readonly Position[]): Promise<void> {
    const { id } = this.#context
    const options = { transactionalId: id, timeoutMs: TIMEOUT_MS, transactionTimeoutMs: 2 * TIMEOUT_MS }
    const isNew = this.#producer === undefined
    const producer = this.#producer ?? new TransactionalProducer(this.#client, options)
    this.#producer = undefined
    try {
      if (isNew) await producer.init()
      await producer.begin()
      const offsets = positions.map(({ partition, offset }) => ({
        topic: TOPIC,
        topicId: this.#topicId,
        partition,
        offset,
      }))
      await producer.sendOffsets(id, offsets, this.#member.committer)
      // The transaction stays open for a while, so that an event may find its offsets pending.
      await sleepFor(this.#client.env.timers, POLL_MS / 5)
      await producer.commit()
      this.#producer = producer
    } finally {
      if (this.#producer === undefined) producer.close()
    }
  }
}
