env: {ZONE: west}
files:
  /logs/a/x.log: "included\n"
  /logs/a/x.old: "excluded\n"
  /logs/a/b/x.old: "deeper than the exclusion\n"
  /logs/end: "skipped\n"
  /logs/header: "#Fields: a,b\n1,2\n#3,4\n"
  /logs/n/8: "eight\n"
  /logs/n/9: "nine\n"
  /logs/n/10: "ten\n"
send:
  - {sleep: 3}
  - {append: /logs/end, body: "appended\n"}
