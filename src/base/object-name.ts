// What objects in a bucket may be called, the same in every store: a path of plain words, which means the same to a file system, in an
// address and in XML. The name of one object is never a directory of another's.

const WORD = /^[A-Za-z0-9_=-][A-Za-z0-9_=.-]*$/
/** S3 takes 1024 bytes, with what its prefix adds; a file system 255 for each word. */
const NAME_LENGTH_MAX = 800
const WORD_LENGTH_MAX = 250

export function isObjectName(name: string): boolean {
  return (
    name.length <= NAME_LENGTH_MAX && name.split('/').every((word) => word.length <= WORD_LENGTH_MAX && WORD.test(word))
  )
}
