files:
  /logs/app.log: |
    {"log":"ready\n","stream":"stdout","time":"2024-11-03T10:00:00.1Z"}
    {"log":"failed\n","stream":"stderr","time":"2024-11-03T10:00:01Z"}
