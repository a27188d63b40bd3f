const winston = require("winston");

const logger = winston.createLogger({ transports: [new winston.transports.Console()] });
require("./work").serve({
  info: (text) => logger.info(text),
  warn: (text) => logger.warn(text),
  fields: (text, order) => logger.info(text, order),
  error: (text, error) => logger.error(text, error),
});
