export const HOUR_MS = 3_600_000

/** Lengths of silences in hours. */
export const LENGTHS = { '1 hour': 1, '2 hours': 2, '8 hours': 8, '1 day': 24, '1 week': 168 }
