// What the clients of a workload share: the cluster, the faults that wait for their moment, the findings and the coverage counters.

import type { Simulation } from '../../../src/env/sim/simulation.ts'
import type { Products } from '../cluster/builds.ts'
import { Invariants } from '../invariants/raft.ts'
import type { EnvWrap } from '../cluster/node.ts'
import { type Problem, textOf } from './problems.ts'
import { buildRig, type Rig } from '../cluster/main-cluster.ts'
import { Client } from '../client/client.ts'
import type { AimedFault, WorkloadPlan } from '../cluster/aimed-plan.ts'

const PROBLEMS_MAX = 50
const POLL_MS = 20

export class WorkloadWorld {
  readonly simulation: Simulation
  readonly plan: WorkloadPlan
  readonly rig: Rig
  readonly invariants: Invariants
  readonly problems: Problem[] = []
  /** What happened, in order, for whoever studies one seed. */
  readonly story: string[] = []
  readonly coverage: Record<string, number> = {}
  /** `healed`: there are no more faults, and clients behave. `ending`: producers have stopped. */
  phase: 'setup' | 'working' | 'healed' | 'ending' = 'setup'
  requests = 0
  acknowledged = 0
  /** Requests that the courier has yet to deliver. */
  heldBack = 0
  /** Delivers the requests that were held back; no fault strikes it. */
  readonly courier: Client
  /** By host name: the clients that faults may strike, and what replaces each after a crash. */
  readonly #exposed = new Map<string, () => void>()
  #armed: AimedFault[] = []
  #serial = 0

  constructor(simulation: Simulation, plan: WorkloadPlan, products: Products, wrap: EnvWrap) {
    this.simulation = simulation
    this.plan = plan
    const report = (problem: Problem): void => this.report(problem)
    this.invariants = new Invariants(report)
    this.rig = buildRig({
      simulation,
      plan,
      products,
      wrap,
      report,
      invariants: this.invariants,
      clients: () => [...this.#exposed.keys()],
      crashClient: (name) => this.crash(name),
    })
    this.courier = new Client(this, 'courier')
  }

  get nowMs(): number {
    return this.simulation.nowMs
  }

  /** Whether clients may misbehave. */
  get isFaulty(): boolean {
    return this.phase === 'working'
  }

  count(name: string, by = 1): void {
    this.coverage[name] = (this.coverage[name] ?? 0) + by
  }

  note(text: string): void {
    this.simulation.trace(text)
    this.story.push(`${this.nowMs.toFixed(1)} ms: ${text}`)
  }

  report(problem: Problem): void {
    if (this.problems.length >= PROBLEMS_MAX) return
    this.note(`FOUND ${problem.name}: ${problem.where}`)
    this.problems.push(problem)
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.simulation.after(ms, resolve))
  }

  async until(holds: () => boolean): Promise<void> {
    while (!holds()) await this.sleep(POLL_MS)
  }

  /**
   * Runs `main` on a host of its own; an error that it throws is a finding. Faults strike the client only if it has `onCrash`, which is
   * called some time after it was killed.
   */
  spawn(role: string, main: (client: Client) => Promise<void>, onCrash?: () => void): Promise<void> {
    const client = new Client(this, `${role}.${++this.#serial}`)
    if (onCrash !== undefined) this.#exposed.set(client.name, onCrash)
    return main(client)
      .catch((error: unknown) => {
        this.report({ name: 'client-failed', where: client.name, text: textOf(error) })
      })
      .finally(() => {
        this.#exposed.delete(client.name)
        client.host.kill()
      })
  }

  crash(name: string): void {
    const onCrash = this.#exposed.get(name)
    if (onCrash === undefined) return
    this.note(`${name} crashes`)
    this.#exposed.delete(name)
    this.simulation.host(name).kill()
    this.simulation.after(this.simulation.chance.split(name).between(1, 300), onCrash)
  }

  arm(faults: readonly AimedFault[]): void {
    for (const fault of faults) this.simulation.after(fault.atMs, () => this.#armed.push(fault))
  }

  /** A client has reached `moment` with this node. */
  reach(moment: string, nodeId: number): void {
    const fault = this.#armed.find((armed) => armed.moment === moment)
    const node = this.rig.machines[nodeId - 1]
    if (fault === undefined || node === undefined) return
    this.#armed = this.#armed.filter((armed) => armed !== fault)
    this.simulation.after(fault.lagMs, () => {
      if (!this.isFaulty) return
      const { index, name } = fault
      this.note(`fault: ${name} of node ${nodeId}, at ${moment}`)
      this.count('aimed faults')
      if (name !== 'drain') return this.rig.faults.aim({ index, name }, node)
      void node.admin?.drain(nodeId)
      this.simulation.after(300, () => void node.admin?.undrain(nodeId))
    })
  }

  /** Lets time pass until `work` is done. False: it took too long, which is reported as `late`, or something else was found. */
  async stage(work: Promise<unknown>, withinMs: number, late: () => Problem): Promise<boolean> {
    let isOver = false
    void work.then(() => (isOver = true))
    const until = (): boolean => isOver || this.problems.length > 0
    await this.simulation.run({ untilMs: this.nowMs + withinMs, until })
    if (!until()) this.report(late())
    return this.problems.length === 0
  }
}
