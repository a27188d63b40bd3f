const express = require("express");
const morgan = require("morgan");
const { charge, invoice } = require("./work");

const app = express();
app.use(morgan(process.argv[2]));
app.get("/orders/:number", (request, response) => response.send(request.params.number));
app.post("/log", express.text(), (request, response) => {
  console.log(request.body);
  response.send("ok");
});
app.get("/search", (request, response) => response.send("nothing"));
app.get("/fail", charge);
app.get("/invoice", invoice);
app.get("/crash", () => setImmediate(charge));
app.listen(8080, "127.0.0.1", () => console.log("Listening on port 8080"));
