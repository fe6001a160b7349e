// Schemas are registered, checked and deleted in the console, within the registry's modes and the user's ACLs.

import { check, equal } from '../clients/host.ts'
import type { ConsolePage } from '../console-page.ts'
import type { Test } from '../suite.ts'
import { SASL_WITH_ACLS_SETTINGS, withSecuredConsole } from './console-guarded.ts'
import type { ConsoleFixture } from './console.ts'

export function schemaTests(fixture: ConsoleFixture): readonly Test[] {
  return [
    { name: 'schemas: register, check and delete', run: () => lifeCycle(fixture.console) },
    { name: 'schemas: references, modes and aliases', run: () => restrictions(fixture.console) },
    { name: 'schemas: ACLs', run: () => acls(fixture) },
    { name: 'schemas: findings of payload validation', run: () => findings(fixture.console) },
  ]
}

const record = (...fields: readonly object[]): string =>
  JSON.stringify({ type: 'record', name: 'Order', fields: [{ name: 'id', type: 'long' }, ...fields] })

const ADMIN = `Basic ${btoa('admin:right')}`

/** Calls the node's HTTP port, and returns the JSON of a response or the status of a refusal. */
async function call({ origin }: ConsolePage, path: string, method = 'GET', body?: unknown): Promise<unknown> {
  const headers = { 'content-type': 'application/json', authorization: ADMIN }
  const answer = await fetch(origin + path, { method, headers, ...(body ? { body: JSON.stringify(body) } : {}) })
  return answer.ok ? JSON.parse((await answer.text()) || 'null') : answer.status
}

const registry = (console: ConsolePage, path: string, method?: string, body?: unknown): Promise<unknown> =>
  call(console, `/schema-registry${path}`, method, body)

const button = ({ page }: ConsolePage, name: string) => page.getByRole('button', { name, exact: true })

async function deletePermanently(console: ConsolePage, action: string, subject: string): Promise<void> {
  await console.press(action)
  await console.page.getByRole('checkbox', { name: 'Delete permanently' }).check()
  check(await button(console, 'Delete permanently').isDisabled(), 'a permanent deletion needs the name')
  await console.fill('to confirm', subject)
}

async function lifeCycle(console: ConsolePage): Promise<void> {
  const subject = 'shop/orders?<b>-value'
  const versions = (query = '') => registry(console, `/subjects/${encodeURIComponent(subject)}/versions${query}`)
  await console.go('schemas')
  await console.press('Register schema')
  await console.fill('Subject', subject)
  await console.fill('Schema', record({ name: 'item', type: 'strnig' }))
  await button(console, 'Check').click()
  await console.page.getByRole('dialog').getByRole('status').getByText('strnig').waitFor()
  await console.fill('Schema', record())
  await button(console, 'Check').click()
  await console.shows(`${subject} has no versions to compare it with`)
  equal(await versions(), 404, 'the versions after a check')
  await console.submit('Register')
  await console.shows(`The schema is version 1 of ${subject}`)

  await console.page.getByRole('region', { name: 'Version 1' }).waitFor()
  await console.press('New version')
  check((await console.page.locator('textarea').inputValue()).includes('"name": "Order"'), 'the draft is the version')
  await console.fill('Schema', record({ name: 'item', type: 'string' }))
  await button(console, 'Check').click()
  await console.shows(`${subject} would refuse the schema`)
  await button(console, 'Register').click()
  await console.page.getByRole('alert').getByText('incompatible').waitFor()
  for (const name of ['item', 'note']) {
    if (name === 'note') await console.press('New version')
    await console.fill('Schema', record({ name, type: 'string', default: '' }))
    await button(console, 'Check').click()
    await console.shows(`The schema is compatible with ${subject}`)
    equal(await console.page.getByRole('alert').count(), 0, 'errors of an earlier draft')
    await console.submit('Register')
  }

  await console.press('Delete version 3')
  await console.submit('Delete')
  equal(
    [await versions(), await versions('?deleted=true')],
    [
      [1, 2],
      [1, 2, 3],
    ],
    'after a soft deletion',
  )
  await deletePermanently(console, 'Delete version 2', subject)
  await console.submit('Delete permanently')
  equal(await versions('?deleted=true'), [1, 3], 'after a permanent deletion')
  await deletePermanently(console, 'Delete subject', subject)
  await console.submit('Delete permanently')
  await button(console, 'Register schema').waitFor()
  equal(await versions('?deleted=true'), 404, 'after the deletion of the subject')
  equal(console.complaints(/status of 4(04|09|22)/), [], 'complaints of the page')
}

async function restrictions(console: ConsolePage): Promise<void> {
  const { page } = console
  const money = 'syntax = "proto3"; message Money { int64 cents = 1; }'
  await registry(console, '/subjects/money/versions', 'POST', { schemaType: 'PROTOBUF', schema: money })
  await console.go('schemas')
  await console.press('Register schema')
  await console.fill('Subject', 'bills-value')
  await page.getByLabel('Format').selectOption('Protobuf')
  await console.fill('Schema', 'syntax = "proto3"; import "money.proto"; message Bill { Money total = 1; }')
  await console.press('Add reference')
  await console.fill('Name of reference 1', 'money.proto')
  await console.fill('Subject of reference 1', 'money')
  await console.submit('Register')
  await page.getByRole('link', { name: 'money, version 1' }).click()
  await page.getByRole('heading', { name: 'money' }).waitFor()
  await console.press('Delete subject')
  await button(console, 'Delete').click()
  await page
    .getByRole('alert')
    .getByText(/reference/i)
    .waitFor()
  await console.submit('Cancel')

  for (const mode of ['READONLY', 'IMPORT']) {
    await registry(console, '/mode/money?force=true', 'PUT', { mode })
    await page.reload()
    await console.shows(`This subject is in the mode ${mode}`)
    equal(await button(console, 'Delete subject').isDisabled(), mode === 'READONLY', `deletion in ${mode}`)
    await page.getByRole('region', { name: 'Version 1' }).waitFor()
    await console.press('Check a schema')
    await page.getByRole('dialog').getByText(mode).waitFor()
    check(await button(console, 'Register').isDisabled(), `registration in ${mode}`)
    await button(console, 'Check').click()
    await console.shows('The schema is compatible with money')
    await console.submit('Cancel')
  }

  await registry(console, '/config/invoices-value', 'PUT', { alias: 'bills-value' })
  await console.go('schemas/invoices-value')
  await console.shows('message Bill')
  check(await button(console, 'Delete version 1').isDisabled(), 'deletion through an alias')
  await console.go('')
  equal(console.complaints(/status of 422/), [], 'complaints of the page')
}

function acls(fixture: ConsoleFixture): Promise<void> {
  const settings = [...SASL_WITH_ACLS_SETTINGS, 'super.users=User:admin']
  return withSecuredConsole(fixture, { name: 'schema-acls', secret: 'admin:right', settings }, async (console) => {
    const refusal = (operation: string) =>
      console.page.getByRole('alert').getByText(`ACL operation ${operation}`).waitFor()
    await registry(console, '/subjects/orders-value/versions', 'POST', { schema: record() })
    await call(console, '/api/v1/users', 'POST', { name: 'reader', password: 'secret' })
    const acl = { principal: 'User:reader', host: '*', permission: 'allow', operation: 'read', resource: 'topic' }
    await call(console, '/api/v1/acls', 'POST', { acl: { ...acl, name: '/subjects/', prefix: true } })
    await console.fill('User', 'reader')
    await console.fill('Password', 'secret')
    await console.submit('Log in')
    await console.go('schemas/orders-value')
    await console.press('New version')
    await console.fill('Schema', record({ name: 'item', type: 'string', default: '' }))
    await button(console, 'Check').click()
    await console.shows('The schema is compatible with orders-value')
    await button(console, 'Register').click()
    await refusal('write')
    await console.submit('Cancel')
    await console.press('Delete subject')
    await button(console, 'Delete').click()
    await refusal('delete')
    equal(await registry(console, '/subjects/orders-value/versions'), [1], 'the versions after the refusals')
  })
}

async function findings(console: ConsolePage): Promise<void> {
  const schema = { schemaType: 'JSON', schema: '{"additionalProperties":false}' }
  await registry(console, '/subjects/strict/versions', 'POST', schema)
  const configs = { 'chronik.value.payload.validation': 'warn', 'chronik.value.schema.subject': 'strict' }
  await console.api('/topics', 'POST', { name: 'warned', partitions: 1, configs })
  for (const value of ['{}', '{"<b>x</b>":1}']) await console.api('/topics/warned/records', 'POST', { value })
  const finding = /1 of 2 checked records is invalid; the latest is at partition 0, offset 1, .*<b>x<\/b>/
  await console.go('topics/warned')
  await console.shows('1 valid, 1 invalid and 0 unchecked records')
  await console.shows(finding)
  await console.go('')
  await console.shows('Payload validation has findings in 1 topic')
  await console.shows(finding)
  await console.go('schemas')
  await console.api('/topics/warned', 'DELETE')
  await registry(console, '/subjects/strict', 'DELETE')
}
