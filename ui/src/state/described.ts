// A query with what its page knows about it, for the page that goes on with it. The URL carries all of it.

import { route, type Changes } from './route.svelte'

/** The ways in which a panel can show other values than its query gives now. */
export const DIFFERENCES = {
  transformations: 'The panel transforms the values of this query, and the rule does not.',
  calculation: 'The panel shows a calculation over its whole time range. The rule compares the present value.',
  shift: 'The panel shows an earlier time. The rule compares the present value.',
  shares: 'The panel draws each series as a share of their sum. The rule compares the values themselves.',
  window: 'The panel adds up each step or its whole time range. The rule adds up five minutes.',
}
export type Difference = keyof typeof DIFFERENCES

export interface QueryFacts {
  /** The id of a unit in Grafana, in which the page shows the values. */
  unit?: string | undefined
  /** Variables whose *All* had to be written as the list of their present values. */
  listed?: string[]
  differences?: Difference[]
}

/** Parameters of a URL. Those of empty facts remove earlier ones. */
export const factParams = ({ unit, listed, differences }: QueryFacts): Changes => ({
  unit,
  listed,
  differs: differences,
})

/** The facts about the query of this page. */
export const linkedFacts = (): QueryFacts => ({
  unit: route.get('unit') || undefined,
  listed: route.all('listed').filter((name) => /^\w+$/.test(name)),
  differences: route.all('differs').filter((name): name is Difference => Object.hasOwn(DIFFERENCES, name)),
})
