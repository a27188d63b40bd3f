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
	"strconv"
	"strings"
	"time"

	zerolog "github.com/rs/zerolog/log"
	"github.com/sirupsen/logrus"
	"go.uber.org/zap"
	"k8s.io/klog/v2"
)

const orderID = 1700000123

var createdAt = time.Date(2024, 3, 1, 9, 30, 0, 0, time.UTC)

type order struct{ total int }

type logger map[string]func(text string)

func charge() error {
	var answer any
	return fmt.Errorf("the payment provider sent no JSON: %w", json.Unmarshal([]byte("<html>"), &answer))
}

func invoice() error {
	_, err := strconv.Atoi("n/a")
	return fmt.Errorf("no recipient: %w", err)
}

var bugs = map[string]func() error{"payment": charge, "invoice": invoice}

//go:noinline
func total(o *order) int { return o.total }

func serve(calls logger, logError func(text string, err error)) {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		kind, text, _ := strings.Cut(strings.ReplaceAll(lines.Text(), `\n`, "\n"), "\t")
		if kind == "crash" {
			total(nil)
		}
		if bug, found := bugs[kind]; found {
			logError(text, bug())
		} else {
			calls[kind](text)
		}
	}
}

func serveHTTP() {
	http.HandleFunc("/orders/", func(_ http.ResponseWriter, r *http.Request) { log.Printf("%s %s", r.Method, r.URL) })
	http.HandleFunc("/log", func(_ http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body)
		log.Print(string(text))
	})
	http.HandleFunc("/fail", func(http.ResponseWriter, *http.Request) { panic(charge()) })
	http.HandleFunc("/invoice", func(http.ResponseWriter, *http.Request) { panic(invoice()) })
	http.HandleFunc("/crash", func(http.ResponseWriter, *http.Request) { go total(nil) })
	log.Print("listening on 127.0.0.1:8080")
	log.Fatal(http.ListenAndServe("127.0.0.1:8080", nil))
}

func main() {
	switch os.Args[1] {
	case "log":
		serveHTTP()
	case "gin":
		serveGin()
	case "echo":
		serveEcho()
	case "chi":
		serveChi()
	case "hclog":
		serveHclog()
	case "kit":
		serveKit()
	case "slog":
		serve(logger{
			"info":   func(text string) { slog.Info(text) },
			"warn":   func(text string) { slog.Warn(text) },
			"fields": func(text string) { slog.Info(text, "order_id", orderID, "created_at", createdAt, "error", "") },
		}, func(text string, err error) { slog.Error(text, "err", err) })
	case "zap":
		z := zap.Must(zap.NewProduction())
		serve(logger{
			"info": func(text string) { z.Info(text) },
			"warn": func(text string) { z.Warn(text) },
			"fields": func(text string) {
				z.Info(text, zap.Int("order_id", orderID), zap.Time("created_at", createdAt), zap.String("error", ""))
			},
		}, func(text string, err error) { z.Error(text, zap.Error(err)) })
	case "logrus":
		serve(logger{
			"info": func(text string) { logrus.Info(text) },
			"warn": func(text string) { logrus.Warn(text) },
			"fields": func(text string) {
				logrus.WithFields(logrus.Fields{"order_id": orderID, "created_at": createdAt, "error": ""}).Info(text)
			},
		}, func(text string, err error) { logrus.WithError(err).Error(text) })
	case "zerolog":
		serve(logger{
			"info": func(text string) { zerolog.Info().Msg(text) },
			"warn": func(text string) { zerolog.Warn().Msg(text) },
			"fields": func(text string) {
				zerolog.Info().Int("order_id", orderID).Time("created_at", createdAt).Str("error", "").Msg(text)
			},
		}, func(text string, err error) { zerolog.Error().Err(err).Msg(text) })
	case "klog":
		serve(logger{
			"info":   func(text string) { klog.Info(text) },
			"warn":   func(text string) { klog.Warning(text) },
			"fields": func(text string) { klog.InfoS(text, "order_id", orderID, "created_at", createdAt, "error", "") },
		}, func(text string, err error) { klog.ErrorS(err, text) })
	}
}
