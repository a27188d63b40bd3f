files:
  /logs/app.log: |
    2024-11-03T10:00:00.1Z stdout P first
    2024-11-03T10:00:00.2Z stdout F -second
    2024-11-03T10:00:01Z stderr F failed
    not of a container
