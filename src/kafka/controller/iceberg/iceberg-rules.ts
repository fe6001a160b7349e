// Which topics may have an Iceberg table, and where it is stored.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { icebergModeOf, icebergTopicConfigs } from '#foundation/base/config/topic/iceberg-configs.ts'
import type { TopicImage } from '../metadata/metadata-image.ts'
import type { ConfigsChange } from '../tiering-rules.ts'

export const WAREHOUSE_NEEDED = 'needs a warehouse: set chronik.iceberg.warehouse on every node, and restart them'

/** Returns why the topic may not have these configs. */
export function icebergConfigProblem(
  { isInternal, before, after }: ConfigsChange,
  broker: Pick<BrokerConfigs, 'chronik.iceberg.warehouse'>,
): string | undefined {
  const set = Object.keys(icebergTopicConfigs).find((name) => (after.get(name) ?? null) !== null)
  if (set === undefined) return undefined
  if (isInternal) return `${set}: internal topics cannot be Iceberg tables`
  const isTurnedOn = icebergModeOf(before) === 'off' && icebergModeOf(after) !== 'off'
  return isTurnedOn && broker['chronik.iceberg.warehouse'] === '' ? `${set} ${WAREHOUSE_NEEDED}` : undefined
}

/** Whether the writer should copy this topic. The log of a topic that is being restored may still be discarded. */
export const isReadyForIceberg = ({ configs }: Pick<TopicImage, 'configs'>): boolean =>
  icebergModeOf(configs) !== 'off' && configs.get('chronik.restoring')?.trim().toLowerCase() !== 'true'
