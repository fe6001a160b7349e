// The tidy rules on who may import whom, and how an import is written.

import { isCode, isConsole, isSource, isTest } from './file-kinds.ts'
import { importedPath, importsOf } from '../harness/sources/imports.ts'
import { allowedImportsOf, allowedImportsOutsideSrc, moduleNames } from './layers.ts'
import type { Rule } from './tidy.ts'

const moduleOf = (path: string): string | undefined => /^src\/([^/]+\/[^/]+)\//.exec(path)?.[1]

export const layersRule: Rule = {
  name: 'layers',
  why: 'each module imports only from the modules below it (tools/layers.ts)',
  check: (files) =>
    files
      .filter(({ path }) => isSource(path))
      .flatMap(({ path, text }) => {
        const own = moduleOf(path)
        if (own === undefined || !moduleNames.includes(own)) {
          return [{ rule: 'layers', path, line: 0, detail: 'lies in no module of tools/layers.ts' }]
        }
        const allowed = [own, ...allowedImportsOf(own)]
        return importsOf(text).flatMap(({ specifier, line }) => {
          const target = importedPath(path, specifier)
          if (target === undefined) return []
          const other = moduleOf(target) ?? target
          return allowed.includes(other)
            ? []
            : [{ rule: 'layers', path, line, detail: `${own} may not import ${other}` }]
        })
      }),
}

export const subpathsRule: Rule = {
  name: 'subpaths',
  why: 'an import from another module begins with #, and an import within a module is relative',
  check: (files) =>
    files
      .filter(({ path }) => isSource(path))
      .flatMap(({ path, text }) =>
        importsOf(text).flatMap(({ specifier, line }) => {
          const target = importedPath(path, specifier)
          if (target === undefined || !isSource(target)) return []
          const isWithinModule = moduleOf(target) === moduleOf(path)
          if (isWithinModule === specifier.startsWith('.')) return []
          const detail = `write ${isWithinModule ? 'a relative path' : target.replace('src/', '#')} for ${specifier}`
          return [{ rule: 'subpaths', path, line, detail }]
        }),
      ),
}

export const foldersRule: Rule = {
  name: 'folders',
  why: 'verify, test, tools and bench share code only through harness, which imports only src (tools/layers.ts)',
  check: (files) =>
    files.flatMap(({ path, text }) => {
      const [own = ''] = path.split('/')
      const allowed = allowedImportsOutsideSrc[own]
      if (allowed === undefined || !isCode(path)) return []
      return importsOf(text).flatMap(({ specifier, line }) => {
        const other = importedPath(path, specifier)?.split('/')[0]
        if (other === undefined || other === own || allowed.includes(other)) return []
        return [{ rule: 'folders', path, line, detail: `${own} may not import ${other}` }]
      })
    }),
}

/** Pure modules that the console shares, so that it parses input and writes output exactly as the CLI does. */
const sharedWithBrowsers: readonly string[] = [
  'src/foundation/base/text/csv-cell.ts',
  'src/foundation/base/text/escaped-bytes.ts',
  'src/foundation/base/text/repeat-text.ts',
  'src/foundation/base/text/json-field-path.ts',
  'src/foundation/base/text/moved-keys.ts',
  'src/foundation/base/text/point-in-time.ts',
  'src/foundation/base/text/primitive-formats.ts',
  'src/foundation/base/features/schedule-terms.ts',
  'src/foundation/base/features/machine-text.ts',
  'src/foundation/base/features/survival-text.ts',
  'src/foundation/base/features/group-progress.ts',
  'src/foundation/base/features/job-actions.ts',
  'src/foundation/base/features/queue-states.ts',
  'src/foundation/base/features/payload-findings.ts',
  'src/foundation/base/features/push-terms.ts',
  'src/foundation/base/features/group-config-types.ts',
  'src/foundation/base/features/topic-lag.ts',
  'src/foundation/base/error-text.ts',
  'src/foundation/base/two-replicas.ts',
  'src/foundation/base/features/rollback-terms.ts',
  'src/node/admin/api-path.ts',
  'src/side-processes/query/search/pattern.ts',
  'src/side-processes/query/search/sql.ts',
  'src/side-processes/query/search/terms.ts',
  'src/side-processes/query/sql-text.ts',
]
/** The HTTP API's definitions. The console may import only their types, so that no server code is bundled. */
const typesForBrowsers: readonly string[] = ['src/node/admin/api/operation.ts', 'src/node/admin/api/operations.ts']

export const browserRule: Rule = {
  name: 'browser',
  why: 'the console runs in browsers: it imports itself, its packages and what src shares with it; src does not import it',
  check: (files) =>
    files
      .filter(({ path }) => isConsole(path) && !isTest(path))
      .flatMap((file) =>
        importsOf(file.text)
          .filter(({ specifier, typeOnly }) => {
            if (/^@(codemirror|lezer)\//.test(specifier)) return !file.path.startsWith('console/editor/')
            const target = importedPath(file.path, specifier)
            if (target === undefined) return !/^(diff|eventsource-parser|preact|uplot)(\/|$)/.test(specifier)
            if (typeOnly && typesForBrowsers.includes(target)) return false
            return !target.startsWith('console/') && !sharedWithBrowsers.includes(target)
          })
          .map(({ specifier, line }) => ({
            rule: 'browser',
            path: file.path,
            line,
            detail: `may not import ${specifier}`,
          })),
      ),
}
