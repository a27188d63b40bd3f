// A cursor over the text of a query. It skips only white space, so a query with a comment is never read and rewritten.

import { QUANTILES, type Quantile } from './model'

class Unreadable extends Error {}

/** Ends the present attempt: the text is not what the builder writes. */
export function giveUp(): never {
  throw new Unreadable()
}

export const STRING = /"(?:\\.|[^"\\\n])*"|`[^`\r]*`|'[^'\\\n]*'/
/** A number with any unit, such as `1.5`, `1m30s` or `20KB`, or a variable of a dashboard. */
export const NUMBER = /-?\d+(?:\.\d+)?(?:[a-zA-Zµ]+\d*)*|\$\w+|\$\{\w+\}/

export const isWhole = (pattern: RegExp, text: string): boolean =>
  new RegExp(`^(?:${pattern.source})$`, pattern.flags).test(text)

export class Reader {
  #at = 0

  constructor(private readonly text: string) {}

  /** Consumes the pattern if it comes next. */
  take(pattern: RegExp): string | undefined {
    const sticky = new RegExp(`\\s*(${pattern.source})`, `${pattern.flags}y`)
    sticky.lastIndex = this.#at
    const found = sticky.exec(this.text)
    if (found) this.#at = sticky.lastIndex
    return found?.[1]
  }

  expect(pattern: RegExp): string {
    return this.take(pattern) ?? giveUp()
  }

  /** The result of the first alternative that can be read. The others consume nothing. */
  first<T>(...alternatives: (() => T)[]): T | undefined {
    const start = this.#at
    for (const read of alternatives) {
      try {
        return read()
      } catch (error) {
        if (!(error instanceof Unreadable)) throw error
        this.#at = start
      }
    }
    return undefined
  }

  /** Like `first`, for alternatives that must reach the end of the text. */
  whole<T>(...alternatives: (() => T)[]): T | undefined {
    const toEnd = (read: () => T) => () => {
      const result = read()
      this.expect(/$/)
      return result
    }
    return this.first(...alternatives.map(toEnd))
  }

  /** Gives up at escapes that JSON lacks, such as `\x41`, because a wrong guess would change the query. */
  string(): string {
    const literal = this.expect(STRING)
    if (!literal.startsWith('"')) return literal.slice(1, -1)
    try {
      return JSON.parse(literal) as string
    } catch {
      return giveUp()
    }
  }

  /** Items with commas between them, and then `close`. */
  list<T>(item: () => T, close: RegExp): T[] {
    const items: T[] = []
    while (this.take(close) === undefined) {
      if (items.length > 0) this.expect(/,/)
      items.push(item())
    }
    return items
  }

  /** `name(…)` */
  call<T>(name: string, inner: () => T): T {
    this.expect(new RegExp(`${name}\\s*\\(`))
    const result = inner()
    this.expect(/\)/)
    return result
  }

  /** `by (a, b)`, if it comes next. */
  grouping(name: () => string): string[] | undefined {
    return this.take(/by\s*\(/) === undefined ? undefined : this.list(name, /\)/)
  }

  /** `sum by (a) (…)` or `sum(…) by (a)` */
  grouped<T>(operator: string, name: () => string, inner: () => T): T & { groupBy: string[] } {
    this.expect(new RegExp(`${operator}\\b`))
    const before = this.grouping(name)
    const result = this.call('', inner)
    return { ...result, groupBy: before ?? this.grouping(name) ?? [] }
  }

  /** The content of `[5m]`. */
  window(): string {
    return this.expect(/\[[\w${}]+\]/).slice(1, -1)
  }

  quantile(): Quantile {
    const share = Number(this.expect(/0?\.\d+/))
    return (Object.keys(QUANTILES) as Quantile[]).find((name) => QUANTILES[name] === share) ?? giveUp()
  }
}
