// Says why a schedule topic does not deliver, or why its list is incomplete.

import { SCHEDULE_PAUSED_CONFIG, type SchedulePartitionState } from '#foundation/base/features/schedule-terms.ts'
import type { ScheduleList } from './schedules.ts'

const STATES: Readonly<Record<Exclude<SchedulePartitionState, 'active'>, string>> = {
  paused: `${SCHEDULE_PAUSED_CONFIG} is set`,
  // A cluster link copies topics from another cluster. Promotion ends the link, and makes the copy writable.
  linked: 'it is the copy of a cluster link, which is not promoted',
  restoring: 'it is being restored',
  'clock-skew': "a leader's clock differs from those of the other nodes",
}

export const noDeliveryWarning = (topic: string, state: keyof typeof STATES): string =>
  `${topic} does not deliver, because ${STATES[state]}` +
  (state === 'paused' ? `; "chronik topic alter ${topic} --reset-config ${SCHEDULE_PAUSED_CONFIG}" resumes it` : '')

export function scheduleWarnings({ topic, partitions }: Pick<ScheduleList, 'topic' | 'partitions'>): string[] {
  const warnings = partitions.flatMap(({ partition, state, heldBackFrom, problem }) => [
    ...(state === 'active' ? [] : [noDeliveryWarning(topic, state)]),
    ...(heldBackFrom === null
      ? []
      : [
          `an open transaction holds back ${topic}-${partition} from offset ${heldBackFrom} on; later schedules are not listed yet`,
        ]),
    ...(problem === null ? [] : [`a delivery from ${topic} fails, and is retried: ${problem}`]),
  ])
  return [...new Set(warnings)]
}
