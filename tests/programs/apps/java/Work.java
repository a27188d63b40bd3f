package com.example.shop;

import java.time.Instant;
import java.util.Scanner;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/** What the Java programs share: the recorder's commands, and two bugs. */
final class Work {
  record Order(long id, Instant createdAt, String error) {}

  static void charge() {
    try {
      Integer.parseInt("<html>Bad Gateway</html>");
    } catch (NumberFormatException cause) {
      throw new IllegalStateException("the payment provider sent no amount", cause);
    }
  }

  static void invoice() {
    System.getProperty("recipient").strip();
  }

  static void meet(String bug) {
    if (bug.equals("invoice")) {
      invoice();
    } else {
      charge();
    }
  }

  static void serve(Consumer<String> info, Consumer<String> warn, BiConsumer<String, Throwable> error) {
    for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
      var command = lines.nextLine().replace("\\n", "\n").split("\t");
      switch (command[0]) {
        case "info" -> info.accept(command[1]);
        case "warn" -> warn.accept(command[1]);
        case "fields" -> info.accept(command[1] + " " + new Order(1700000123, Instant.parse("2024-03-01T09:30:00Z"), ""));
        case "payment", "invoice" -> {
          try {
            meet(command[0]);
          } catch (RuntimeException failure) {
            error.accept(command[1], failure);
          }
        }
        default -> charge();
      }
    }
  }
}
