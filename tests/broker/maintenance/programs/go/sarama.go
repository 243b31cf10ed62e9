package main

import (
	"context"
	"errors"
	"log"
	"os"
	"sync"
	"time"

	"github.com/IBM/sarama"
)

func init() {
	sarama.Logger = log.New(os.Stderr, "", log.Lmicroseconds)
}

func saramaConfig() *sarama.Config {
	config := sarama.NewConfig()
	config.Net.TLS.Enable, config.Net.TLS.Config = true, tlsConfig
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	return config
}

func saramaProducer(transactionalID string) (sarama.SyncProducer, error) {
	config := saramaConfig()
	config.Producer.Idempotent, config.Producer.RequiredAcks, config.Net.MaxOpenRequests = true, sarama.WaitForAll, 1
	config.Producer.Return.Successes = true
	config.Producer.Transaction.ID = transactionalID
	return sarama.NewSyncProducer(servers, config)
}

// Returns the first record's error, since the text of the whole list only counts them.
func saramaSend(producer sarama.SyncProducer, topic string, keys []string) error {
	var records []*sarama.ProducerMessage
	for _, key := range keys {
		records = append(records, &sarama.ProducerMessage{Topic: topic, Key: sarama.StringEncoder(key), Value: sarama.StringEncoder(key)})
	}
	err := producer.SendMessages(records)
	if failures, ok := errors.AsType[sarama.ProducerErrors](err); ok {
		return failures[0].Err
	}
	return err
}

func withWaiting[T any](first T, channel <-chan T) []T {
	all := []T{first}
	for len(channel) > 0 {
		all = append(all, <-channel)
	}
	return all
}

func saramaProduce(name string) error {
	producer, err := saramaProducer("")
	if err != nil {
		return err
	}
	defer producer.Close()
	for {
		batch := withWaiting(<-keys, keys)
		if err := saramaSend(producer, name, batch); err != nil {
			return err
		}
		for _, key := range batch {
			report(name, "done", key)
		}
	}
}

// Handles one batch at a time, and none after a failure.
type saramaMember struct {
	name    string
	handle  func(sarama.ConsumerGroupSession, []*sarama.ConsumerMessage) error
	mutex   sync.Mutex
	failure error
}

func (member *saramaMember) Setup(sarama.ConsumerGroupSession) error {
	report(member.name, "assigned", "")
	return nil
}

func (member *saramaMember) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (member *saramaMember) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for first := range claim.Messages() {
		member.mutex.Lock()
		records := withWaiting(first, claim.Messages())
		if member.failure == nil {
			member.failure = member.handle(session, records)
		}
		err := member.failure
		member.mutex.Unlock()
		if err != nil {
			return err
		}
		for _, record := range records {
			report(member.name, "done", record.Key)
		}
	}
	return nil
}

func (member *saramaMember) run(config *sarama.Config) error {
	group, err := sarama.NewConsumerGroup(servers, member.name, config)
	if err != nil {
		return err
	}
	defer group.Close()
	for err == nil && member.failure == nil { // Consume returns at each rebalance
		err = group.Consume(context.Background(), []string{feed}, member)
	}
	return errors.Join(member.failure, err)
}

func saramaConsume(name string) error {
	member := saramaMember{name: name, handle: func(session sarama.ConsumerGroupSession, records []*sarama.ConsumerMessage) error {
		session.MarkMessage(records[len(records)-1], "")
		return nil
	}}
	return member.run(saramaConfig())
}

func saramaCopy(name string) error {
	producer, err := saramaProducer(name)
	if err != nil {
		return err
	}
	defer producer.Close()
	member := saramaMember{name: name, handle: func(_ sarama.ConsumerGroupSession, records []*sarama.ConsumerMessage) error {
		if err := producer.BeginTxn(); err != nil {
			return err
		}
		var batch []string
		for _, record := range records {
			batch = append(batch, string(record.Key))
		}
		if err := saramaSend(producer, name, batch); err != nil {
			return err
		}
		if err := producer.AddMessageToTxn(records[len(records)-1], name, nil); err != nil {
			return err
		}
		time.Sleep(openTime)
		return producer.CommitTxn()
	}}
	config := saramaConfig()
	config.Consumer.IsolationLevel, config.Consumer.Offsets.AutoCommit.Enable = sarama.ReadCommitted, false
	return member.run(config)
}
