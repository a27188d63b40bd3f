// What the Node programs share: the recorder's commands, and a payment that fails.
const readline = require("node:readline");

exports.order = { orderId: 1700000123, createdAt: new Date("2024-03-01T09:30:00Z"), items: [{ sku: "A-1", count: 2 }], total: 59.9 };

exports.charge = function charge() {
  try {
    JSON.parse("<html>Bad Gateway</html>");
  } catch (cause) {
    throw Object.assign(new Error("the payment provider sent no JSON", { cause }), { code: "E_PAYMENT" });
  }
};

exports.serve = function serve(logger) {
  readline.createInterface({ input: process.stdin }).on("line", (line) => {
    const [kind, text] = line.replaceAll("\\n", "\n").split("\t");
    if (kind === "crash") exports.charge();
    if (kind !== "error") return logger[kind](text, ...(kind === "fields" ? [exports.order] : []));
    try {
      exports.charge();
    } catch (error) {
      logger.error(text, error);
    }
  });
};
