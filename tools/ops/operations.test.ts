// Checks that the operator files are consistent: alerts link to their runbook sections, and queries use only existing metrics.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import { settings } from '#commands/cli/options/options.ts'
import { CLEAN_SHUTDOWN_TIMEOUT_MS } from '#commands/cli/start/stopping.ts'
import { dashboardText } from './dashboard.ts'

const read = (path: string): string => readFileSync(join(import.meta.dirname, '../..', path), 'utf8')
const rules = read('ops/prometheus/alerts.yaml')

const all = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map((match) => match[1] ?? '')

test('every alert links to a section of docs/operations/alerts.md, and is tested', () => {
  const sections = all(read('docs/operations/alerts.md'), /^## (\w+)$/gm).map((name) => name.toLowerCase())
  const alerts = all(rules, /- alert: (\w+)/g)
  const runbooks = all(rules, /runbook: docs\/operations\/alerts\.md#(\w+)$/gm)
  assert.ok(alerts.length > 20)
  assert.equal(runbooks.length, alerts.length)
  assert.deepEqual(new Set(runbooks), new Set(sections))
  const tests = read('ops/prometheus/alerts.test.yaml')
  assert.deepEqual(
    alerts.filter((alert) => !tests.includes(`alertname="${alert}"`)),
    [],
  )
})

test('alerts and the dashboard query only metrics that nodes, backups and links export', () => {
  const pages =
    read('docs/reference/metrics.md') +
    read('docs/operations/backup.md') +
    read('docs/guides/link.md') +
    read('docs/guides/push.md')
  const known = new Set(all(pages, /^\| `(\w+)`/gm))
  const asked = all(rules + dashboardText(), /\b((?:chronik|process)_\w+)/g)
  const unknown = asked.filter((name) => !known.has(name) && !known.has(name.replace(/_(?:bucket|sum|count)$/, '')))
  assert.deepEqual(unknown, [])
  assert.ok(new Set(asked).size > 30)
})

test("the dashboard's panels lie on Grafana's grid, whose coordinates are integers", () => {
  const coordinates = all(dashboardText(), /"[xywh]": ([\d.]+)/g)
  assert.ok(coordinates.length > 100)
  assert.deepEqual(
    coordinates.filter((value) => value.includes('.')),
    [],
  )
})

describe('the systemd unit', () => {
  const values = (name: string): string[] =>
    all(read('ops/systemd/chronik.service'), new RegExp(`^${name}=(.*)$`, 'gm'))
  const seconds = (name: string): number => Number(values(name)[0])

  test("accepts notifications from the node's child processes", () => {
    assert.deepEqual([values('Type'), values('NotifyAccess')], [['notify'], ['all']])
    // The unit's PATH must include /usr/bin, where the node finds `systemd-notify`.
    assert.match(values('Environment')[0] ?? '', /^PATH=.*:\/usr\/bin(:|$)/)
    assert.ok(seconds('WatchdogSec') >= 30, 'a machine that swaps is not hung')
  })

  test('uses only valid settings, and allows time for a graceful shutdown', () => {
    const given = new Map(values('Environment').map((text) => text.split('=', 2) as [string, string]))
    given.delete('PATH')
    const known = new Set(settings.map(({ environment }) => environment))
    assert.deepEqual(
      [...given.keys()].filter((name) => !known.has(name)),
      [],
    )
    const waitMs = Number(given.get('CHRONIK_STOP_WAIT_MS'))
    assert.ok(waitMs > 0 && waitMs + 2 * CLEAN_SHUTDOWN_TIMEOUT_MS < seconds('TimeoutStopSec') * 1000)
    assert.ok(seconds('TimeoutStopSec') <= 90, 'as long as machines give their services at a shutdown')
  })

  test('allows enough file descriptors for the connection and segment limits', () => {
    const configs = resolveBrokerConfigs({ staticBroker: new Map() })
    const needed = configs['max.connections'] + configs['chronik.open.files.max']
    assert.ok(2 * needed < seconds('LimitNOFILE'))
  })
})
