// Sends COUNT log lines with a client of Elasticsearch or Splunk HEC. Each line occurs twice.
//
//   documents.js elasticsearch|splunk URL TOKEN SERVICE COUNT
const assert = require("node:assert");
const { promisify } = require("node:util");

const [kind, url, token, service, count] = process.argv.slice(2);
const lines = Array.from({ length: Number(count) }, (_, number) => `line ${number >> 1}`);

async function sendBulk() {
  const { Client } = require("@elastic/elasticsearch");
  const client = new Client({ node: `${url}/elasticsearch`, auth: { apiKey: token } });
  assert.ok((await client.info()).version.number);
  const result = await client.helpers.bulk({
    datasource: lines.map((message) => ({ "@timestamp": new Date(), message })),
    onDocument: () => ({ create: { _index: service } }),
    flushBytes: 10000,
    retries: 300,
    wait: 200,
    refreshOnCompletion: true,
  });
  assert.equal(result.failed, 0);
  await client.close();
}

// This client retries only after errors of the network, so all lines go into one request.
async function sendEvents() {
  const { Logger } = require("splunk-logging");
  const logger = new Logger({ url, token, maxBatchCount: 0, maxRetries: 10 });
  lines.forEach((message) => logger.send({ message, metadata: { sourcetype: service } }));
  const response = await promisify(logger.flush)();
  assert.equal(response.statusCode, 200);
}

kind === "splunk" ? sendEvents() : sendBulk();
