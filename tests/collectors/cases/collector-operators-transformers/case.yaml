files:
  /logs/fields: |
    {"user":{"name":"ann","age":3},"id":7,"password":"x","quoted":"\"a\\tb\""}
    {"user":{"name":"bob"},"id":8,"short":true}
    plain
  /logs/mask: |
    "\x1b[31mcard=123\x1b[0m card=4"
  /logs/router: |
    a
    ax
    b
    c
  /logs/first: |
    before
    also before
    1 error
    at a
    at b
    at c
    2 last
  /logs/last: |
    s=a m=1
    s=b m=2
    s=a m=3 end=1
    s=b m=4 end=1
  /var/log/pods/shop_cart-1_0a-1b/web/2.log: |
    2024-03-01T10:00:00.123456789Z stdout P one
    2024-03-01T10:00:01Z stdout F two
    2024-03-01T10:00:02.5+01:00 stderr F  three
    2024-03-01T10:00:03Z stdout F
    {"log":"four\n","stream":"stdout","time":"2024-03-01T10:00:04.1Z","attrs":{"a":"b"}}
    garbage
wait: 4
