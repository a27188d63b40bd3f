// Colours of dashboards: names of hues, fixed colours, palettes for series and scales for values. A colour that differs
// between the schemes is a pair, and CSS chooses.

type Rgb = [red: number, green: number, blue: number]
/** Colours on light and on dark cards. */
type Pair = [light: Rgb, dark: Rgb]

const SHADES = ['super-light-', 'light-', '', 'semi-dark-', 'dark-']

/** Where a dashboard names no colour. */
export const FALLBACK = '#808080'

/** Shades of each hue from pale to dark. On light cards each is one step darker. */
const HUES: Record<string, string[]> = {
  red: ['#ffa6b0', '#ff7383', '#f2495c', '#e02f44', '#c4162a', '#ad0317'],
  orange: ['#ffcb7d', '#ffb357', '#ff9830', '#ff780a', '#fa6400', '#e55400'],
  yellow: ['#fff899', '#ffee52', '#fade2a', '#f2cc0c', '#e0b400', '#cc9d00'],
  green: ['#c8f2c2', '#96d98d', '#73bf69', '#56a64b', '#37872d', '#19730e'],
  blue: ['#c0d8ff', '#8ab8ff', '#5794f2', '#3274d9', '#1f60c4', '#1250b0'],
  purple: ['#deb6f2', '#ca95e5', '#b877d9', '#a352cc', '#8f3bb8', '#7c2ea3'],
}

/** Colours of series in their order. */
const CLASSIC =
  'green semi-dark-yellow blue orange red purple dark-green dark-yellow dark-blue dark-orange dark-red dark-purple super-light-green super-light-yellow super-light-blue super-light-orange super-light-red super-light-purple #447ebc #c15c17 #890f02 #0a437c #6d1f62 #584477 #b7dbab #f4d598 #70dbed #f9ba8f #f29191 #82b5d8 #e5a8e2 #aea2e0 #629e51 #e5ac0e #64b0c8 #e0752d #bf1b00 #0a50a1 #962d82 #614d93 #9ac48a #f2c96d #65c5db #f9934e #ea6460 #5195ce #d683ce #806eb7 #3f6833 #967302 #2f575e #99440a #58140c #052b51 #511749 #3f2b5b #e0f9d7 #fceaca #cffaff #f9e2d2 #fce2de #badff4 #f9d9f9 #dedaf7'.split(
    ' ',
  )

const COLOURBLIND = '#0072b2 #e69f00 #009e73 #cc79a7 #56b4e9 #d55e00 #f0e442'.split(' ')

/** Scales from the smallest to the largest value. */
const SCALES: Record<string, string[]> = {
  'continuous-GrYlRd': ['green', 'yellow', 'red'],
  'continuous-RdYlGr': ['red', 'yellow', 'green'],
  'continuous-BlYlRd': ['dark-blue', 'super-light-yellow', 'dark-red'],
  'continuous-YlRd': ['super-light-yellow', 'dark-red'],
  'continuous-BlPu': ['blue', 'purple'],
  'continuous-YlBl': ['super-light-yellow', 'dark-blue'],
  'continuous-blues': ['panel-bg', 'dark-blue'],
  'continuous-reds': ['panel-bg', 'dark-red'],
  'continuous-greens': ['panel-bg', 'dark-green'],
  'continuous-purples': ['panel-bg', 'dark-purple'],
  'continuous-viridis': '#440154 #46327e #365c8d #277f8e #1fa187 #4ac16d #a0da39 #fde725'.split(' '),
  'continuous-magma': '#000004 #231151 #5f187f #982d80 #d3436e #f8765c #febb81 #fcfdbf'.split(' '),
  'continuous-plasma': '#0d0887 #5302a3 #8b0aa5 #b83289 #db5c68 #f48849 #febc2a #f0f921'.split(' '),
  'continuous-inferno': '#000004 #280b53 #65156e #9f2a63 #d44842 #f57d15 #fac127 #fcffa4'.split(' '),
  'continuous-cividis': '#00224e #1b3a6d #47516c #696970 #8a8779 #aea371 #d4c064 #fee838'.split(' '),
}

export const rgbOf = (hex: string): Rgb => {
  const long = hex.length < 7 ? [...hex.slice(1)].map((digit) => digit + digit).join('') : hex.slice(1)
  return [0, 2, 4].map((at) => parseInt(long.slice(at, at + 2), 16) || 0) as Rgb
}
const hexOf = (rgb: Rgb): string =>
  `#${rgb
    .map((part) =>
      Math.min(255, Math.max(0, Math.round(part)))
        .toString(16)
        .padStart(2, '0'),
    )
    .join('')}`
export const cssOf = ([light, dark]: Pair): string => {
  const [a, b] = [hexOf(light), hexOf(dark)]
  return a === b ? a : `light-dark(${a}, ${b})`
}

function pairOf(name: string): Pair | undefined {
  if (/^#([0-9a-f]{3}|[0-9a-f]{6})$/i.test(name)) return [rgbOf(name), rgbOf(name)]
  if (name === 'panel-bg') return [rgbOf('#ffffff'), rgbOf('#181b1f')]
  const hue = Object.keys(HUES).find((one) => name.endsWith(one))
  const at = hue ? SHADES.indexOf(name.slice(0, name.length - hue.length)) : -1
  const shades = HUES[hue ?? '']
  return shades && at >= 0 ? [rgbOf(shades[at + 1] ?? ''), rgbOf(shades[at] ?? '')] : undefined
}

/** A colour of an imported document as CSS, if it is one. */
export function colourOf(name: string | undefined): string | undefined {
  if (!name) return undefined
  // White and black are meant for one of the schemes, and must be seen in the other, too.
  if (/^(#f{3}(f{3})?|white|rgba?\(255, ?255, ?255(, ?1)?\))$/i.test(name)) return 'light-dark(var(--ink), #ffffff)'
  if (/^(#0{3}(0{3})?|black|rgba?\(0, ?0, ?0(, ?1)?\))$/i.test(name)) return 'light-dark(#000000, var(--ink))'
  if (name === 'text') return 'var(--ink)'
  const pair = pairOf(name)
  if (pair) return cssOf(pair)
  // Other names of colours are those of CSS.
  return /^(#[0-9a-f]{4}|#[0-9a-f]{8}|[a-z]+|rgba?\([\d., %]+\))$/i.test(name) ? name : undefined
}

/** Colour of the series at a position by the palette that a panel names. */
export function paletteColour(mode: string | undefined, at: number, name: string): string {
  const colours = mode === 'palette-colorblind' ? COLOURBLIND : CLASSIC
  const place = mode === 'palette-classic-by-name' ? hash(name) : at
  return colourOf(colours[place % colours.length]) ?? 'var(--ink)'
}

function hash(text: string): number {
  let value = 5381
  for (let at = text.length - 1; at >= 0; at -= 1) value = (Math.imul(value, 33) ^ text.charCodeAt(at)) >>> 0
  return value
}

/** A position between colours, from 0 to 1, on a curve that bends at each of them. */
export function between(colours: Rgb[], share: number): Rgb {
  const last = colours.length - 1
  const place = Math.min(1, Math.max(0, share))
  const at = place === 1 ? last - 1 : Math.floor(place * last)
  const t = place * last - at
  const part = (index: number, channel: 0 | 1 | 2): number => colours[index]?.[channel] ?? 0
  return ([0, 1, 2] as const).map((channel) => {
    const [b, c] = [part(at, channel), part(at + 1, channel)]
    const a = at > 0 ? part(at - 1, channel) : 2 * b - c
    const d = at < last - 1 ? part(at + 2, channel) : 2 * c - b
    return (
      ((1 - 3 * t + 3 * t ** 2 - t ** 3) * a +
        (4 - 6 * t ** 2 + 3 * t ** 3) * b +
        (1 + 3 * t + 3 * t ** 2 - 3 * t ** 3) * c +
        t ** 3 * d) /
      6
    )
  }) as Rgb
}

export const isScale = (mode: string | undefined): boolean => mode !== undefined && mode in SCALES

/** Colour of a value at a share of its range. */
export function scaleColour(mode: string, share: number): string {
  const pairs = (SCALES[mode] ?? []).flatMap((name): Pair[] => {
    const pair = pairOf(name)
    return pair ? [pair] : []
  })
  const place = Number.isFinite(share) ? share : 0
  return cssOf([
    between(
      pairs.map(([light]) => light),
      place,
    ),
    between(
      pairs.map(([, dark]) => dark),
      place,
    ),
  ])
}

/** Turns the hue by degrees, and changes the lightness by a share. */
function turned(rgb: Rgb, degrees: number, lighter: number): Rgb {
  const [red, green, blue] = rgb.map((part) => part / 255) as Rgb
  const [most, least] = [Math.max(red, green, blue), Math.min(red, green, blue)]
  const spread = most - least
  const lightness = (most + least) / 2
  const saturation = spread === 0 ? 0 : spread / (1 - Math.abs(2 * lightness - 1))
  const sector =
    spread === 0
      ? 0
      : most === red
        ? (green - blue) / spread
        : most === green
          ? (blue - red) / spread + 2
          : (red - green) / spread + 4
  const hue = (sector * 60 + degrees + 720) % 360
  const next = lighter < 0 ? Math.max(0, lightness + lighter) : lightness
  const reach = saturation * Math.min(next, 1 - next)
  const channel = (offset: number) => {
    const place = (offset + hue / 30) % 12
    return 255 * (next - reach * Math.max(-1, Math.min(place - 3, 9 - place, 1)))
  }
  // Brighter colours gain the same in each channel.
  return [channel(0), channel(8), channel(4)].map((part) => part + 255 * Math.max(0, lighter)) as Rgb
}

/** Shades of one colour for several series: itself, then lighter and darker ones in turn. */
export function shadeColour(name: string | undefined, at: number): string {
  const pair = pairOf(name ?? '')
  const place = at % 11
  if (!pair || place === 0) return colourOf(name) ?? FALLBACK
  const share = Math.ceil(place / 2) / 6
  const sign = place % 2 === 1 ? 1 : -1
  return cssOf(pair.map((rgb) => turned(rgb, sign * share * 10, sign * share * 0.35)) as Pair)
}
