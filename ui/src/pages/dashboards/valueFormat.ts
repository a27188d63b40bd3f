// Texts of values by the units of Grafana's dashboards. They read as in Grafana, so that people find the same numbers.

import { BROWSER_ZONE, type Zone } from '../../state/zone'
import { patternText } from './timePattern'

/** `decimals` are as many digits as the value needs if nothing is given. */
export type ValueFormat = (value: number, decimals?: number, zone?: Zone) => string

/** Three significant digits, but never less than the whole part. */
const digitsOf = (value: number): number =>
  Number.isInteger(value) ? 0 : Math.max(0, 2 - Math.floor(Math.log(Math.abs(value)) / Math.LN10))

export function fixed(value: number, decimals = digitsOf(value)): string {
  if (!Number.isFinite(value)) return value.toLocaleString('en')
  const digits = Math.min(20, Math.max(0, decimals))
  const factor = 10 ** digits
  const rounded = Math.round(value * factor) / factor
  return /e/.test(String(rounded)) ? String(rounded) : rounded.toFixed(digits)
}

/** Divides by `base` until the number is short. `first` is the position of the unit in which the value comes. */
function scaled(base: number, suffixes: string[], first = 0): ValueFormat {
  return (value, decimals) => {
    if (!Number.isFinite(value)) return value.toLocaleString('en')
    const size = value === 0 ? 0 : Math.floor(Math.log10(Math.abs(value)) / Math.log10(base))
    const steps = Math.min(suffixes.length - first - 1, Math.max(-first, size))
    return fixed(value / base ** steps, decimals) + (suffixes[first + steps] ?? '')
  }
}

const DECIMAL = ['f', 'p', 'n', 'µ', 'm', '', 'k', 'M', 'G', 'T', 'P', 'E', 'Z', 'Y']
const BINARY = ['', 'Ki', 'Mi', 'Gi', 'Ti', 'Pi', 'Ei', 'Zi', 'Yi']
const LARGE = ['', 'K', 'M', 'B', 'T']

const decimal = (symbol: string, power = 0): ValueFormat =>
  scaled(
    1000,
    DECIMAL.map((prefix) => ` ${prefix}${symbol}`),
    DECIMAL.indexOf('') + power,
  )
const binary = (symbol: string, power = 0): ValueFormat =>
  scaled(
    1024,
    BINARY.map((prefix) => ` ${prefix}${symbol}`),
    power,
  )
const counted = (symbol: string): ValueFormat =>
  scaled(
    1000,
    LARGE.map((prefix) => `${prefix} ${symbol}`),
  )
const followed =
  (symbol: string): ValueFormat =>
  (value, decimals) =>
    fixed(value, decimals) + (symbol && ` ${symbol}`)

function currency(symbol: string, isLast = false): ValueFormat {
  const amount = scaled(1000, LARGE)
  return (value, decimals) => {
    const text = amount(Math.abs(value), decimals)
    return (value < 0 ? '-' : '') + (isLast ? text + symbol : symbol + text)
  }
}

/** Length of a step in the unit of the value, up to which limit it is used, and its name. */
type DurationStep = [limit: number, length: number, name: string]

const LONG_UNITS = new Set(['min', 'hour', 'day', 'week', 'year'])

/** A single unit of time, the largest that fits. A first step with a long name has no plural. */
const duration =
  (steps: DurationStep[], plainFirst = false): ValueFormat =>
  (value, decimals) => {
    const at = steps.findIndex(([limit]) => Math.abs(value) < limit)
    const [, length, name] = steps[at < 0 ? steps.length - 1 : at] ?? [0, 1, '']
    // Whole numbers multiply without an error, fractions do not divide so.
    const amount = length < 1 ? value * Math.round(1 / length) : value / length
    const isMany = Math.abs(amount) > 1 && LONG_UNITS.has(name) && !(plainFirst && at === 0)
    return `${fixed(amount, decimals)} ${name}${isMany ? 's' : ''}`
  }

const seconds = duration([
  [1e-6, 1e-9, 'ns'],
  [1e-3, 1e-6, 'µs'],
  [1, 1e-3, 'ms'],
  [60, 1, 's'],
  [3600, 60, 'min'],
  [86_400, 3600, 'hour'],
  [604_800, 86_400, 'day'],
  [31_536_000, 604_800, 'week'],
  [Infinity, 31_556_900, 'year'],
])

const PARTS: [name: string, ms: number][] = [
  ['year', 31_536_000_000],
  ['month', 2_592_000_000],
  ['week', 604_800_000],
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
  ['second', 1000],
  ['millisecond', 1],
]

/** `2 hours, 5 minutes`: as many parts as there are decimals, and one more. */
function parts(value: number, unitMs: number, unitName: string, decimals = 0): string {
  if (value === 0) return `0 ${unitName}s`
  if (value < 0) return `${parts(-value, unitMs, unitName, decimals)} ago`
  let rest = value * unitMs
  const texts: string[] = []
  for (const [name, ms] of PARTS) {
    if (texts.length > decimals) break
    const amount = Math.floor(rest / ms)
    if (amount === 0 && texts.length === 0) continue
    texts.push(`${amount} ${name}${amount === 1 ? '' : 's'}`)
    rest %= ms
  }
  return texts.join(', ')
}

const two = (value: number) => String(Math.floor(value)).padStart(2, '0')

/** `01:30:05` */
const clock = (value: number): string =>
  value < 0 ? `${clock(-value)} ago` : `${two(value / 3600)}:${two((value % 3600) / 60)}:${two(value % 60)}`

function dayClock(value: number): string {
  if (value < 0) return `${dayClock(-value)} ago`
  const days = Math.floor(value / 86_400)
  return (days > 0 ? `${days} d ` : '') + clock(value - days * 86_400)
}

/** `01h:30m:05s:250ms`, shortened by decimals. */
function stopwatch(ms: number, decimals = 3): string {
  const texts = [
    `${Math.floor(ms / 3_600_000)}h`,
    `${two((ms / 60_000) % 60)}m`,
    `${two((ms / 1000) % 60)}s`,
    `${String(Math.floor(ms % 1000)).padStart(3, '0')}ms`,
  ]
  const first = ms < 1000 ? 3 : ms < 60_000 ? 2 : ms < 3_600_000 ? 1 : 0
  return texts.slice(first, first + decimals + 1).join(':')
}

/** `5 minutes ago` */
function fromNow(ms: number): string {
  const distance = Math.abs(ms - Date.now()) / 1000
  const steps: [limit: number, text: (seconds: number) => string][] = [
    [45, () => 'a few seconds'],
    [90, () => 'a minute'],
    [2700, (s) => `${Math.round(s / 60)} minutes`],
    [5400, () => 'an hour'],
    [79_200, (s) => `${Math.round(s / 3600)} hours`],
    [129_600, () => 'a day'],
    [2_246_400, (s) => `${Math.round(s / 86_400)} days`],
    [3_888_000, () => 'a month'],
    [27_648_000, (s) => `${Math.round(s / 2_629_800)} months`],
    [47_304_000, () => 'a year'],
    [Infinity, (s) => `${Math.round(s / 31_557_600)} years`],
  ]
  const text = steps.find(([limit]) => distance < limit)?.[1](distance) ?? ''
  return ms > Date.now() ? `in ${text}` : `${text} ago`
}

const time =
  (pattern: string): ValueFormat =>
  (value, _decimals, zone = BROWSER_ZONE) =>
    patternText(value, pattern, zone)

/** Units that stand behind the number as they are, as `name=symbol`. */
const FOLLOWED =
  'none=|humidity=%H|dB=dB|pixel=px|accMS2=m/sec²|accFS2=f/sec²|accG=g|degree=°|radian=rad|grad=grad|arcmin=arcmin|arcsec=arcsec|areaM2=m²|areaF2=ft²|areaMI2=mi²|acres=ac|hectares=ha|ppm=ppm|conppb=ppb|conngm3=ng/m³|conngNm3=ng/Nm³|conμgm3=μg/m³|conμgNm3=μg/Nm³|conmgm3=mg/m³|conmgNm3=mg/Nm³|congm3=g/m³|congNm3=g/Nm³|conmgdL=mg/dL|conmmolL=mmol/L|dBm=dbm|flowgpm=gpm|flowcms=cms|flowcfs=cfs|flowcfm=cfm|litreh=L/h|flowlpm=L/min|flowmlpm=mL/min|lux=lux|masslb=lb|masst=t|lengthcm=cm|lengthin=in|lengthft=ft|lengthmi=mi|pressurehpa=hPa|pressurekpa=kPa|pressurehg="Hg|rotrpm=rpm|rotrads=rad/s|rotdegs=°/s|celsius=°C|fahrenheit=°F|farenheit=°F|kelvin=K|velocityms=m/s|velocitykmh=km/h|velocitymph=mph|velocityknot=kn|m3=m³|Nm3=Nm³|dm3=dm³|gallons=gal'

/** Units with prefixes of thousands, as `name=symbol` or `name=symbol,power`: `KBs` comes in thousands of bytes. */
const DECIMALS =
  'sishort=|candela=cd|flops=FLOPS|mflops=FLOPS,2|gflops=FLOPS,3|tflops=FLOPS,4|pflops=FLOPS,5|eflops=FLOPS,6|zflops=FLOPS,7|yflops=FLOPS,8|decbytes=B|decbits=b|deckbytes=B,1|decmbytes=B,2|decgbytes=B,3|dectbytes=B,4|decpbytes=B,5|pps=p/s|Bps=B/s|bps=b/s|KBs=B/s,1|Kbits=b/s,1|MBs=B/s,2|Mbits=b/s,2|GBs=B/s,3|Gbits=b/s,3|TBs=B/s,4|Tbits=b/s,4|PBs=B/s,5|Pbits=b/s,5|watt=W|kwatt=W,1|megwatt=W,2|gwatt=W,3|mwatt=W,-1|Wm2=W/m²|voltamp=VA|kvoltamp=VA,1|voltampreact=VAr|kvoltampreact=VAr,1|watth=Wh|watthperkg=Wh/kg|kwatth=Wh,1|kwattm=W-Min,1|mwatth=Wh,2|amph=Ah|kamph=Ah,1|mamph=Ah,-1|joule=J|ev=eV|amp=A|kamp=A,1|mamp=A,-1|volt=V|kvolt=V,1|mvolt=V,-1|mohm=Ω,-1|ohm=Ω|kohm=Ω,1|Mohm=Ω,2|farad=F|µfarad=F,-2|nfarad=F,-3|pfarad=F,-4|ffarad=F,-5|henry=H|mhenry=H,-1|µhenry=H,-2|lumens=Lm|forceNm=Nm|forcekNm=Nm,1|forceN=N|forcekN=N,1|Hs=H/s|KHs=H/s,1|MHs=H/s,2|GHs=H/s,3|THs=H/s,4|PHs=H/s,5|EHs=H/s,6|massmg=g,-1|massg=g|masskg=g,1|lengthmm=m,-1|lengthm=m|lengthkm=m,1|pressurembar=bar,-1|pressurebar=bar|pressurekbar=bar,1|pressurepa=Pa|radbq=Bq|radci=Ci|radgy=Gy|radrad=rad|radsv=Sv|radmsv=Sv,-1|radusv=Sv,-2|radrem=rem|radexpckg=C/kg|radr=R|radsvh=Sv/h|radmsvh=Sv/h,-1|radusvh=Sv/h,-2|rothz=Hz|rotkhz=Hz,1|rotmhz=Hz,2|rotghz=Hz,3|hertz=Hz|mlitre=L,-1|litre=L'

/** Units with prefixes of powers of 1024, in the same way. */
const BINARIES =
  'bytes=B|bits=b|kbytes=B,1|mbytes=B,2|gbytes=B,3|tbytes=B,4|pbytes=B,5|binBps=B/s|binbps=b/s|KiBs=B/s,1|Kibits=b/s,1|MiBs=B/s,2|Mibits=b/s,2|GiBs=B/s,3|Gibits=b/s,3|TiBs=B/s,4|Tibits=b/s,4|PiBs=B/s,5|Pibits=b/s,5'

const COUNTED =
  'cps=c/s|ops=ops/s|reqps=req/s|rps=rd/s|wps=wr/s|iops=io/s|eps=evt/s|mps=msg/s|recps=rec/s|rowsps=rows/s|cpm=c/m|opm=ops/m|reqpm=req/m|rpm=rd/m|wpm=wr/m|epm=evts/m|mpm=msgs/m|recpm=rec/m|rowspm=rows/m'

/** Currencies whose sign stands before the amount; those with `,1` have it behind. */
const CURRENCIES =
  'USD=$|GBP=£|EUR=€|JPY=¥|RUB=₽|UAH=₴|BRL=R$|DKK=kr,1|ISK=kr,1|NOK=kr,1|SEK=kr,1|CZK=czk|CHF=CHF|PLN=PLN|BTC=฿|mBTC=mBTC|μBTC=μBTC|ZAR=R|INR=₹|KRW=₩|IDR=Rp|PHP=PHP|VND=đ,1|TRY=₺,1|MYR=RM|XPF=XPF|BGN=BGN|PYG=₲|UYU=UYU|ILS=₪'

function rows(
  table: string,
  make: (symbol: string, power: number) => ValueFormat,
  prefix = '',
): [string, ValueFormat][] {
  return table.split('|').map((row) => {
    const [name = '', rest = ''] = row.split('=')
    const [symbol = '', power = '0'] = rest.split(',')
    return [prefix + name, make(symbol, Number(power))]
  })
}

const FORMATS = new Map<string, ValueFormat>([
  ...rows(FOLLOWED, followed),
  ...rows(DECIMALS, decimal),
  ...rows(BINARIES, binary),
  ...rows(COUNTED, counted),
  ...rows(CURRENCIES, (symbol, isLast) => currency(symbol, isLast === 1), 'currency'),
  ['short', scaled(1000, ['', ' K', ' Mil', ' Bil', ' Tri', ' Quadr', ' Quint', ' Sext', ' Sept'])],
  ['pressurepsi', scaled(1000, ['psi', 'ksi', 'Mpsi'])],
  ['percent', (value, decimals) => `${fixed(value, decimals)}%`],
  ['percentunit', (value, decimals) => `${fixed(100 * value, decimals)}%`],
  ['locale', (value, decimals) => value.toLocaleString('en', { maximumFractionDigits: decimals })],
  ['sci', (value, decimals) => value.toExponential(decimals)],
  ['hex', (value, decimals) => Number(fixed(value, decimals)).toString(16).toUpperCase()],
  ['hex0x', (value, decimals) => Number(fixed(value, decimals)).toString(16).toUpperCase().replace(/^-?/, '$&0x')],
  ['string', String],
  ['bool', (value) => (value ? 'True' : 'False')],
  ['bool_yes_no', (value) => (value ? 'Yes' : 'No')],
  ['bool_on_off', (value) => (value ? 'On' : 'Off')],
  ['s', (value, decimals) => (value === 0 ? '0 s' : seconds(value, decimals))],
  [
    'ns',
    duration([
      [1e3, 1, 'ns'],
      [1e6, 1e3, 'µs'],
      [1e9, 1e6, 'ms'],
      [6e10, 1e9, 's'],
      [3.6e12, 6e10, 'min'],
      [8.64e13, 3.6e12, 'hour'],
      [Infinity, 8.64e13, 'day'],
    ]),
  ],
  [
    'µs',
    duration([
      [1e3, 1, 'µs'],
      [1e6, 1e3, 'ms'],
      [Infinity, 1e6, 's'],
    ]),
  ],
  [
    'ms',
    duration([
      [1e3, 1, 'ms'],
      [60_000, 1e3, 's'],
      [3_600_000, 60_000, 'min'],
      [86_400_000, 3_600_000, 'hour'],
      [31_536_000_000, 86_400_000, 'day'],
      [Infinity, 31_536_000_000, 'year'],
    ]),
  ],
  [
    'm',
    duration(
      [
        [60, 1, 'min'],
        [1440, 60, 'hour'],
        [10_080, 1440, 'day'],
        [604_800, 10_080, 'week'],
        [Infinity, 525_948, 'year'],
      ],
      true,
    ),
  ],
  [
    'h',
    duration(
      [
        [24, 1, 'hour'],
        [168, 24, 'day'],
        [8760, 168, 'week'],
        [Infinity, 8760, 'year'],
      ],
      true,
    ),
  ],
  [
    'd',
    duration([
      [7, 1, 'day'],
      [365, 7, 'week'],
      [Infinity, 365, 'year'],
    ]),
  ],
  ['timeticks', (value, decimals) => (value === 0 ? '0 s' : seconds(value / 100, decimals))],
  ['dtdurations', (value, decimals) => parts(value, 1000, 'second', decimals)],
  ['dtdurationms', (value, decimals) => parts(value, 1, 'millisecond', decimals)],
  ['dthms', (value) => clock(value)],
  ['dtdhms', (value) => dayClock(value)],
  ['clockms', (value, decimals) => stopwatch(value, decimals)],
  ['clocks', (value, decimals) => stopwatch(value * 1000, decimals)],
  ['dateTimeAsIso', time('YYYY-MM-DD HH:mm:ss')],
  ['dateTimeAsIsoNoDateIfToday', time('YYYY-MM-DD HH:mm:ss')],
  ['dateTimeAsUS', time('MM/DD/YYYY h:mm:ss a')],
  ['dateTimeAsUSNoDateIfToday', time('MM/DD/YYYY h:mm:ss a')],
  ['dateTimeAsLocal', time('MM/DD/YYYY, hh:mm:ss A')],
  ['dateTimeAsLocalNoDateIfToday', time('MM/DD/YYYY, hh:mm:ss A')],
  ['dateTimeAsSystem', time('YYYY-MM-DD HH:mm:ss')],
  ['dateTimeFromNow', (value) => fromNow(value)],
])

/** The units that have a name. */
export const UNITS = [...FORMATS.keys()]

/** Formats that a text describes, such as `suffix:cores` or `time:YYYY-MM-DD`. */
function described(unit: string): ValueFormat {
  const [kind, text] = [unit.slice(0, unit.indexOf(':')), unit.slice(unit.indexOf(':') + 1)]
  if (!unit.includes(':')) return followed(unit)
  switch (kind) {
    case 'prefix':
      return (value, decimals) => text + fixed(value, decimals)
    case 'suffix':
      return followed(text)
    case 'time':
      return time(text)
    case 'count':
      return counted(text)
    case 'currency':
      return currency(text)
    case 'si': {
      const power = DECIMAL.indexOf(text.charAt(0)) - DECIMAL.indexOf('')
      const hasPrefix = DECIMAL.includes(text.charAt(0)) && power !== 0
      return hasPrefix ? decimal(text.slice(1), power) : decimal(text)
    }
    case 'bool': {
      const [yes = '', no = '-'] = text.split('/')
      return (value) => (value ? yes : no)
    }
    default:
      return followed(unit)
  }
}

const known = new Map<string, ValueFormat>()

/** Format of a unit. Unknown units follow the number as text. */
export function valueFormat(unit: string | undefined): ValueFormat {
  const name = unit || 'none'
  const format = FORMATS.get(name) ?? known.get(name) ?? described(name)
  if (!FORMATS.has(name)) known.set(name, format)
  return format
}

const BINARY_UNITS = new Set(BINARIES.split('|').map((row) => row.split('=')[0]))

/** Whether round values of a unit are powers of two. */
export const isBinaryUnit = (unit: string | undefined): boolean => BINARY_UNITS.has(unit ?? '')

/** Whether values of a unit are moments. */
export const isTimeUnit = (unit: string | undefined): boolean => /^(dateTime|time:)/.test(unit ?? '')
