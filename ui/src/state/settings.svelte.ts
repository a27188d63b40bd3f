// Choices of this browser that change no answer: colour scheme, the history of queries, and the entries of the navigation.

export const read = (name: string): string => {
  try {
    return localStorage.getItem(`trefoil.${name}`) ?? ''
  } catch {
    // Browsers may forbid storage; then choices last as long as the tab.
    return ''
  }
}

export const write = (name: string, value: string): void => {
  try {
    localStorage.setItem(`trefoil.${name}`, value)
  } catch {
    // Browsers without storage keep the setting until the page closes.
  }
}

export const THEMES = ['auto', 'light', 'dark'] as const
export type Theme = (typeof THEMES)[number]

class Settings {
  theme = $state<Theme>(THEMES.find((theme) => theme === read('theme')) ?? 'auto')
  /** Grows when the scheme changes, so that charts are drawn again. */
  paint = $state(0)

  setTheme(theme: Theme): void {
    this.theme = theme
    write('theme', theme)
    this.apply()
  }

  apply(): void {
    if (this.theme === 'auto') delete document.documentElement.dataset.theme
    else document.documentElement.dataset.theme = this.theme
    this.paint += 1
  }
}

export const settings = new Settings()

export function watchColourScheme(): void {
  settings.apply()
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => settings.apply())
}

/** Name of the dashboard to which a panel was added last. */
export const lastDashboard = (): string => read('dashboard')
export const rememberDashboard = (name: string): void => write('dashboard', name)

const HISTORY_MAX = 50

export interface PastQuery {
  /** Name of the page. Browsers have stored it under this key. */
  place: string
  text: string
}

export function pastQueries(): PastQuery[] {
  try {
    const all: unknown = JSON.parse(read('history') || '[]')
    return Array.isArray(all) ? (all as PastQuery[]) : []
  } catch {
    return []
  }
}

export function rememberQuery(place: string, text: string): void {
  if (text.trim() === '') return
  const others = pastQueries().filter((past) => past.place !== place || past.text !== text)
  write('history', JSON.stringify([{ place, text }, ...others].slice(0, HISTORY_MAX)))
}
