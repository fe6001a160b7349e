// A short way to write an Avro record's schema, for tests.

/** `fields` has each field's type by its name. */
export const avroRecord = (name: string, fields: Readonly<Record<string, unknown>>) => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
})
