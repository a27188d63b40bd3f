require "sinatra"
require_relative "work"

DATABASE_URL = ENV.fetch("DATABASE_URL")

get("/orders/:number") { params[:number] }
post("/log") { logger.info(request.body.read) && "ok" }
get("/search") { "nothing" }
get("/fail") { charge }
get("/invoice") { invoice }

run Sinatra::Application
