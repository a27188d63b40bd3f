files:
  /logs/plain: "  one \r\n\ntwo\nno line break"
  /logs/start: "before\nBEGIN a\n b\nBEGIN c\n d\n"
  /logs/end: "<e>\n1\n</e>\n<e>2</e><e>3"
  /logs/long: "0123456789abcdefghij\nshort\n"
  /logs/wide: !!binary QQAgAGcAcgD2AN8AZQAKACAAYgAKAEEAIABjAA==
  /logs/latin: !!binary Z3L232UKY2Fm6Qo=
  /logs/a.gz: !!binary H4sIAAAAAAACAytITM5OTeHKSSwuAQDOzSsoCwAAAA==
