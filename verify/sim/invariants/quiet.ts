// Checks that the clusters of a seed go quiet after the last fault: no elections, no leadership transfers, and little traffic between
// nodes. It watches the network and the replicas' class, so it covers every cluster, whichever feature started it.

import { SimConnection } from '#foundation/env/sim/sim-connection.ts'
import { BACK_OFF } from '#log/health/incidents.ts'
import { RaftGroup } from '#log/replication/group/group.ts'
import { replaceMethod } from '../world/replace.ts'
import type { World } from '../world/world.ts'

/** How long the clusters must stay quiet. It is longer than the interval of the leader balancer. */
const QUIET_MS = 11_000
/** The quiet period must begin within this time. It allows for two runs of the leader balancer. */
const SETTLING_MS = 25_000
const SAMPLE_MS = 1_000
const NOTE_EVERY = 10
/** The most that one node may send to another within one sample. */
const LINK_BYTES_MAX = 8_192
const ELECTION_MESSAGES: ReadonlySet<string> = new Set(['pre-vote', 'vote', 'timeout-now'])

export interface QuietOptions {
  readonly settlingMs?: number
  /** Called after each sample. Describes any other activity since the previous call. */
  readonly otherActivity?: (sampleMs: number) => readonly string[]
}

/** All simulated clusters have their Raft ports in this range. */
const isRaftPort = (port: number): boolean => port >= 9100 && port < 9200

const isAnyNodeBackingOff = ({ cluster }: World): boolean =>
  cluster.nodes.some(({ admin }) => admin?.view().nodes.some(({ health }) => health?.isBackingOff))

/** A node gets its leaderships back only after its back-off, so the time to settle counts from the end of a running one. */
export async function requireQuiet(world: World, options: QuietOptions = {}): Promise<void> {
  const { settlingMs = SETTLING_MS, otherActivity } = options
  const peers = new PeerActivity(world)
  const beganMs = world.nowMs
  let settlesFromMs = beganMs
  let isBackOffRunning = true
  let busySamples = 0
  for (let quietSinceMs = beganMs; world.nowMs - quietSinceMs < QUIET_MS;) {
    await world.simulation.run({ untilMs: world.nowMs + SAMPLE_MS })
    isBackOffRunning &&= world.nowMs - beganMs <= BACK_OFF.maxMs && isAnyNodeBackingOff(world)
    if (isBackOffRunning) settlesFromMs = world.nowMs
    const activities = [...peers.take(), ...(otherActivity?.(SAMPLE_MS) ?? [])]
    if (activities.length === 0) continue
    quietSinceMs = world.nowMs
    if (busySamples++ % NOTE_EVERY === 0) world.note(`not quiet yet: ${activities.join('; ')}`)
    if (quietSinceMs - settlesFromMs <= settlingMs) continue
    const text = `in one second, ${Math.round((quietSinceMs - beganMs) / 1000)} s after the end: ${activities.join('; ')}`
    return world.report({ name: 'not-quiet', where: 'the cluster', text })
  }
}

class PeerActivity {
  readonly #bytesByLink = new Map<string, number>()
  #elections = 0
  #lastElection = ''

  constructor(world: World) {
    world.instrument(
      replaceMethod(RaftGroup.prototype, 'receive', (group, original, [from, received]) => {
        const { kind, term } = received.message
        if (ELECTION_MESSAGES.has(kind)) {
          this.#elections += 1
          this.#lastElection = `${kind} from node ${from} for ${group.id} in term ${term}`
        }
        original(from, received)
      }),
      replaceMethod(SimConnection.prototype, 'write', ({ local, remote }, original, [chunks, onTaken]) => {
        // A wiped node is rejected and restarted for ever, and each time its peers probe all its replicas.
        const isWiped = world.cluster.nodes.some(
          ({ wiped, host }) => wiped && [local.host, remote.host].includes(host.name),
        )
        if (!isWiped && (isRaftPort(local.port) || isRaftPort(remote.port))) {
          const link = `from ${local.host} to ${remote.host}`
          const bytes = chunks.reduce((sum, chunk) => sum + chunk.byteLength, this.#bytesByLink.get(link) ?? 0)
          this.#bytesByLink.set(link, bytes)
        }
        return original(chunks, onTaken)
      }),
    )
  }

  /** Describes what has exceeded its bound since the previous call. */
  take(): string[] {
    const [link, bytes] = [...this.#bytesByLink].reduce((most, one) => (one[1] > most[1] ? one : most), ['', 0])
    const activities = [
      ...(this.#elections > 0 ? [`${this.#elections} election messages, such as ${this.#lastElection}`] : []),
      ...(bytes > LINK_BYTES_MAX ? [`${bytes} bytes ${link}`] : []),
    ]
    this.#elections = 0
    this.#bytesByLink.clear()
    return activities
  }
}
