// franz_go_logins BOOTSTRAP MECHANISM USER SECRET: logs in, writes a record and reads it back.
// SECRET is a password, a bearer token or a keytab. The mechanism TOKEN is SCRAM with a delegation token.
package main

import (
	"context"
	"log"
	"os"
	"time"

	krbclient "github.com/jcmturner/gokrb5/v8/client"
	krbconfig "github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func mechanism(name, user, secret string) sasl.Mechanism {
	switch name {
	case "PLAIN":
		return plain.Auth{User: user, Pass: secret}.AsMechanism()
	case "SCRAM-SHA-256", "TOKEN":
		return scram.Auth{User: user, Pass: secret, IsToken: name == "TOKEN"}.AsSha256Mechanism()
	case "SCRAM-SHA-512":
		return scram.Auth{User: user, Pass: secret}.AsSha512Mechanism()
	case "OAUTHBEARER":
		return oauth.Auth{Token: secret}.AsMechanism()
	}
	config := must(krbconfig.Load(os.Getenv("KRB5_CONFIG")))
	client := krbclient.NewWithKeytab(user, config.LibDefaults.DefaultRealm, must(keytab.Load(secret)), config)
	return kerberos.Auth{Client: client, Service: "kafka", PersistAfterAuth: true}.AsMechanism()
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	topic := "franz-" + os.Args[2]
	client := must(kgo.NewClient(kgo.SeedBrokers(os.Args[1]), kgo.SASL(mechanism(os.Args[2], os.Args[3], os.Args[4])),
		kgo.AllowAutoTopicCreation(), kgo.ConsumeTopics(topic), kgo.MetadataMinAge(100*time.Millisecond)))
	defer client.Close()
	must(0, client.Ping(ctx))
	must(client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("hello")}).First())
	fetches := client.PollFetches(ctx)
	os.Stdout.Write(must(fetches.Records(), fetches.Err())[0].Value)
}
