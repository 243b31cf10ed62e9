// Sends its arguments through a container of Testcontainers, and prints what it reads back.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/testcontainers/testcontainers-go/modules/kafka"
	"github.com/twmb/franz-go/pkg/kgo"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	ctx, values := context.Background(), os.Args[1:]
	container, err := kafka.Run(ctx, "highwater")
	check(err)
	brokers, err := container.Brokers(ctx)
	check(err)
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic("t"),
		kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))
	check(err)
	for _, value := range values {
		check(client.ProduceSync(ctx, kgo.StringRecord(value)).FirstErr())
	}
	for read := 0; read < len(values); {
		fetches := client.PollFetches(ctx)
		check(fetches.Err())
		for _, record := range fetches.Records() {
			fmt.Println("read", string(record.Value))
			read++
		}
	}
	client.Close()
	check(container.Terminate(ctx))
}
