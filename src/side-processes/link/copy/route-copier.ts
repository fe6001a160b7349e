// Copies dead-letter routes for a cluster link (decision 0179).
//
// The source reports the routes with the groups' offsets, so the link needs no further ACL there. In the destination,
// it needs one only for a group whose route differs.

import { deadLetterTopicOfQueue } from '#foundation/base/config/topic/queue-configs.ts'
import type { LinkProblem } from '#foundation/base/features/link-report.ts'
import type { GroupCommittedOffsets } from '#clients/client/admin/all-offsets.ts'
import { configsOfTopics } from '#clients/client/admin/configs.ts'
import { addDeadLetterRoutes, type DeadLetterRoute } from '#clients/client/admin/dead-letter-routes.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import { deadLetterTopicsBySource } from '#clients/client/redrive/dead-letter-topics.ts'
import { mapConcurrently } from '../inspect/map-concurrently.ts'
import { isExpectedLinkError, type LinkOptions } from '../link-types.ts'

/**
 * How long each kind of result is cached while the source's routes are unchanged. Refusals are retried rarely, because
 * the destination logs each one.
 */
const RECHECK_MS = { copied: 600_000, refused: 60_000, failed: 5_000 }

type SourceRoute = Pick<DeadLetterRoute, 'topic' | 'deadLetterTopic' | 'obstacle'>

interface Result {
  /** The source's routes that this result applies to, as JSON. */
  readonly of: string
  readonly untilMs: number
  readonly message: string | undefined
}

export class DeadLetterRouteCopier {
  readonly #options: LinkOptions
  #results = new Map<string, Result>()

  constructor(options: LinkOptions) {
    this.#options = options
  }

  get problems(): LinkProblem[] {
    return [...this.#results].flatMap(([name, { message }]) =>
      message === undefined ? [] : { kind: 'group', severity: 'error', name, message: `not copied: ${message}` },
    )
  }

  /** `groups` are those whose offsets were copied. An error of either cluster becomes one of the `problems`. */
  async copy(groups: readonly GroupCommittedOffsets[], isLinked: (topic: string) => boolean): Promise<void> {
    const { clock } = this.#options.destination.env
    const work = groups.flatMap(({ group, topics }) => {
      const routes = topics.flatMap(({ name: topic, deadLetterTopic }): SourceRoute[] => {
        if (deadLetterTopic === undefined || !isLinked(topic)) return []
        // Failed jobs would wait for a topic that does not exist, or go to an unrelated one.
        const obstacle = isLinked(deadLetterTopic) ? undefined : `${deadLetterTopic} is not linked`
        return [{ topic, deadLetterTopic, obstacle }]
      })
      return routes.length === 0 ? [] : [{ group, routes }]
    })
    const results = await mapConcurrently(work, async ({ group, routes }): Promise<[string, Result]> => {
      const [of, known] = [JSON.stringify(routes), this.#results.get(group)]
      if (known?.of === of && clock.monotonicMs() < known.untilMs) return [group, known]
      try {
        const message = await this.#copyGroup(group, routes)
        const untilMs = clock.monotonicMs() + (message === undefined ? RECHECK_MS.copied : RECHECK_MS.refused)
        return [group, { of, untilMs, message }]
      } catch (error) {
        if (!isExpectedLinkError(error)) throw error
        const message = `its dead-letter topics, which could not be checked (${error.message})`
        return [group, { of, untilMs: clock.monotonicMs() + RECHECK_MS.failed, message }]
      }
    })
    this.#results = new Map(results)
  }

  async #copyGroup(group: string, all: readonly SourceRoute[]): Promise<string | undefined> {
    const { source, destination } = this.#options
    const presentRoutes = await deadLetterTopicsBySource(destination, group).catch((error: unknown) => {
      if (error instanceof KafkaError && error.error === 'GROUP_ID_NOT_FOUND') return new Map<string, string>()
      throw error
    })
    const differing = all.filter(({ topic, deadLetterTopic }) => presentRoutes.get(topic) !== deadLetterTopic)
    // Read the configs from the source, because the copied ones may be stale. A queue's default dead-letter topic must
    // not be stored as an override of the group.
    const described = await configsOfTopics(
      source,
      differing.map(({ topic }) => topic),
    )
    const routes = differing.flatMap((route) => {
      const entries = described.get(route.topic)
      if (entries === undefined) return []
      if (entries instanceof KafkaError) throw entries
      const configs = Object.fromEntries(entries.map(({ name, value }) => [name, value]))
      const own = deadLetterTopicOfQueue(route.topic, configs)
      const isDefault = own === route.deadLetterTopic
      if (isDefault && !presentRoutes.has(route.topic)) return []
      // The link also copies the group's other configs, on which the dead letters of an ordinary topic depend.
      return { ...route, isQueue: true, isDefault }
    })
    return routes.length === 0 ? undefined : addDeadLetterRoutes(destination, group, routes)
  }
}
