// The broker of `bench:inline --thresholds`. It filters a batch of messages itself, or has Winnow filter it.
package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"syscall"
	"time"

	"github.com/vmihailenco/msgpack/v5"
)

type turnRequest struct {
	Scan scanRequest `json:"scan"`
	// Winnow's address. Without it, the broker filters with cel-go.
	Winnow     string `json:"winnow"`
	APIKey     string `json:"apiKey"`
	DurationMs int    `json:"durationMs"`
}

// Filters the same batch again and again. Replies with the CPU time of one batch, and the matches of the last one.
func takeTurn(turn turnRequest) (any, error) {
	filterBatch, err := prepare(turn)
	if err != nil {
		return nil, err
	}
	var matches []match
	batches := 0
	cpuBefore := cpuTime()
	end := time.Now().Add(time.Duration(turn.DurationMs) * time.Millisecond)
	for ; batches == 0 || time.Now().Before(end); batches++ {
		if matches, err = filterBatch(); err != nil {
			return nil, err
		}
	}
	cpuMs := 1000 * (cpuTime() - cpuBefore).Seconds() / float64(batches)
	return map[string]any{"batches": batches, "cpuMs": cpuMs, "matches": matches}, nil
}

// Compiles or encodes the filters, which a broker does only when its subscribers change.
func prepare(turn turnRequest) (func() ([]match, error), error) {
	filters, records := turn.Scan.Filters, turn.Scan.records()
	if turn.Winnow == "" {
		programs, err := compile(filters)
		return func() ([]match, error) { return evaluate(filters, programs, records) }, err
	}
	encoded, err := msgpack.Marshal(filters)
	return func() ([]match, error) { return callWinnow(turn, encoded, records) }, err
}

type sparseScan struct {
	V           int                `msgpack:"v"`
	Source      source             `msgpack:"source"`
	PartitionID int                `msgpack:"partition_id"`
	Reply       string             `msgpack:"reply"`
	Sparse      bool               `msgpack:"sparse"`
	Count       int                `msgpack:"count"`
	Pages       int                `msgpack:"pages"`
	Filters     msgpack.RawMessage `msgpack:"filters"`
	Segments    []segment          `msgpack:"segments"`
}

type source struct {
	Stream string `msgpack:"stream"`
	Topic  string `msgpack:"topic"`
}

type segment struct {
	Records []record `msgpack:"records"`
}

type frame struct {
	Frame   string  `msgpack:"frame"`
	ID      string  `msgpack:"id"`
	Offsets []int64 `msgpack:"offsets"`
	Others  struct {
		Matches []match `msgpack:"matches"`
	} `msgpack:"others"`
}

func callWinnow(turn turnRequest, filters msgpack.RawMessage, records []record) ([]match, error) {
	body, err := msgpack.Marshal(sparseScan{
		V: 1, Source: source{"bench", "orbit"}, Reply: "offsets", Sparse: true, Count: 1000,
		Filters: filters, Segments: []segment{{records}},
	})
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequest("POST", turn.Winnow+"/v1/scan", bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/msgpack")
	request.Header.Set("Accept", "application/vnd.winnow.frames+msgpack")
	if turn.APIKey != "" {
		request.Header.Set("Authorization", "Bearer "+turn.APIKey)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	reply, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("Winnow answered %d: %s", response.StatusCode, reply)
	}
	return readMatches(reply)
}

func readMatches(reply []byte) (matches []match, err error) {
	decoder := msgpack.NewDecoder(bytes.NewReader(reply))
	for {
		var next frame
		if err := decoder.Decode(&next); err != nil {
			return nil, fmt.Errorf("Winnow's reply has no end frame: %w", err)
		}
		if next.Frame == "end" {
			return append(matches, next.Others.Matches...), nil
		}
		if len(next.Offsets) > 0 {
			matches = append(matches, match{next.ID, next.Offsets})
		}
	}
}

// Of all threads of this process.
func cpuTime() time.Duration {
	var usage syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
