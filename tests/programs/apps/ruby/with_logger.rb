require "logger"
require_relative "work"

$stdout.sync = true
logger = Logger.new($stdout)
$stdin.each_line(chomp: true) do |line|
  kind, text = line.gsub("\\n", "\n").split("\t")
  case kind
  when "info" then logger.info(text)
  when "warn" then logger.warn(text)
  when "fields" then logger.info("#{text} #{{ order_id: 1_700_000_123, created_at: Time.utc(2024, 3, 1, 9, 30), error: '' }}")
  when "payment", "invoice"
    begin
      kind == "payment" ? charge : invoice
    rescue StandardError => e
      logger.error(e)
    end
  else charge
  end
end
