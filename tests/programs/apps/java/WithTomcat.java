package com.example.shop;

import jakarta.servlet.annotation.WebServlet;
import jakarta.servlet.http.*;
import java.io.IOException;
import java.util.logging.Logger;

@WebServlet({"/orders/*", "/log", "/fail", "/invoice"})
public class WithTomcat extends HttpServlet {
  @Override
  protected void service(HttpServletRequest request, HttpServletResponse response) throws IOException {
    var logger = Logger.getLogger("shop");
    switch (request.getServletPath()) {
      case "/log" -> logger.info(new String(request.getInputStream().readAllBytes()));
      case "/fail", "/invoice" -> {
        try {
          Work.meet(request.getServletPath().substring(1));
        } catch (RuntimeException error) {
          logger.log(java.util.logging.Level.SEVERE, "The request failed", error);
        }
      }
      default -> logger.info("Loading order " + request.getPathInfo());
    }
  }
}
