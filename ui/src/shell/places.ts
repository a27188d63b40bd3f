// The places of the application. Each is loaded when it is opened.

import type { Component } from 'svelte'
import type { IconName } from '../components/Icon.svelte'
import type { PlaceName } from '../state/route.svelte'

export interface Place {
  name: PlaceName
  title: string
  icon: IconName
  key: string
  /** Opened by what is searched for, not by its name. */
  isHidden?: boolean
  load: () => Promise<{ default: Component }>
}

export const PLACE_LIST: Place[] = [
  { name: 'home', title: 'Home', icon: 'home', key: 'h', load: () => import('../places/home/Home.svelte') },
  { name: 'errors', title: 'Errors', icon: 'errors', key: 'e', load: () => import('../places/errors/Errors.svelte') },
  { name: 'logs', title: 'Logs', icon: 'logs', key: 'l', load: () => import('../places/logs/Logs.svelte') },
  {
    name: 'metrics',
    title: 'Metrics',
    icon: 'metrics',
    key: 'm',
    load: () => import('../places/metrics/Metrics.svelte'),
  },
  { name: 'traces', title: 'Traces', icon: 'traces', key: 't', load: () => import('../places/traces/Traces.svelte') },
  {
    name: 'kubernetes',
    title: 'Pods',
    icon: 'pod',
    key: 'k',
    load: () => import('../places/kubernetes/Kubernetes.svelte'),
  },
  { name: 'boards', title: 'Boards', icon: 'boards', key: 'b', load: () => import('../places/boards/Boards.svelte') },
  { name: 'alerts', title: 'Alerts', icon: 'alerts', key: 'a', load: () => import('../places/alerts/Alerts.svelte') },
  {
    name: 'targets',
    title: 'Targets',
    icon: 'target',
    key: 'u',
    load: () => import('../places/targets/Targets.svelte'),
  },
  { name: 'server', title: 'Server', icon: 'server', key: 's', load: () => import('../places/server/Server.svelte') },
  {
    name: 'service',
    title: 'Service',
    icon: 'home',
    key: '',
    isHidden: true,
    load: Object.values(import.meta.glob<{ default: Component }>('../places/service/Service.svelte'))[0] ?? (() => import('../places/home/Home.svelte')),
  },
  {
    name: 'timeline',
    title: 'Timeline',
    icon: 'search',
    key: '',
    isHidden: true,
    load: () => import('../places/timeline/Timeline.svelte'),
  },
]
