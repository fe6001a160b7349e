// Tests the web console in a real browser. Every view must match the admin API, even while nodes are killed, and the page must not
// violate its content security policy.

import path from 'node:path'
import { ClusterProcesses, PORTS_PER_CLUSTER } from '#commands/testbed/processes/nodes.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { openBrowser } from '../../../harness/browser.ts'
import { equal } from '../clients/host.ts'
import { ConsolePage } from '../console-page.ts'
import type { SuiteContext, Suite, Test } from '../suite.ts'
import { accessibilityTests } from './console-accessibility.ts'
import { encodingTests } from './console-encodings.ts'
import { dataFidelityTests } from './console-exact.ts'
import { failureTests } from './console-failures.ts'
import { formTests } from './console-forms.ts'
import { icebergTests } from './console-iceberg.ts'
import { jobTests } from './console-jobs.ts'
import { layoutTests } from './console-layout.ts'
import { linkTests } from './console-links.ts'
import { pushTests } from './console-push.ts'
import { listTests } from './console-lists.ts'
import { queryTests } from './console-query.ts'
import { readingTests } from './console-reading.ts'
import { resendTests } from './console-resend.ts'
import { schemaTests } from './console-schemas.ts'
import { searchTests } from './console-search.ts'
import { securityTests } from './console-security.ts'
import { conditionTests } from './console-conditions.ts'
import { tailTests } from './console-tail.ts'
import { timingTests } from './console-timing.ts'
import { transactionTests } from './console-transactions.ts'
import { consoleWorkflowTests } from './console-use.ts'
import { viewTests } from './console-views.ts'
import { writeSampleReport } from './console-report.ts'

/** The cluster and the open page that all tests of the console suite share. */
export interface ConsoleFixture {
  readonly cluster: ClusterProcesses
  /** Served by node 1. */
  readonly console: ConsolePage
  /** Opens a separate page. */
  readonly open: (httpPort: number, options?: Parameters<typeof ConsolePage.open>[2]) => Promise<ConsolePage>
  readonly directory: string
  /** A page at this port may read tails from the cluster. */
  readonly foreignPagePort: number
}

export const consoleSuite: Suite = {
  name: 'console',
  needs: ['chromium'],
  async tests(context) {
    const bench = await prepare(context)
    return [
      viewTests,
      consoleWorkflowTests,
      dataFidelityTests,
      encodingTests,
      schemaTests,
      resendTests,
      transactionTests,
      jobTests,
      queryTests,
      searchTests,
      readingTests,
      layoutTests,
      linkTests,
      pushTests,
      icebergTests,
      securityTests,
      timingTests,
      listTests,
      formTests,
      accessibilityTests,
      tailTests,
      conditionTests,
      failureTests,
    ]
      .flatMap((tests) => tests(bench))
      .map((test) => withoutComplaints(test, bench.console))
  },
}

async function prepare(context: SuiteContext): Promise<ConsoleFixture> {
  const directory = path.join(context.directory, 'console')
  const reports = path.join(directory, 'reports')
  writeSampleReport(reports)
  const foreignPagePort = await freePorts(1)
  const cluster = new ClusterProcesses({
    directory,
    nodes: 3,
    portBase: await freePorts(PORTS_PER_CLUSTER),
    settings: [
      `chaos.reports.dir=${reports}`,
      'chronik.sql.enable=true',
      `http.tail.origins=http://127.0.0.1:${foreignPagePort}`,
    ].flatMap((setting) => ['--set', setting]),
  })
  context.atEnd(() => cluster.close())
  const [browser] = await Promise.all([openBrowser(), cluster.open()])
  context.atEnd(() => browser.close())
  const open: ConsoleFixture['open'] = (port, options) => ConsolePage.open(browser, port, options)
  return { cluster, console: await open(cluster.httpPort(1)), open, directory, foreignPagePort }
}

function withoutComplaints(test: Test, console: ConsolePage): Test {
  return {
    ...test,
    run: async () => {
      await test.run()
      equal(console.complaints(), [], 'complaints of the page')
    },
  }
}
