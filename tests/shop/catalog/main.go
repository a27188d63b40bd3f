// The catalog: net/http and database/sql. It logs with slog in logfmt, and net/http reports panics through the package log.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"log"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	"github.com/XSAM/otelsql"
	_ "github.com/lib/pq"
	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/trace"
)

type product struct {
	ID    int    `json:"id"`
	Name  string `json:"name"`
	Cents int    `json:"cents"`
}

var (
	logger   = slog.New(notingHandler{slog.NewTextHandler(os.Stdout, nil)})
	database *sql.DB
)

func main() {
	stopped, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	defer startTelemetry()()

	peer := otelsql.AttributesFromDSN(os.Getenv("DATABASE_URL"))
	peer = append(peer, attribute.String("db.system.name", "postgresql"))
	database = must(otelsql.Open("postgres", os.Getenv("DATABASE_URL"), otelsql.WithAttributes(peer...)))

	routes := http.NewServeMux()
	routes.Handle("GET /products", noted(listProducts))
	routes.Handle("GET /products/{id}", noted(showProduct))
	server := &http.Server{Addr: "127.0.0.1:" + os.Getenv("PORT"), Handler: otelhttp.NewHandler(routes, "catalog")}
	go func() {
		if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
			log.Fatal(err)
		}
	}()
	logger.Info("catalog is listening", "address", server.Addr)
	<-stopped.Done()
	logger.Info("catalog is stopping")
	_ = server.Shutdown(context.Background())
}

// startTelemetry returns the function that sends the remaining spans and metrics.
func startTelemetry() func() {
	ctx := context.Background()
	spans := trace.NewTracerProvider(trace.WithBatcher(must(otlptracehttp.New(ctx))))
	meters := metric.NewMeterProvider(metric.WithReader(metric.NewPeriodicReader(must(otlpmetrichttp.New(ctx)))))
	otel.SetTracerProvider(spans)
	otel.SetMeterProvider(meters)
	otel.SetTextMapPropagator(propagation.TraceContext{})
	return func() {
		_ = spans.Shutdown(ctx)
		_ = meters.Shutdown(ctx)
	}
}

func listProducts(w http.ResponseWriter, r *http.Request) int {
	category := r.URL.Query().Get("category")
	products, err := find(r.Context(), "SELECT id, name, cents FROM products WHERE category = $1 LIMIT 20", category)
	if err != nil {
		return fail(w, r, err)
	}
	if _, err := os.Stat("faults/catalog-panic"); err == nil {
		var views map[string]int
		views[category]++
	}
	logger.Info("listed products", "category", category, "count", len(products), "trace_id", traceID(r))
	return reply(w, http.StatusOK, products)
}

func showProduct(w http.ResponseWriter, r *http.Request) int {
	products, err := find(r.Context(), "SELECT id, name, cents FROM products WHERE id = $1", r.PathValue("id"))
	if err != nil {
		return fail(w, r, err)
	}
	if len(products) == 0 {
		logger.Warn("unknown product", "id", r.PathValue("id"), "trace_id", traceID(r))
		return reply(w, http.StatusNotFound, nil)
	}
	return reply(w, http.StatusOK, products[0])
}

func find(ctx context.Context, query, argument string) ([]product, error) {
	rows, err := database.QueryContext(ctx, query, argument)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	products := []product{}
	for rows.Next() {
		var found product
		if err := rows.Scan(&found.ID, &found.Name, &found.Cents); err != nil {
			return nil, err
		}
		products = append(products, found)
	}
	return products, rows.Err()
}

func fail(w http.ResponseWriter, r *http.Request, err error) int {
	logger.Error("cannot read products", "err", err, "trace_id", traceID(r))
	return reply(w, http.StatusInternalServerError, nil)
}

func reply(w http.ResponseWriter, status int, body any) int {
	w.Header().Set("content-type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body)
	return status
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
