const express = require("express");
const morgan = require("morgan");
const { charge } = require("./work");

const app = express();
app.use(morgan("combined"));
app.get("/orders/:number", (request, response) => response.send(request.params.number));
app.post("/log", express.text(), (request, response) => {
  console.log(request.body);
  response.send("ok");
});
app.get("/fail", charge);
app.get("/crash", () => setImmediate(charge));
app.listen(8080, "127.0.0.1", () => console.log("Listening on port 8080"));
