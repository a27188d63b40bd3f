# Logs as the file config/environments/production.rb of a new application does in a container.
require "rails"
require "action_controller/railtie"
require_relative "work"

DATABASE_URL = ENV.fetch("DATABASE_URL")

class Shop < Rails::Application
  config.load_defaults 6.1
  config.eager_load = true
  config.cache_classes = true
  config.secret_key_base = "recording"
  config.log_level = :info
  config.log_tags = [:request_id]
  config.logger = ActiveSupport::TaggedLogging.new(Logger.new($stdout, formatter: Logger::Formatter.new))
end

Shop.initialize!
Shop.routes.draw do
  get "/orders/:number", to: "orders#show"
  get "/search", to: "orders#show"
  post "/log", to: "orders#note"
  get "/fail", to: "orders#pay"
  get "/invoice", to: "orders#send_invoice"
end

run Shop
