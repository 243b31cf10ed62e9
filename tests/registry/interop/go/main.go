// The package sr of franz-go, for round_trips.py. Every codec is built from the texts that the registry returns.
package main

import (
	"bufio"
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/hamba/avro/v2"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
)

type order struct {
	ID      int      `avro:"id" json:"id"`
	Price   float64  `avro:"price" json:"price"`
	Tags    []string `avro:"tags" json:"tags"`
	Address struct {
		City string `avro:"city" json:"city"`
		Zip  string `avro:"zip" json:"zip"`
	} `avro:"address" json:"address"`
}

// Between JSON and a payload.
type codec struct{ encode, decode func([]byte) []byte }

var ctx = context.Background()

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func avroCodec(text, referenced string) codec {
	cache := &avro.SchemaCache{}
	must(avro.ParseWithCache(referenced, "", cache))
	schema := must(avro.ParseWithCache(text, "", cache))
	var value order
	return codec{
		func(in []byte) []byte { check(json.Unmarshal(in, &value)); return must(avro.Marshal(schema, value)) },
		func(in []byte) []byte { check(avro.Unmarshal(schema, in, &value)); return must(json.Marshal(value)) },
	}
}

func jsonCodec(text, name, referenced string) codec {
	compiler := jsonschema.NewCompiler()
	for url, source := range map[string]string{"mem:///order": text, "mem:///" + name: referenced} {
		check(compiler.AddResource(url, must(jsonschema.UnmarshalJSON(strings.NewReader(source)))))
	}
	schema := must(compiler.Compile("mem:///order"))
	validate := func(in []byte) []byte {
		check(schema.Validate(must(jsonschema.UnmarshalJSON(strings.NewReader(string(in))))))
		return in
	}
	return codec{validate, validate}
}

func protobufCodec(text, name, referenced string, index int) codec {
	sources := protocompile.SourceAccessorFromMap(map[string]string{"order.proto": text, name: referenced})
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(&protocompile.SourceResolver{Accessor: sources})}
	message := dynamicpb.NewMessage(must(compiler.Compile(ctx, "order.proto"))[0].Messages().Get(index))
	return codec{
		func(in []byte) []byte { check(protojson.Unmarshal(in, message)); return must(proto.Marshal(message)) },
		func(in []byte) []byte { check(proto.Unmarshal(in, message)); return must(protojson.Marshal(message)) },
	}
}

func codecOf(client *sr.Client, id int, index []int) codec {
	schema := must(client.SchemaByID(ctx, id))
	reference := schema.References[0]
	referenced := must(client.SchemaByVersion(ctx, reference.Subject, reference.Version)).Schema.Schema
	switch schema.Type {
	case sr.TypeAvro:
		return avroCodec(schema.Schema, referenced)
	case sr.TypeJSON:
		return jsonCodec(schema.Schema, reference.Name, referenced)
	default:
		return protobufCodec(schema.Schema, reference.Name, referenced, index[0])
	}
}

func register(client *sr.Client, kind sr.SchemaType, topic, extension, name string) int {
	text := func(stem string) string { return string(must(os.ReadFile(stem + "." + extension))) }
	address := must(client.CreateSchema(ctx, topic+"-address", sr.Schema{Schema: text("address"), Type: kind}))
	references := []sr.SchemaReference{{Name: name, Subject: address.Subject, Version: address.Version}}
	return must(client.CreateSchema(ctx, topic+"-value", sr.Schema{Schema: text("order"), Type: kind, References: references})).ID
}

func main() {
	client := must(sr.NewClient(sr.URLs(os.Args[2])))
	var kind sr.SchemaType
	check(kind.UnmarshalText([]byte(os.Args[3])))
	var header sr.ConfluentHeader
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var index []int
		if os.Args[1] == "write" {
			if kind == sr.TypeProtobuf {
				index = []int{1}
			}
			id := register(client, kind, os.Args[4], os.Args[5], os.Args[6])
			fmt.Printf("%x%x\n", must(header.AppendEncode(nil, id, index)), codecOf(client, id, index).encode(lines.Bytes()))
			continue
		}
		id, payload, err := header.DecodeID(must(hex.DecodeString(lines.Text())))
		check(err)
		if kind == sr.TypeProtobuf {
			index, payload, err = header.DecodeIndex(payload, 1)
			check(err)
		}
		fmt.Printf("%s\n", codecOf(client, id, index).decode(payload))
	}
}
