package com.example.shop;

import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.web.bind.annotation.*;

@SpringBootApplication
@RestController
public class WithSpring {
  @Value("${DATABASE_URL}")
  String databaseUrl;

  @GetMapping("/orders/{number}")
  String order(@PathVariable("number") long number) {
    LoggerFactory.getLogger(WithSpring.class).info("Loading order {}", number);
    return "ok";
  }

  @PostMapping("/log")
  void log(@RequestBody String text) {
    LoggerFactory.getLogger(WithSpring.class).info(text);
  }

  @GetMapping("/fail")
  void fail() {
    Work.charge();
  }

  @GetMapping("/invoice")
  void invoice() {
    Work.invoice();
  }

  @GetMapping("/search")
  void search() {}

  public static void main(String[] arguments) {
    SpringApplication.run(WithSpring.class, arguments);
  }
}
