require("./work").serve({ info: console.log, warn: console.warn, fields: console.log, error: console.error });
