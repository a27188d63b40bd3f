// What the Node programs share: the recorder's commands, and two bugs.
const readline = require("node:readline");

exports.order = { orderId: 1700000123, createdAt: new Date("2024-03-01T09:30:00Z"), items: [{ sku: "A-1", count: 2 }], total: 59.9, error: "" };

exports.charge = function charge() {
  try {
    JSON.parse("<html>Bad Gateway</html>");
  } catch (cause) {
    throw Object.assign(new Error("the payment provider sent no JSON", { cause }), { code: "E_PAYMENT" });
  }
};

exports.invoice = function invoice() {
  return exports.order.customer.email;
};

const bugs = { payment: exports.charge, invoice: exports.invoice };

exports.serve = function serve(logger) {
  readline.createInterface({ input: process.stdin }).on("line", (line) => {
    const [kind, text] = line.replaceAll("\\n", "\n").split("\t");
    if (kind === "crash") exports.charge();
    if (!bugs[kind]) return logger[kind](text, ...(kind === "fields" ? [exports.order] : []));
    try {
      bugs[kind]();
    } catch (error) {
      logger.error(text, error);
    }
  });
};
