package main

import (
	"encoding/json"
	"os"

	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov2"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// The message as protoc compiled it.
func compiledOrder() protoreflect.MessageDescriptor {
	set := &descriptorpb.FileDescriptorSet{}
	check(proto.Unmarshal(must(os.ReadFile("shop.binpb")), set))
	return must(must(protodesc.NewFiles(set)).FindDescriptorByName("shop.Order")).(protoreflect.MessageDescriptor)
}

func confluentWrite(job Job) []byte {
	client := must(schemaregistry.NewClient(schemaregistry.NewConfig(job.URL)))
	if job.Format == "PROTOBUF" {
		config := protobuf.NewSerializerConfig()
		config.AutoRegisterSchemas = job.Register
		return must(must(protobuf.NewSerializer(client, serde.ValueSerde, config)).Serialize(job.Topic, job.message(compiledOrder())))
	}
	// A schema that is derived from a struct has no references, so the application names its own.
	var schema schemaregistry.SchemaInfo
	check(json.Unmarshal(job.Schema, &schema))
	find := client.GetID
	if job.Register {
		find = client.Register
	}
	id := must(find(job.Topic+"-value", schema, false))
	if job.Format == "AVRO" {
		config := avrov2.NewSerializerConfig()
		config.AutoRegisterSchemas, config.UseSchemaID = false, id
		return must(must(avrov2.NewSerializer(client, serde.ValueSerde, config)).Serialize(job.Topic, job.order()))
	}
	config := jsonschema.NewSerializerConfig()
	config.AutoRegisterSchemas, config.UseLatestVersion, config.EnableValidation = false, true, true
	return must(must(jsonschema.NewSerializer(client, serde.ValueSerde, config)).Serialize(job.Topic, job.order()))
}

func confluentRead(job Job) any {
	client := must(schemaregistry.NewClient(schemaregistry.NewConfig(job.URL)))
	var deserializer serde.Deserializer
	var record any = &Order{}
	switch job.Format {
	case "AVRO":
		deserializer = must(avrov2.NewDeserializer(client, serde.ValueSerde, avrov2.NewDeserializerConfig()))
	case "JSON":
		config := jsonschema.NewDeserializerConfig()
		config.EnableValidation = true
		deserializer = must(jsonschema.NewDeserializer(client, serde.ValueSerde, config))
	default:
		deserializer = must(protobuf.NewDeserializer(client, serde.ValueSerde, protobuf.NewDeserializerConfig()))
		record = dynamicpb.NewMessage(compiledOrder())
	}
	check(deserializer.DeserializeInto(job.Topic, job.Value, record))
	return record
}
