// Logs the recorder's commands with the logger that the argument names.
const loggers = {
  bunyan() {
    const log = require("bunyan").createLogger({ name: "shop" });
    return {
      info: (text) => log.info(text),
      warn: (text) => log.warn(text),
      fields: (text, order) => log.info(order, text),
      error: (text, error) => log.error(error, text),
    };
  },
  log4js: () => likeConsole(Object.assign(require("log4js").getLogger(), { level: "debug" })),
  consola: () => likeConsole(require("consola").consola),
};

function likeConsole(log) {
  return { info: log.info.bind(log), warn: log.warn.bind(log), fields: log.info.bind(log), error: log.error.bind(log) };
}

require("./work").serve(loggers[process.argv[2]]());
