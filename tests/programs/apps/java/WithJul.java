package com.example.shop;

public class WithJul {
  public static void main(String[] arguments) {
    var logger = java.util.logging.Logger.getLogger("shop");
    Work.serve(text -> logger.info(text), text -> logger.warning(text), (text, error) -> logger.log(java.util.logging.Level.SEVERE, text, error));
  }
}
