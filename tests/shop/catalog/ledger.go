package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"time"

	"go.opentelemetry.io/otel/trace"
)

type fields map[string]any

var ledger = must(os.OpenFile(os.Getenv("SHOP_LEDGER"), os.O_WRONLY|os.O_APPEND, 0))

func note(kind string, fact fields) {
	fact["kind"], fact["timeMs"] = kind, time.Now().UnixMilli()
	fact["service"], fact["source"] = os.Getenv("OTEL_SERVICE_NAME"), os.Getenv("SHOP_SOURCE")
	must(ledger.Write(append(must(json.Marshal(fact)), '\n')))
}

// notingHandler notes each log call before the real handler formats it.
type notingHandler struct{ slog.Handler }

func (h notingHandler) Handle(ctx context.Context, record slog.Record) error {
	note("log", fields{"level": strings.ToLower(record.Level.String()), "text": record.Message})
	return h.Handler.Handle(ctx, record)
}

// noted notes each request with the status that its handler returns. A panic ends the connection, so its status is 0.
func noted(handle func(http.ResponseWriter, *http.Request) int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		status := 0
		defer func() {
			note("request", fields{"route": r.Pattern, "status": status, "traceId": traceID(r)})
			if cause := recover(); cause != nil {
				note("exception", fields{"type": "panic", "message": fmt.Sprint(cause), "traceId": traceID(r)})
				note("log", fields{"text": "http: panic serving " + r.RemoteAddr})
				panic(cause)
			}
		}()
		status = handle(w, r)
	}
}

func traceID(r *http.Request) string {
	return trace.SpanContextFromContext(r.Context()).TraceID().String()
}
