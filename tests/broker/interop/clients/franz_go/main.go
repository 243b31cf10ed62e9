// franz-go: kgo's producer (idempotent unless told otherwise), kgo.ConsumePartitions, kadm.
package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"highwater/interop/contract"
)

var codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(), "idempotent": kgo.Lz4Compression(),
}
var variants = []string{"none", "gzip", "snappy", "lz4", "zstd", "idempotent"}

func produceOne(ctx context.Context, variant string) error {
	options := []kgo.Opt{kgo.SeedBrokers(contract.Bootstrap), kgo.ProducerBatchCompression(codecs[variant]),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(5 * time.Millisecond)}
	if variant != "idempotent" {
		options = append(options, kgo.DisableIdempotentWrite())
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	return client.ProduceSync(ctx, records(variant)...).FirstErr()
}

func records(variant string) []*kgo.Record {
	records := make([]*kgo.Record, contract.Records)
	for i := range records {
		records[i] = &kgo.Record{Topic: contract.Topic(variant), Key: []byte(contract.Key(i)), Value: []byte(contract.Value(i))}
		for _, header := range contract.Headers(i) {
			records[i].Headers = append(records[i].Headers, kgo.RecordHeader{Key: header.Name, Value: []byte(header.Value)})
		}
	}
	return records
}

func consumeOne(ctx context.Context, variant string) error {
	topic := contract.Topic(variant)
	start := map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}
	client, err := kgo.NewClient(kgo.SeedBrokers(contract.Bootstrap), kgo.ConsumePartitions(start))
	if err != nil {
		return err
	}
	defer client.Close()
	for index := 0; index < contract.Records; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for _, record := range fetches.Records() {
			var headers []contract.Header
			for _, header := range record.Headers {
				headers = append(headers, contract.Header{Name: header.Key, Value: string(header.Value)})
			}
			if err := contract.Check(topic, index, record.Key, record.Value, headers); err != nil {
				return err
			}
			index++
		}
	}
	return nil
}

func admin(ctx context.Context) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(contract.Bootstrap))
	if err != nil {
		return err
	}
	defer client.Close()
	administration, topic := kadm.NewClient(client), contract.Topic("admin")
	retention := contract.CreatedRetention
	if _, err := administration.CreateTopic(ctx, 2, 1, map[string]*string{"retention.ms": &retention}, topic); err != nil {
		return err
	}
	partitions := func() (int, error) {
		found, err := administration.ListTopics(ctx, topic)
		return len(found[topic].Partitions), err
	}
	retained := func() (string, error) {
		found, err := administration.DescribeTopicConfigs(ctx, topic)
		if err != nil {
			return "", err
		}
		for _, config := range found[0].Configs {
			if config.Key == "retention.ms" {
				return config.MaybeValue(), found[0].Err
			}
		}
		return "", fmt.Errorf("no retention.ms")
	}
	if err := contract.Until(partitions, 2, "partitions"); err != nil {
		return err
	}
	if err := contract.Until(retained, contract.CreatedRetention, "retention.ms"); err != nil {
		return err
	}
	altered := contract.AlteredRetention
	answers, err := administration.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "retention.ms", Value: &altered}}, topic)
	if err != nil || answers[0].Err != nil {
		return fmt.Errorf("alter configs: %v %v", err, answers)
	}
	if err := contract.Until(retained, contract.AlteredRetention, "retention.ms"); err != nil {
		return err
	}
	if grown, err := administration.UpdatePartitions(ctx, 4, topic); err != nil || grown[topic].Err != nil {
		return fmt.Errorf("update partitions: %v %v", err, grown)
	}
	if err := contract.Until(partitions, 4, "partitions"); err != nil {
		return err
	}
	first := contract.Topic("none")
	before := kadm.Offsets{}
	before.AddOffset(first, 0, 10, -1)
	if deleted, err := administration.DeleteRecords(ctx, before); err != nil || deleted.Error() != nil {
		return fmt.Errorf("delete records: %v %v", err, deleted)
	}
	if starts, err := administration.ListStartOffsets(ctx, first); err != nil || starts[first][0].Offset != 10 {
		return fmt.Errorf("start offset after delete records: %v %v", err, starts)
	}
	if _, err := administration.DeleteTopic(ctx, topic); err != nil {
		return err
	}
	listed := func() (bool, error) {
		found, err := administration.ListTopics(ctx)
		return found.Has(topic), err
	}
	return contract.Until(listed, false, "listed after delete")
}

const inOne = 100

func unwanted(variant string) *kgo.Record {
	return &kgo.Record{Topic: contract.Topic(variant), Value: []byte("of a transaction that was not committed")}
}

func transactional(name string, timeout time.Duration) []kgo.Opt {
	return []kgo.Opt{kgo.SeedBrokers(contract.Bootstrap), kgo.TransactionalID(contract.Topic(name)), kgo.TransactionTimeout(timeout),
		kgo.RecordPartitioner(kgo.ManualPartitioner())}
}

// inTransaction writes the records in one transaction, and commits or aborts it.
func inTransaction(ctx context.Context, client *kgo.Client, end kgo.TransactionEndTry, records ...*kgo.Record) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	return client.EndTransaction(ctx, end)
}

func writeInput(ctx context.Context) error {
	client, err := kgo.NewClient(transactional("writer", time.Minute)...)
	if err != nil {
		return err
	}
	defer client.Close()
	all := records("input")
	for first := 0; first < len(all); first += inOne {
		if err := inTransaction(ctx, client, kgo.TryAbort, unwanted("input")); err != nil {
			return err
		}
		if err := inTransaction(ctx, client, kgo.TryCommit, all[first:first+inOne]...); err != nil {
			return err
		}
	}
	return nil
}

func move(ctx context.Context) error {
	session, err := kgo.NewGroupTransactSession(append(transactional("mover", time.Minute), kgo.ConsumeTopics(contract.Topic("input")),
		kgo.ConsumerGroup(contract.Topic("movers")), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))...)
	if err != nil {
		return err
	}
	defer session.Close()
	end := kgo.TryAbort
	for moved := 0; moved < contract.Records; {
		fetches := session.PollRecords(ctx, inOne)
		if err := fetches.Err(); err != nil {
			return err
		}
		if fetches.NumRecords() == 0 {
			continue
		}
		if err := session.Begin(); err != nil {
			return err
		}
		var copies []*kgo.Record
		for _, record := range fetches.Records() {
			copies = append(copies, &kgo.Record{Topic: contract.Topic("transactions"), Key: record.Key, Value: record.Value, Headers: record.Headers})
		}
		if err := session.ProduceSync(ctx, copies...).FirstErr(); err != nil {
			return err
		}
		committed, err := session.End(ctx, end)
		if err != nil || committed != bool(end) {
			return fmt.Errorf("end of a move: %v, committed %v instead of %v", err, committed, end)
		}
		if committed {
			moved += len(copies)
		}
		end = !end
	}
	return nil
}

// leaveOpen writes one record in a transaction that stays open; it returns the producer and the record's offset.
func leaveOpen(ctx context.Context, name string, timeout time.Duration) (*kgo.Client, int64, error) {
	client, err := kgo.NewClient(transactional(name, timeout)...)
	if err != nil {
		return nil, 0, err
	}
	if err := client.BeginTransaction(); err != nil {
		return client, 0, err
	}
	record, err := client.ProduceSync(ctx, unwanted("transactions")).First()
	if err != nil {
		return client, 0, err
	}
	return client, record.Offset, nil
}

func requireRefused(ctx context.Context, client *kgo.Client, whose string, wanted ...error) error {
	err := client.EndTransaction(ctx, kgo.TryCommit)
	for _, one := range wanted {
		if errors.Is(err, one) {
			return nil
		}
	}
	return fmt.Errorf("the commit of a producer that %s: %v", whose, err)
}

func replace(ctx context.Context) error {
	zombie, _, err := leaveOpen(ctx, "replaced", time.Minute)
	if err != nil {
		return err
	}
	defer zombie.Close()
	next, err := kgo.NewClient(transactional("replaced", time.Minute)...)
	if err != nil {
		return err
	}
	defer next.Close()
	if err := inTransaction(ctx, next, kgo.TryAbort, unwanted("transactions")); err != nil {
		return err
	}
	return requireRefused(ctx, zombie, "was replaced", kerr.ProducerFenced, kerr.InvalidProducerEpoch)
}

func expire(ctx context.Context) error {
	silent, offset, err := leaveOpen(ctx, "silent", time.Second)
	if err != nil {
		return err
	}
	defer silent.Close()
	administration := kadm.NewClient(silent)
	stableEnd := func() (int64, error) {
		ends, err := administration.ListCommittedOffsets(ctx, contract.Topic("transactions"))
		end, _ := ends.Lookup(contract.Topic("transactions"), 0)
		return end.Offset, err
	}
	if err := contract.Until(stableEnd, offset+2, "the end of a transaction that timed out"); err != nil {
		return err
	}
	return requireRefused(ctx, silent, "timed out", kerr.InvalidTxnState) // there is no transaction any more
}

func transactions() error {
	ctx, cancel := context.WithTimeout(context.Background(), 90*time.Second)
	defer cancel()
	for _, work := range []func(context.Context) error{writeInput, move, replace, expire} {
		if err := work(ctx); err != nil {
			return err
		}
	}
	return nil
}

func main() {
	contract.Run("produce", variants, strings.Join(variants, ", "), contract.Each(variants, produceOne))
	contract.Run("consume", nil, "ConsumePartitions", contract.Each(variants, consumeOne))
	contract.Run("admin", nil, "create, describe, configs, alter, partitions, delete records, delete", func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
		defer cancel()
		return admin(ctx)
	})
	contract.Run("transactions", []string{"transactions"}, "produce, consume-transform-produce, abort, fence, time out", transactions)
}
