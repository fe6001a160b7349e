// Runs the `chronik` commands of the manual's main pages in order, against the secured node that security.md starts. Every command
// must exit with 0. All deviations from the pages are in `SKIPPED`, `substitutions` and `ADAPTED`.

import { mkdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import type { Program } from '../../../harness/program.ts'
import { run } from '#commands/testbed/processes/process.ts'
import { commandLines } from '../../../harness/docs/manual-commands.ts'
import { check } from '../clients/host.ts'
import { aptInstallIfMissing, runsSuccessfully, throwIfInstallFailed } from '../../../harness/install/provide.ts'
import type { SuiteContext, Suite } from '../suite.ts'
import { followTutorial } from './tutorial.ts'

const root = path.resolve(import.meta.dirname, '../../..')

/** Each page, with a script that creates its prerequisites. The first page starts the node, and the last restarts it. */
const PAGES: Readonly<Record<string, string>> = {
  'docs/operations/security.md': 'mkdir bucket && openssl rand -hex 32 > secret',
  'README.md': '',
  'docs/guides/command-line.md': 'chronik topic delete orders --yes',
  'docs/reference/produce.md': `echo '[{"id":"1"}]' | tee order.json > orders.json
    printf 'Prices of January;;\\n\\nArticle;Price\\nM5;1,50\\nM6;2,10\\n' > prices.csv
    chronik topic create prices
    chronik topic create customers --config cleanup.policy=compact`,
  'docs/reference/consume.md': `printf '#!/bin/sh\\ncat >> shipped\\n' > ship.sh && chmod +x ship.sh`,
  'docs/guides/schema-registry.md': `echo '{"type": "record", "name": "Order", "fields": []}' > order.avsc`,
  'docs/guides/queues.md': '',
  'docs/operations/production.md':
    'chronik topic create payments --partitions 3 && echo paid | chronik produce payments',
  'docs/operations/upgrade.md': '',
  'docs/operations/acls.md': '',
  'docs/operations/quotas.md': '',
  'docs/guides/cluster-file.md': '',
  'docs/operations/tiered-storage.md': 'echo first | chronik produce orders',
  'docs/operations/backup.md': 'mkdir backups && head -c 32 /dev/urandom | base64 > backup.key',
  'docs/operations/restore.md': 'chronik topic delete orders --yes',
  'docs/operations/authentication.md': 'rm alice.properties alice.kcat && chronik user delete alice --yes',
}

/** Command prefixes that are skipped, with the reason. */
const SKIPPED: Readonly<Record<string, string>> = {
  'chronik chaos leader-kill': 'starts a cluster of its own',
  'chronik acl remove --user alice --host inactive-': 'needs an ACL that an earlier version stored',
  'chronik schema import --from': 'needs another registry',
}

/** Replaces the manual's addresses and paths with those of the test. */
const substitutions = (port: number): readonly [RegExp, string][] => [
  [/(node\d|10\.0\.0\.\d):9092/g, `127.0.0.1:${port}`],
  [/127\.0\.0\.1:9099/g, `127.0.0.1:${port + 2}`],
  [/\/etc\/chronik\/chronik\.toml/g, 'secure/node-1/chronik.toml'],
  [/\/mnt\/backups/g, '"$PWD/backups"'],
]

/** Arguments that a reader would add or fill in. In a replacement, `$&` is the match. */
const ADAPTED: readonly [RegExp, string][] = [
  [/^chronik secure init$/, '$& --kafka-port $PORT --http-port $((PORT + 1))'],
  // These commands only generate files for other clusters, so use a temporary directory.
  [/^chronik secure init --node .*/, '$& --dir "$(mktemp -d -p .)"'],
  [/^chronik start .*/, '$& --set "chronik.object.store=file://$PWD/bucket"'],
  // Add --once so that the backup terminates, and make a second copy for the manual's delete example.
  [/^chronik backup --bootstrap .*/, '$& --once && $& --once --new-base'],
  [
    /--copy \d+-\w+/,
    `--copy "$(chronik backup list --store backups | grep -oE '[0-9]{14}-[0-9a-f]{12}' | sort | sed -n 1p)"`,
  ],
  [/^(chronik restore .*--at) \S+/, '$1 now'],
  // The test restores into the cluster that it backed up, which still has most topics.
  [/^chronik restore .*--key-file .*/, '$& --skip-existing'],
  // Pass --yes, because the test has no terminal to answer the confirmation prompt.
  [/^chronik (acl remove|quota remove|user delete|user revoke) .*/, '$& --yes'],
  [/^chronik user add prometheus .*/, 'openssl rand -hex 16 > prometheus-password && $&'],
  [/^chronik user add admin .*/, 'unset CHRONIK_COMMAND_CONFIG; $& --password-file prometheus-password'],
]

export const manualCommandsSuite: Suite = {
  name: 'manual',
  needs: ['kcat'],
  async tests(context) {
    if (context.server.kind !== 'chronik') return []
    throwIfInstallFailed(
      await aptInstallIfMissing(
        async () =>
          (await runsSuccessfully('jq', ['-V'])) &&
          (await runsSuccessfully('openssl', ['version'])) &&
          (await runsSuccessfully('curl', ['-V'])),
        ['jq', 'openssl', 'curl'],
      ),
    )
    const reader = new Reader(context, await context.freePorts(3))
    const all = Object.keys(PAGES).flatMap(linesOf)
    const stale = [
      ...Object.keys(SKIPPED).filter((start) => !all.some((line) => line.startsWith(start))),
      ...ADAPTED.map(([pattern]) => pattern).filter((one) => !all.some((line) => one.test(line))),
    ]
    check(stale.length === 0, `no command of the manual matches ${stale.join(', ')}`)
    const pages = Object.keys(PAGES).map((page) => ({
      name: `the commands of ${page}`,
      timeoutMs: 600_000,
      run: () => reader.follow(page),
    }))
    return [{ name: 'the tutorial', timeoutMs: 600_000, run: () => followTutorial(context) }, ...pages]
  },
}

function linesOf(page: string): string[] {
  const lines = commandLines(readFileSync(path.join(root, page), 'utf8'))
  return lines.map((line) => line.replaceAll('./bin/chronik', 'chronik'))
}

/** Runs the manual's commands in a shell, as a reader would. */
class Reader {
  readonly #context: SuiteContext
  readonly #port: number
  readonly #cwd: string
  #node: Program | undefined

  constructor(context: SuiteContext, port: number) {
    this.#context = context
    this.#port = port
    this.#cwd = path.join(context.directory, 'manual')
    mkdirSync(this.#cwd)
  }

  async follow(page: string): Promise<void> {
    const lines = linesOf(page)
    check(lines.length > 0, `${page} has no commands`)
    const failures = [await this.#failureOf(PAGES[page] ?? '')]
    for (const line of lines) {
      const reason = Object.entries(SKIPPED).find(([start]) => line.startsWith(start))?.[1]
      if (reason !== undefined) console.log(`        not run, ${reason}: ${line}`)
      else if (line.startsWith('chronik start')) await this.#start(this.#localized(line))
      else failures.push(await this.#failureOf(this.#localized(line)))
    }
    check(failures.join('') === '', failures.join(''))
  }

  #localized(line: string): string {
    const local = [...substitutions(this.#port), ...ADAPTED].reduce(
      (text, [pattern, replacement]) => text.replace(pattern, replacement),
      line,
    )
    // Reject commands that still name a foreign address, S3, sudo or an absolute path, so that an example can't touch anything
    // outside the test.
    const ours = [0, 1, 2].map((offset) => `127.0.0.1:${this.#port + offset}`)
    const named = local.match(/[\w.-]+:\d{4,5}\b|s3:\/\/|sudo |(?<= )\/\w+/g) ?? []
    const foreign = named.filter((one) => !ours.includes(one))
    const onlyWritesConfigs = /^chronik secure init .*--dir "\$\(mktemp/.test(local)
    check(foreign.length === 0 || onlyWritesConfigs, `substitute or skip ${foreign.join(', ')} in: ${line}`)
    return local
  }

  #shell(environment: string, script: string): string[] {
    const prelude = `unset "\${!CHRONIK_@}"; PORT=${this.#port}; PATH="$1:$PATH"; ${environment}`
    return ['-e', '-o', 'pipefail', '-c', `${prelude}\n${script}`, 'manual', path.join(root, 'bin')]
  }

  /** Runs the script and returns a failure report, or an empty string on success. */
  async #failureOf(script: string): Promise<string> {
    const args = this.#shell('export CHRONIK_COMMAND_CONFIG=secure/admin.properties', script)
    const { code, stdout, stderr } = await run('bash', args, { cwd: this.#cwd, timeoutMs: 120_000 })
    return code === 0 ? '' : `$ ${script}\n${stdout.toString()}${stderr}exit code ${code}\n`
  }

  async #start(line: string): Promise<void> {
    await this.#node?.stop('SIGTERM')
    const args = this.#shell('', `exec ${line}`)
    this.#node = this.#context.start('bash', args, { cwd: this.#cwd })
    await this.#node.until('the node', async () => (await this.#failureOf('chronik topic list')) === '')
  }
}
