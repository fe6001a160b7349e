// Runs the relay of the guide on outboxes against PostgreSQL, while its commits fail and it is killed.

import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { installFromNpm } from '../../../harness/install/provide.ts'
import { CHRONIK, ROOT } from '../../../harness/paths.ts'
import { childProcessEnvironment } from '../../../harness/program.ts'
import { waitFor } from '../../../harness/wait.ts'
import { check, equal } from '../clients/host.ts'
import { startPostgres } from '../ecosystem/postgres.ts'
import type { Suite, SuiteContext } from '../suite.ts'

const PG = 'pg@8.23.1'
const [ROWS, FAILED_COMMITS, KILLS] = [3000, 2, 3]
const WAIT_MS_MAX = 60_000
/** The first commits fail after their jobs were added. A sequence counts them, because it is not rolled back. */
const FAIL_FIRST_COMMITS = `
  CREATE SEQUENCE commits;
  CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS
    $$ BEGIN IF nextval('commits') <= ${FAILED_COMMITS} THEN RAISE 'planted failure'; END IF; RETURN NULL; END $$;
  CREATE CONSTRAINT TRIGGER fail AFTER DELETE ON outbox INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION fail()`

export const outboxSuite: Suite = {
  name: 'outbox',
  needs: [],
  tests: (context) =>
    Promise.resolve(
      context.server.kind === 'chronik'
        ? [{ name: 'each committed row becomes one job', run: () => relayOutbox(context), timeoutMs: 400_000 }]
        : [],
    ),
}

async function relayOutbox(context: SuiteContext): Promise<void> {
  const { bootstrap } = context.server
  const guide = readFileSync(path.join(ROOT, 'docs/guides/outbox.md'), 'utf8')
  const [table, insert, relay] = [...guide.matchAll(/^```\w+\n([^]*?)^```/gm)].map(([, code]) => code!)
  const program = path.join(await installFromNpm('pg', [PG]), 'relay.mjs')
  const library = pathToFileURL(path.join(ROOT, 'dist/lib/queue.mjs')).href
  writeFileSync(program, relay!.replace('localhost:9092', bootstrap).replace('chronik/queue', library))
  const postgres = await startPostgres(context)
  const env = childProcessEnvironment({ PGHOST: '127.0.0.1', PGPORT: postgres.port, PGUSER: 'postgres' })
  const startRelay = () => context.start(process.execPath, [program], { env })
  const countRows = async (): Promise<number> => Number(await postgres.sql('SELECT count(*) FROM outbox'))
  try {
    await postgres.sql(`${table}${FAIL_FIRST_COMMITS}`)
    await postgres.sql(insert!)
    await postgres.sql(insert!.replace('ada', 'nobody').replace('COMMIT', 'ROLLBACK'))
    await postgres.sql(
      `INSERT INTO outbox (data) SELECT jsonb_build_object('to', n) FROM generate_series(1, ${ROWS}) n`,
    )
    for (let i = 0; i < FAILED_COMMITS; i++) {
      const failing = startRelay()
      await failing.ended
      check(failing.stderr.includes('planted failure'), failing.output)
    }
    for (let i = 0; i < KILLS; i++) {
      const [before, killed] = [await countRows(), startRelay()]
      await waitFor('a commit of the relay', WAIT_MS_MAX, async () => (await countRows()) < Math.max(1, before))
      await killed.stop('SIGKILL')
    }
    const relays = [startRelay(), startRelay()]
    await waitFor('an empty outbox', WAIT_MS_MAX, async () => (await countRows()) === 0)
    await Promise.all(relays.map((running) => running.stop()))
    const expected = ['ada@example.com', ...Array.from({ length: ROWS }, (_, i) => String(i + 1))]
    const recipients = await waitFor('all jobs', WAIT_MS_MAX, async () => {
      const { stdout } = await runOrThrow(CHRONIK, ['consume', 'emails', '-q', '-e', '-b', bootstrap])
      const found = stdout.toString().match(/(?<="to":"?)[\w@.]+/g) ?? []
      return new Set(found).size >= expected.length && found
    })
    equal(recipients.toSorted().join(), expected.toSorted().join(), 'the jobs')
  } finally {
    await postgres.stop()
  }
}
