// The folders in which a user can save rules, and the access policies with which those rules run.

import { unquoted } from '../language/tokens'
import { documentName } from '../state/documentName'
import type { RuleGroup } from './alerts'
import { isUnrestricted, type AccessPolicy, type RuleFolder } from './grants'
import type { Labels } from './series'

const isSameList = (one: string[], other: string[]) =>
  one.length === other.length && one.every((item) => other.includes(item))

export const isSamePolicy = (one: AccessPolicy, other: AccessPolicy): boolean =>
  isSameList(one.selectors, other.selectors) && isSameList(one.hidden, other.hidden)

export const policyOf = ({ owner }: Pick<RuleGroup, 'owner'>): AccessPolicy => owner ?? { selectors: [], hidden: [] }

/** The labels that all alerts under `policy` have, because each of its selectors demands the same value. */
export function fixedLabelsOf({ selectors }: AccessPolicy): Labels {
  const [first, ...others] = selectors.map((selector) => {
    const matchers = [...selector.matchAll(/(\w+)\s*(=~|!~|!=|=)\s*("(?:[^"\\]|\\.)*")/g)]
    return new Map(
      matchers.flatMap(([, name = '', op, value = '']) => (op === '=' ? [[name, unquoted(value)] as const] : [])),
    )
  })
  return Object.fromEntries(
    [...(first ?? [])].filter(([name, value]) => others.every((one) => one.get(name) === value)),
  )
}

/** Whether `policy` surely permits all streams of `other`. */
export const coversStreams = (policy: AccessPolicy, other: AccessPolicy): boolean =>
  policy.selectors.length === 0 ||
  (other.selectors.length > 0 && other.selectors.every((selector) => policy.selectors.includes(selector)))

/** The folders to offer. A user who may save at the top level needs only those folders that have another policy. */
export function offeredFolders(all: RuleFolder[]): RuleFolder[] {
  const top = all.find(({ folder }) => folder === '')
  return all.filter((one) => !top || one === top || !isSamePolicy(one, top))
}

/** The folder of a new rule, unless the folders have different policies and the user must choose. */
export function defaultFolder(folders: RuleFolder[]): RuleFolder | undefined {
  const [first] = folders
  return first && folders.every((one) => isSamePolicy(one, first)) ? first : undefined
}

/**
 * Returns the namespace `base`, or its variant for a team. A rule group runs with the policy of its owner, so teams with
 * different policies cannot share a group.
 */
export function namespaceIn(place: RuleFolder | undefined, base: string): string {
  if (place?.folder) return `${place.folder}/${base}`
  if (!place || isUnrestricted(place)) return base
  return documentName([base, ...place.selectors, ...place.hidden].join(' '))
}

/** Returns `base`, or `base` with a number if a group of that name would run a new rule with another policy than `policy`. */
export function groupNameFor(
  base: string,
  policy: AccessPolicy | undefined,
  groups: Pick<RuleGroup, 'name' | 'owner'>[],
): string {
  const others = groups.filter((group) => policy && !isSamePolicy(policyOf(group), policy))
  const taken = new Set(others.map(({ name }) => name))
  let name = base
  for (let number = 2; taken.has(name); number += 1) name = `${base}-${number}`
  return name
}

/** Headers that limit a query to the data that a new group in `namespace` would read. */
export const previewHeaders = (namespace: string | undefined): Record<string, string> =>
  namespace === undefined ? {} : { 'X-Trefoil-Rule-Namespace': encodeURIComponent(namespace) }
