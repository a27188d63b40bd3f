// With `logger: true`, Fastify puts several log calls into one write. The lines are the same.
const app = require("fastify")({ logger: { stream: process.stdout } });
const { charge, invoice } = require("./work");

app.get("/orders/:number", async (request) => request.params.number);
app.post("/log", async (request) => request.log.info(request.body));
app.get("/search", async () => "nothing");
app.get("/fail", charge);
app.get("/invoice", invoice);
app.get("/crash", () => void setImmediate(charge));
app.listen({ port: 8080, host: "127.0.0.1" });
