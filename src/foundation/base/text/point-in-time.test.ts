// Tests that a user-supplied date has exactly one interpretation or is rejected with a reason.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { parsePointInTime, type UserClock } from './point-in-time.ts'

const HOUR_MS = 3_600_000
const TOKYO = 9 * HOUR_MS
/** 2026-12-22 08:00 in Tokyo, which is the day before in UTC. */
const NOW_MS = Date.UTC(2026, 11, 21, 23)
const tokyo: UserClock = { nowMs: NOW_MS, offsetMs: () => TOKYO }

function read(text: string, clock = tokyo): string {
  const found = parsePointInTime(text, clock)
  return found.ok ? new Date(found.timeMs).toISOString() : found.message
}

test('a date without a time means local midnight, in every supported notation', () => {
  for (const day of [
    '2026-12-20',
    '20261220',
    '2026/12/20',
    '2026.12.20',
    '20.12.2026',
    '12/20/2026',
    '20 Dec 2026',
    '20-Dec-2026',
    'Sunday, 20 December 2026',
    'Dec 20, 2026',
    ' 2026-12-20 ',
  ]) {
    assert.equal(read(day), '2026-12-19T15:00:00.000Z', day)
    for (const time of ['8:30', '08:30:00', '08:30:00.000', '8:30 am']) {
      assert.equal(read(`${day.trim()} ${time}`), '2026-12-19T23:30:00.000Z', `${day} ${time}`)
    }
    for (const time of ['20:30Z', '8:30 PM UTC', '21:30:00+01:00', '21:30 +0100', '19:30-1']) {
      assert.equal(read(`${day.trim()} ${time}`), '2026-12-20T20:30:00.000Z', `${day} ${time}`)
    }
  }
  assert.equal(read('2026-12'), '2026-11-30T15:00:00.000Z')
  assert.equal(read('20261220T083000Z'), '2026-12-20T08:30:00.000Z')
  assert.equal(read('2026-12-20T08:30:00.123456789Z'), '2026-12-20T08:30:00.123Z')
  assert.equal(read('2026-12-20T24:00Z'), '2026-12-21T00:00:00.000Z')
  assert.equal(read('Sun Dec 20 08:30:00 UTC 2026'), '2026-12-20T08:30:00.000Z')
  assert.equal(read('Sun, 20 Dec 2026 08:30:00 GMT'), '2026-12-20T08:30:00.000Z')
  assert.equal(read('2028-02-29T00:00Z'), '2028-02-29T00:00:00.000Z')
})

test('ten digits are seconds, thirteen milliseconds', () => {
  assert.equal(read('1798033569'), '2026-12-23T13:46:09.000Z')
  assert.equal(read('1798033569.25'), '2026-12-23T13:46:09.250Z')
  assert.equal(read('1798033569123'), '2026-12-23T13:46:09.123Z')
  assert.equal(read('0'), '1970-01-01T00:00:00.000Z')
  for (const digits of ['1', '179803356', '17980335691', '1798033569123000']) {
    assert.match(read(digits), /nor seconds \(10 digits\) or milliseconds \(13 digits\)/, digits)
  }
})

test('relative times are accepted interactively, but not in files', () => {
  for (const [text, time] of [
    ['now', '2026-12-21T23:00:00.000Z'],
    ['today', '2026-12-21T15:00:00.000Z'],
    ['Yesterday', '2026-12-20T15:00:00.000Z'],
    ['yesterday 08:30', '2026-12-20T23:30:00.000Z'],
    ['tomorrow at 8 am', '2026-12-22T23:00:00.000Z'],
    ['-1h', '2026-12-21T22:00:00.000Z'],
    ['-1h30m', '2026-12-21T21:30:00.000Z'],
    ['- 2 days', '2026-12-19T23:00:00.000Z'],
    ['90 minutes ago', '2026-12-21T21:30:00.000Z'],
    ['an hour ago', '2026-12-21T22:00:00.000Z'],
    ['1.5h ago', '2026-12-21T21:30:00.000Z'],
  ] as const) {
    assert.equal(read(text), time, text)
    assert.match(read(text, { ...tokyo, nowMs: undefined }), /not a date; write it like/, text)
  }
  assert.match(read('-100'), /no unit; write it like -90m/)
  assert.match(read('-3 moons'), /moons is not one of ms, s, m, h, d, w/)
})

test('an ambiguous or nonexistent date is rejected with the reason', () => {
  for (const [text, reason] of [
    ['01.12.2026', '01.12.2026 is ambiguous; write 2026-12-01 or 2026-01-12'],
    ['1/12/2026 8:00', '1/12/2026 8:00 is ambiguous; write 2026-12-01 or 2026-01-12'],
    ['2026-02-30', '2026-02-30: 2026-02 has 28 days'],
    ['2026-02-29', '2026-02-29: 2026-02 has 28 days'],
    ['2100-02-29', '2100-02-29: 2100-02 has 28 days'],
    ['31.04.2026', '31.04.2026: 2026-04 has 30 days'],
    ['2026-13-01', '2026-13-01: there is no month 13'],
    ['2026-00-01', '2026-00-01: there is no month 0'],
    ['2026-12-20 24:01', '2026-12-20 24:01: there is no such time of day'],
    ['2026-12-20 13 pm', '2026-12-20 13 pm: there is no such time of day'],
    ['2026-12-20 12:60', '2026-12-20 12:60: there is no such time of day'],
  ] as const) {
    assert.equal(read(text), reason)
  }
  assert.match(read('20.12.26'), /year with four digits/)
  assert.match(read('2026-12-20 12:00 CET'), /12:00 CET is not a time; write it like 12:00,/)
  for (const text of ['', 'soon', '12:00', '2026', 'maybe 3', '2026-12-20-1']) {
    assert.match(read(text), /not a date/, text)
  }
  assert.equal(read('12.12.2026'), '2026-12-11T15:00:00.000Z')
})

test('any date and time parses to the same value as with Date', async () => {
  const time = fc.date({ min: new Date(0), max: new Date('9999-12-30'), noInvalidDate: true })
  await fc.assert(
    fc.property(time, fc.integer({ min: -14 * 60, max: 14 * 60 }), (at, minutes) => {
      const offsetMs = minutes * 60_000
      const clock: UserClock = { nowMs: undefined, offsetMs: () => offsetMs }
      const local = new Date(at.getTime() + offsetMs).toISOString().slice(0, -1)
      const sign = minutes < 0 ? '-' : '+'
      const zone = new Date(Math.abs(offsetMs)).toISOString().slice(11, 16)
      const forms = [local, local.replace('T', ' '), `${local}${sign}${zone}`, at.toISOString()]
      if (local.length > 23) return
      for (const text of forms) assert.equal(read(text, clock), at.toISOString(), text)
    }),
  )
})

test('daylight saving transitions are resolved as Date resolves them', async () => {
  // Set TZ to a zone with summer time, so that `Date` can serve as the reference.
  const { TZ } = process.env
  try {
    for (const zone of ['Europe/Berlin', 'America/New_York', 'Australia/Lord_Howe', 'Asia/Tokyo']) {
      process.env['TZ'] = zone
      const clock: UserClock = { nowMs: undefined, offsetMs: (at) => -new Date(at).getTimezoneOffset() * 60_000 }
      const quarterHours = fc.integer({ min: 0, max: 366 * 96 })
      await fc.assert(
        fc.property(quarterHours, (quarters) => {
          const local = new Date(Date.UTC(2026, 0, 1) + quarters * 900_000).toISOString().slice(0, 19)
          assert.equal(read(local, clock), new Date(local).toISOString(), `${zone} ${local}`)
        }),
        { numRuns: 2000 },
      )
    }
  } finally {
    if (TZ === undefined) delete process.env['TZ']
    else process.env['TZ'] = TZ
  }
})

test('arbitrary text never makes the parser throw', async () => {
  const piece = fc.constantFrom('20', '12', '2026', '-', '.', '/', ':', ' ', 'T', 'Z', 'dec', 'pm', 'ago', 'h', '+')
  const text = fc.oneof(
    fc.string(),
    fc.array(piece, { maxLength: 12 }).map((all) => all.join('')),
  )
  await fc.assert(
    fc.property(text, (any) => {
      const found = parsePointInTime(any, tokyo)
      assert(found.ok ? Number.isSafeInteger(found.timeMs) : found.message !== '')
    }),
    { numRuns: 5000 },
  )
})
