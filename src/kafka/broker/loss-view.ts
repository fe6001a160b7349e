// Tells the coordinators which partitions have lost committed records, through an accepted data loss or a restored disk
// snapshot (law R17 in docs/laws.md). Such a log reuses the offsets from its loss offset on, in a new era.
// Coordinators store that era as the checked era of each position that is valid in it.

import { asLeaderEpoch, asLogId, type LogId } from '#foundation/base/brand.ts'
import { eraOf } from '#foundation/base/era.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { LogEras, LossView, TopicIdPartition } from '#log/replicated-log/position-mending.ts'
import type { ReplicatedLogHost } from '#log/replicated-log/replicated-log.ts'

const idOf = ({ topicId, partition }: TopicIdPartition): LogId => asLogId(`${topicId}-${partition}`)

export function createLossView(
  controller: Pick<MetadataView, 'image'>,
  host: Pick<ReplicatedLogHost, 'eras' | 'readEras' | 'leaderOf' | 'lastLeaderOf'>,
): LossView {
  const { eras } = host
  const cached = new Map<LogId, LogEras['eraStarts']>()
  const isCurrent = (id: LogId, eraStarts: LogEras['eraStarts'] | undefined): boolean =>
    (eraStarts?.at(-1)?.era ?? -1) >= (eras.of(id)?.era ?? 0)
  return {
    get hasLosses() {
      return !eras.isEmpty
    },
    get clusterEra() {
      return controller.image.reservedEra
    },
    eraOf: (of) => (eras.isEmpty || !controller.image.topicsById.has(of.topicId) ? undefined : eras.of(idOf(of))),
    checkedEraOf: (of) => {
      const { reservedEra } = controller.image
      if (eras.isEmpty && reservedEra === 0) return 0
      const id = idOf(of)
      const epoch = host.leaderOf(id)?.epoch ?? host.lastLeaderOf(id).epoch
      // This node may have started after the partition's last leader stopped. No era so far is above the reserved one.
      if (epoch < 0 && eras.of(id) === undefined) return reservedEra
      return (eras.of(id) ?? eraOf(asLeaderEpoch(epoch))).era
    },
    readEras: async (partitions) => {
      const found = await host.readEras(new Set(Array.from(partitions, idOf)))
      for (const [id, { eraStarts }] of found) cached.set(id, eraStarts)
      return (of) => (isCurrent(idOf(of), found.get(idOf(of))?.eraStarts) ? found.get(idOf(of)) : undefined)
    },
    cachedEraStarts: (of) => (isCurrent(idOf(of), cached.get(idOf(of))) ? cached.get(idOf(of)) : undefined),
    onNewEra: (listener) => eras.onNewEra(listener),
  }
}
