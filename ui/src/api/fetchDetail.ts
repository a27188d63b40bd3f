// Asks agents for the debug lines and unsampled spans on their disks, and tells when these have come.

import { asApiError, getJson } from './client'
import { notice } from '../state/notice.svelte'
import { route } from '../state/route.svelte'
import { countText } from '../state/units'

interface Request {
  id: string
  agents: number
  lines: number
  spans: number
}

const DETAIL = 'trefoil/api/v1/detail'
const RANGE_MS = 600_000
const POLL_MS = 3000
/** Agents send after one report and tell of it in the next; by default these are 30 seconds apart. */
const POLLS = 30

/** Fetches the last ten minutes of the time range for the streams of `selector`; for all if it is empty. */
export async function fetchDetail(selector: string): Promise<void> {
  const endMs = Math.min(route.range.endMs, Date.now())
  const [start, end] = [Math.max(route.range.startMs, endMs - RANGE_MS), endMs].map((ms) => `${Math.round(ms)}000000`)
  const tenant = route.tenant
  try {
    const { id } = await getJson<Request>(DETAIL, { query: selector, start, end }, { method: 'POST' })
    notice.show('Debug logs and unsampled spans were requested from the agents. The data arrives within a minute.')
    let agents = 0
    for (let poll = 0; poll < POLLS; poll += 1) {
      await new Promise((resolve) => setTimeout(resolve, POLL_MS))
      if (route.tenant !== tenant) return
      const request = (await getJson<{ requests: Request[] }>(DETAIL)).requests.find((one) => one.id === id)
      if (!request || request.agents <= agents) continue
      agents = request.agents
      const sent = `${countText(request.lines, 'line')} and ${countText(request.spans, 'span')}`
      notice.show(`${agents === 1 ? 'One agent has' : `${agents} agents have`} sent ${sent}.`)
      route.refresh()
    }
    if (agents === 0) notice.show('No agent has answered yet. The request stays open for an hour.')
  } catch (error) {
    notice.show(asApiError(error).message)
  }
}
