files:
  /logs/app.log: |
    {"message":"Image: shop.exe\r\nUser: ann","event":"Logged on.\r\n\r\nSubject:\r\n\tAccount Name:\tann"}
