// Test support: one node against a scripted peer.

import assert from 'node:assert/strict'
import { asLeaderEpoch, asLogId, asNodeId, type LeaderEpoch, type LogId } from '#foundation/base/brand.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { decodeHeartbeat, encodeHeartbeat, type Heartbeat } from '../heartbeat.ts'
import type { LivenessOptions } from '../liveness-options.ts'
import { Liveness } from '../liveness.ts'

export const SELF = asNodeId(1)
export const PEER = { nodeId: asNodeId(2), bootId: 'theirs' }
export const GROUP = asLogId('orders-0')

export class ScriptedPeerHarness {
  readonly sim = new Simulation(1)
  readonly sent: Heartbeat[] = []
  readonly epochs = new Map<LogId, LeaderEpoch>([[GROUP, asLeaderEpoch(3)]])
  readonly liveness: Liveness
  /** The peer's currently connected process. */
  peer = PEER
  /** Called by each handler after its event is recorded. */
  onEvent: (event: string) => void = () => {}
  #events: string[] = []
  #seq = 0

  constructor(options: Pick<LivenessOptions, 'quiet'> = {}) {
    const tell = (event: string): void => {
      this.#events.push(event)
      this.onEvent(event)
    }
    this.liveness = new Liveness({
      ...options,
      env: this.sim.host('self').boot(),
      self: { nodeId: SELF, bootId: 'ours' },
      peers: [PEER.nodeId],
      send: (_to, frame) => {
        const heartbeat = decodeHeartbeat(Buffer.concat(frame))
        assert.ok(heartbeat !== undefined)
        this.sent.push(heartbeat)
        return true
      },
      handlers: {
        onPeerUp: () => tell('up'),
        onPeerDown: (_node, reason) => tell(`down ${reason}`),
        onClaim: (group, _leader, epoch) => tell(`claim ${group} ${epoch}`),
        onClaimGone: (group) => tell(`gone ${group}`),
        onHigherEpoch: (group, epoch) => tell(`higher ${group} ${epoch}`),
        epochOf: (group) => this.epochs.get(group),
        onStatus: (_node, status) => tell(`status ${status.join()}`),
      },
    })
    this.liveness.start()
  }

  /** Creates a node whose peer is connected and has replied. */
  static up(): ScriptedPeerHarness {
    const node = new ScriptedPeerHarness()
    node.liveness.transportUp(PEER)
    node.tell()
    assert.deepEqual(node.takeEvents(), ['up'])
    return node
  }

  last(): Heartbeat {
    const last = this.sent.at(-1)
    assert.ok(last !== undefined)
    return last
  }

  takeEvents(): string[] {
    const events = this.#events
    this.#events = []
    return events
  }

  /** Delivers the peer's next frame. It acknowledges everything, unless the arguments override that. */
  tell(parts: Partial<Heartbeat> = {}, receipt: Partial<Heartbeat['receipt']> = {}): void {
    this.#seq += 1
    const last = this.last()
    const frame: Heartbeat = {
      fromBoot: this.peer.bootId,
      toBoot: 'ours',
      session: 1,
      echoSession: last.session,
      seq: this.#seq,
      urgent: false,
      round: 0,
      receipt: { seq: last.seq, claims: last.claims?.through ?? 0, objections: 0, status: 0, round: 0, ...receipt },
      objectionsVersion: 0,
      claims: undefined,
      objections: undefined,
      status: undefined,
      ...parts,
    }
    this.liveness.receive(this.peer, encodeHeartbeat(frame))
  }

  /** Runs the simulation until deferred sends have happened. */
  async turn(): Promise<void> {
    await this.pass(0.1)
  }

  async pass(ms: number): Promise<void> {
    await this.sim.run({ untilMs: this.sim.nowMs + ms })
  }
}
