// Typed access to the fields of a parsed JSON object. A field of the wrong type throws an error that names it.

export class FieldError extends Error {
  override readonly name = 'FieldError'
}

export class JsonFields {
  readonly #where: string
  readonly #fields: ReadonlyMap<string, unknown>

  constructor(value: unknown, where = '') {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) {
      throw new FieldError(`${where === '' ? 'it' : where} is no object`)
    }
    this.#where = where
    this.#fields = new Map(Object.entries(value))
  }

  has(name: string): boolean {
    return this.#fields.has(name)
  }

  text(name: string): string {
    const value = this.#fields.get(name)
    return typeof value === 'string' ? value : this.#wrong(name, 'a text')
  }

  whole(name: string, min = 0): number {
    const value = this.#fields.get(name)
    if (typeof value === 'number' && Number.isSafeInteger(value) && value >= min) return value
    return this.#wrong(name, `a whole number from ${min} on`)
  }

  /** Accepts an integer of any size, so the value may be rounded. */
  integer(name: string): number {
    const value = this.#fields.get(name)
    if (typeof value === 'number' && Number.isInteger(value)) return value
    return this.#wrong(name, 'an integer')
  }

  object(name: string): JsonFields {
    return new JsonFields(this.#fields.get(name), this.#path(name))
  }

  objects<T>(name: string, read: (fields: JsonFields) => T): T[] {
    return this.#list(name).map((item, i) => read(new JsonFields(item, `${this.#path(name)}[${i}]`)))
  }

  texts(name: string): string[] {
    return this.#list(name).map((item) => (typeof item === 'string' ? item : this.#wrong(name, 'a list of texts')))
  }

  #list(name: string): readonly unknown[] {
    const value = this.#fields.get(name)
    return Array.isArray(value) ? value : this.#wrong(name, 'a list')
  }

  #path(name: string): string {
    return this.#where === '' ? name : `${this.#where}.${name}`
  }

  #wrong(name: string, wanted: string): never {
    throw new FieldError(`${this.#path(name)} is not ${wanted}`)
  }
}
