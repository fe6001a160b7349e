// The status of linked topics, which `chronik link` copies from another cluster, for the HTTP API and the metrics. It
// comes from this node's metadata. Promotion ends a topic's link and makes it writable.

import {
  currentLinkProblems,
  LINK_PROBLEM_KINDS,
  LINK_PROBLEM_SEVERITIES,
  type LinkProblemWithSource,
} from '#foundation/base/features/link-report.ts'
import { type LinkStatus, linkStatusOf } from '#foundation/base/features/link-status.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Clock } from '#foundation/env/env.ts'

export class LinkedTopics {
  readonly #metadata: Pick<MetadataView, 'image'>
  readonly #clock: Clock

  constructor(metadata: Pick<MetadataView, 'image'>, clock: Clock) {
    this.#metadata = metadata
    this.#clock = clock
  }

  /** Includes promoted topics. */
  *names(): Iterable<string> {
    const { links, topicsById } = this.#metadata.image
    for (const topicId of links.keys()) {
      const topic = topicsById.get(topicId)
      if (topic !== undefined) yield topic.name
    }
  }

  problems(): LinkProblemWithSource[] {
    const { links, linkReports } = this.#metadata.image
    return currentLinkProblems(linkReports.values(), links.values(), this.#clock.nowMs())
  }

  hasReport(sourceClusterId: string): boolean {
    return [...this.#metadata.image.linkReports.values()].some((report) => report.sourceClusterId === sourceClusterId)
  }

  status(name: string): LinkStatus | undefined {
    const { links, topics } = this.#metadata.image
    const topic = topics.get(name)
    const link = topic && links.get(topic.id)
    return link && linkStatusOf({ ...link, name, partitionCount: topic.partitions.length }, this.#clock.nowMs())
  }
}

/** Declares the metrics of linked topics. Only the controller reports values, so that each topic has one series. */
export function declareLinkedTopicMetrics(metrics: Metrics, topics: LinkedTopics, isController: () => boolean): void {
  const gauge = (name: string, help: string, valueOf: (status: LinkStatus) => number | null): void =>
    metrics.readEach('gauge', { name, help: `${help}; reported by the controller`, labels: ['topic'] }, function* () {
      for (const topic of isController() ? topics.names() : []) {
        const status = topics.status(topic)
        const value = status === undefined || status.state === 'promoted' ? null : valueOf(status)
        yield value === null ? undefined : { labels: [topic], value }
      }
    })
  gauge('chronik_link_up', 'Whether a link process copies every partition of the linked topic: 1 or 0', ({ state }) =>
    // A link is `copying` until its first copy is complete, and then `following`.
    Number(state === 'copying' || state === 'following'),
  )
  gauge(
    'chronik_link_lag_records',
    "Offsets of a linked topic's source that are not copied yet",
    ({ lagRecords }) => lagRecords,
  )
  gauge(
    'chronik_link_lag_seconds',
    'How far a linked topic is behind its source, once its first copy is complete',
    ({ lagSeconds }) => lagSeconds,
  )
  gauge(
    'chronik_link_missed_records',
    "Offsets that a linked topic's source deleted before they were copied",
    ({ missedRecords }) => missedRecords,
  )
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_link_problems',
      help:
        'Topics, configs, groups, ACLs, quotas, schemas and cuts that links left out or that are stale; reported by ' +
        'the controller',
      labels: ['kind', 'severity'],
    },
    () => {
      const problems = isController() ? topics.problems() : []
      return LINK_PROBLEM_KINDS.flatMap((kind) =>
        LINK_PROBLEM_SEVERITIES.flatMap((severity) => {
          const own = problems.filter((problem) => problem.kind === kind && problem.severity === severity)
          const value = own.reduce((sum, { count }) => sum + Math.max(1, count), 0)
          return value === 0 ? [] : [{ labels: [kind, severity], value }]
        }),
      )
    },
  )
}
