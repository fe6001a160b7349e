// Forms say beforehand what they change, and refuse or correct input that would have no effect.

import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { CHRONIK } from '../../../harness/paths.ts'
import type { ConfigEntry, GroupDetail, QuotaRow, TopicDetail } from '../../../console/api/types.ts'
import { check, equal } from '../clients/host.ts'
import type { ConsolePage } from '../console-page.ts'
import type { Test } from '../suite.ts'
import { commandJson, createTopic, ownPageTest, registerSchema, showsValues } from './console-own-page.ts'
import type { ConsoleFixture } from './console.ts'

const REFUSED = { expected: /status of 4(00|04|09)/ }

export function formTests(bench: ConsoleFixture): readonly Test[] {
  return [
    ownPageTest(bench, 'configs: payload validation is found and switched on', validation),
    ownPageTest(bench, 'configs: the panel of payload validation has its mode and a link', findingsPanel),
    ownPageTest(bench, 'configs: a subject that does not exist is named before it is saved', mistypedSubject),
    ownPageTest(bench, 'configs: an edit changes the selected node, or says that it changes all', oneNode),
    ownPageTest(bench, 'configs: switching deletion protection off asks first', protection),
    ownPageTest(bench, "forms: a principal is refused as a user's name", principals, REFUSED),
    ownPageTest(bench, 'forms: creating a quota that exists asks first', existingQuota),
    ownPageTest(bench, 'forms: a subject is trimmed', trimmedSubject),
    ownPageTest(bench, 'forms: a schema version that never existed', missingVersion, REFUSED),
    ownPageTest(bench, 'reset: the lagging topic is offered, and no target', resetDefaults),
    ownPageTest(bench, 'reset: a relative time stays that of the preview', relativeTime),
    ownPageTest(bench, 'reset: a time in the future asks first', futureTime, REFUSED),
    ownPageTest(bench, 'reset: a deleted group is not created again', deletedGroup, REFUSED),
    ownPageTest(bench, 'reset: afterwards, no message is blamed for a stopped group', hintAfterReset),
  ]
}

const FIND_CONFIG = 'Find a config by name or description'

async function editConfig(console: ConsolePage, name: string): Promise<void> {
  await console.fill(FIND_CONFIG, name)
  await console.page.getByRole('button', { name: `Edit ${name}`, exact: true }).click()
}

const overridesOf = async (console: ConsolePage, topic: string) =>
  (await console.api<TopicDetail>(`/topics/${topic}`)).configs

async function validation(console: ConsolePage): Promise<void> {
  const name = 'chronik.value.payload.validation'
  await createTopic(console, 'unvalidated')
  await console.go('topics/unvalidated')
  await editConfig(console, name)
  await console.shows('Default: off')
  const value = console.page.getByRole('dialog').getByRole('combobox')
  equal(await value.getByRole('option').allInnerTexts(), ['off', 'warn', 'reject'], 'the choices')
  await value.selectOption('warn')
  await console.shows('Changes off to warn.')
  await console.submit('Save')
  equal(await overridesOf(console, 'unvalidated'), { [name]: 'warn' }, 'the overrides')
  await console.api('/topics/unvalidated/configs', 'PATCH', { unset: [name] })
  await console.shows(/^off$/)
}

async function findingsPanel(console: ConsolePage): Promise<void> {
  await registerSchema(console, 'objects', { type: 'object' })
  const configs = { 'chronik.value.payload.validation': 'warn', 'chronik.value.schema.subject': 'objects' }
  await createTopic(console, 'checked', ['{}', '[]'], { configs })
  await console.go('topics/checked')
  const panel = console.page.getByRole('region', { name: 'Payload validation' })
  const [title, mode] = [
    await panel.locator('h2').boundingBox(),
    await panel.getByText('Mode: warn for values.').boundingBox(),
  ]
  equal(mode!.x, title!.x, 'the left edge of the text')
  await panel.getByRole('link', { name: 'Show the latest invalid record' }).click()
  await showsValues(console, ['[]'])
  await console.go('schemas')
  await console.api('/topics/checked?consent=true', 'DELETE')
}

async function mistypedSubject(console: ConsolePage): Promise<void> {
  const name = 'chronik.value.schema.subject'
  await registerSchema(console, 'spelled', { type: 'object' })
  await createTopic(console, 'mistyped')
  await console.go('topics/mistyped')
  await editConfig(console, name)
  await console.fill('Value', 'speled')
  await console.press(/^Save$/)
  await console.shows(/the subject speled .* has no version/)
  await console.submit('Cancel')
  equal(await overridesOf(console, 'mistyped'), {}, 'the overrides after the warning')
  await editConfig(console, name)
  await console.fill('Value', 'spelled')
  await console.submit('Save')
  equal(await overridesOf(console, 'mistyped'), { [name]: 'spelled' }, 'the overrides')

  await console.go('topics')
  await console.press('Create topic')
  await console.fill('Name', 'born-mistyped')
  await console.press('Add config')
  await console.fill('Name of config 1', name)
  await console.fill('Value of config 1', 'speled')
  await console.submit('Create')
  await console.shows(/^Created topic born-mistyped\. .*the subject speled .* has no version/)
}

async function oneNode(console: ConsolePage, { cluster }: ConsoleFixture): Promise<void> {
  const name = 'message.max.bytes'
  const valuesAre = (...wanted: string[]) => {
    const described = async (): Promise<unknown> => {
      const rows = await commandJson<{ node: number | null; value: string }>(
        cluster.bootstrap(),
        `cluster config describe ${name}`,
      )
      return rows.filter(({ node }) => node !== null).map(({ value }) => value)
    }
    return console.same(`${name} of each node`, described, async () => wanted)
  }
  const { configs } = await console.api<{ configs: ConfigEntry[] }>('/configs')
  const before = configs.find((config) => config.name === name)!.value!
  try {
    await console.go('configs?node=2')
    await editConfig(console, name)
    await console.fill('Value', '3000000')
    await console.submit('Save')
    await valuesAre(before, '3000000', before)
    await console.shows('dynamic, this node')
    await editConfig(console, name)
    await console.page.getByLabel('Remove this override').check()
    await console.shows('Removes the value 3000000 on node 2')
    await console.submit('Save')
    await valuesAre(before, before, before)
    await console.go('configs')
    await console.page.reload()
    await editConfig(console, name)
    await console.fill('Value', '2000000')
    await console.shows(`Changes ${before} to 2000000 on all nodes.`)
    await console.submit('Save')
    await valuesAre('2000000', '2000000', '2000000')
  } finally {
    await console.api('/configs', 'PATCH', { unset: [name] })
  }
}

async function protection(console: ConsolePage): Promise<void> {
  const name = 'chronik.deletion.protection'
  await createTopic(console, 'protected', [], { configs: { [name]: 'true' } })
  await console.go('topics/protected')
  await editConfig(console, name)
  await console.page.locator('dialog :focus').waitFor()
  await console.page.keyboard.press('ControlOrMeta+a')
  await console.page.keyboard.type('false')
  await console.press(/^Save$/)
  await console.shows('it can be deleted')
  equal((await overridesOf(console, 'protected'))[name], 'true', 'the protection before the consent')
  await console.submit('Change it')
  equal((await overridesOf(console, 'protected'))[name], 'false', 'the protection')
}

const quotasOf = async (console: ConsolePage) => (await console.api<{ quotas: QuotaRow[] }>('/quotas')).quotas

async function principals(console: ConsolePage): Promise<void> {
  const before = await quotasOf(console)
  await console.go('quotas')
  await console.press('Create quota')
  await console.fill('User name', 'User:ANONYMOUS')
  await console.fill('Produce rate', '1000')
  await console.press(/^Create$/)
  await console.shows('give the user name without User:, as in ANONYMOUS')
  await console.submit('Cancel')
  equal(await quotasOf(console), before, 'the quotas')
  await console.go('users')
  await console.press('Create user')
  for (const label of ['Password', 'Repeat the password']) await console.fill(label, 'secret')
  for (const [name, refusal] of [
    ['User:carol', 'as in carol'],
    ['carol ', 'ends with white space'],
  ] as const) {
    await console.fill('User name', name)
    await console.press(/^Create$/)
    await console.shows(refusal)
  }
}

async function existingQuota(console: ConsolePage): Promise<void> {
  const entity = { user: 'dave' }
  const rate = async () =>
    (await quotasOf(console)).find((row) => row.entity.user === 'dave')?.values['producer_byte_rate']
  await console.api('/quotas', 'PATCH', { entity, values: { producer_byte_rate: 1000 } })
  await console.go('quotas')
  await console.press('Create quota')
  await console.fill('User name', 'dave')
  await console.fill('Produce rate', '2000')
  await console.press(/^Create$/)
  await console.shows('This replaces a quota of user dave: produce rate 1,000 B/s.')
  equal(await rate(), 1000, 'the rate before the consent')
  await console.submit('Create anyway')
  equal(await rate(), 2000, 'the rate')
  await console.api('/quotas', 'PATCH', { entity, values: { producer_byte_rate: null } })
}

async function trimmedSubject(console: ConsolePage): Promise<void> {
  await registerSchema(console, 'people-value', { type: 'object' })
  await console.go('schemas')
  await console.press('Register schema')
  await console.fill('Subject', 'people-value ')
  await console.page.getByLabel('Format').selectOption('JSON')
  await console.fill('Schema', '{"type":"object","title":"A person"}')
  await console.submit('Register')
  await console.shows('The schema is version 2 of people-value,')
  equal(await registerSchema(console, 'people-value ', { type: 'string' }), 422, "the registry's status")
}

async function missingVersion(console: ConsolePage): Promise<void> {
  await registerSchema(console, 'young', { type: 'object' })
  await console.go('schemas/young?version=99')
  await console.page.getByRole('alert').waitFor()
  const text = (await console.page.locator('main').textContent())!
  check(!/deleted|Delete version/.test(text) && text.includes('Not found'), text)
}

/** Opens the dialog for a new group, which has read the topic ID-a, and none of the two messages of ID-b. */
async function openReset(console: ConsolePage, id: string): Promise<void> {
  for (const [topic, to] of [
    [`${id}-a`, 'latest'],
    [`${id}-b`, 'earliest'],
  ] as const) {
    await createTopic(console, topic, ['1', '2'])
    await console.api(`/groups/${id}/offsets`, 'POST', { topic, to })
  }
  await console.go(`groups/${id}`)
  await console.press('Reset offsets')
}

async function resetToTime(console: ConsolePage, id: string, time: string): Promise<void> {
  await openReset(console, id)
  await console.fill('Topic', `${id}-b`)
  await console.page.getByLabel('Reset to').selectOption('time')
  await console.page.getByRole('dialog').getByRole('combobox', { name: 'Time', exact: true }).fill(time)
}

const committedOf = async (console: ConsolePage, id: string) =>
  (await console.api<GroupDetail>(`/groups/${id}`)).offsets.map(({ committed }) => committed)

async function resetDefaults(console: ConsolePage): Promise<void> {
  await openReset(console, 'behind')
  const dialog = console.page.getByRole('dialog')
  equal(await dialog.getByRole('combobox', { name: 'Topic' }).inputValue(), 'behind-b', 'the topic')
  equal(await dialog.getByLabel('Reset to').inputValue(), '', 'the target')
  check(await dialog.getByRole('button', { name: 'Reset' }).isDisabled(), 'a reset is offered without a target')
}

async function relativeTime(console: ConsolePage): Promise<void> {
  const { page } = console
  await resetToTime(console, 'drifting', '-15m')
  const meaning = page.locator('.time-input small')
  const typed = await meaning.innerText()
  await page.clock.setSystemTime(Date.now() + 3_600_000)
  // A change of the selection computes the reset again.
  await page.getByLabel('Partition 0', { exact: true }).uncheck()
  await page.getByLabel('Partition 0', { exact: true }).check()
  equal(await meaning.innerText(), typed, 'the time an hour later')
  await console.submit('Reset')
  equal(await committedOf(console, 'drifting'), [2, 0], 'the offsets')
}

async function futureTime(console: ConsolePage, { cluster }: ConsoleFixture): Promise<void> {
  await resetToTime(console, 'early', '2099-01-01')
  await console.press(/^Reset$/)
  await console.shows('the time is in the future')
  const command = `group reset-offsets early --topic early-b --to-datetime 2099-01-01 --execute --bootstrap ${cluster.bootstrap()}`
  const said = await runOrThrow(CHRONIK, command.split(' ')).then(() => '', String)
  check(said.includes('the time is in the future'), `the command said: ${said}`)
  equal(await committedOf(console, 'early'), [2, 0], 'the offsets before the consent')
  await console.submit('Reset anyway')
  equal(await committedOf(console, 'early'), [2, 2], 'the offsets')
}

async function hintAfterReset(console: ConsolePage, { cluster }: ConsoleFixture): Promise<void> {
  await createTopic(console, 'poisoned', ['1', '2', '3', '4'])
  await runOrThrow(CHRONIK, `consume poisoned --group skipper --max 1 --bootstrap ${cluster.bootstrap()}`.split(' '))
  await console.go('groups/skipper')
  // A group counts as stopped half a minute after its last member has left.
  await console.page.getByRole('button', { name: 'Skip to an offset' }).click({ timeout: 90_000 })
  await console.fill('Offset of partition 0', '2')
  await console.submit('Reset')
  await console.shows('its offset was reset, and no consumer has joined since')
  equal(await console.page.getByText('If a message blocks it').count(), 0, 'the hints at a blocking message')
}

async function deletedGroup(console: ConsolePage): Promise<void> {
  const { page } = console
  await openReset(console, 'gone')
  await page.getByLabel('Reset to').selectOption('latest')
  const reset = page.getByRole('dialog').getByRole('button', { name: 'Reset', disabled: false })
  await reset.waitFor()
  await console.api('/groups/gone?consent=true', 'DELETE')
  // The page's refresh may have noticed the deletion, and closed the dialog.
  await page.evaluate(`document.querySelector('dialog form')?.requestSubmit()`)
  await console.shows('there is no group gone')
  equal((await fetch(`${console.origin}/api/v1/groups/gone`)).status, 404, 'the status of the group')
}
