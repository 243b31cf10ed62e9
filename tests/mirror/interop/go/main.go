// main sarama|kafka-go BOOTSTRAP GROUP COUNT TOPIC...: reads COUNT records as the group's only member, prints
// "topic partition offset key" for each, and commits exactly those.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"maps"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
)

var out = bufio.NewWriter(os.Stdout)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

type handler struct {
	sync.Mutex
	left int
	done context.CancelFunc
}

func (*handler) Setup(sarama.ConsumerGroupSession) error { return nil }

func (*handler) Cleanup(session sarama.ConsumerGroupSession) error {
	session.Commit()
	return nil
}

func (h *handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		h.Lock()
		if h.left > 0 {
			fmt.Fprintf(out, "%s %d %d %s\n", message.Topic, message.Partition, message.Offset, message.Key)
			session.MarkMessage(message, "")
			if h.left--; h.left == 0 {
				h.done()
			}
		}
		h.Unlock()
	}
	return nil
}

func withSarama(bootstrap, group string, count int, topics []string) {
	config := sarama.NewConfig()
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Enable = false
	member, err := sarama.NewConsumerGroup([]string{bootstrap}, group, config)
	check(err)
	running, done := context.WithCancel(context.Background())
	reader := &handler{left: count, done: done}
	for running.Err() == nil {
		check(member.Consume(running, topics, reader))
	}
	check(member.Close())
}

func withKafkaGo(bootstrap, group string, count int, topics []string) {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: []string{bootstrap}, GroupID: group, GroupTopics: topics,
		IsolationLevel: kafka.ReadCommitted, MaxWait: 500 * time.Millisecond})
	last := map[string]kafka.Message{}
	for count > 0 {
		message, err := reader.FetchMessage(context.Background())
		check(err)
		if message.Key[0] != 0 { // it hands out transaction markers too
			fmt.Fprintf(out, "%s %d %d %s\n", message.Topic, message.Partition, message.Offset, message.Key)
			count--
		}
		last[fmt.Sprint(message.Topic, " ", message.Partition)] = message
	}
	check(reader.CommitMessages(context.Background(), slices.Collect(maps.Values(last))...))
	check(reader.Close())
}

func main() {
	count, err := strconv.Atoi(os.Args[4])
	check(err)
	read := map[string]func(string, string, int, []string){"sarama": withSarama, "kafka-go": withKafkaGo}[os.Args[1]]
	read(os.Args[2], os.Args[3], count, os.Args[5:])
	check(out.Flush())
}
