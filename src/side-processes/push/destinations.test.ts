import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseSubnet } from '#foundation/security/acls/subnet.ts'
import { addressRefusal, allowedOriginOf, urlRefusal } from './destinations.ts'

const EVERYTHING = ['0.0.0.0/0', '::/0'].map((text) => parseSubnet(text)!)
const words = (text: string) => text.split(/\s+/)

test('a public address needs no setting, and a private one needs its subnet', () => {
  for (const address of words('1.2.3.4 172.32.0.1 100.128.0.1 223.255.255.255 2600::1 2a00:1::1')) {
    assert.equal(addressRefusal(address, []), undefined, address)
  }
  for (const address of words(
    '127.0.0.1 10.0.0.1 172.31.255.255 192.168.0.1 100.64.0.1 198.19.0.1 ::1 fc00::1 fec0::1 2001:db8::1',
  )) {
    assert.match(addressRefusal(address, [parseSubnet('10.9.0.0/16')!])!, /not public/, address)
    assert.equal(addressRefusal(address, EVERYTHING), undefined, address)
  }
})

test('no setting allows link-local addresses, metadata services, or an IPv4 address in IPv6', () => {
  const never = `0.0.0.0 169.254.0.1 224.0.0.1 255.255.255.255 100.100.100.200 168.63.129.16 :: fe80::1%eth0 ff02::1 fd00:ec2::1
    ::ffff:1.2.3.4 ::ffff:7f00:1 ::1.2.3.4 ::ffff:0:1.2.3.4 64:ff9b::1.2.3.4 2002:7f00:1:: 2001:0:1::1`
  for (const address of words(never)) assert.match(addressRefusal(address, EVERYTHING)!, /never allowed/, address)
  assert.match(addressRefusal('0177.0.0.1', EVERYTHING)!, /not an IP address/)
})

test('an entry of allow is one origin, with HTTPS unless it says otherwise', () => {
  const origins = {
    'A.example': 'https://a.example',
    'https://a.example:443/': 'https://a.example',
    'http://a.example:81': 'http://a.example:81',
  }
  for (const [text, origin] of Object.entries(origins)) assert.equal(allowedOriginOf(text), origin)
  for (const text of words(
    'https://a.example/path https://u@a.example ftp://a.example *.example https://a.example?x *',
  )) {
    assert.equal(allowedOriginOf(text), undefined, text)
  }
})

test('a URL needs its exact origin, and an IP literal is judged in any spelling', () => {
  const allowed = { origins: ['https://a.example', 'http://127.0.0.1', 'http://[::ffff:7f00:1]'], subnets: [] }
  assert.equal(urlRefusal('https://A.example:443/hook?token=x', allowed), undefined)
  for (const url of words(
    'http://a.example https://a.example:444 https://a.example.b.example https://b.example#@a.example https://b.example\\@a.example',
  )) {
    assert.match(urlRefusal(url, allowed)!, /is not in "allow"/, url)
  }
  assert.doesNotMatch(urlRefusal('https://user:secret@a.example', allowed)!, /secret/)
  for (const host of words('127.0.0.1 2130706433 0x7f.1 127.1'))
    assert.match(urlRefusal(`http://${host}`, allowed)!, /not public/)
  assert.match(urlRefusal('http://[::ffff:127.0.0.1]', allowed)!, /never allowed/)
})
