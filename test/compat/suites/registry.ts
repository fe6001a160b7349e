// Tests the schema registry with programs that were written for Confluent Schema Registry.

import path from 'node:path'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { check } from '../clients/host.ts'
import { installConfluentTests, installPython, whyNoConfluentTests } from '../registry/environment.ts'
import { serializerTests } from '../registry/serializers.ts'
import type { SuiteContext, Suite } from '../suite.ts'

/** Four more skip themselves, because Chronik has no associations API. */
const CONFLUENT_TESTS = 102

export const registrySuite: Suite = {
  name: 'registry',
  needs: [],
  tests(context) {
    if (context.server.kind !== 'chronik') return []
    const url = `http://127.0.0.1:${context.server.port + 1}/schema-registry`
    return [
      ...serializerTests(context, url),
      // These tests run last, because they change the global compatibility level.
      {
        name: 'the integration tests of confluent-kafka-python',
        timeoutMs: 900_000,
        prepare: whyNoConfluentTests,
        run: () => runConfluentTests(context, url),
      },
    ]
  },
}

async function runConfluentTests(context: SuiteContext, url: string): Promise<void> {
  const [python, cwd] = await Promise.all([installPython(), installConfluentTests()])
  const env = {
    BROKERS: context.server.bootstrap,
    SR_URL: url,
    PYTHONPATH: path.resolve(import.meta.dirname, '../registry'),
  }
  const pytest = ['-B', '-m', 'pytest', '-q', '--tb=short', '-p', 'existing_cluster']
  // Skip the two tests that would download Confluent 7.0.1 and expect one of its bugs.
  const args = [...pytest, '-k', 'not cp_7_0_1', 'tests/integration/schema_registry']
  const { stdout } = await runOrThrow(python, args, { cwd, env, timeoutMs: 600_000 })
  const summary = stdout.toString().trim().split('\n').at(-1)!
  check(summary.startsWith(`${CONFLUENT_TESTS} passed`), summary)
  console.log(`        ${summary}`)
}
