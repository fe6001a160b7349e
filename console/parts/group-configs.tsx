// The configs of a group, without those that apply only to other types of group.

import { type ConfigurableGroupType, groupTypeOfConfig } from '#foundation/base/features/group-config-types.ts'
import { settingText, UNKNOWN_SETTING } from '#foundation/base/features/queue-states.ts'
import type { ConfigChange, ConfigEntry, QueueStatus } from '../api/types.ts'
import { useApp } from '../live/app.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { ConfigTable } from './config-table.tsx'
import { Panel } from './page.tsx'
import { isOption } from './queue/queue-settings.tsx'
import { QueryResultView } from './state.tsx'

/** A queue replaces the defaults of a share group's configs, and workers override them, so the group's own values may apply nowhere. */
function asApplied(config: ConfigEntry, statuses: readonly QueueStatus[]): ConfigEntry {
  const applied = statuses.flatMap(({ topic, settings }) =>
    settings.filter(({ groupConfig }) => groupConfig === config.name).map((setting) => ({ ...setting, topic })),
  )
  const replaced = applied.filter(({ value }) => value !== (config.value ?? ''))
  if (replaced.length === 0) return config
  const notes = replaced.map((setting) => {
    const { topic, value, source, config: from } = setting
    if (isOption(setting))
      return `In ${topic}, the ${source}'s option ${from} applies instead: ${settingText(setting)}.`
    return `In ${topic}, ${value || 'none'} applies, ${from === config.name ? 'because it is a queue' : `from ${from}`}.`
  })
  const isSameEverywhere =
    config.source === 'default' &&
    applied.every(({ value }) => value === replaced[0]!.value && value !== UNKNOWN_SETTING)
  return {
    ...config,
    ...(isSameEverywhere && { value: replaced[0]!.value }),
    documentation: [config.documentation, ...notes].join(' '),
  }
}

export function GroupConfigs(props: {
  readonly id: string
  readonly type: ConfigurableGroupType
  /** Those of a share group's topics. */
  readonly statuses: readonly QueueStatus[]
  readonly onChanged: () => void
}) {
  const { id, type, statuses } = props
  const { api, done } = useApp()
  const configs = useApiQuery(`configs of group ${id}`, (asked, signal) =>
    asked.get('/groups/{id}/configs', { id }, signal),
  )
  const change = async (changes: ConfigChange): Promise<void> => {
    await api.send('PATCH', '/groups/{id}/configs', { id, ...changes })
    done.say('Changed the group config.')
    configs.again()
    props.onChanged()
  }
  return (
    <Panel title="Configuration">
      <QueryResultView answer={configs}>
        {(data) => (
          <ConfigTable
            configs={data.configs
              .filter(({ name }) => groupTypeOfConfig(name) === type)
              .map((config) => asApplied(config, statuses))}
            change={change}
            preview={(changes) => api.send('PATCH', '/groups/{id}/configs', { id, ...changes, dryRun: true })}
          />
        )}
      </QueryResultView>
    </Panel>
  )
}
