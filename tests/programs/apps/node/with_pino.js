const logger = require("pino")();

require("./work").serve({
  info: (text) => logger.info(text),
  warn: (text) => logger.warn(text),
  fields: (text, order) => logger.info(order, text),
  error: (text, error) => logger.error(error, text),
});
