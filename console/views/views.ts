// The views in the menu's groups and order, with their URL paths and shortcut keys.

import type { ComponentType } from 'preact'
import type { ViewShortcut } from '../live/keys.ts'
import { Acls } from './acls.tsx'
import { Chaos } from './chaos.tsx'
import { Configs } from './configs.tsx'
import { Events } from './events.tsx'
import { Groups } from './groups.tsx'
import { IcebergTablesView } from './iceberg.tsx'
import { LinkedTopicsView } from './links.tsx'
import { Messages } from './messages.tsx'
import { Overview } from './overview.tsx'
import { PushEndpoints } from './push.tsx'
import { Query } from './query.tsx'
import { Queues } from './queues.tsx'
import { Quotas } from './quotas.tsx'
import { Schemas } from './schemas.tsx'
import { Top } from './top.tsx'
import { Topics } from './topics.tsx'
import { Transactions } from './transactions.tsx'
import { Users } from './users.tsx'

export interface ViewProps {
  /** The URL path segments after the view's name. */
  readonly path: readonly string[]
  readonly query: Readonly<Record<string, string>>
}

export interface View extends ViewShortcut {
  readonly View: ComponentType<ViewProps>
}

export interface ViewGroup {
  readonly title?: string
  readonly views: readonly View[]
}

export const viewGroups: readonly ViewGroup[] = [
  { views: [{ path: 'overview', name: 'Overview', key: 'o', View: Overview }] },
  {
    title: 'Data',
    views: [
      { path: 'topics', name: 'Topics', key: 't', View: Topics },
      { path: 'messages', name: 'Messages', key: 'm', View: Messages },
      { path: 'query', name: 'Query', key: 'y', View: Query },
      { path: 'schemas', name: 'Schemas', key: 's', View: Schemas },
    ],
  },
  {
    title: 'Clients',
    views: [
      { path: 'groups', name: 'Consumer groups', key: 'g', View: Groups },
      { path: 'queues', name: 'Queues', key: 'j', View: Queues },
      { path: 'transactions', name: 'Transactions', key: 'r', View: Transactions },
    ],
  },
  {
    title: 'Integrations',
    views: [
      { path: 'iceberg', name: 'Iceberg tables', key: 'i', View: IcebergTablesView },
      { path: 'links', name: 'Cluster links', key: 'l', View: LinkedTopicsView },
      { path: 'push', name: 'Push endpoints', key: 'p', View: PushEndpoints },
    ],
  },
  {
    title: 'Security',
    views: [
      { path: 'users', name: 'Users', key: 'u', View: Users },
      { path: 'acls', name: 'ACLs', key: 'a', View: Acls },
      { path: 'quotas', name: 'Quotas', key: 'q', View: Quotas },
    ],
  },
  {
    title: 'Operations',
    views: [
      { path: 'top', name: 'Traffic', key: 'b', View: Top },
      { path: 'events', name: 'Events', key: 'e', View: Events },
      { path: 'configs', name: 'Configuration', key: 'c', View: Configs },
      { path: 'chaos', name: 'Chaos reports', key: 'x', View: Chaos },
    ],
  },
]

export const views: readonly View[] = viewGroups.flatMap((group) => group.views)
