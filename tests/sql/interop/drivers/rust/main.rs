// read_tickets URL TABLE ID: prints what rust-postgres reads from the table. It checks each type, and uses the binary format.
use postgres::{types::ToSql, Client, NoTls};
use serde_json::{json, Value};
use uuid::Uuid;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<String> = std::env::args().collect();
    let (table, first) = (&args[2], Uuid::parse_str(&args[3])?);
    let mut client = Client::connect(&args[1], NoTls)?;
    for row in client.query(&format!("SELECT id, seats, attrs, raw, related, sizes, notes FROM {table} ORDER BY n"), &[])? {
        let scalars: (Uuid, Option<i16>, Option<Value>, Option<Value>) = (row.get(0), row.get(1), row.get(2), row.get(3));
        let arrays: (Option<Vec<Option<Uuid>>>, Option<Vec<i16>>, Option<Vec<Option<Value>>>) = (row.get(4), row.get(5), row.get(6));
        println!("{scalars:?} {arrays:?}");
    }
    let conditions: [(&str, &(dyn ToSql + Sync)); 9] = [
        ("id = $1", &first),
        ("id = ANY($1)", &vec![first]),
        ("seats = $1", &7i16),
        ("attrs @> $1", &json!({"color": "red"})),
        ("attrs -> 'size' = $1", &json!(9.0)),
        ("attrs || $1 ? 'x'", &json!({"x": 1})),
        ("attrs ->> $1 = 'red'", &"color"),
        ("attrs #> $1 = '1.5'", &vec!["box", "w"]),
        ("attrs ?& $1", &vec!["color", "size"]),
    ];
    for (condition, value) in conditions {
        let row = client.query_one(&format!("SELECT jsonb_agg(n ORDER BY n) FROM {table} WHERE {condition}"), &[value])?;
        println!("{condition}: {}", row.get::<_, Value>(0));
    }
    Ok(())
}
