files:
  /var/log/pods/default_shop-0_0a1b2c3d-0000-4000-8000-0123456789ab/app/0.log: |
    2024-11-03T10:00:00.123456789Z stdout F {"level":"info","time":"2024-11-03T10:00:00Z","msg":"order placed","message":"order placed","service":"shop","status":200}
    2024-11-03T10:00:01.123456789Z stdout F level=warn ts=2024-11-03T10:00:01Z msg="slow query" user=ann password=hunter2
    2024-11-03T10:00:02.123456789Z stdout F 2024-11-03 10:00:02,123 ERROR payment failed for zoë@example.com
    2024-11-03T10:00:03.123456789Z stdout F     at shop.Payment.charge(Payment.java:42)
    2024-11-03T10:00:04.123456789Z stdout F 192.0.2.7 - - [03/Nov/2024:10:00:04 +0000] "GET /health HTTP/1.1" 200 12 "-" "curl/8.5.0"
wait: 15
