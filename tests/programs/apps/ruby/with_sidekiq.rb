# The jobs of a worker. As a script, this file sends a job for each command.
require "sidekiq"
require_relative "work"

# Debian pairs Sidekiq with a newer client of Redis, which would warn at every poll.
Redis.silence_deprecations = true

class OrderJob
  include Sidekiq::Worker
  sidekiq_options retry: false

  def perform(kind, text)
    charge if kind == "payment"
    invoice if kind == "invoice"
    logger.info(text)
  end
end

if $PROGRAM_NAME == __FILE__
  $stdin.each_line(chomp: true) { |line| OrderJob.perform_async(*line.gsub("\\n", "\n").split("\t")) }
end
