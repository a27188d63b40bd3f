package com.example.shop;

public class WithLog4j {
  public static void main(String[] arguments) {
    var logger = org.apache.logging.log4j.LogManager.getLogger(WithLog4j.class);
    Work.serve(text -> logger.info(text), text -> logger.warn(text), (text, error) -> logger.error(text, error));
  }
}
