// Tests how the chart renders values, without installing anything.

import assert from 'node:assert/strict'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { helmChartDirectory, type HelmTestHarness, helmVersions } from './charts.ts'
import { acceptedApplyCases, rejectedApplyCases } from './apply-values.ts'
import { acceptedPushCases } from './push-values.ts'
import { acceptedIcebergCases, rejectedIcebergCases } from './iceberg-values.ts'
import type { ChartTest } from './run.ts'
import * as scaling from './scaling-values.ts'
import { acceptedValueCases, rejectedValueCases } from './values.ts'

export function renderingTests(charts: HelmTestHarness): readonly ChartTest[] {
  const render = (values: object) => [
    'template',
    'log',
    helmChartDirectory,
    '-n',
    'shop',
    ...charts.given({ secrets: 'existing', ...values }),
  ]
  return [
    ...helmVersions.map((version) => ({
      name: `${version} has nothing to say against the chart`,
      run: async () => {
        const said = await charts.helmOk(['lint', '--strict', helmChartDirectory], version)
        assert.doesNotMatch(said, /WARNING|ERROR/)
      },
    })),
    ...[
      ...acceptedValueCases,
      ...scaling.acceptedScalingCases,
      ...acceptedIcebergCases,
      ...acceptedPushCases,
      ...acceptedApplyCases,
    ].map(({ name, values, check }) => ({
      name,
      run: async () => {
        const manifests = await charts.helmOk(render(values))
        check(await charts.understood(manifests))
        // Helm 3 and Helm 4 differ in the lines that they print around the objects.
        const others = await charts.helmOk(render(values), 'Helm 3')
        assert.equal(bare(others), bare(manifests), 'Helm 3 makes the same of it')
      },
    })),
    ...[...rejectedValueCases, ...scaling.rejectedScalingCases, ...rejectedIcebergCases, ...rejectedApplyCases].flatMap(
      ({ values, why }) =>
        helmVersions.map((version) => ({
          name: `${version} refuses ${JSON.stringify(values)}`,
          run: async () => {
            const { code, stderr } = await charts.helm(render(values), version)
            assert.notEqual(code, 0)
            assert.match(stderr.replaceAll('\n', ' '), why)
          },
        })),
    ),
    {
      name: 'promtool takes the alert rules as they are installed',
      run: async () => {
        const values = { monitoring: { rules: { enabled: true } } }
        const rendered = await charts.understood(await charts.helmOk(render(values)))
        const { spec } = rendered.one('PrometheusRule')
        const { stdout } = await runOrThrow('promtool', ['check', 'rules', charts.fileOf(spec)])
        assert.match(stdout.toString(), /SUCCESS: \d\d rules found/)
      },
    },
  ]
}

const bare = (manifests: string): string => manifests.replaceAll(/\n+(?=---|$)/g, '\n').trim()
