// The program's version, which must match the package's (`tools/version.test.ts` checks). It is a constant so that no
// file has to be read.

export const VERSION = '0.9.0'
