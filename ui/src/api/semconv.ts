// Attributes that OpenTelemetry has renamed, each with its current name first. The rows are those of the server's table.

export const CALLED_HOST = ['server.address', 'net.peer.name', 'http.host']
export const DB_NAMESPACE = ['db.namespace', 'db.name']
export const DB_QUERY = ['db.query.text', 'db.statement']
export const DB_SYSTEM = ['db.system.name', 'db.system']
export const ENVIRONMENT = ['deployment.environment.name', 'deployment.environment']
export const HTTP_STATUS = ['http.response.status_code', 'http.status_code']
export const MESSAGING_DESTINATION = ['messaging.destination.name', 'messaging.destination', 'messaging.source.name']
export const PEER_ADDRESS = ['network.peer.address', 'net.sock.peer.addr', 'net.peer.ip']
export const PEER_SERVICE = ['service.peer.name', 'peer.service']
export const URL = ['url.full', 'http.url']

/** The value of the first of `names` that `attributes` have. */
export const firstOf = (attributes: Record<string, string>, names: string[]): string | undefined =>
  names.map((name) => attributes[name]).find(Boolean)
