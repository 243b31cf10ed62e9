package main

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func franzOptions(name string, more ...kgo.Opt) []kgo.Opt {
	logger := kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, func() string { return time.Now().Format("15:04:05.000 ") + name })
	return append(more, kgo.SeedBrokers(servers...), kgo.DialTLSConfig(tlsConfig), kgo.DefaultProduceTopic(name), kgo.WithLogger(logger))
}

func franzGroupOptions(name string, more ...kgo.Opt) []kgo.Opt {
	assigned := func(context.Context, *kgo.Client, map[string][]int32) { report(name, "assigned", "") }
	return append(franzOptions(name, more...), kgo.ConsumerGroup(name), kgo.ConsumeTopics(feed), kgo.OnPartitionsAssigned(assigned))
}

// The client goes on after these errors, and the same poll may have records.
func franzRecords(name string, fetches kgo.Fetches) []*kgo.Record {
	fetches.EachError(func(_ string, _ int32, err error) { report(name, "error", err) })
	return fetches.Records()
}

func franzProduce(name string) error {
	client, err := kgo.NewClient(franzOptions(name)...)
	if err != nil {
		return err
	}
	for {
		key := <-keys
		client.Produce(context.Background(), kgo.KeyStringRecord(key, key), func(_ *kgo.Record, err error) {
			if err != nil {
				report(name, "error", err)
			} else {
				report(name, "done", key)
			}
		})
	}
}

func franzConsume(name string) error {
	client, err := kgo.NewClient(franzGroupOptions(name)...)
	if err != nil {
		return err
	}
	for {
		for _, record := range franzRecords(name, client.PollFetches(context.Background())) {
			report(name, "done", record.Key)
		}
	}
}

func franzCopy(name string) error {
	session, err := kgo.NewGroupTransactSession(franzGroupOptions(name, kgo.TransactionalID(name), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	if err != nil {
		return err
	}
	defer session.Close()
	ctx := context.Background()
	for {
		records := franzRecords(name, session.PollFetches(ctx))
		if len(records) == 0 {
			continue
		}
		if err := session.Begin(); err != nil {
			return err
		}
		var copies []*kgo.Record
		for _, record := range records {
			copies = append(copies, kgo.KeySliceRecord(record.Key, record.Value))
		}
		if err := session.ProduceSync(ctx, copies...).FirstErr(); err != nil {
			return err
		}
		time.Sleep(openTime)
		committed, err := session.End(ctx, kgo.TryCommit)
		if err != nil {
			return err
		}
		if !committed {
			return errors.New("the session aborted the transaction")
		}
		for _, record := range records {
			report(name, "done", record.Key)
		}
	}
}
