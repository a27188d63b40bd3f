// Colours of heat maps by the names of dashboards, from ColorBrewer's tables.

import { between, colourOf, cssOf, isScale, rgbOf, scaleColour } from './colours'
import type { Panel } from './model'

/** Schemes with a pale middle, as `name:colours`. Their order is always turned round. */
const DIVERGING =
  'BrBG:543005 8c510a bf812d dfc27d f6e8c3 f5f5f5 c7eae5 80cdc1 35978f 01665e 003c30|PRGn:40004b 762a83 9970ab c2a5cf e7d4e8 f7f7f7 d9f0d3 a6dba0 5aae61 1b7837 00441b|PiYG:8e0152 c51b7d de77ae f1b6da fde0ef f7f7f7 e6f5d0 b8e186 7fbc41 4d9221 276419|PuOr:2d004b 542788 8073ac b2abd2 d8daeb f7f7f7 fee0b6 fdb863 e08214 b35806 7f3b08|RdBu:67001f b2182b d6604d f4a582 fddbc7 f7f7f7 d1e5f0 92c5de 4393c3 2166ac 053061|RdGy:67001f b2182b d6604d f4a582 fddbc7 ffffff e0e0e0 bababa 878787 4d4d4d 1a1a1a|RdYlBu:a50026 d73027 f46d43 fdae61 fee090 ffffbf e0f3f8 abd9e9 74add1 4575b4 313695|RdYlGn:a50026 d73027 f46d43 fdae61 fee08b ffffbf d9ef8b a6d96a 66bd63 1a9850 006837|Spectral:9e0142 d53e4f f46d43 fdae61 fee08b ffffbf e6f598 abdda4 66c2a5 3288bd 5e4fa2'

/** Schemes from pale to dark, whose order is turned round on dark cards. */
const SEQUENTIAL =
  'Blues:f7fbff deebf7 c6dbef 9ecae1 6baed6 4292c6 2171b5 08519c 08306b|Greens:f7fcf5 e5f5e0 c7e9c0 a1d99b 74c476 41ab5d 238b45 006d2c 00441b|Greys:ffffff f0f0f0 d9d9d9 bdbdbd 969696 737373 525252 252525 000000|Oranges:fff5eb fee6ce fdd0a2 fdae6b fd8d3c f16913 d94801 a63603 7f2704|Purples:fcfbfd efedf5 dadaeb bcbddc 9e9ac8 807dba 6a51a3 54278f 3f007d|Reds:fff5f0 fee0d2 fcbba1 fc9272 fb6a4a ef3b2c cb181d a50f15 67000d|BuGn:f7fcfd e5f5f9 ccece6 99d8c9 66c2a4 41ae76 238b45 006d2c 00441b|BuPu:f7fcfd e0ecf4 bfd3e6 9ebcda 8c96c6 8c6bb1 88419d 810f7c 4d004b|GnBu:f7fcf0 e0f3db ccebc5 a8ddb5 7bccc4 4eb3d3 2b8cbe 0868ac 084081|OrRd:fff7ec fee8c8 fdd49e fdbb84 fc8d59 ef6548 d7301f b30000 7f0000|PuBuGn:fff7fb ece2f0 d0d1e6 a6bddb 67a9cf 3690c0 02818a 016c59 014636|PuBu:fff7fb ece7f2 d0d1e6 a6bddb 74a9cf 3690c0 0570b0 045a8d 023858|PuRd:f7f4f9 e7e1ef d4b9da c994c7 df65b0 e7298a ce1256 980043 67001f|RdPu:fff7f3 fde0dd fcc5c0 fa9fb5 f768a1 dd3497 ae017e 7a0177 49006a|YlGnBu:ffffd9 edf8b1 c7e9b4 7fcdbb 41b6c4 1d91c0 225ea8 253494 081d58|YlGn:ffffe5 f7fcb9 d9f0a3 addd8e 78c679 41ab5d 238443 006837 004529|YlOrBr:ffffe5 fff7bc fee391 fec44f fe9929 ec7014 cc4c02 993404 662506|YlOrRd:ffffcc ffeda0 fed976 feb24c fd8d3c fc4e2a e31a1c bd0026 800026'

const SHADES = 24

const parsed = (table: string) =>
  new Map(
    table.split('|').map((row) => {
      const [name = '', colours = ''] = row.split(':')
      return [name, colours.split(' ').map((digits) => rgbOf(`#${digits}`))]
    }),
  )
const [diverging, sequential] = [parsed(DIVERGING), parsed(SEQUENTIAL)]

export interface HeatColours {
  /** Colours in CSS from the smallest to the largest count. */
  shades: string[]
  /** Below 1, small counts differ more. */
  exponent: number
}

interface ColourOptions {
  mode?: string
  scheme?: string
  fill?: string
  reverse?: boolean
  scale?: string
  exponent?: number
  /** Names of older panels. */
  colorScheme?: string
  cardColor?: string
}

export function heatColours(panel: Panel): HeatColours {
  const old = (panel as { color?: ColourOptions }).color
  const options = (panel.options?.color ?? old ?? {}) as ColourOptions
  const exponent = options.scale === 'linear' ? 1 : (options.exponent ?? 0.5)
  const shares = Array.from({ length: SHADES }, (_, at) => at / (SHADES - 1))
  if (options.mode === 'opacity') {
    const fill = colourOf(options.fill ?? options.cardColor) ?? colourOf('dark-orange')
    return {
      exponent,
      shades: shares.map((share) => `color-mix(in srgb, ${fill} ${Math.round(share * 100)}%, transparent)`),
    }
  }
  const name = options.scheme ?? options.colorScheme?.replace('interpolate', '') ?? 'Oranges'
  const own = `continuous-${name.toLowerCase()}`
  const [pale, dark] = [diverging.get(name), sequential.get(name)]
  const colours = pale ?? dark ?? sequential.get('Oranges') ?? []
  const shades = shares.map((share) => {
    const at = options.reverse ? 1 - share : share
    if (!pale && !dark && isScale(own)) return scaleColour(own, at)
    return cssOf([between(colours, pale ? 1 - at : at), between(colours, 1 - at)])
  })
  return { exponent, shades }
}
