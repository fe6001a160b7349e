// The settings that apply to a share group in one topic, each with a link to where it is set.

import type { QueueStatus } from '../../api/types.ts'
import { href } from '../../live/route.ts'
import { formatConfigValue } from '../../words/amount.ts'
import { Panel } from '../page.tsx'
import { type Column, SortedTable } from '../sorting.tsx'
import { EmptyPlaceholder } from '../state.tsx'

type Setting = QueueStatus['settings'][number]

const SOURCES = { group: 'the group', topic: 'the topic', default: 'default' }

function valueText({ config, value }: Setting): string {
  if (value === '' || value === '-1') return 'none'
  const amount = formatConfigValue({ name: config, value })
  if (config.endsWith('.ms')) return amount === undefined ? `${value} ms` : `${value} ms (${amount})`
  return value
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
  return (
    <Panel title="Settings" note="a job's or a worker's own attempts and back-off override these">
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
