package main

import (
	"io"
	"log"
	"net/http"

	"github.com/gin-gonic/gin"
	"github.com/go-chi/chi/v5"
	chimiddleware "github.com/go-chi/chi/v5/middleware"
	"github.com/labstack/echo/v4"
	"github.com/labstack/echo/v4/middleware"
	gommon "github.com/labstack/gommon/log"
)

func serveGin() {
	router := gin.Default()
	router.GET("/orders/:number", func(*gin.Context) {})
	router.GET("/search", func(*gin.Context) {})
	router.POST("/log", func(c *gin.Context) {
		text, _ := c.GetRawData()
		log.Print(string(text))
	})
	router.GET("/fail", func(*gin.Context) { panic(charge()) })
	router.GET("/invoice", func(*gin.Context) { panic(invoice()) })
	router.GET("/crash", func(*gin.Context) { total(nil) })
	log.Fatal(router.Run("127.0.0.1:8080"))
}

// Version 4 is the one whose access log has the field "error" in every line.
func serveEcho() {
	server := echo.New()
	server.Logger.SetLevel(gommon.INFO)
	server.Use(middleware.Logger(), middleware.Recover())
	server.GET("/orders/:number", func(echo.Context) error { return nil })
	server.GET("/search", func(echo.Context) error { return nil })
	server.POST("/log", func(c echo.Context) error {
		text, err := io.ReadAll(c.Request().Body)
		c.Logger().Info(string(text))
		return err
	})
	server.GET("/fail", func(echo.Context) error { return charge() })
	server.GET("/invoice", func(echo.Context) error { return invoice() })
	server.GET("/crash", func(echo.Context) error {
		total(nil)
		return nil
	})
	log.Fatal(server.Start("127.0.0.1:8080"))
}

func serveChi() {
	router := chi.NewRouter()
	router.Use(chimiddleware.Logger, chimiddleware.Recoverer)
	answer := func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "ok") }
	router.Get("/orders/{number}", answer)
	router.Get("/search", answer)
	router.Post("/log", func(w http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body)
		log.Print(string(text))
		answer(w, r)
	})
	router.Get("/fail", func(http.ResponseWriter, *http.Request) { panic(charge()) })
	router.Get("/invoice", func(http.ResponseWriter, *http.Request) { panic(invoice()) })
	router.Get("/crash", func(http.ResponseWriter, *http.Request) { total(nil) })
	log.Fatal(http.ListenAndServe("127.0.0.1:8080", router))
}
