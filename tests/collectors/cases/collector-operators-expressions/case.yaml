files:
  /logs/values: |
    {"s":"Hello","n":3,"big":12345678,"list":[1,2,3]}
  /logs/conditions: |
    {"n":1}
    {"n":1,"drop":true}
    {"n":1,"drop":false}
    {"drop":false}
wait: 4
