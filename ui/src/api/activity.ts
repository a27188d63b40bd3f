// Tracks the queries of the page, for those who wait for all of them.

interface Activity {
  loading: boolean
  data: unknown
  error: unknown
}

/** The queries of all components that exist. */
export const activeQueries = new Set<Activity>()

export const isLoading = (): boolean => [...activeQueries].some(({ loading }) => loading)

/** Whether a query has failed, so that the page still shows its earlier answer. */
export const showsOldAnswers = (): boolean =>
  [...activeQueries].some(({ data, error }) => data !== undefined && error !== undefined)

/** The refresh whose answers are awaited, with the URL's parameters at its start. A query for other parameters is no part of it. */
export const activeRefresh: { mark?: { params: URLSearchParams } | undefined } = {}
