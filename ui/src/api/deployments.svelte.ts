// Deployments, which all charts mark. Those of a range are asked for once, whoever shows them.

import { incomplete } from '../state/incomplete.svelte'
import { route } from '../state/route.svelte'
import type { TimeRange } from '../state/time'
import { fetchDeployments, type Deployment, type DeploymentList } from './server'

/** Ranges whose deployments are kept: charts of one view may have a few. */
const RANGES_MAX = 8

class Deployments {
  #lists = $state.raw<Record<string, DeploymentList>>({})
  readonly #asked = new Set<string>()

  #scope(service: string): string {
    return JSON.stringify([route.tenant, service])
  }

  #key({ startMs, endMs }: TimeRange, service: string): string {
    return `${this.#scope(service)} ${Math.round(startMs)} ${Math.round(endMs)}`
  }

  /**
   * Asks for the deployments of a range, of one service or of all. Charts work without them, so errors are left to other requests.
   * Must be called in an effect, for whose lifetime the page says if the list is cut.
   */
  load(range: TimeRange, service = ''): void {
    const key = this.#key(range, service)
    $effect(() => {
      const shown = new AbortController()
      incomplete.addNotes(this.#lists[key]?.notes ?? [], shown.signal)
      return () => shown.abort()
    })
    if (this.#asked.has(key)) return
    this.#asked.add(key)
    fetchDeployments(range, service).then(
      (list) => {
        const others = Object.entries(this.#lists).slice(1 - RANGES_MAX)
        this.#lists = { ...Object.fromEntries(others), [key]: list }
        for (const old of [...this.#asked].slice(0, -RANGES_MAX)) this.#asked.delete(old)
      },
      () => this.#asked.delete(key),
    )
  }

  /** Deployments in a range; until they have arrived, those that are known of it. */
  in(range: TimeRange, service = ''): Deployment[] {
    const newest = () => Object.entries(this.#lists).findLast(([key]) => key.startsWith(this.#scope(service)))?.[1]
    const known = this.#lists[this.#key(range, service)] ?? newest()
    return (known?.deployments ?? []).filter(({ timeMs }) => timeMs >= range.startMs && timeMs <= range.endMs)
  }

  /** The deployments of the services that the present query names, or else all. */
  shownIn(range: TimeRange): Deployment[] {
    const all = this.in(range)
    const queries = route.all('q').join(' ')
    const named = all.filter((one) => queries.includes(`"${one.service}"`))
    return named.length > 0 ? named : all
  }
}

export const deployments = new Deployments()

/** `cart 1.9.0 after 1.8.0` */
export const deploymentText = ({ service, displayName, version, previous, text }: Deployment): string =>
  `${displayName ?? service} ${version}${previous ? ` after ${previous}` : ''}${text && text !== `version ${version}` ? `: ${text}` : ''}`
