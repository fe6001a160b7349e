// The version of this program: that of its package (`tools/version.test.ts` compares them). As text here, so that nothing has to be
// read for it.

export const VERSION = '0.3.0'
