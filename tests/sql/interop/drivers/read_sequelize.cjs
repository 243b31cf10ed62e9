// Prints what Sequelize lists at a URL, and what it reads from the view `typed`.
const { Sequelize, DataTypes, Op } = require("sequelize");

async function main() {
  const database = new Sequelize(process.argv[2], { logging: false });
  const print = (values) => values.forEach((value) => console.log(JSON.stringify(value)));
  await database.authenticate();
  const schema = database.getQueryInterface();
  print(await schema.showAllTables());
  print(Object.entries(await schema.describeTable("written")));
  print((await schema.showIndex("written")).map(({ name, primary, fields }) => [name, primary, fields]));
  for (const row of await database.query("SELECT * FROM typed ORDER BY id", { type: "SELECT" })) print(Object.entries(row));
  const columns = { id: { type: DataTypes.INTEGER, primaryKey: true }, c5: DataTypes.TEXT, c7: DataTypes.DATEONLY };
  const typed = database.define("typed", columns, { freezeTableName: true, timestamps: false });
  print([await typed.findByPk(2), await typed.findAndCountAll({ where: { c7: { [Op.lt]: "2025-01-01" } }, order: ["id"], limit: 2 })]);
  await database.close();
}

main();
