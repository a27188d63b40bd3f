// Texts for numbers with units.

type Format = (value: number) => string

const trim = (text: string) => (text.includes('.') ? text.replace(/\.?0+$/, '') : text)

/** At most three significant digits: `0.0123`, `1.23`, `12.3`, `123`. */
export function threeDigits(value: number): string {
  if (value === 0) return '0'
  const size = Math.abs(value)
  if (size >= 100) return String(Math.round(value))
  if (size < 1e-4) return value.toExponential(1)
  return trim(value.toPrecision(3))
}

function scaled(value: number, base: number, units: string[]): string {
  if (!Number.isFinite(value)) return String(value)
  let [rest, at] = [value, 0]
  while (Math.abs(rest) >= base * 0.9995 && at < units.length - 1) {
    rest /= base
    at += 1
  }
  return threeDigits(rest) + (units[at] ?? '')
}

/** `950`, `12.3k`, `4.5M` */
export const shortCount = (value: number) => scaled(value, 1000, ['', 'k', 'M', 'G', 'T', 'P'])

/** `12,345` */
export const fullCount = (value: number) => value.toLocaleString('en')

/** `1 span`, `12,345 spans` */
export const countText = (count: number, noun: string) => `${fullCount(count)} ${noun}${count === 1 ? '' : 's'}`

/** `12.3 MB` */
export const bytesText = (value: number) => scaled(value, 1000, [' B', ' kB', ' MB', ' GB', ' TB', ' PB'])

/** `850 µs`, `4.09 s`, `3 min 20 s` */
export function secondsText(value: number): string {
  const size = Math.abs(value)
  if (size === 0) return '0 s'
  if (size < 1e-6) return `${threeDigits(value * 1e9)} ns`
  if (size < 1e-3) return `${threeDigits(value * 1e6)} µs`
  if (size < 1) return `${threeDigits(value * 1e3)} ms`
  if (size < 60) return `${threeDigits(value)} s`
  const parts: string[] = []
  let rest = Math.round(size)
  for (const [name, length] of [
    ['y', 31_536_000],
    ['d', 86_400],
    ['h', 3600],
    ['min', 60],
    ['s', 1],
  ] as const) {
    const amount = Math.floor(rest / length)
    rest -= amount * length
    if (amount > 0 && parts.length < 2) parts.push(`${amount} ${name}`)
  }
  return (value < 0 ? '−' : '') + parts.join(' ')
}

/** `12.3/s`, `3/min`, `1/h`: a small rate takes the unit in which it is at least 1. */
export function rateText(perSecond: number): string {
  const size = Math.abs(perSecond)
  if (size === 0 || !(size < 0.9995)) return `${shortCount(perSecond)}/s`
  if (size * 60 >= 0.9995) return `${threeDigits(perSecond * 60)}/min`
  return size * 3600 >= 0.9995 ? `${threeDigits(perSecond * 3600)}/h` : `${threeDigits(perSecond * 86_400)}/day`
}

export const percentText = (share: number) =>
  share > 0 && share < 0.0005
    ? '< 0.1 %'
    : `${share >= 0.1 ? Math.round(share * 100) : trim((share * 100).toFixed(1))} %`

const BINARY = [' B', ' KiB', ' MiB', ' GiB', ' TiB', ' PiB']

/** Numbers that a unit counts, such as requests per second. */
const counted =
  (word: string): Format =>
  (value) =>
    `${shortCount(value)} ${word}`

/** Formats by the names of units that Grafana's dashboards use. */
const BY_UNIT: Record<string, Format> = {
  short: shortCount,
  none: threeDigits,
  percent: (v) => `${threeDigits(v)} %`,
  percentunit: (v) => `${threeDigits(v * 100)} %`,
  s: secondsText,
  ms: (v) => secondsText(v / 1e3),
  µs: (v) => secondsText(v / 1e6),
  ns: (v) => secondsText(v / 1e9),
  m: (v) => secondsText(v * 60),
  h: (v) => secondsText(v * 3600),
  d: (v) => secondsText(v * 86_400),
  dtdurations: secondsText,
  dtdurationms: (v) => secondsText(v / 1e3),
  bytes: (v) => scaled(v, 1024, BINARY),
  decbytes: bytesText,
  kbytes: (v) => scaled(v * 1024, 1024, BINARY),
  mbytes: (v) => scaled(v * 1024 ** 2, 1024, BINARY),
  gbytes: (v) => scaled(v * 1024 ** 3, 1024, BINARY),
  deckbytes: (v) => bytesText(v * 1e3),
  decmbytes: (v) => bytesText(v * 1e6),
  decgbytes: (v) => bytesText(v * 1e9),
  bits: (v) => scaled(v, 1000, [' b', ' kb', ' Mb', ' Gb', ' Tb']),
  decbits: (v) => scaled(v, 1000, [' b', ' kb', ' Mb', ' Gb', ' Tb']),
  bps: (v) => scaled(v, 1000, [' b/s', ' kb/s', ' Mb/s', ' Gb/s', ' Tb/s']),
  binbps: (v) => scaled(v, 1024, [' b/s', ' Kib/s', ' Mib/s', ' Gib/s']),
  Bps: (v) => `${bytesText(v)}/s`,
  KBs: (v) => `${bytesText(v * 1e3)}/s`,
  MBs: (v) => `${bytesText(v * 1e6)}/s`,
  GBs: (v) => `${bytesText(v * 1e9)}/s`,
  Kbits: (v) => scaled(v * 1e3, 1000, [' b/s', ' kb/s', ' Mb/s', ' Gb/s', ' Tb/s']),
  Mbits: (v) => scaled(v * 1e6, 1000, [' b/s', ' kb/s', ' Mb/s', ' Gb/s', ' Tb/s']),
  binBps: (v) => scaled(v, 1024, [' B/s', ' KiB/s', ' MiB/s', ' GiB/s']),
  reqps: counted('req/s'),
  ops: counted('ops/s'),
  rps: counted('reads/s'),
  wps: counted('writes/s'),
  iops: counted('io/s'),
  eps: counted('events/s'),
  mps: counted('msg/s'),
  pps: counted('p/s'),
  cps: counted('c/s'),
  opm: counted('ops/min'),
  rpm: counted('reads/min'),
  wpm: counted('writes/min'),
  cpm: counted('c/min'),
  hertz: (v) => scaled(v, 1000, [' Hz', ' kHz', ' MHz', ' GHz']),
  rothz: (v) => scaled(v, 1000, [' Hz', ' kHz', ' MHz', ' GHz']),
  humidity: (v) => `${threeDigits(v)} %`,
  fahrenheit: (v) => `${threeDigits(v)} °F`,
  celsius: (v) => `${threeDigits(v)} °C`,
  volt: (v) => `${threeDigits(v)} V`,
  amp: (v) => `${threeDigits(v)} A`,
  watt: (v) => scaled(v, 1000, [' W', ' kW', ' MW']),
  kwatt: (v) => scaled(v * 1e3, 1000, [' W', ' kW', ' MW']),
  joule: (v) => scaled(v, 1000, [' J', ' kJ', ' MJ']),
  currencyUSD: (v) => `$${shortCount(v)}`,
  currencyEUR: (v) => `${shortCount(v)} €`,
  rotrpm: (v) => `${threeDigits(v)} rpm`,
  bool: (v) => (v ? 'true' : 'false'),
  bool_yes_no: (v) => (v ? 'yes' : 'no'),
  bool_on_off: (v) => (v ? 'on' : 'off'),
  locale: fullCount,
  dateTimeFromNow: (v) => `${secondsText(Math.abs(Date.now() - v) / 1e3)} ${v > Date.now() ? 'from now' : 'ago'}`,
  dateTimeAsLocal: (v) => new Date(v).toLocaleString(),
  dateTimeAsSystem: (v) => new Date(v).toLocaleString(),
  dateTimeAsIso: (v) => new Date(v).toISOString().replace('T', ' ').slice(0, 19),
}

/** Format of a unit; unknown units follow the number as text. */
export function unitFormat(unit: string | undefined, decimals?: number): Format {
  if (unit === undefined || unit === '') return decimals === undefined ? shortCount : (v) => v.toFixed(decimals)
  const known = BY_UNIT[unit]
  if (known) return known
  const suffix = unit.replace(/^suffix:/, '')
  return (v) => `${shortCount(v)} ${suffix}`
}
