// The settings that apply to a share group in one topic, each with a link to where it is set.

import { settingText, UNKNOWN_SETTING } from '#foundation/base/features/queue-states.ts'
import type { QueueStatus } from '../../api/types.ts'
import { href } from '../../live/route.ts'
import { formatConfigValue } from '../../words/amount.ts'
import { Panel } from '../page.tsx'
import { type Column, SortedTable } from '../sorting.tsx'
import { EmptyPlaceholder } from '../state.tsx'

type Setting = QueueStatus['settings'][number]

/** Whether it is an option of a worker or of a push endpoint, and no config. */
export const isOption = ({ source }: Setting): boolean => source === 'worker' || source === 'endpoint'

function valueText(setting: Setting): string {
  const { config, groupConfig, value } = setting
  const text = settingText(setting)
  const duration = text === `${value} ms` ? formatConfigValue({ name: groupConfig || config, value }) : undefined
  return duration === undefined ? text : `${text} (${duration})`
}

/** A setting has several rows if the workers disagree. */
const keyOf = (setting: Setting): string => (isOption(setting) ? `${setting.name} ${setting.value}` : setting.name)

export function QueueSettings({ status: { topic, group, settings } }: { readonly status: QueueStatus }) {
  const columns: readonly Column<Setting>[] = [
    { title: 'Setting', value: ({ name }) => name },
    { title: 'Value', value: valueText },
    { title: 'Set by', value: ({ source }) => (source === 'default' ? source : `the ${source}`) },
    {
      title: 'Config',
      value: ({ config }) => config,
      show: (setting) => {
        const { config, source, groupConfig } = setting
        const place = source === 'group' || config === groupConfig ? ['groups', group] : ['topics', topic]
        const name = <code>{config}</code>
        return isOption(setting) ? name : <a href={href(place)}>{name}</a>
      },
    },
  ]
  const note = settings.some((setting) => isOption(setting) && setting.value === UNKNOWN_SETTING)
    ? "the endpoint's file has its attempts and back-off, and no process runs it"
    : "a worker's options are shown while it runs, and a job's own options override them"
  return (
    <Panel title="Settings" note={note}>
      {settings.length === 0 ? (
        <EmptyPlaceholder title="The settings are unknown">
          They need the DescribeConfigs ACL on the topic and on the group.
        </EmptyPlaceholder>
      ) : (
        <SortedTable label="Settings" columns={columns} rows={settings} keyOf={keyOf} isRanked />
      )}
    </Panel>
  )
}
