// Generates ops/grafana/dashboard.json from the table of panels.

import { type Panel, rows } from './dashboard-panels.ts'

/** The dashboard's template variables. */
const variables = [
  { name: 'job', label: 'Cluster', query: 'label_values(chronik_ready, job)', several: false },
  { name: 'node', label: 'Node', query: 'label_values(chronik_ready{job="$job"}, instance)', several: true },
  { name: 'topic', label: 'Topic', query: 'label_values(chronik_partition_epoch{job="$job"}, topic)', several: true },
  { name: 'group', label: 'Group', query: 'label_values(chronik_group_members{job="$job"}, group)', several: true },
] as const

/** The second label by which `byMachine` groups. `job` is the same for all series, and so divides nothing. */
const detailVariable = {
  name: 'detail',
  label: 'Show',
  type: 'custom',
  query: 'machines : job, shards : shard',
  current: { selected: true, text: 'machines', value: 'job' },
  options: [
    { selected: true, text: 'machines', value: 'job' },
    { selected: false, text: 'shards', value: 'shard' },
  ],
}

const source = { type: 'prometheus', uid: '${datasource}' }
const COLUMNS = 24

/** Returns the dashboard JSON to import in Grafana. */
export function dashboardText(): string {
  const panels: object[] = []
  let y = 0
  for (const { title, panels: inRow } of rows) {
    panels.push(frame(panels.length, title, 'row', { x: 0, y, w: COLUMNS, h: 1 }, { collapsed: false, panels: [] }))
    y++
    const figures = inRow[0]?.figure !== undefined
    const [w, h] = figures ? [COLUMNS / inRow.length, 4] : [COLUMNS / 3, 8]
    for (const [i, panel] of inRow.entries()) {
      const x = (i * w) % COLUMNS
      if (i > 0 && x === 0) y += h
      panels.push(frame(panels.length, panel.title, figures ? 'stat' : 'timeseries', { x, y, w, h }, drawn(panel)))
    }
    y += h
  }
  const dashboard = {
    uid: 'chronik',
    title: 'Chronik',
    tags: ['chronik'],
    schemaVersion: 39,
    editable: true,
    refresh: '30s',
    time: { from: 'now-1h', to: 'now' },
    timezone: 'browser',
    templating: { list: [sourceVariable, ...variables.map(variable), detailVariable] },
    panels,
  }
  return `${JSON.stringify(dashboard, null, 2)}\n`
}

function frame(id: number, title: string, type: string, gridPos: object, rest: object): object {
  return { id: id + 1, type, title, gridPos, ...rest }
}

function drawn({ help, unit, queries, figure: single }: Panel): object {
  const steps = [
    { color: single === undefined || single.bad !== undefined ? 'green' : 'text', value: null },
    ...(single?.bad === undefined ? [] : [{ color: 'red', value: single.bad }]),
  ]
  return {
    description: help,
    datasource: source,
    fieldConfig: {
      defaults: { unit, ...(single === undefined ? { min: 0 } : { thresholds: { mode: 'absolute', steps } }) },
      overrides: [],
    },
    options:
      single === undefined
        ? {
            legend: { displayMode: 'list', placement: 'bottom', showLegend: true, calcs: [] },
            tooltip: { mode: 'multi', sort: 'desc' },
          }
        : {
            colorMode: 'value',
            graphMode: 'none',
            reduceOptions: { calcs: ['lastNotNull'], fields: '', values: false },
          },
    targets: queries.map(({ expr, legend }, i) => ({
      refId: String.fromCodePoint(65 + i),
      datasource: source,
      expr,
      legendFormat: legend,
    })),
  }
}

const sourceVariable = { name: 'datasource', label: 'Prometheus', type: 'datasource', query: 'prometheus' }

function variable({ name, label, query, several }: (typeof variables)[number]): object {
  return {
    name,
    label,
    type: 'query',
    datasource: source,
    query: { query, refId: name },
    refresh: 2,
    sort: 1,
    multi: several,
    includeAll: several,
    ...(several ? { allValue: '.*', current: { text: 'All', value: '$__all' } } : {}),
  }
}
