// What an operator does to a cluster's members and partitions. Each command goes to a random node that is up, and may get no response.

import { asNodeId } from '#foundation/base/brand.ts'
import type { CommandResult } from '#kafka/controller/commands.ts'
import { isLeaving } from '#kafka/controller/members/member-image.ts'
import type { MetadataImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import { membershipOf, movingPartitions, nodeIdsOf, targetVotersOf } from '#kafka/controller/reassignment/membership.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { shuffled } from '../../faults/cluster-faults.ts'
import type { SimNode } from '../../cluster/node.ts'
import { formatTopicPartition, type SimTopicPartition } from '../../client/client.ts'
import type { World } from '../../world/world.ts'

const RESPONSE_MS_MAX = 500
const RETRY_MS = 100
/** How long the volume stays unmounted. It is longer than a founding node waits for peers before it forms a new cluster. */
const UNMOUNTED_MS = 3_000

export class Operator {
  readonly world: World
  readonly chance: Prng
  /** What the operator is waiting for, which is reported if it never happens. */
  waitsFor = ''

  constructor(world: World) {
    this.world = world
    this.chance = world.simulation.chance.split('operator')
    for (const node of world.cluster.machines) {
      node.isRemoved = () => this.image.removedMembers.has(asNodeId(node.id))
    }
  }

  get image(): MetadataImage {
    return this.world.invariants.image!
  }

  async until(what: string, holds: () => boolean): Promise<void> {
    this.waitsFor = what
    await this.world.until(holds)
  }

  awaitMetadata(): Promise<void> {
    return this.until('the metadata', () => this.world.invariants.image !== undefined)
  }

  /** Starts the next spare, and resolves once it is a broker. */
  async join(): Promise<SimNode> {
    const { world, chance } = this
    const node = world.cluster.machines.find(({ service }) => service === 'spare')!
    const seeds = shuffled(world.cluster.nodes, chance).map(({ id }) => id)
    world.note(`node ${node.id} joins`)
    // Sometimes let the controller assign the node id. Joins never overlap, so the id will equal the machine's number.
    node.omitsNodeId = chance.chance(0.5)
    node.join(seeds)
    if (world.isFaulty && chance.chance(0.3)) {
      node.crashAtStep(chance.between(1, 120), chance.pick(['kill', 'cut']))
    }
    await this.until(`the join of node ${node.id}`, () => this.image.brokers.has(String(node.id)))
    node.omitsNodeId = false
    world.count('joins')
    return node
  }

  /** Resolves once the node is removed. The node is either switched off at once, or left running to notice its removal. */
  async remove(node: SimNode): Promise<void> {
    const { world, chance } = this
    const nodeId = asNodeId(node.id)
    const change = (kind: 'leave' | 'stay') => (controller: MetadataView) => controller.changeMember({ kind, nodeId })
    await this.insist(`remove node ${nodeId}`, change('leave'))
    if (world.isFaulty && chance.chance(0.2)) {
      await world.sleep(chance.between(0, 300))
      const isKept = await this.command(`keep node ${nodeId}`, change('stay'))
      if (isKept) world.count('cancelled removals')
      await this.insist(`remove node ${nodeId}`, change('leave'))
      // An unanswered cancellation may still take effect late. If it undoes the removal, request the removal again.
      if (!isKept) {
        await this.until(`the removal of node ${nodeId}`, () => !isLeaving(this.image, nodeId))
        if (!node.isRemoved()) await this.insist(`remove node ${nodeId}`, change('leave'))
      }
    }
    await this.until(`the removal of node ${nodeId}`, node.isRemoved)
    world.count(node.service === 'retired' ? 'removed dead nodes' : 'removed live nodes')
    if (node.id <= world.plan.nodes) world.count('removed founders')
    world.simulation.after(chance.pick([0, 0, 400]), () => node.retire())
  }

  /** Restarts the node on an empty directory for a while, as a failed mount does. */
  async failMount(node: SimNode): Promise<void> {
    this.world.note(`node ${node.id} loses its mount`)
    node.kill(0)
    node.isUnmounted = true
    await this.world.sleep(this.chance.between(200, 600))
    node.kill(0)
    node.isUnmounted = false
    this.world.count('failed mounts')
  }

  /**
   * Restarts the sole founding node on an empty directory. It has no `--join` and learns of its cluster only when a peer connects, so
   * no other fault may be active.
   */
  async failFounderMount(): Promise<void> {
    const { world } = this
    const founder = world.cluster.machines[0]!
    world.note(`the founder ${founder.id} loses its mount`)
    founder.kill(0)
    founder.isUnmounted = true
    const untilMs = world.nowMs + UNMOUNTED_MS
    await world.until(() => founder.isUp || world.nowMs >= untilMs)
    if (founder.isUp) {
      const text = 'it serves a second cluster on an empty directory'
      world.report({ name: 'node-with-amnesia', where: founder.host.name, text })
    }
    founder.kill(0)
    founder.isUnmounted = false
    world.count('failed mounts of a sole founder')
  }

  /** One random reassignment, cancellation or change of a replication factor. */
  async moveSomething(factorMin: number, factorMax: number): Promise<void> {
    const { chance, image, world } = this
    const moving = [...movingPartitions(image)].map(({ topic, partition }) => {
      return { topic: topic.name, partition: partition.index }
    })
    const isMoving = moving.length > 0 && chance.chance(0.4)
    const place = chance.pick(isMoving ? moving : this.places())
    if (isMoving && chance.chance(0.5)) {
      if (await this.reassign(place, null)) world.count('cancelled reassignments')
      return
    }
    const before = this.targetOf(place)
    const eligible = shuffled(this.eligibleNodes(), chance)
    const drawn = chance.chance(0.3) ? chance.between(factorMin, factorMax) : before.length
    const factor = Math.min(Math.max(drawn, factorMin), eligible.length)
    if (factor < factorMin || !(await this.reassign(place, eligible.slice(0, factor)))) return
    world.count(isMoving ? 'retargeted reassignments' : 'reassignments')
    if (factor !== before.length) world.count('changed replication factors')
  }

  reassign(place: SimTopicPartition, replicas: readonly number[] | null): Promise<boolean> {
    const what = `reassign ${formatTopicPartition(place)} to ${replicas?.join(',') ?? 'its original replicas'}`
    return this.command(what, async (controller) => {
      const [result] = await controller.alterReassignments([{ ...place, replicas }])
      return result!
    })
  }

  places(): SimTopicPartition[] {
    return [...this.image.topics.values()].flatMap(({ name, partitions }) =>
      partitions.map(({ index }) => ({ topic: name, partition: index })),
    )
  }

  targetOf({ topic, partition }: SimTopicPartition): number[] {
    return nodeIdsOf(targetVotersOf(membershipOf(this.image.topics.get(topic)!.partitions[partition]!)))
  }

  /** Brokers in service that are not leaving. */
  eligibleNodes(): number[] {
    const { brokers, members } = this.image
    return this.world.cluster.nodes
      .map(({ id }) => asNodeId(id))
      .filter((id) => brokers.has(String(id)) && members.get(id)?.leaving !== true)
  }

  async insist(what: string, run: Command): Promise<void> {
    this.waitsFor = `the command to ${what}`
    while (!(await this.command(what, run))) await this.world.sleep(RETRY_MS)
  }

  /** Sends the command once. Returns false if it was rejected, or if its outcome is unknown. */
  async command(what: string, run: Command): Promise<boolean> {
    const { world } = this
    const up = world.cluster.nodes.filter((node) => node.isUp && !node.runsRelease && !node.isRemoved())
    if (up.length === 0) return false
    const node = this.chance.pick(up)
    const result = await Promise.race([run(node.metadata!), world.sleep(RESPONSE_MS_MAX)])
    const outcome = result ? `${errorName(result.errorCode)} ${result.errorMessage ?? ''}` : 'no response'
    world.note(`operator, at node ${node.id}: ${what}: ${outcome}`)
    return result?.errorCode === 0
  }
}

type Command = (controller: MetadataView) => Promise<CommandResult>
