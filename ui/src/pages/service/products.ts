// The databases and message brokers that the page of a service recognises.

export interface Product {
  title: string
  /** Its name in OpenTelemetry's conventions, which errors have too. */
  system: string
  /** Names that stand for any of its servers. */
  names: string[]
  /** Matches lines of its log. */
  line?: RegExp
  /** The name of its integration, the exporter's metric that each server has, and the exporter. */
  exporter?: [integration: string, metric: string, program: string]
  /** The setting with which it logs slow statements. */
  slowLog?: string
  isBroker?: boolean
}

const PRODUCTS: Product[] = [
  {
    title: 'PostgreSQL',
    system: 'postgresql',
    names: ['postgres', 'postgresql'],
    line: /\[\d+(-\d+)?\].* (LOG|WARNING|ERROR|FATAL|DETAIL|HINT|CONTEXT|STATEMENT): {2}|"error_severity":/,
    exporter: ['postgresql', 'pg_up', 'postgres_exporter'],
    slowLog: 'log_min_duration_statement',
  },
  {
    title: 'MySQL',
    system: 'mysql',
    names: ['mysql', 'mysqld', 'mariadb'],
    line: /\[MY-\d{6}\]|^# Query_time: |\[Note\] InnoDB: /m,
    exporter: ['mysql', 'mysql_up', 'mysqld_exporter'],
    slowLog: 'slow_query_log',
  },
  {
    title: 'Redis',
    system: 'redis',
    names: ['redis', 'redis-server', 'valkey'],
    line: /^\d+:[MSCX] \d\d \w{3} \d{4} [\d:.]+ [.*#-] /,
    exporter: ['redis', 'redis_up', 'redis_exporter'],
  },
  { title: 'MongoDB', system: 'mongodb', names: ['mongodb', 'mongod', 'mongo'] },
  { title: 'Kafka', system: 'kafka', names: ['kafka'], isBroker: true },
  { title: 'RabbitMQ', system: 'rabbitmq', names: ['rabbitmq'], isBroker: true },
]

/** The product that has this usual name, or this value of `db.system`. */
export const productNamed = (name: string): Product | undefined => PRODUCTS.find(({ names }) => names.includes(name))

/** The product that has written most of `lines`. An application may quote a database now and then. */
export const productOfLines = (lines: string[]): Product | undefined =>
  PRODUCTS.find(({ line }) => lines.filter((text) => line?.test(text)).length > lines.length / 2)
