// Four machines of six shards, which is large enough for quiet peers (law R8 in docs/laws.md), under power cuts, frozen
// processes, one-way links, rollbacks and an upgrade.

import { requireQuiet } from '../../invariants/quiet.ts'
import type { Feature } from '../../world/feature.ts'
import { CELL_BUGS } from './bugs.ts'
import { Fleet } from './fleet.ts'
import { INCIDENTS, type IncidentName, upgrade } from './incidents.ts'

export interface ForcedCellChoices {
  readonly cells?: {
    readonly incidents?: readonly IncidentName[]
    /** Whether the machines begin with the previous feature level, and are upgraded one by one. */
    readonly isUpgraded?: boolean
  }
}

const INCIDENTS_PER_SEED = 4
const UPGRADED_SHARE = 1 / 3
const NAMES = Object.keys(INCIDENTS) as IncidentName[]

export const cells: Feature = {
  name: 'cells',
  isStandalone: true,
  bugs: CELL_BUGS,
  counters: [...NAMES, 'upgrade'].map((name) => `cells: ${name}`),
  create: (world) => ({
    checksQuiet: true,
    async check() {
      const chance = world.simulation.chance.split('cells')
      const {
        incidents = Array.from({ length: INCIDENTS_PER_SEED }, () => chance.pick(NAMES)),
        isUpgraded = chance.chance(UPGRADED_SHARE),
      } = world.spec.needs.cells ?? {}
      const fleet = new Fleet(world, chance)
      await fleet.start({ isOld: isUpgraded })
      if (isUpgraded) {
        await upgrade(fleet)
        world.count('cells: upgrade')
      }
      for (const name of incidents) {
        world.note(`incident: ${name}`)
        await INCIDENTS[name](fleet)
        await fleet.recover()
        world.count(`cells: ${name}`)
      }
      await fleet.audit()
      await fleet.outwaitFindings()
      await requireQuiet(world)
    },
  }),
}
