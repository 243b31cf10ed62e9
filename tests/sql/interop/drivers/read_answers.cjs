// Prints what node-postgres reads at a URL in the time zone TZ. The other arguments are an instant for each `$1`, and the queries.
const { Client, types } = require("pg");

const [url, instant, ...queries] = process.argv.slice(2);
types.setTypeParser(types.builtins.NUMERIC, (text) => (text.includes(".") ? text.replace(/\.?0*$/, "") : text));

async function main() {
  const client = new Client({ connectionString: url, options: `-c TimeZone=${process.env.TZ}` });
  client.on("notice", (notice) => console.log(notice.message));
  await client.connect();
  for (const query of queries) {
    const { rows, fields } = await client.query(query, query.includes("$1") ? [new Date(instant)] : []);
    for (const row of rows) console.log(query, JSON.stringify(fields.map((field) => [field.name, field.dataTypeID, row[field.name]])));
  }
  await client.end();
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
