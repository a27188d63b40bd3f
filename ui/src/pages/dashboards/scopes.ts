// Keeps the variables of an open dashboard and its URL in step.

import { untrack } from 'svelte'
import { go, route } from '../../state/route.svelte'
import type { Variable } from './model'
import { isSameList } from './variableChoice'
import type { Values } from './variables'
import type { Scope } from './variableValues'

/** The values of variables in the URL as a text, so that other changes of the URL repeat no query. */
export const linkedText = (): string => JSON.stringify([...route.params].filter(([key]) => key.startsWith('var-')))

interface Request {
  key: string
  variables: Variable[]
  paramOf: (name: string) => string
  /** All else that the result depends on, which is compared by identity. */
  inputs: unknown[]
  load: (linked: Scope['linked'], before: Values | undefined) => Promise<Values>
}

/** Remembers the last values of the dashboard and of each row and tab, also while these are closed. */
export class Scopes {
  readonly #last = new Map<string, { values: Values; inputs: unknown[] }>()

  /** Loads the variables of a scope, and writes those that have followed another variable into the URL. */
  async load({ key, variables, paramOf, inputs, load }: Request, signal: AbortSignal): Promise<Values> {
    const params = untrack(() => route.params)
    const linked = (name: string) => params.getAll(paramOf(name))
    const differing = (values: Values) =>
      variables.filter(({ name }) => !isSameList(values.get(name)?.linked ?? [], linked(name)))
    const last = this.#last.get(key)
    const isCurrent = last?.inputs.every((input, at) => input === inputs[at]) && differing(last.values).length === 0
    if (last && isCurrent && !variables.some(({ name }) => last.values.get(name)?.error)) return last.values
    const values = await load(linked, last?.values)
    signal.throwIfAborted()
    this.#last.set(key, { values, inputs })
    const changes = differing(values).map(({ name }) => [paramOf(name), values.get(name)?.linked] as const)
    if (changes.length > 0) go(Object.fromEntries(changes), { replace: true })
    return values
  }
}
