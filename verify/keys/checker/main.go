// Checks with Porcupine that a history of writes and lookups is linearizable, taking each key for a register. It reads a
// JSON array of operations from standard input, and prints the keys whose histories are not linearizable as a JSON array.
package main

import (
	"encoding/json"
	"log"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

type operation struct {
	Key     string `json:"key"`
	IsWrite bool   `json:"isWrite"`
	// Empty for a tombstone, and for a lookup that found nothing.
	Value    string `json:"value"`
	CallUs   int64  `json:"callUs"`
	ReturnUs int64  `json:"returnUs"`
}

var register = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		op := input.(operation)
		if op.IsWrite {
			return true, op.Value
		}
		return op.Value == state.(string), state
	},
}

func main() {
	var operations []operation
	if err := json.NewDecoder(os.Stdin).Decode(&operations); err != nil {
		log.Fatal(err)
	}
	histories := map[string][]porcupine.Operation{}
	for _, op := range operations {
		histories[op.Key] = append(histories[op.Key], porcupine.Operation{Input: op, Call: op.CallUs, Return: op.ReturnUs})
	}
	illegal := []string{}
	for _, key := range slices.Sorted(maps.Keys(histories)) {
		switch porcupine.CheckOperationsTimeout(register, histories[key], time.Minute) {
		case porcupine.Illegal:
			illegal = append(illegal, key)
		case porcupine.Unknown:
			log.Fatalf("the history of key %s could not be decided in time", key)
		}
	}
	if err := json.NewEncoder(os.Stdout).Encode(illegal); err != nil {
		log.Fatal(err)
	}
}
