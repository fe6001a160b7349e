// The names of tests, and the patterns that select them in the lists and on the command line.
//
// A test is `VERSION:package.Class#method`, followed by `#N` if it is a numbered case of the method. A pattern may leave out the version,
// the package and the case, and `*` in it stands for any letters and digits. `Class` alone means `Class#*`.

export function matcherOf(pattern: string): RegExp {
  const [, version = '*.*.*', type, method = '*', number] =
    /^(?:([\d.]+):)?([\w.*]+)(?:#([\w*]+)(?:#(\d+))?)?$/.exec(pattern) ?? []
  if (type === undefined) throw new SyntaxError(`'${pattern}' is not a pattern such as 4.4.0:Class#method#2`)
  const wild = (text: string): string => text.replaceAll('.', String.raw`\.`).replaceAll('*', String.raw`\w*`)
  // A numbered pattern also matches its method, which must be selected before its cases are known.
  return new RegExp(
    String.raw`^${wild(version)}:([\w.]+\.)?${wild(type)}#${wild(method)}(#${number ?? String.raw`\d+`})?$`,
  )
}

export const withoutCase = (test: string): string => test.replace(/#\d+$/, '')

/** `Class#method`, which stays the same when Kafka moves a class to another package. */
export const shortNameOf = (test: string): string => withoutCase(test).replace(/^.*[.:]/, '')

/** The producer, consumer, transaction and authorizer tests: Kafka's tests of what clients do, as against single requests and tools. */
export const isClientTest = (test: string): boolean =>
  /:(integration\.)?kafka\.(api|clients|coordinator|test\.api)\.[\w.]*(Producer|Consumer|Transaction|Authoriz)\w*#/.test(
    test,
  )
