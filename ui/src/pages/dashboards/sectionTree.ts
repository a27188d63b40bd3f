// Rows and tabs within each other. The document lists them one after the other, each with its depth.

import { sectionsOf, variablesOf, type Dashboard, type Section, type Variable } from './model'
import { repeatedValues, withValue, type Values } from './variables'

export interface SectionNode {
  section: Section
  children: SectionNode[]
  variables: Variable[]
  /** Names of the variables in the URL, without `var-`. As in Grafana, a name that is used again gets a number. */
  params: Map<string, string>
}

export const depthOf = ({ row }: Section): number => row?.trefoilSection?.depth ?? 0

export function sectionTree(dashboard: Dashboard): SectionNode[] {
  const uses = new Map(variablesOf(dashboard).map(({ name }) => [name, 1]))
  const paramOf = ({ name }: Variable): [string, string] => {
    const count = (uses.get(name) ?? 0) + 1
    uses.set(name, count)
    return [name, count > 1 ? `${name}-${count}` : name]
  }
  const top: SectionNode[] = []
  let open: SectionNode[] = []
  for (const section of sectionsOf(dashboard)) {
    const variables = section.row?.trefoilSection?.variables ?? []
    const node = { section, children: [], variables, params: new Map(variables.map(paramOf)) }
    open = open.filter((outer) => outer.section.row && depthOf(outer.section) < depthOf(section))
    const siblings = open.at(-1)?.children ?? top
    siblings.push(node)
    open.push(node)
  }
  return top
}

/** A section on the screen. One that is repeated has a copy for each value. */
export interface SectionCopy {
  node: SectionNode
  key: string
  /** The values for which this section and those around it are repeated, each after a space. */
  suffix: string
  values: Values
}

export const copiesOf = (nodes: SectionNode[], values: Values, outerSuffix: string): SectionCopy[] =>
  nodes.flatMap((node) => {
    const { key, repeat = '' } = node.section
    const copy = (suffix: string, own: Values) => ({ node, key: key + suffix, suffix, values: own })
    const repeated = repeatedValues(values, repeat)
    if (repeated.length === 0) return [copy(outerSuffix, values)]
    return repeated.map((value) => copy(`${outerSuffix} ${value}`, withValue(values, repeat, value)))
  })

export const paramOf = ({ node, suffix }: SectionCopy, name: string): string =>
  `var-${node.params.get(name) ?? name}${suffix}`
