// Follows the guide on webhooks as a reader does, with its page open in a browser. Every command must print what the guide shows.
// Only the ports differ.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import type { Page } from 'playwright-core'
import { run } from '#commands/testbed/processes/process.ts'
import { openBrowser, openPage } from '../../../harness/browser.ts'
import { extractConsoleExamples, matchesDocumentedOutput } from '../../../harness/docs/manual-commands.ts'
import { ROOT } from '../../../harness/paths.ts'
import { waitFor } from '../../../harness/wait.ts'
import { check } from '../clients/host.ts'
import type { SuiteContext } from '../suite.ts'

const GUIDE = 'docs/guides/webhooks.md'
const WAIT_MS_MAX = 60_000

export async function followWebhookGuide(context: SuiteContext): Promise<void> {
  const kafka = await context.freePorts(10)
  const [raft, http, site] = [kafka + 3, kafka + 6, kafka + 9]
  const guide = readFileSync(path.join(ROOT, GUIDE), 'utf8').replaceAll(/\b(6092|8000)\b/g, (port) =>
    String(port === '6092' ? http : site),
  )
  const foreign = (guide.match(/[\w.-]+:\d{4,5}\b/g) ?? []).filter(
    (at) => ![http, site].some((port) => at === `127.0.0.1:${port}`),
  )
  check(foreign.length === 0, `${GUIDE} uses addresses outside its own cluster: ${foreign.join(', ')}`)
  const cwd = path.join(context.directory, 'webhook-guide')
  // A listing begins with a comment that names its file.
  for (const [, text = '', name = ''] of guide.matchAll(/^```(?:sh|html)\n((?:#|<!--) (\S+)[^]*?)^```/gm)) {
    mkdirSync(path.dirname(path.join(cwd, name)), { recursive: true })
    writeFileSync(path.join(cwd, name), text)
  }
  const shell = (lines: string): string[] => {
    const setUp = `exec 2>&1; unset "\${!CHRONIK_@}"; export LC_ALL=C no_proxy=127.0.0.1 PATH="$0:$PATH"`
    return ['-o', 'pipefail', '-c', `${setUp}\n${lines}`, path.join(ROOT, 'bin')]
  }
  const [start, ...steps] = extractConsoleExamples(guide)
  check(start?.command.startsWith('chronik dev ') === true, `${GUIDE} does not begin with chronik dev`)
  const ports = `--kafka-port ${kafka} --raft-port ${raft} --http-port ${http}`
  const cluster = context.start('bash', shell(`exec ${start!.command} ${ports}`), { cwd })
  const browser = await openBrowser()
  try {
    const { page } = await openPage(browser)
    await cluster.says(/Lines to paste/)
    for (const { command, output } of steps) {
      if (command.includes('http.server')) {
        await context.start('bash', shell(`PYTHONUNBUFFERED=1 exec ${command}`), { cwd }).says(/Serving HTTP/)
        await breakFirstTail(page)
        await page.goto(`http://127.0.0.1:${site}`)
        await untilListed(page, ['ada paid 19.99'])
        continue
      }
      const addresses = `export CHRONIK_BOOTSTRAP=127.0.0.1:${kafka} CHRONIK_CLUSTER_HTTP=127.0.0.1:${http}`
      const { code, stdout } = await run('bash', shell(`${addresses}\n${command}`), { cwd, timeoutMs: WAIT_MS_MAX })
      const printed = stdout.toString()
      check(
        code === 0 && matchesDocumentedOutput(output, printed),
        `$ ${command}\n${printed.trim()}\nexit code ${code}; the guide shows:\n${output}`,
      )
    }
    await untilListed(page, ['ada paid 19.99', 'bob paid 5.01', 'bob paid 5.01'])
  } finally {
    await browser.close()
    await cluster.stop('SIGINT')
  }
}

/** Plays a proxy during a restart: the first stream ends after one record, and the reconnect gets status 502. */
async function breakFirstTail(page: Page): Promise<void> {
  let requests = 0
  await page.route(/\/events\?/, async (route) => {
    const headers = { 'content-type': 'text/event-stream', 'access-control-allow-origin': '*' }
    if (++requests > 2) return route.continue()
    if (requests === 2) return route.fulfill({ status: 502, headers })
    let body = ''
    for await (const bytes of (await fetch(route.request().url())).body!) {
      body += Buffer.from(bytes).toString()
      if (/"offset":[^]*\n\n$/.test(body)) break
    }
    return route.fulfill({ headers, body })
  })
}

async function untilListed(page: Page, wanted: readonly string[]): Promise<void> {
  await waitFor(`the page to list ${wanted.join(', ')}`, WAIT_MS_MAX, async () =>
    isDeepStrictEqual(await page.getByRole('listitem').allTextContents(), wanted),
  )
}
