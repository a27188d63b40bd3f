// A program that logs the recorder's commands with the logger that its argument names.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/sirupsen/logrus"
	"go.uber.org/zap"
)

const orderID = 1700000123

var createdAt = time.Date(2024, 3, 1, 9, 30, 0, 0, time.UTC)

type order struct{ total int }

type logger map[string]func(text string)

func charge() error {
	var answer any
	return fmt.Errorf("the payment provider sent no JSON: %w", json.Unmarshal([]byte("<html>"), &answer))
}

//go:noinline
func total(o *order) int { return o.total }

func serve(calls logger) {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		kind, text, _ := strings.Cut(strings.ReplaceAll(lines.Text(), `\n`, "\n"), "\t")
		if kind == "crash" {
			total(nil)
		}
		calls[kind](text)
	}
}

func serveHTTP() {
	http.HandleFunc("/orders/", func(_ http.ResponseWriter, r *http.Request) { log.Printf("%s %s", r.Method, r.URL) })
	http.HandleFunc("/log", func(_ http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body)
		log.Print(string(text))
	})
	http.HandleFunc("/fail", func(http.ResponseWriter, *http.Request) { panic(charge()) })
	http.HandleFunc("/crash", func(http.ResponseWriter, *http.Request) { go total(nil) })
	log.Print("listening on 127.0.0.1:8080")
	log.Fatal(http.ListenAndServe("127.0.0.1:8080", nil))
}

func main() {
	switch os.Args[1] {
	case "log":
		serveHTTP()
	case "slog":
		serve(logger{
			"info":   func(text string) { slog.Info(text) },
			"warn":   func(text string) { slog.Warn(text) },
			"fields": func(text string) { slog.Info(text, "order_id", orderID, "created_at", createdAt) },
			"error":  func(text string) { slog.Error(text, "err", charge()) },
		})
	case "zap":
		z := zap.Must(zap.NewProduction())
		serve(logger{
			"info":   func(text string) { z.Info(text) },
			"warn":   func(text string) { z.Warn(text) },
			"fields": func(text string) { z.Info(text, zap.Int("order_id", orderID), zap.Time("created_at", createdAt)) },
			"error":  func(text string) { z.Error(text, zap.Error(charge())) },
		})
	case "logrus":
		serve(logger{
			"info":   func(text string) { logrus.Info(text) },
			"warn":   func(text string) { logrus.Warn(text) },
			"fields": func(text string) { logrus.WithField("order_id", orderID).WithField("created_at", createdAt).Info(text) },
			"error":  func(text string) { logrus.WithError(charge()).Error(text) },
		})
	}
}
