const { text } = require("node:stream/consumers");
const Koa = require("koa");
const logger = require("koa-logger");
const { charge, invoice } = require("./work");

const routes = {
  orders() {},
  search() {},
  log: async (context) => console.log(await text(context.req)),
  fail: charge,
  invoice,
  crash: () => new Promise(() => setImmediate(charge)),
};
const app = new Koa();
app.use(logger());
app.use(async (context) => {
  const route = routes[context.path.split("/")[1]];
  if (!route) return;
  await route(context);
  context.body = "ok";
});
app.listen(8080, "127.0.0.1");
