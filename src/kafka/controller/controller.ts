// The controller: the cluster metadata as a replicated state machine, and the commands that change it. Every node
// follows the metadata log, so metadata reads are local. Commands are decided on the log's leader.

import type { NodeId } from '#foundation/base/brand.ts'
import { epochEraOf } from '#foundation/base/era.ts'
import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { GroupConfigs } from '#foundation/base/config/group/group-configs.ts'
import { type ConfigLayers, type RawConfigValues, resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import type { AclReach } from '#foundation/base/features/acl-reach.ts'
import { SUPPORTED_FEATURE_LEVELS, type FeatureLevelRange } from '#foundation/base/format-level.ts'
import { VERSION } from '#foundation/base/version.ts'
import { withOverrides } from '#foundation/base/with-overrides.ts'
import { BoundLog } from '#foundation/env/bound-log.ts'
import type { Env } from '#foundation/env/env.ts'
import type { Voter } from '#foundation/base/voter.ts'
import type { SnapshotInterval } from '#log/replicated-log/state-snapshotter.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { ReplicatedStateMachine } from '#log/replicated-log/state-machine.ts'
import { NodeAclReach } from './acl-reach.ts'
import { type CommandCaller, guardOfStamp, runOnBehalfOf, type StampedCommandRunner } from './command-caller.ts'
import { CommandForwarder, type ControllerTransport, type LocalCommandRunner } from './command-forwarder.ts'
import { CommandMethods, COMMANDS } from './command-table.ts'
import type { CommandContext } from './commands.ts'
import { bootstrapMetadataRecords, initialFeatureLevel } from './forming.ts'
import type { NodeBuildLookup } from './levels.ts'
import { EffectiveConfigCache } from './metadata/effective-configs.ts'
import { metadataChangeBetween, metadataChangeOf } from './metadata/metadata-change.ts'
import type { MetadataChange, MetadataImage, TopicImage } from './metadata/metadata-image.ts'
import { decodeMetadataRecord, encodeMetadataRecord, type MetadataRecord } from './metadata/metadata-records.ts'
import { decodeMetadataSnapshot, encodeMetadataSnapshot } from './metadata/metadata-snapshot.ts'
import { applyMetadata, EMPTY_METADATA, type MetadataState } from './metadata/metadata-state.ts'
import type { MetadataView } from './metadata/metadata-view.ts'
import { isMigrationDue, MIGRATING, migrationRecords } from './migration.ts'
import { ReassignmentDriver } from './reassignment/driver.ts'
import { nodesEligibleForReplicas } from './placement.ts'

export interface ControllerOptions {
  readonly log: ReplicatedLog
  readonly nodeId: NodeId
  readonly env: Pick<Env, 'clock' | 'timers' | 'random' | 'host' | 'log'>
  /** This broker's static configs, as validated strings by name (`validateBrokerConfigs`). */
  readonly staticConfigs: RawConfigValues
  /** The id to use if this start forms the cluster: 22 characters of URL-safe base64. Random by default. */
  readonly clusterId?: string
  /**
   * The nodes that formed the cluster. Placement uses them from the first record on, so that a topic created before
   * they have all registered does not permanently lack a replica. If absent, only registered nodes are used.
   */
  readonly members?: readonly Voter[]
  /** Whether a node is reachable and can take a new replica. By default, every node is. */
  readonly isUp?: (node: NodeId) => boolean
  /** Whether a node avoids leadership because of bad health. */
  readonly isDemoted?: (node: NodeId) => boolean
  /** The feature levels that this build supports. Tests override it. */
  readonly levels?: FeatureLevelRange
  /** Looks up a node's version and feature levels. By default, every node is assumed to run this build. */
  readonly buildOf?: NodeBuildLookup
}

/** The retry delay after the cluster's first append was rejected. */
const FORM_RETRY_MS = 1_000

export class Controller extends CommandMethods implements MetadataView {
  readonly #nodeId: NodeId
  readonly #env: ControllerOptions['env']
  readonly #log: ReplicatedLog
  readonly #configs: EffectiveConfigCache
  /** Logs a warning when a configured limit rejects a command. */
  readonly #bounds: BoundLog
  readonly #isUp: (node: NodeId) => boolean
  readonly #isDemoted: (node: NodeId) => boolean
  readonly knownLevels: FeatureLevelRange
  readonly #buildOf: NodeBuildLookup
  readonly #aclReach: NodeAclReach
  readonly #machine: ReplicatedStateMachine<MetadataState, MetadataRecord>
  readonly #reassignments: ReassignmentDriver
  readonly #runLocally: LocalCommandRunner
  /** Runs a command on this node, until `connect` replaces it. */
  #run: StampedCommandRunner
  #listeners: readonly ((change: MetadataChange) => void)[] = []
  #onReady: (() => void) | undefined
  #stopObserving: (() => void) | undefined

  private constructor({
    log,
    nodeId,
    env,
    staticConfigs,
    clusterId,
    members = [],
    isUp = () => true,
    isDemoted = () => false,
    levels = SUPPORTED_FEATURE_LEVELS,
    buildOf = () => ({ levels, version: VERSION }),
  }: ControllerOptions) {
    super((name, args) => this.#run(name, args))
    this.#isUp = isUp
    this.#isDemoted = isDemoted
    this.knownLevels = levels
    this.#buildOf = buildOf
    this.#aclReach = new NodeAclReach(staticConfigs)
    this.#nodeId = nodeId
    this.#env = env
    this.#bounds = new BoundLog(env)
    this.#log = log
    this.#configs = new EffectiveConfigCache(nodeId, staticConfigs, () => this.image)
    this.#machine = new ReplicatedStateMachine<MetadataState, MetadataRecord>({
      log,
      env,
      definition: {
        initial: EMPTY_METADATA,
        encode: (record) => ({ key: null, value: encodeMetadataRecord(record) }),
        decode: (record) => decodeMetadataRecord(record.value, levels),
        apply: applyMetadata,
        snapshots: {
          every: snapshotInterval(staticConfigs),
          encode: encodeMetadataSnapshot,
          decode: (snapshot, next) => decodeMetadataSnapshot(snapshot, next, levels),
        },
      },
      onRestored: (before, image) => this.#changed(metadataChangeBetween(before, image)),
      onApplied: (before, image, records) => this.#onApplied(before, image, records),
      onServing: () => {
        if (this.image.clusterId === '') void this.#form(clusterId ?? newUuid(env.random), members)
        else this.storeAclReach()
        this.#wakeReassignments()
        this.#checkReady()
      },
    })
    const host = {
      machine: this.#machine,
      timers: env.timers,
      contextOf: (state: MetadataState) => this.#context(state),
      producerIds: {},
    }
    this.#runLocally = (name, args, guard) =>
      // Only the read barrier runs on the metadata of an earlier version.
      name !== 'catchUp' && isMigrationDue(this.image, levels)
        ? Promise.resolve(COMMANDS[name].refuse(MIGRATING, args))
        : COMMANDS[name].run({ ...host, guard }, args)
    this.#run = (name, args, stamp) => this.#runLocally(name, args, stamp && guardOfStamp(stamp))
    this.#reassignments = new ReassignmentDriver({
      env,
      nodeId,
      log,
      machine: this.#machine,
      configs: () => this.brokerConfigs(),
      configLayers: () => this.brokerConfigLayers(),
      health: { isUp, isReachable: (node) => buildOf(node) !== undefined },
      isDemoted,
    })
  }

  /**
   * Replays the metadata log and follows it. Resolves once this node knows the cluster id, and is either the active
   * controller or has caught up with a known leader.
   */
  static async open(options: ControllerOptions): Promise<Controller> {
    const controller = new Controller(options)
    const ready = new Promise<void>((resolve) => {
      controller.#onReady = resolve
    })
    controller.#stopObserving = options.log.observe({
      onCommitted: () => controller.#checkReady(),
      onRoleChanged: () => controller.#checkReady(),
    })
    controller.#machine.start()
    controller.#checkReady()
    await ready
    return controller
  }

  /** Joins the other nodes of a cluster: from now on, commands run on the active controller. Call it once. */
  connect(link: ControllerTransport): void {
    const forwarder = new CommandForwarder({
      controller: this,
      runLocally: this.#runLocally,
      nodeId: this.#nodeId,
      env: this.#env,
      link,
    })
    this.#run = (name, args, stamp) => forwarder.run(name, args, stamp)
  }

  onBehalfOf(caller: CommandCaller): MetadataView {
    const node = { metadata: this, run: this.#run }
    const commands = new CommandMethods((name, args) =>
      // A read barrier changes nothing.
      name === 'catchUp' ? this.#run(name, args) : runOnBehalfOf(caller, node, name, args),
    )
    return withOverrides<MetadataView>(this, commands)
  }

  #checkReady(): void {
    const { role, highWatermark } = this.#log
    const { clusterId, offset } = this.image
    const follows = role.kind === 'follower' && role.leader !== undefined && offset >= highWatermark
    if (clusterId !== '' && (follows || this.#machine.serving !== undefined)) this.#onReady?.()
  }

  /** The first leader assigns the cluster id. If its commit fails, the next leader does. */
  async #form(clusterId: string, members: readonly Voter[]): Promise<void> {
    const founders = { members, own: this.knownLevels, buildOf: this.#buildOf }
    const level = await initialFeatureLevel(this.#env, founders)
    const first = bootstrapMetadataRecords(clusterId, members, level)
    const formed = this.#machine.submit(({ clusterId: known }) => ({
      changes: known === '' ? first : [],
      response: undefined,
    }))
    const settled = formed.then(({ kind }) => {
      // Retry if rejected, for example by a full disk. If this node no longer leads, the next leader forms the cluster.
      if (kind !== 'rejected' || this.#machine.serving === undefined) return
      this.#env.timers.after(FORM_RETRY_MS, () => {
        if (this.image.clusterId === '') void this.#form(clusterId, members)
      })
    })
    settled.catch((error: unknown) => this.#env.host.fatal('the cluster could not be formed', error))
  }

  /** Stops following the log, which stays open. */
  close(): void {
    this.#stopObserving?.()
    this.#reassignments.close()
    this.#machine.close()
  }

  get image(): MetadataImage {
    return this.#machine.state
  }

  get aclReach(): AclReach {
    return this.#aclReach.enforcedIn(this.image)
  }

  /**
   * Tries once to raise the metadata of an earlier version to the oldest running level. Does nothing unless this node is
   * the active controller.
   */
  async migrate(): Promise<void> {
    await this.#machine.submit((state) => ({ changes: migrationRecords(state, this.knownLevels), response: undefined }))
  }

  storeAclReach(): void {
    if (isMigrationDue(this.image, this.knownLevels)) return
    if (this.#aclReach.missingRecords(this.image).length === 0 || this.#machine.serving === undefined) return
    this.#machine
      .submit((state) => ({ changes: this.#aclReach.missingRecords(state), response: undefined }))
      .catch((error: unknown) => this.#env.host.fatal('the reach of the ACLs could not be stored', error))
  }

  get controllerId(): NodeId | undefined {
    const { role } = this.#log
    return role.kind === 'leader' ? this.#nodeId : role.leader
  }

  onChange(listener: (change: MetadataChange) => void): () => void {
    this.#listeners = [...this.#listeners, listener]
    return () => {
      this.#listeners = this.#listeners.filter((other) => other !== listener)
    }
  }

  topicConfigLayers(topic: TopicImage): ConfigLayers {
    return { ...this.brokerConfigLayers(), topic: topic.configs }
  }

  topicConfigs(topic: TopicImage): TopicConfigs {
    return this.#configs.topic(topic)
  }

  groupConfigs(groupId: string): GroupConfigs {
    return this.#configs.group(groupId)
  }

  brokerConfigLayers(): ConfigLayers {
    return this.#configs.brokerLayers
  }

  brokerConfigs(): BrokerConfigs {
    return this.#configs.broker()
  }

  #context(state: MetadataState): CommandContext {
    const broker = this.brokerConfigs()
    return {
      nodes: nodesEligibleForReplicas(state, this.#isUp, this.#isDemoted),
      founders: this.#log.voters,
      aclReach: this.#aclReach.enforcedIn(state),
      buildOf: this.#buildOf,
      broker,
      brokerLayers: this.#configs.layersIn(state),
      randomBytes: (count) => this.#env.random.bytes(count),
      newId: () => newUuid(this.#env.random),
      bounds: this.#bounds,
      nowMs: this.#env.clock.nowMs(),
      // Each accepted loss of metadata begins a new era.
      era: epochEraOf(this.#log.role.epoch),
      tiering: {
        hasObjectStore: broker['chronik.object.store'] !== '',
        inForce: (own) => this.#configs.ofTopicIn(state, own),
      },
    }
  }

  #onApplied(before: MetadataImage, image: MetadataImage, records: readonly MetadataRecord[]): void {
    this.#changed(metadataChangeOf(before, image, records))
  }

  #changed(change: MetadataChange): void {
    if (change.brokerConfigsChanged) this.#configs.invalidate()
    for (const listener of this.#listeners) listener(change)
    // The migration's record stands for all changes before it, which the driver has not seen.
    this.#wakeReassignments(isMigrationDue(change.before, this.knownLevels) ? undefined : change)
    this.#checkReady()
  }

  #wakeReassignments(change?: MetadataChange): void {
    if (!isMigrationDue(this.image, this.knownLevels)) this.#reassignments.wake(change)
  }
}

function snapshotInterval(staticBroker: RawConfigValues): SnapshotInterval {
  const configs = resolveBrokerConfigs({ staticBroker })
  return {
    records: configs['chronik.metadata.snapshot.records'],
    bytes: configs['metadata.log.max.record.bytes.between.snapshots'],
  }
}

/** A random UUID (version 4) in Kafka's text form. It never begins with '-', which tools would mistake for a flag. */
export function newUuid(random: Env['random']): string {
  for (;;) {
    const bytes = random.bytes(16)
    bytes[6] = (bytes[6]! & 0x0f) | 0x40
    bytes[8] = (bytes[8]! & 0x3f) | 0x80
    const id = Buffer.from(bytes).toString('base64url')
    if (!id.startsWith('-')) return id
  }
}
