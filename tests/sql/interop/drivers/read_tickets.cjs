// read_tickets.cjs URL TABLE ID: prints what node-postgres reads from the table.
const { Client } = require("pg");

const [url, table, first] = process.argv.slice(2);

async function main() {
  const client = new Client({ connectionString: url });
  await client.connect();
  const { rows, fields } = await client.query(`SELECT id, seats, rank::text, attrs, raw, related, sizes, notes FROM ${table} ORDER BY n`);
  console.log(JSON.stringify(fields.map((field) => field.dataTypeID)), rows[0].attrs.color);
  for (const row of rows) console.log(JSON.stringify(row));
  for (const [condition, value] of [["id = $1", first], ["id = ANY($1)", [first]], ["attrs @> $1", { color: "red" }], ["attrs ?| $1", ["box", "gift"]], ["seats = $1", 7]]) {
    const found = await client.query(`SELECT json_agg(attrs -> 'color' ORDER BY n) AS colors FROM ${table} WHERE ${condition}`, [value]);
    console.log(condition, JSON.stringify(found.rows));
  }
  await client.end();
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
