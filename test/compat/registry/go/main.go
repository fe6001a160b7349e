// Confluent's Go serializers and franz-go's registry client. See ../serializers.ts for the jobs.
package main

import (
	"encoding/json"
	"fmt"
	"os"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

type Job struct {
	URL, Topic, Format string
	Register           bool
	Schema             json.RawMessage
	Record             json.RawMessage
	Value              []byte
}

type Order struct {
	Item    string `json:"item" avro:"item"`
	Count   int    `json:"count" avro:"count"`
	Address struct {
		City string `json:"city" avro:"city"`
	} `json:"address" avro:"address"`
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func (job Job) order() *Order {
	order := &Order{}
	check(json.Unmarshal(job.Record, order))
	return order
}

func (job Job) message(descriptor protoreflect.MessageDescriptor) proto.Message {
	message := dynamicpb.NewMessage(descriptor)
	check(protojson.Unmarshal(job.Record, message))
	return message
}

func perform(library string, job Job) (outcome map[string]any) {
	defer func() {
		if failure := recover(); failure != nil {
			outcome = map[string]any{"error": fmt.Sprint(failure)}
		}
	}()
	write, read := confluentWrite, confluentRead
	if library == "franz-go" {
		write, read = franzWrite, franzRead
	}
	if job.Value == nil {
		return map[string]any{"value": write(job)}
	}
	record := read(job)
	if message, ok := record.(proto.Message); ok {
		record = json.RawMessage(must(protojson.Marshal(message)))
	}
	return map[string]any{"record": record}
}

func main() {
	var jobs []Job
	check(json.NewDecoder(os.Stdin).Decode(&jobs))
	outcomes := []any{}
	for _, job := range jobs {
		outcomes = append(outcomes, perform(os.Args[1], job))
	}
	check(json.NewEncoder(os.Stdout).Encode(outcomes))
}
