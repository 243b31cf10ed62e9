// Prints what pgx reads from the view `typed` at a URL. Each scalar also goes back as a parameter, in a batch.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	ctx := context.Background()
	for _, mode := range []string{"cache_statement", "exec"} {
		connection := must(pgx.Connect(ctx, os.Args[1]+"&default_query_exec_mode="+mode))
		must(0, connection.Ping(ctx))
		for range 2 {
			_, err := connection.Exec(ctx, "SELECT absent FROM typed WHERE id = $1", 1)
			var refusal *pgconn.PgError
			fmt.Println(errors.As(err, &refusal), refusal.Code)
		}
		batch := &pgx.Batch{}
		rows := must(connection.Query(ctx, "SELECT * FROM typed WHERE id = ANY($1) ORDER BY id LIMIT $2", []int{0, 1, 2, 3, 4}, 9))
		for rows.Next() {
			for i, value := range must(rows.Values()) {
				name := rows.FieldDescriptions()[i].Name
				fmt.Printf("%s %T %v\n", name, value, value)
				if i <= 10 {
					batch.Queue("SELECT id FROM typed WHERE "+name+" = $1 ORDER BY id", value).Query(func(found pgx.Rows) error {
						fmt.Println(name, must(pgx.CollectRows(found, pgx.RowTo[int32])))
						return nil
					})
				}
			}
		}
		must(0, rows.Err())
		must(0, connection.SendBatch(ctx, batch).Close())
		must(0, connection.Close(ctx))
	}
}
