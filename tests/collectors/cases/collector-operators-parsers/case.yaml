files:
  /logs/json: |
    {"msg":"a\u00e9\ud83d","level":503,"logger":"db","t":"0102030405060708090a0b0c0d0e0f10","s":"0102","f":"01"}
    {"msg":{"x":[1,2.5,null,true]},"level":"Warning","t":"xyz"}
    {"level":401,"a":1,"a":2}
    {"level":"bad"}
    [1]
    plain
  /logs/integers: |
    {"n":10,"f":1.0,"span_id":"0102030405060708","name":"x"}
    secret
  /logs/regex: |
    ann 12
    ann 12
    !
    bob
  /logs/csv: |
    1,"x, ""y""",
    1,2
    1,a"b,3
  /logs/lazy: |
    "a "b" c";d"e
  /logs/pairs: |
    a=1  b="two words" c='x=y' d="q\"r" e=
    a=1 word
    a="open
  /logs/array: |
    [1,"x",{"k":true}]
    [null]
  /logs/uri: |
    https://ann:pw@shop.test:8443/a%20b?x=1&x=2&y=a+b
    /a b?empty
    ?a=%41
    http://[::1]/x#part
    word
  /logs/rfc5424: |
    <165>1 2024-03-01T10:00:00.123+01:00 host app 12 ID7 [a@1 k="v\"w" l=""][b] hello there
    <14>1 2024-03-01T10:00:00Z - - - - -
    1 2024-03-01T10:00:00Z host app - - - no priority
    garbage
wait: 4
