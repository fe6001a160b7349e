// The settings that apply to a share group in one topic, each with a link to where it is set.

import { PUSH_GROUP_PREFIX } from '#foundation/base/features/push-terms.ts'
import { settingText } from '#foundation/base/features/queue-states.ts'
import type { QueueStatus } from '../../api/types.ts'
import { href } from '../../live/route.ts'
import { formatConfigValue } from '../../words/amount.ts'
import { Panel } from '../page.tsx'
import { type Column, SortedTable } from '../sorting.tsx'
import { EmptyPlaceholder } from '../state.tsx'

type Setting = QueueStatus['settings'][number]

const SOURCES = { group: 'the group', topic: 'the topic', default: 'default' }

function valueText({ config, value }: Setting): string {
  const text = settingText({ config, value })
  const duration = text.endsWith(' ms') ? formatConfigValue({ name: config, value }) : undefined
  return duration === undefined ? text : `${text} (${duration})`
}

export function QueueSettings({ status: { topic, group, settings } }: { readonly status: QueueStatus }) {
  const columns: readonly Column<Setting>[] = [
    { title: 'Setting', value: ({ name }) => name },
    { title: 'Value', value: valueText },
    { title: 'Set by', value: ({ source }) => SOURCES[source] },
    {
      title: 'Config',
      value: ({ config }) => config,
      show: ({ config, source, groupConfig }) => (
        <a href={href(source === 'group' || config === groupConfig ? ['groups', group] : ['topics', topic])}>
          <code>{config}</code>
        </a>
      ),
    },
  ]
  const note = group.startsWith(PUSH_GROUP_PREFIX)
    ? 'a push endpoint takes its attempts, back-off and rate from its file instead'
    : "a job's or a worker's own attempts and back-off override these"
  return (
    <Panel title="Settings" note={note}>
      {settings.length === 0 ? (
        <EmptyPlaceholder title="The settings are unknown">
          They need the DescribeConfigs ACL on the topic and on the group.
        </EmptyPlaceholder>
      ) : (
        <SortedTable label="Settings" columns={columns} rows={settings} keyOf={({ name }) => name} isRanked />
      )}
    </Panel>
  )
}
