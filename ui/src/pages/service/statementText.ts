// Statements without their values, so that the executions of one statement are counted together.

import { escapedRegex } from '../../language/tokens'

const COMMENTS = /\/\*.*?\*\//gs
const VALUE = String.raw`(?:'(?:[^'\\]|\\.|'')*(?:'|$)|\$\d+|\?|\b\d+(?:\.\d+)?\b)`
/** A value, or a list of values or of rows. */
const VALUES = new RegExp(String.raw`${VALUE}(?:\)?, ?\(?${VALUE})*`, 'gs')

/** `statement` in one line, with `?` for each value or list of values. */
export const withoutValues = (statement: string): string =>
  statement.replace(COMMENTS, '').replace(/\s+/g, ' ').replace(VALUES, '?').trim().replace(/ ?;$/, '')

/** Characters at the start of a statement by which it is searched. */
const SEARCHED_CHARS_MAX = 400

/** A regular expression that finds the executions of `pattern`, a result of `withoutValues`, anywhere in a text. */
export const executionsRegex = (pattern: string): string =>
  `(?s)${pattern
    .slice(0, SEARCHED_CHARS_MAX)
    .split('?')
    .map((piece) =>
      piece
        .split(' ')
        .map(escapedRegex)
        .join(String.raw`(?:\s|/\*.*?\*/)+`),
    )
    .join('.+?')}`

/** The same for a text that is nothing but the statement. */
export const wholeTextRegex = (pattern: string): string =>
  String.raw`(?s)(?:\s|/\*.*?\*/)*` +
  executionsRegex(pattern) +
  (pattern.length > SEARCHED_CHARS_MAX ? '.*' : String.raw`[\s;]*(?:/\*.*)?`)

/** Finds the start of a slow statement in the logs of PostgreSQL, MySQL and MariaDB. */
export const LOGGED_FILTER = 'duration: [0-9.]+ ms  (statement|execute|bind|parse)|# Query_time: '
const POSTGRESQL = /duration: ([\d.]+) ms {2}(?:statement|(?:execute|bind|parse) [^:]*): (.*)/s
const MYSQL = /# Query_time: ([\d.]+) [^\n]*(?:\n(?:#|SET timestamp=|use )[^\n]*)*\n(.*)/s

/** The message of a line in JSON, as PostgreSQL's `jsonlog` writes it, or else the line. */
function messageOf(line: string): string {
  try {
    const { message } = JSON.parse(line) as { message?: unknown }
    return typeof message === 'string' ? message : line
  } catch {
    return line
  }
}

/** The statement that a database has logged in `line`, with its duration. */
export function loggedStatement(line: string): { text: string; seconds: number } | undefined {
  const message = line.startsWith('{') ? messageOf(line) : line
  const [, ms, ofPostgresql] = POSTGRESQL.exec(message) ?? []
  if (ofPostgresql) return { text: ofPostgresql, seconds: Number(ms) / 1000 }
  const [, seconds, ofMysql] = MYSQL.exec(message) ?? []
  return ofMysql ? { text: ofMysql, seconds: Number(seconds) } : undefined
}
