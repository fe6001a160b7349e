// Describes which losses of nodes or racks the cluster would survive, for `chronik cluster status` and the console.

import { foldByMachine, nodeListText, type NodeOnMachine } from './machine-text.ts'
import { describeReplicaFault, parseReplicaFault } from './replica-faults.ts'

export const TOPICS_NAMED_MAX = 5

/** What the loss of one rack would do. */
export interface RackSurvival {
  readonly rack: string
  /** Whether the metadata log and every partition would be writable afterwards. */
  readonly survives: boolean
  readonly losesController: boolean
  /** Partitions that are online now. */
  readonly offline: number
  readonly underMinInSync: number
  /** The first of the affected topics, and the number of all. */
  readonly topics: readonly string[]
  readonly topicCount: number
}

/**
 * The replicas of one live node that have the same fault. A fault, such as a full disk, keeps a replica from being
 * counted on for a quorum.
 */
export interface UncountedReplicas {
  readonly nodeId: number
  /** A `ReplicaFault`, or one that only a later version knows. */
  readonly fault: string
  readonly replicas: number
}

export interface Survival {
  /** By name. Empty if no node has a rack. */
  readonly racks: readonly RackSurvival[]
  /**
   * Groups that depend on one rack although the racks allow better: partitions of user topics, and the controller's own
   * groups.
   */
  readonly misplaced: { readonly user: number; readonly internal: number }
  /** Absent if every replica on a live node counts. */
  readonly uncounted?: readonly UncountedReplicas[] | undefined
  /** Partitions that have a leader, but no majority that can store records. Absent if there are none. */
  readonly unwritable?: number | undefined
  /** Set if the racks allow surviving any two nodes or any rack, but not both: the loss that the metadata survives. */
  readonly favors?: 'nodes' | 'rack' | undefined
  /** Partitions of internal topics with one replica, in a cluster of several machines. Absent if there are none. */
  readonly unreplicatedInternal?: number | undefined
}

interface Status {
  /** How many nodes, whichever they are, may fail without stopping writes. */
  readonly spareNodes: number
  readonly controller: { readonly leader: number | null }
  readonly survival?: Survival | undefined
  readonly partitions: {
    readonly offline: number
    readonly underReplicated: number
    readonly reassigning?: number | undefined
  }
  readonly nodes: readonly {
    readonly nodeId: number
    readonly rack: string | null
    readonly up: boolean
    /** Set if several nodes run on one machine, and so fail together. */
    readonly machine?: string | undefined
  }[]
}

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`

export function nodeSurvivalSentence({ spareNodes, nodes, controller, partitions, survival }: Status): string {
  const outages = [
    ...(partitions.offline > 0 ? [`${counted(partitions.offline, 'partition')} offline`] : []),
    ...(survival?.unwritable ? [`${counted(survival.unwritable, 'partition')} that cannot store records`] : []),
    ...(controller.leader === null ? ['no controller'] : []),
  ]
  if (outages.length > 0) return `The cluster is failing now: it has ${outages.join(' and ')}.`
  const unit = nodes.some(({ machine }) => machine !== undefined) ? 'machine' : 'node'
  const noun = nodes.every(({ up }) => up) ? unit : `more ${unit}`
  if (spareNodes > 0) return `Survives the loss of any ${counted(spareNodes, noun)}.`
  return `The loss of 1 ${noun} can stop writes.`
}

/** Says which replicas a verdict does not count on, and why. */
export const uncountedSentences = (
  uncounted: readonly UncountedReplicas[] = [],
  nodes: readonly NodeOnMachine[] = [],
): string[] =>
  foldByMachine(uncounted, nodes, ({ fault }) => fault).map(({ subject, findings }) => {
    const replicas = findings.reduce((sum, finding) => sum + finding.replicas, 0)
    const why = describeReplicaFault(parseReplicaFault(findings[0]!.fault))
    return `${counted(replicas, 'replica')} on ${subject} ${replicas === 1 ? 'does' : 'do'} not count: ${why}.`
  })

/** What weakens the verdicts, apart from the racks. */
export function survivalWarnings(survival: Survival | undefined, nodes: readonly NodeOnMachine[] = []): string[] {
  const count = survival?.unreplicatedInternal
  const unreplicated =
    `${counted(count ?? 0, 'partition')} of internal topics ${count === 1 ? 'has' : 'have'} one replica, so a lost disk ` +
    'takes committed offsets or the state of transactions with it: see docs/concepts/guarantees.md.'
  return [...uncountedSentences(survival?.uncounted, nodes), ...(count === undefined ? [] : [unreplicated])]
}

/** Warns of nodes that are probably in another rack than they say, which makes any verdict on racks too optimistic. */
export function rackSettingWarnings(nodes: readonly (NodeOnMachine & { readonly rack: string | null })[]): string[] {
  const unknown = nodes.filter(({ rack }) => rack === null).map(({ nodeId }) => nodeId)
  const names = [...new Set(nodes.flatMap(({ rack }) => rack ?? []))].sort()
  const alike = [...Map.groupBy(names, (name) => name.toLowerCase().replaceAll(/[\s_-]/g, '')).values()]
  return [
    ...(unknown.length === 0
      ? []
      : [
          `No rack is set on ${nodeListText(unknown, nodes, { isPluralized: false })}, so no rack's loss includes it: set broker.rack.`,
        ]),
    ...alike
      .filter((spellings) => spellings.length > 1)
      .map(
        (spellings) => `"${spellings.join('" and "')}" count as different racks: if they are one, correct broker.rack.`,
      ),
  ]
}

/** The verdicts, and then what to do. Empty if no node has a rack. */
export function rackSurvivalSentences(status: Status): string[] {
  const { survival, nodes } = status
  if (survival === undefined || survival.racks.length === 0) return []
  const { racks } = survival
  const notes = rackSettingWarnings(nodes)
  if (racks.length === 1 && notes.length === 0)
    return [`All nodes are in rack ${racks[0]!.rack}, so its loss stops the cluster.`]
  const fatal = racks.filter(({ survives }) => !survives)
  if (fatal.length === 0) return ['Survives the loss of any 1 rack.', ...notes, ...choiceSentences(survival)]
  const verdicts = fatal.map((loss) => `Does NOT survive the loss of rack ${loss.rack}: ${consequences(loss)}.`)
  return [...verdicts, ...notes, ...remedies(status, survival)]
}

function choiceSentences({ favors }: Survival): string[] {
  if (favors === undefined) return []
  return [
    'These racks allow the cluster to survive any 2 nodes or any 1 rack, but not both. Add a node outside the largest ' +
      `rack, or set chronik.survival.priority=${favors === 'nodes' ? 'rack' : 'nodes'} on every node.`,
  ]
}

function consequences({ losesController, offline, underMinInSync, topics, topicCount }: RackSurvival): string {
  const more = topicCount - topics.length
  const names =
    topics.length === 0
      ? counted(more, 'topic')
      : `${topics.join(', ')}${more > 0 ? ` and ${counted(more, 'more topic')}` : ''}`
  const effect =
    underMinInSync === 0
      ? 'go offline'
      : offline === 0
        ? 'refuse acks=all'
        : `go offline (${offline}) or refuse acks=all (${underMinInSync})`
  const parts = [
    ...(topicCount > 0 ? [`${counted(offline + underMinInSync, 'partition')} of ${names} would ${effect}`] : []),
    ...(losesController ? ['there would be no controller'] : []),
  ]
  return parts.length === 0 ? 'partitions are offline already' : parts.join(', and ')
}

function remedies({ nodes, partitions }: Status, survival: Survival): string[] {
  const { racks, misplaced, uncounted } = survival
  if (racks.length === 2 && nodes.every(({ rack }) => rack !== null)) {
    return ["With two racks, one always holds at least half of a partition's replicas. Add a third rack."]
  }
  const found: string[] = []
  if (nodes.some(({ up }) => !up) || partitions.underReplicated + partitions.offline > 0) {
    found.push('Replicas that are down or out of sync do not count: bring them back first.')
  } else if (uncounted !== undefined) found.push('Mend the replicas that do not count first.')
  if (partitions.reassigning !== undefined) found.push('Partitions are moving, so this may change.')
  if (misplaced.internal > 0) {
    found.push(
      'The controller repairs the internal topics and the metadata voters, unless chronik.rack.repair.enable is false.',
    )
  }
  if (misplaced.user > 0) found.push('To repair this: chronik cluster balance --execute')
  found.push(...choiceSentences(survival))
  if (found.length > 0) return found
  return ['Check the replication factors and min.insync.replicas against the racks: see docs/operations/zones.md.']
}
