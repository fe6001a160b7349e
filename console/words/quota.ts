// Display names for client quota types and quota entities.

import type { QuotaRow } from '../api/types.ts'
import { escapeInvisibleCharacters } from './visible.ts'

export interface QuotaType {
  /** Kafka's config name for the quota. */
  readonly name: string
  readonly label: string
  /** The short unit that follows a number in a table. */
  readonly unit: string
  /** The unit in full. */
  readonly help: string
  readonly isForIp?: true
}

export const QUOTA_TYPES: readonly QuotaType[] = [
  { name: 'producer_byte_rate', label: 'Produce rate', unit: ' B/s', help: 'bytes per second' },
  { name: 'consumer_byte_rate', label: 'Consume rate', unit: ' B/s', help: 'bytes per second' },
  { name: 'request_percentage', label: 'Request time', unit: '%', help: "percent of a node's event loop" },
  {
    name: 'controller_mutation_rate',
    label: 'Mutation rate',
    unit: '/s',
    help: 'partitions created or deleted per second',
  },
  {
    name: 'connection_creation_rate',
    label: 'Connection rate',
    unit: '/s',
    help: 'new connections per second',
    isForIp: true,
  },
]

export type EntityType = keyof QuotaRow['entity']

export const QUOTA_ENTITY_LABELS: Readonly<Record<EntityType, string>> = {
  user: 'user',
  clientId: 'client ID',
  ip: 'IP address',
}

/** Describes a quota entity, for example `user alice, default client ID`. */
export function entityText(entity: QuotaRow['entity']): string {
  return (['user', 'clientId', 'ip'] as const)
    .flatMap((type) => {
      const name = entity[type]
      if (name === undefined) return []
      return name === null
        ? `default ${QUOTA_ENTITY_LABELS[type]}`
        : `${QUOTA_ENTITY_LABELS[type]} ${escapeInvisibleCharacters(name)}`
    })
    .join(', ')
}

const exact = new Intl.NumberFormat('en-GB', { maximumSignificantDigits: 21 })

/** Formats a quota without rounding, because an operator chose that exact number. */
export function quotaText({ unit }: QuotaType, value: number | undefined): string {
  return value === undefined ? '' : `${exact.format(value)}${unit}`
}
