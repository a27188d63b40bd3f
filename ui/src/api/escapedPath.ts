// Names with a slash in the paths of requests.

/**
 * Returns `path` in a form that a reverse proxy leaves alone, or undefined if it needs none. Many proxies decode or reject
 * `%2F`, so the server also accepts `~1` for a slash and `~0` for a tilde, with the parameter `path_escapes=tilde`.
 */
export const tildeEscaped = (path: string): string | undefined =>
  path.includes('%2F') ? path.replaceAll('~', '~0').replaceAll('%2F', '~1') : undefined
