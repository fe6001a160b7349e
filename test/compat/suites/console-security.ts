// Users, ACLs and quotas are created, changed and deleted in the console, and the changes take effect.

import { equal } from '../clients/host.ts'
import type { ConsolePage } from '../console-page.ts'
import type { Test } from '../suite.ts'
import { withSecuredConsole, SASL_WITH_ACLS_SETTINGS } from './console-guarded.ts'
import type { ConsoleFixture } from './console.ts'

export function securityTests(bench: ConsoleFixture): readonly Test[] {
  return [
    { name: 'users and ACLs', run: () => usersAndAcls(bench) },
    { name: 'ACLs without an authorizer', run: () => noAuthorizer(bench.console) },
    { name: 'quotas', run: () => quotas(bench.console) },
  ]
}

/** A user name that is awkward for the API, because `..` can't be used as a URL path segment. */
const USER = '..'

/** Waits until the table has these rows, ignoring the last cell, which holds buttons. */
function showsRows(console: ConsolePage, table: string, wanted: readonly (readonly string[])[]): Promise<void> {
  const shown = async (): Promise<unknown> => (await console.rows(table)).map((cells) => cells.slice(0, -1))
  return console.same(table, shown, async () => wanted)
}

function usersAndAcls(bench: ConsoleFixture): Promise<void> {
  const given = {
    name: 'with-acls',
    secret: 'admin:right',
    settings: [...SASL_WITH_ACLS_SETTINGS, 'super.users=User:admin'],
  }
  return withSecuredConsole(bench, given, async (console) => {
    const { page } = console
    /** Requests a nonexistent topic and returns the HTTP status: 401 if unauthenticated, 403 if unauthorized, and 404 if authorized. */
    const readStatus = async (password: string): Promise<number> => {
      const headers = { authorization: `Basic ${btoa(`${USER}:${password}`)}` }
      return (await fetch(`${console.origin}/api/v1/topics/orders/records`, { headers })).status
    }
    const typePasswords = async (password: string, repeated = password): Promise<void> => {
      await page.getByLabel('Password', { exact: true }).fill(password)
      await console.fill('Repeat the password', repeated)
    }
    await console.fill('User', 'admin')
    await console.fill('Password', 'right')
    await console.submit('Log in')
    await console.go('users')
    await console.press('Create user')
    await console.fill('User name', USER)
    await typePasswords('one', 'other')
    await console.press(/^Create$/)
    await console.shows('The two passwords do not match.')
    await typePasswords('one')
    await console.submit('Create')
    await console.press(`Change password: ${USER}`)
    await typePasswords('two')
    await console.submit('Save')
    equal([await readStatus('one'), await readStatus('two')], [401, 403], 'without an ACL')

    await page.getByRole('row').filter({ hasText: USER }).getByRole('link').click()
    await console.press('Create ACL')
    await console.fill('Resource name', 'ord')
    await page.getByLabel('Pattern').selectOption('prefixed')
    for (const name of ['Read', 'Write']) await page.getByRole('checkbox', { name }).check()
    await console.submit('Create')
    const row = (permission: string, operation: string): string[] => [
      `User:${USER}`,
      permission,
      operation,
      'Topic',
      'ord',
      'Prefixed',
      '*',
    ]
    equal(await readStatus('two'), 404, 'with an ACL')
    await console.press('Delete: Allow Write')
    await console.submit('Delete')
    await console.press('Edit: Allow Read')
    await console.submit('Save')
    await showsRows(console, 'ACLs', [row('Allow', 'Read')])
    await console.press('Edit: Allow Read')
    await page.getByLabel('Permission').selectOption('deny')
    await console.submit('Save')
    await showsRows(console, 'ACLs', [row('Deny', 'Read')])
    equal(await readStatus('two'), 403, 'with a Deny ACL')

    await console.go('users')
    await console.press(`Delete: ${USER}`)
    await console.submit('Delete')
    equal(await readStatus('two'), 401, 'after the user is deleted')
  })
}

async function noAuthorizer(console: ConsolePage): Promise<void> {
  await console.go('acls')
  await console.shows('Authorization is disabled')
  await console.go('')
  equal(console.complaints(/status of 400/), [], 'complaints but for the refusal')
}

async function quotas(console: ConsolePage): Promise<void> {
  const { page } = console
  const entity = 'user alice, default client ID'
  await console.go('quotas')
  await console.press('Create quota')
  await page.getByLabel('Applies to').selectOption('User and client ID')
  await console.fill('User name', 'alice')
  await page.getByRole('checkbox', { name: 'every client ID' }).check()
  await console.fill('Produce rate', '1048577')
  await console.fill('Request time', '12.5')
  await console.submit('Create')
  await showsRows(console, 'Quotas', [[entity, '1,048,577 B/s', '12.5%']])
  await console.press(`Edit: ${entity}`)
  await console.fill('Produce rate', '')
  await console.fill('Consume rate', '2000')
  await console.submit('Save')
  await showsRows(console, 'Quotas', [[entity, '2,000 B/s', '12.5%']])
  await console.press(`Delete: ${entity}`)
  await console.submit('Delete')
  await console.shows('There are no quotas yet')
}
