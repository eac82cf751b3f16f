// The peer of bench:inline: a filter service as one would write it with encoding/json and cel-go.
// It has no limits, progress or log. It starts and stops like `winnow serve`.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"sync"
	"syscall"

	"cel.dev/cel-go/cel"
)

type filter struct {
	ID      string `json:"id" msgpack:"id"`
	Dialect string `json:"dialect" msgpack:"dialect"`
	Text    string `json:"filter_text" msgpack:"filter_text"`
}

type record struct {
	Offset  int64  `msgpack:"offset"`
	Payload []byte `msgpack:"payload"`
}

type match struct {
	ID      string  `json:"id" msgpack:"id"`
	Offsets []int64 `json:"offsets" msgpack:"offsets"`
}

// The members of Winnow's scan request that this service reads.
type scanRequest struct {
	Filters  []filter `json:"filters"`
	Segments []struct {
		Records []struct {
			Offset int64  `json:"offset"`
			Text   string `json:"payload_text"`
		} `json:"records"`
	} `json:"segments"`
}

func (scan scanRequest) records() (records []record) {
	for _, segment := range scan.Segments {
		for _, one := range segment.Records {
			records = append(records, record{one.Offset, []byte(one.Text)})
		}
	}
	return records
}

var environment *cel.Env

// Compiled filters, by their text.
var programCache sync.Map

func compile(filters []filter) ([]cel.Program, error) {
	programs := make([]cel.Program, len(filters))
	for at, one := range filters {
		program, isCached := programCache.Load(one.Text)
		if !isCached {
			ast, issues := environment.Compile(one.Text)
			if issues.Err() != nil {
				return nil, issues.Err()
			}
			var err error
			if program, err = environment.Program(ast, cel.EvalOptions(cel.OptOptimize)); err != nil {
				return nil, err
			}
			programCache.Store(one.Text, program)
		}
		programs[at] = program.(cel.Program)
	}
	return programs, nil
}

// Parses each payload once, and evaluates every filter on it.
func evaluate(filters []filter, programs []cel.Program, records []record) ([]match, error) {
	matches := []match{}
	for _, one := range records {
		var payload map[string]any
		if err := json.Unmarshal(one.Payload, &payload); err != nil {
			return nil, err
		}
		variables, err := cel.NewActivation(payload)
		if err != nil {
			return nil, err
		}
		for at, program := range programs {
			result, _, err := program.Eval(variables)
			if err != nil {
				return nil, err
			}
			if result.Value() == true {
				matches = append(matches, match{filters[at].ID, []int64{one.Offset}})
			}
		}
	}
	return matches, nil
}

func scan(request scanRequest) (any, error) {
	programs, err := compile(request.Filters)
	if err != nil {
		return nil, err
	}
	matches, err := evaluate(request.Filters, programs, request.records())
	return map[string]any{"matches": matches}, err
}

func handleJSON[Request any](route string, answer func(Request) (any, error)) {
	http.HandleFunc(route, func(writer http.ResponseWriter, incoming *http.Request) {
		var request Request
		var reply any
		err := json.NewDecoder(incoming.Body).Decode(&request)
		if err == nil {
			reply, err = answer(request)
		}
		if err != nil {
			http.Error(writer, err.Error(), http.StatusBadRequest)
			return
		}
		json.NewEncoder(writer).Encode(reply)
	})
}

func main() {
	var err error
	environment, err = cel.NewEnv(
		cel.Variable("tenant", cel.StringType),
		cel.Variable("score", cel.DoubleType),
		cel.CrossTypeNumericComparisons(true),
	)
	if err != nil {
		log.Fatal(err)
	}
	handleJSON("POST /v1/scan", scan)
	handleJSON("POST /turn", takeTurn)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	go func() { log.Fatal(http.Serve(listener, nil)) }()
	fmt.Printf("{\"msg\":\"listening\",\"address\":\"http://%s\"}\n", listener.Addr())
	<-stop
}
