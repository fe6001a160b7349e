// Planted bugs of the health verdict, and of what must keep working around a sick node.

import { InheritedTimeouts } from '../../../../src/groups/inherited-timeouts.ts'
import { Demotion } from '../../../../src/health/demotion.ts'
import { Incidents } from '../../../../src/health/incidents.ts'
import { MetadataFreshness } from '../../../../src/health/metadata-freshness.ts'
import { SignalMeter } from '../../../../src/health/signal-meter.ts'
import { DiskWatch } from '../../../../src/health/watched-disk.ts'
import { FollowerGains } from '../../../../src/replication/catch-up/follower-gains.ts'
import { RepairPacing } from '../../../../src/replication/loss/repair-pacing.ts'
import type { Bug } from '../../world/bug.ts'
import { replaceGetter, replaceMethod } from '../../world/replace.ts'

export const SICK_BUGS: readonly Bug[] = [
  {
    name: 'reads-not-watched',
    what: 'a node does not measure its disk reads',
    needs: { sickScenario: 'hung-reads' },
    plant: () =>
      replaceMethod(DiskWatch.prototype, 'sample', (_self, original) => ({
        ...original(),
        readsMs: undefined,
        haveReadsFailed: false,
      })),
  },
  {
    name: 'links-not-judged',
    what: "the latency and the backlog of a node's links do not count for its verdict",
    needs: { sickScenario: 'slow-links' },
    plant: () =>
      replaceGetter(SignalMeter.prototype, 'signals', (_self, original) => ({
        ...original(),
        'link-latency': 0,
        'link-backlog': 0,
      })),
  },
  {
    name: 'catch-up-is-backlog',
    what: 'the queue on the link to a node that is catching up counts as a symptom',
    needs: { sickScenario: 'catching-up' },
    plant: () => replaceMethod(FollowerGains.prototype, 'take', () => new Map()),
  },
  {
    name: 'no-back-off',
    what: 'a flapping node gets its leaderships back as soon as it is up',
    needs: { sickScenario: 'flapping' },
    plant: () => replaceMethod(Incidents.prototype, 'backOffMs', () => 0),
  },
  {
    name: 'stale-node-authorizes',
    what: 'a node whose metadata is stale goes on authorizing requests',
    needs: { sickScenario: 'hung-writes' },
    plant: () => replaceMethod(MetadataFreshness.prototype, 'staleness', () => undefined),
  },
  {
    name: 'majority-demoted',
    what: 'every sick node is demoted, however many there are',
    needs: { sickScenario: 'majority-sick' },
    plant: () =>
      replaceMethod(Demotion.prototype, 'check', (_self, original, [input]) =>
        original({ ...input, nodes: 2 * input.nodes + 1 }),
      ),
  },
  {
    name: 'timers-restart-with-moves',
    what: 'each new coordinator gives the members that it inherits a whole session timeout',
    needs: { sickScenario: 'moving-coordinators' },
    plant: () =>
      replaceMethod(InheritedTimeouts.prototype, 'inherit', (_self, _original, [, , timeoutMs]) => timeoutMs),
  },
  {
    name: 'read-error-is-corruption',
    what: 'bytes that a disk once failed to read are never read again',
    needs: { sickScenario: 'shared-read-errors' },
    plant: () => replaceMethod(RepairPacing.prototype, 'takeReread', () => false),
  },
]
