package com.example.shop;

public class WithLogback {
  public static void main(String[] arguments) {
    var logger = org.slf4j.LoggerFactory.getLogger(WithLogback.class);
    Work.serve(text -> logger.info(text), text -> logger.warn(text), (text, error) -> logger.error(text, error));
  }
}
