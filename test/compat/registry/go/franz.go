package main

import (
	"context"
	"encoding/json"

	"github.com/hamba/avro/v2"
	"github.com/jhump/protoreflect/desc/protoparse"
	"github.com/santhosh-tekuri/jsonschema/v5"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
	"strings"
)

// franz-go has no codecs: they are built from the texts that the registry returns.
type texts struct {
	root       string
	references map[string]string
}

var header sr.ConfluentHeader

func fetchTexts(client *sr.Client, id int) texts {
	schema := must(client.SchemaByID(context.Background(), id))
	fetched := texts{schema.Schema, map[string]string{}}
	for _, reference := range schema.References {
		found := must(client.SchemaByVersion(context.Background(), reference.Subject, reference.Version))
		fetched.references[reference.Name] = found.Schema.Schema
	}
	return fetched
}

func (t texts) avro() avro.Schema {
	cache := &avro.SchemaCache{}
	for _, text := range t.references {
		must(avro.ParseWithCache(text, "", cache))
	}
	return must(avro.ParseWithCache(t.root, "", cache))
}

func (t texts) protobuf() protoreflect.MessageDescriptors {
	t.references["root.proto"] = t.root
	parser := protoparse.Parser{Accessor: protoparse.FileContentsFromMap(t.references)}
	return must(parser.ParseFiles("root.proto"))[0].UnwrapFile().Messages()
}

func (t texts) validJSON(payload []byte) any {
	compiler := jsonschema.NewCompiler()
	t.references["root.json"] = t.root
	for name, text := range t.references {
		check(compiler.AddResource("registry:///"+name, strings.NewReader(text)))
	}
	var record any
	check(json.Unmarshal(payload, &record))
	check(must(compiler.Compile("registry:///root.json")).Validate(record))
	return record
}

func franzWrite(job Job) []byte {
	client := must(sr.NewClient(sr.URLs(job.URL)))
	var schema sr.Schema
	check(json.Unmarshal(job.Schema, &schema))
	find := client.LookupSchema
	if job.Register {
		find = client.CreateSchema
	}
	id := must(find(context.Background(), job.Topic+"-value", schema)).ID
	fetched := fetchTexts(client, id)
	var index []int
	var payload []byte
	switch job.Format {
	case "AVRO":
		payload = must(avro.Marshal(fetched.avro(), job.order()))
	case "JSON":
		payload = must(json.Marshal(fetched.validJSON(job.Record)))
	default:
		descriptor := fetched.protobuf().ByName("Order")
		index, payload = []int{descriptor.Index()}, must(proto.Marshal(job.message(descriptor)))
	}
	return append(must(header.AppendEncode(nil, id, index)), payload...)
}

func franzRead(job Job) any {
	id, payload, err := header.DecodeID(job.Value)
	check(err)
	fetched := fetchTexts(must(sr.NewClient(sr.URLs(job.URL))), id)
	switch job.Format {
	case "AVRO":
		order := &Order{}
		check(avro.Unmarshal(fetched.avro(), payload, order))
		return order
	case "JSON":
		return fetched.validJSON(payload)
	}
	index, payload, err := header.DecodeIndex(payload, 1)
	check(err)
	message := dynamicpb.NewMessage(fetched.protobuf().Get(index[0]))
	check(proto.Unmarshal(payload, message))
	return message
}
