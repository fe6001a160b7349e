// The metadata and rules of a version: what a new one gets, and whether a stored one has what a request asks for.

import { isSameJson, mergeMetadata, mergeRuleSets } from '../content.ts'
import type { RegistryConfig, SchemaContent, SchemaMetadata, SubjectVersion } from '../model.ts'
import type { RegistryTable } from '../state/table.ts'
import type { SchemaInput } from './commands.ts'
import { isLiveVersion } from './context.ts'

/** The metadata property that holds a version's own number. It gives a schema that is registered again an id of its own. */
const VERSION_PROPERTY = 'confluent:version'

export type DataContract = Pick<SchemaContent, 'metadata' | 'ruleSet'>

interface ContractRequest {
  readonly subject: string
  readonly input: SchemaInput
}

export const statedVersion = ({ metadata }: DataContract): string | undefined =>
  metadata?.properties?.[VERSION_PROPERTY]

function withoutVersion(metadata: SchemaMetadata | undefined): SchemaMetadata | undefined {
  const { [VERSION_PROPERTY]: _, ...properties } = metadata?.properties ?? {}
  return mergeMetadata({ ...metadata, properties })
}

function configured(config: RegistryConfig, { metadata, ruleSet }: DataContract): DataContract {
  return {
    metadata: mergeMetadata(config.defaultMetadata, metadata, config.overrideMetadata),
    ruleSet: mergeRuleSets(config.defaultRuleSet, ruleSet, config.overrideRuleSet),
  }
}

/** The input's metadata and rules, or else the latest version's, between those of the config. */
export function requestedContract(table: RegistryTable, { subject, input }: ContractRequest): DataContract {
  const latest = table.versions(subject).findLast(isLiveVersion)
  return configured(table.effectiveConfig(subject), {
    metadata: input.metadata ?? latest?.metadata,
    ruleSet: input.ruleSet ?? latest?.ruleSet,
  })
}

/** It states its version if the request names one, or if the metadata that it gets does. */
export function contractOfNewVersion(table: RegistryTable, request: ContractRequest, version: number): DataContract {
  const contract = requestedContract(table, request)
  if (request.input.version === undefined && statedVersion(contract) === undefined) return contract
  const stated = { properties: { [VERSION_PROPERTY]: String(version) } }
  return { ...contract, metadata: mergeMetadata(contract.metadata, stated) }
}

/** Ignores the stated version. */
export function isSameContract(a: DataContract, b: DataContract): boolean {
  return (
    isSameJson(withoutVersion(a.metadata), withoutVersion(b.metadata)) &&
    isSameJson(mergeRuleSets(a.ruleSet), mergeRuleSets(b.ruleSet))
  )
}

/** Whether the config's defaults and overrides would add nothing to the version. */
export const followsConfig = (config: RegistryConfig, version: SubjectVersion): boolean =>
  isSameContract(version, configured(config, version))

/** A test for versions. Metadata and rules count only if the input has them, with or without those of the config. */
export function hasContractOf(table: RegistryTable, request: ContractRequest): (version: SubjectVersion) => boolean {
  const { input } = request
  const merged = requestedContract(table, request)
  const agrees = (version: SubjectVersion, part: keyof DataContract): boolean =>
    input[part] === undefined ||
    [input, merged].some((one) => isSameContract({ [part]: one[part] }, { [part]: version[part] }))
  return (version) => agrees(version, 'metadata') && agrees(version, 'ruleSet')
}
