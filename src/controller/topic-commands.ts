// The commands that may name thousands of topics, resources or clients, decided piece by piece.

import { type ConfigLayers, describeTopicConfigs } from '../base/config/resolve.ts'
import { repeated } from '../base/repeated.ts'
import type { Timers } from '../env/env.ts'
import { ZERO_UUID } from '../protocol/schema.ts'
import type { CommandOutcome, Decision } from '../replicated-log/state-machine.ts'
import { quotaEntityKey } from '../security/client-quota.ts'
import { decideAlterConfigs, decideIncrementalAlterConfigs, resourceKey } from './alter-configs.ts'
import { decideAlterLinks } from './alter-links.ts'
import { decideAlterQuotas } from './alter-quotas.ts'
import { decideChangeTiers } from './change-tiers.ts'
import type {
  AlterConfigsResource,
  AlterConfigsResult,
  CommandResult,
  CreatePartitions,
  CreatePartitionsResult,
  CreateTopic,
  CreateTopicResult,
  DeleteTopicResult,
  IncrementalAlterConfigsResource,
  LinkChange,
  QuotaAlteration,
  SeenTierChange,
  TopicKey,
} from './commands.ts'
import { decideAutoCreate, decideCreateTopics, type DecisionContext } from './create-topics.ts'
import { decideCreatePartitions, decideDeleteTopics, topicOfKey } from './delete-topics.ts'
import { inPieces } from './in-pieces.ts'
import { levelOf } from './metadata/metadata-image.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'
import { applyRecord, type MetadataState } from './metadata/metadata-state.ts'
import { forOlderBuilds } from './metadata/older-configs.ts'
import { decideAlterReassignments } from './reassignment/alter.ts'
import type { ConfigurationReport, ReassignOptions, ReassignPartition } from './reassignment/commands.ts'
import { decideReports } from './reassignment/reports.ts'
import { notDone, refusals } from './refusals.ts'

type Decided<Result> = Decision<MetadataRecord, Result[]>

export interface CommandContext extends DecisionContext {
  readonly nowMs: number
  /** How often a loss of the metadata was accepted. */
  readonly era: number
}

export interface TopicCommandsOptions {
  readonly timers: Pick<Timers, 'soon'>
  /** Decides at once; resolves when that is committed and applied. */
  readonly submit: <Result>(decide: (state: MetadataState) => Decided<Result>) => Promise<CommandOutcome<Result[]>>
  readonly contextOf: (state: MetadataState) => CommandContext
  readonly brokerLayersOf: (state: MetadataState) => ConfigLayers
}

interface Command<Item, Result extends CommandResult> {
  readonly validateOnly?: boolean
  /** In things that change (`PIECE_WEIGHT_MAX`). */
  readonly weightOf: (item: Item) => number
  readonly decide: (state: MetadataState, some: readonly Item[]) => Decided<Result>
  readonly refuse: (error: CommandResult, some: readonly Item[]) => Result[]
}

/** What placing, opening or dropping one takes, beside a topic. */
const PARTITION_WEIGHT = 0.1
const ofPartitions = (count: number): number => 1 + PARTITION_WEIGHT * Math.max(0, count)
const ofConfigs = ({ configs }: { readonly configs: readonly unknown[] }): number => 1 + configs.length

export class TopicCommands {
  readonly #options: TopicCommandsOptions

  constructor(options: TopicCommandsOptions) {
    this.#options = options
  }

  async createTopics(topics: readonly CreateTopic[], validateOnly: boolean): Promise<CreateTopicResult[]> {
    const twice = repeated(topics.map(({ name }) => name))
    const results = await this.#run(topics, {
      validateOnly,
      weightOf: ({ numPartitions, assignments }) => ofPartitions(Math.max(numPartitions, assignments.length)),
      decide: (state, some) => decideCreateTopics(state, some, twice, this.#options.contextOf(state)),
      refuse: refusals.createTopics,
    })
    return validateOnly ? results.map((result) => ({ ...result, topicId: ZERO_UUID })) : results
  }

  autoCreateTopics(names: readonly string[]): Promise<CreateTopicResult[]> {
    return this.#run([...new Set(names)], {
      weightOf: () => 1,
      decide: (state, some) => decideAutoCreate(state, some, this.#options.contextOf(state)),
      refuse: refusals.autoCreateTopics,
    })
  }

  deleteTopics(topics: readonly TopicKey[]): Promise<DeleteTopicResult[]> {
    // A topic may be named by its name and by its id.
    let twice: ReadonlySet<string | undefined> | undefined
    return this.#run(topics, {
      weightOf: () => 1,
      decide: (state, some) => {
        twice ??= repeated(topics.map((key) => topicOfKey(state, key)?.id))
        return decideDeleteTopics(state, some, twice)
      },
      refuse: refusals.deleteTopics,
    })
  }

  createPartitions(topics: readonly CreatePartitions[], validateOnly: boolean): Promise<CreatePartitionsResult[]> {
    const twice = repeated(topics.map(({ name }) => name))
    return this.#run(topics, {
      validateOnly,
      weightOf: ({ count }) => ofPartitions(count),
      decide: (state, some) => decideCreatePartitions(state, some, twice, this.#options.contextOf(state)),
      refuse: refusals.createPartitions,
    })
  }

  alterConfigs(resources: readonly AlterConfigsResource[], validateOnly: boolean): Promise<AlterConfigsResult[]> {
    const twice = repeated(resources.map(resourceKey))
    return this.#run(resources, {
      validateOnly,
      weightOf: ofConfigs,
      decide: (state, some) => {
        const { tiering, broker } = this.#options.contextOf(state)
        return decideAlterConfigs(state, some, { twice, tiering, broker })
      },
      refuse: refusals.alterConfigs,
    })
  }

  incrementalAlterConfigs(
    resources: readonly IncrementalAlterConfigsResource[],
    validateOnly: boolean,
  ): Promise<AlterConfigsResult[]> {
    const twice = repeated(resources.map(resourceKey))
    // Those before the request, which may change them itself.
    let layers: ConfigLayers | undefined
    return this.#run(resources, {
      validateOnly,
      weightOf: ofConfigs,
      decide: (state, some) => {
        const before = (layers ??= this.#options.brokerLayersOf(state))
        const { tiering, broker } = this.#options.contextOf(state)
        return decideIncrementalAlterConfigs(state, some, {
          twice,
          tiering,
          broker,
          topicDefaults: (name) => describeTopicConfigs(before, [name])[0]?.value ?? undefined,
        })
      },
      refuse: refusals.incrementalAlterConfigs,
    })
  }

  alterClientQuotas(alterations: readonly QuotaAlteration[], validateOnly: boolean): Promise<CommandResult[]> {
    const twice = repeated(alterations.map(({ entity }) => quotaEntityKey(entity)))
    return this.#run(alterations, {
      validateOnly,
      weightOf: () => 1,
      decide: (state, some) => {
        const quotasMax = this.#options.contextOf(state).broker['chronik.quotas.max']
        return decideAlterQuotas(state, some, { twice, quotasMax })
      },
      refuse: refusals.alterClientQuotas,
    })
  }

  alterReassignments(
    partitions: readonly ReassignPartition[],
    { allowReplicationFactorChange = true, validateOnly = false }: ReassignOptions,
  ): Promise<CommandResult[]> {
    const twice = repeated(partitions.map(({ topic, partition }) => `${topic}-${partition}`))
    return this.#run(partitions, {
      validateOnly,
      weightOf: () => 1,
      decide: (state, some) =>
        decideAlterReassignments(state, some, {
          ...this.#options.contextOf(state),
          twice,
          allowReplicationFactorChange,
        }),
      refuse: refusals.alterReassignments,
    })
  }

  reportConfigurations(reports: readonly ConfigurationReport[]): Promise<CommandResult[]> {
    return this.#run(reports, {
      weightOf: () => 1,
      decide: (state, some) => decideReports(state, some, this.#options.contextOf(state)),
      refuse: refusals.reportConfigurations,
    })
  }

  changeTiers(changes: readonly SeenTierChange[]): Promise<CommandResult[]> {
    return this.#run(changes, { weightOf: () => 1, decide: decideChangeTiers, refuse: refusals.changeTiers })
  }

  alterLinks(changes: readonly LinkChange[]): Promise<CommandResult[]> {
    return this.#run(changes, {
      weightOf: ({ partitionCount, partitions, configs }) =>
        ofPartitions(partitionCount + partitions.length) + configs.length,
      decide: (state, some) => decideAlterLinks(state, some, this.#options.contextOf(state)),
      refuse: refusals.alterLinks,
    })
  }

  #run<Item, Result extends CommandResult>(
    items: readonly Item[],
    { validateOnly = false, weightOf, decide, refuse }: Command<Item, Result>,
  ): Promise<Result[]> {
    const { timers, submit } = this.#options
    // What is only asked for is not done, but what comes later in the request is held against it.
    let imagined: MetadataState | undefined
    const decideSome = (state: MetadataState, some: readonly Item[]): Decided<Result> => {
      if (!validateOnly) {
        const { changes, response } = decide(state, some)
        const level = levelOf(state)
        return { changes: changes.map((change) => forOlderBuilds(change, level)), response }
      }
      const before = imagined ?? state
      const { changes, response } = decide(before, some)
      imagined = changes.reduce(applyRecord, before)
      return { changes: [], response }
    }
    return inPieces(timers, items, {
      weightOf,
      refuse,
      decide: async (some) => {
        const outcome = await submit((state) => decideSome(state, some))
        return outcome.kind === 'done' ? outcome.response : refuse(notDone(outcome), some)
      },
    })
  }
}
