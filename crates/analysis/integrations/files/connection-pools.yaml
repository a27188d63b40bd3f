title: Connection pools
description: The pools of database clients, as OpenTelemetry's SDKs, HikariCP and Go's database/sql report them.
meanings:
  measures:
    - kind: saturation
      title: connection pool
      subject: process
      priority: 2
      metric: db_client_connection_count{db_client_connection_state="used"}
      share_of: db_client_connection_max
      details: [db_client_connection_pool_name, pool_name]
    - kind: saturation
      title: connection pool
      subject: process
      priority: 1
      metric: db_client_connections_usage{state="used"}
      share_of: db_client_connections_max
      details: [pool_name]
    - kind: saturation
      title: connection pool
      subject: process
      metric: hikaricp_connections_active
      share_of: hikaricp_connections_max
      details: [pool]
    - kind: saturation
      title: connection pool
      subject: process
      metric: go_sql_in_use_connections
      share_of: go_sql_max_open_connections
      details: [db_name]
    - {kind: errors, title: timeouts of the connection pool, subject: process, metric: db_client_connection_timeouts_total}
    - {kind: errors, title: timeouts of the connection pool, subject: process, metric: hikaricp_connections_timeout_total}
