files:
  /logs/a.log: |
    {"n": 3, "f": 0.5, "html": "<a&b>", "user": {"name": "x"}}
