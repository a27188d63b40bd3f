package main

import (
	"os"

	kit "github.com/go-kit/log"
	"github.com/go-kit/log/level"
	"github.com/hashicorp/go-hclog"
)

// servePairs is for a logger whose methods take a message, and then keys and values.
func servePairs(info, warn, logError func(string, ...any)) {
	serve(logger{
		"info":   func(text string) { info(text) },
		"warn":   func(text string) { warn(text) },
		"fields": func(text string) { info(text, "order_id", orderID, "created_at", createdAt, "error", "") },
	}, func(text string, err error) { logError(text, "err", err) })
}

func serveHclog() {
	h := hclog.Default()
	servePairs(h.Info, h.Warn, h.Error)
}

func serveKit() {
	base := kit.With(kit.NewLogfmtLogger(kit.NewSyncWriter(os.Stderr)), "ts", kit.DefaultTimestampUTC)
	method := func(leveled kit.Logger) func(string, ...any) {
		return func(text string, pairs ...any) { kit.With(leveled, "msg", text).Log(pairs...) }
	}
	servePairs(method(level.Info(base)), method(level.Warn(base)), method(level.Error(base)))
}
