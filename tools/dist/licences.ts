// Collects the licence texts of the third-party packages.

import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { ROOT } from '../../harness/paths.ts'
import { Failure } from '#foundation/base/failure.ts'
import { type Component, distinct, specifierOf } from './components.ts'

export const LICENCES_FILE = 'THIRD-PARTY-LICENSES.txt'

export interface LicensedComponent extends Component {
  readonly licenceText: string
}

/** Reads a package's licence from the installation in `root`. Throws if it has none, because it could then not be passed on. */
export function withLicence(component: Component, root: string): LicensedComponent {
  const read = (folder: string): string =>
    readdirSync(path.join(root, folder))
      .filter((name) => /^(licen[cs]e|notice|copying)/i.test(name))
      .toSorted()
      .map((name) => readFileSync(path.join(root, folder, name), 'utf8').trim())
      .join('\n\n')
  const licenceText = read(component.folder) || licenceElsewhere(component, root, read)
  if (licenceText === '') {
    throw new Failure(
      `${specifierOf(component)} has no licence file; say in tools/dist/licences.ts where its licence is`,
    )
  }
  return { ...component, licenceText }
}

function licenceElsewhere({ name, folder }: Component, root: string, read: (folder: string) => string): string {
  if (name.startsWith('@node-rs/crc32-')) return read('node_modules/@node-rs/crc32')
  // The loader is bundled, so only the checkout has its licence file.
  if (name.startsWith('@koromix/koffi-'))
    return readFileSync(path.join(ROOT, 'node_modules/koffi/LICENSE.txt'), 'utf8').trim()
  if (name !== '@bufbuild/protobuf') return ''
  // Its two licences are in the headers of its sources, and Apache's full text is that of our own licence.
  const headerOf = (file: string): string => {
    const [header = ''] = /^(\/\/.*\n)+/.exec(readFileSync(path.join(root, folder, 'dist/esm', file), 'utf8')) ?? []
    if (!header.includes('Copyright')) throw new Failure(`${file} of ${name} no longer begins with its licence`)
    return header.replaceAll(/^\/\/ ?/gm, '')
  }
  const apache = readFileSync(path.join(root, 'LICENSE'), 'utf8').trimEnd()
  return [headerOf('index.js'), headerOf('wire/varint.js'), apache].join('\n')
}

export function licencesText(components: readonly LicensedComponent[]): string {
  const rule = '='.repeat(80)
  const sections = distinct(components).map(
    (one) => `${rule}\n${specifierOf(one)} (${one.license})\n${rule}\n\n${one.licenceText}\n`,
  )
  return [
    'The licences of the third-party software that ships with Chronik: Node.js, DuckDB, the packages in\n' +
      'node_modules, and those that are bundled into the program and the console.\n',
    ...sections,
  ].join('\n')
}
