// Calls Winnow through a generated client, and prints what it gets: `calls ADDRESS STEP`. Calls.java does the same.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"

	"calls/winnow"
)

const past31, past32 int64 = 1<<31 + 1, 1<<32 + 1

var client *winnow.ClientWithResponses
var ctx = context.Background()

func main() {
	client = must(winnow.NewClientWithResponses(os.Args[1]))
	map[string]func(){
		"list": list, "bytes": scanBytes, "stream": stream, "stream-as-page": streamAsPage, "refusal": refusal,
		"search": search, "capabilities": capabilities, "unset": unset, "tombstone": tombstone,
		"sparse": sparse, "too-large": tooLarge,
	}[os.Args[2]]()
}

func list() {
	first := record(past31, "a", []byte("{}"))
	first.Key, first.Timestamp = &[]byte{1}, new(int64(1_790_000_000_000_000))
	*first.Headers = append(*first.Headers, winnow.ListedHeader{Key: "level", Value: &winnow.HeaderValue{Kind: "int", Value: 1}})
	last := record(past32, "a", []byte{0, 255, 10})
	last.Timestamp = new(int64(math.MaxInt64))
	records := []winnow.ListedRecord{first, record(past31+1, "b", []byte("{}")), record(past31+2, "a", []byte{}), last}
	body := request(winnow.Segment{Records: &records}, cel("a", "headers.tenant == 'a'"))
	body.Count = new(int64(2))
	headers := winnow.ScanParams{WinnowShard: new("shard-1"), Traceparent: new("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")}
	page := must(client.ScanWithResponse(ctx, &headers, body)).JSON200
	show(page)
	body.Start = &winnow.Start{}
	check(body.Start.FromAtContinuation(winnow.AtContinuation{Continue: page.Continuation}))
	show(must(client.ScanWithResponse(ctx, nil, body)).JSON200)
}

func scanBytes() {
	body := request(lines(), winnow.FilterEntry{Id: "f", Dialect: new("net"), Filter: &map[string]any{"path": "kind", "value": "a"}})
	body.Start, body.Reply = &winnow.Start{}, new(winnow.ScanRequestReply("offsets"))
	check(body.Start.FromAtOffset(winnow.AtOffset{Offset: past32 + 1}))
	page := must(client.ScanWithResponse(ctx, nil, body)).JSON200
	fmt.Println("offsets", (*page.Offsets)[0], "of", len(*page.Offsets), *page.Policy.Dialect, *page.SafeAckOffset)
}

func stream() {
	body := twoFilters()
	body.Count, body.Pages = new(int64(1)), new(int64(0))
	reply := must(client.StreamScan(ctx, nil, body))
	defer reply.Body.Close()
	for frames := json.NewDecoder(reply.Body); frames.More(); {
		var frame winnow.ScanFrame
		check(frames.Decode(&frame))
		switch frame := must(frame.ValueByDiscriminator()).(type) {
		case winnow.BeginFrame:
			fmt.Println("begin", len(frame.Filters))
		case winnow.PageFrame:
			for _, one := range *frame.Records {
				fmt.Println("match", frame.Id, one.Offset)
			}
		case winnow.EndFrame:
			for _, one := range frame.Filters {
				fmt.Println("end", one.Id, one.Stop, *one.NextScanOffset)
			}
		}
	}
}

func sparse() {
	body := request(withLargeRecord(), dropping("a", "kind == 'a'"), dropping("none", "kind == 'c'"), cel("stops", "kind == 'a'"), cel("bad", "kind =="))
	body.Sparse, body.Reply = new(true), new(winnow.ScanRequestReply("offsets"))
	reply := must(client.StreamScan(ctx, nil, body))
	defer reply.Body.Close()
	for frames := json.NewDecoder(reply.Body); frames.More(); {
		var frame winnow.ScanFrame
		check(frames.Decode(&frame))
		switch frame := must(frame.ValueByDiscriminator()).(type) {
		case winnow.LeftOutFrame:
			for _, one := range frame.Records {
				fmt.Println("left_out", one.Offset, one.Reason, one.FilterCount, strings.Join(slices.Sorted(slices.Values(*one.Ids)), ","))
			}
		case winnow.PageFrame:
			for _, offset := range *frame.Offsets {
				fmt.Println("match", frame.Id, offset)
			}
		case winnow.EndFrame:
			for _, one := range frame.Others.Matches {
				for _, offset := range *one.Offsets {
					fmt.Println("match", one.Id, offset)
				}
			}
			for _, one := range frame.Filters {
				fmt.Println("end", one.Id, one.Stop, *one.NextScanOffset)
			}
			for _, one := range *frame.Refused {
				fmt.Println("refused", one.Id, one.Problem.Code)
			}
			fmt.Println("others", frame.Others.Count, *frame.Others.NextScanOffset)
		}
	}
}

func tooLarge() {
	page := must(client.ScanWithResponse(ctx, nil, request(withLargeRecord(), dropping("a", "kind == 'a'")))).JSON200
	fmt.Println("too_large", *page.TooLargeOffsets)
}

func streamAsPage() {
	allPages := request(lines(), cel("a", "true"))
	allPages.Pages = new(int64(0))
	for _, body := range []winnow.ScanRequest{twoFilters(), allPages} {
		if reply, err := client.ScanWithResponse(ctx, nil, body); err != nil || reply.JSON200 == nil {
			fmt.Println("failed")
		} else {
			show(reply.JSON200)
		}
	}
}

func tombstone() {
	body := request(winnow.Segment{Store: new("data"), Path: new("tombstone.log")}, cel("a", "true"))
	show(must(client.ScanWithResponse(ctx, nil, body)).JSON200)
}

func refusal() {
	records := []winnow.ListedRecord{record(past32, "a", []byte{}), record(past31, "a", []byte{})}
	reply := must(client.ScanWithResponse(ctx, nil, request(winnow.Segment{Records: &records}, cel("a", "true"))))
	problem := reply.ApplicationproblemJSON4XX
	fmt.Println(reply.StatusCode(), problem.Code, *problem.Field, int64(problem.Given.(float64)), problem.Retryable)
}

func search() {
	body := winnow.SearchRequest{Store: new("data"), Dialect: new("cel"), FilterText: new("kind == 'b'")}
	body.Source.Stream, body.Source.Topic = "shop", new("orders")
	for line := range bytes.Lines(must(client.SearchWithResponse(ctx, nil, body)).Body) {
		var frame winnow.SearchFrame
		check(json.Unmarshal(line, &frame))
		switch frame := must(frame.ValueByDiscriminator()).(type) {
		case winnow.SearchRecordFrame:
			fmt.Println("record", frame.Offset, written(frame.Payload))
		case winnow.SearchEndFrame:
			fmt.Println("end", frame.IsComplete, frame.Totals.Examined)
		}
	}
}

func capabilities() {
	fmt.Println(strings.Join(must(client.GetCapabilitiesWithResponse(ctx)).JSON200.Dialects, " "))
}

func unset() {
	fmt.Println(written(winnow.ChangeViewRequest{Paused: new(true)}), written(winnow.PutViewRequest{Topic: new("orders")}))
}

func request(segment winnow.Segment, filters ...winnow.FilterEntry) winnow.ScanRequest {
	source := winnow.Source{Stream: "shop", Topic: "orders"}
	return winnow.ScanRequest{V: 1, Source: source, Segments: &[]winnow.Segment{segment}, Filters: filters, DeadlineMs: new(int64(60_000))}
}

func twoFilters() winnow.ScanRequest {
	return request(lines(), cel("a", "kind == 'a'"), cel("b", "kind == 'b'"))
}

func lines() winnow.Segment {
	return winnow.Segment{Bytes: new([]byte("{\"kind\":\"a\"}\n{\"kind\":\"b\"}\n{\"kind\":\"a\"}\n")), BaseOffset: new(past32)}
}

func withLargeRecord() winnow.Segment {
	large := `{"kind":"a","text":"` + strings.Repeat("x", 1<<20) + `"}`
	return winnow.Segment{Records: &[]winnow.ListedRecord{record(past32, "a", []byte(`{"kind":"a"}`)), record(past32+1, "a", []byte(large))}}
}

func dropping(id, text string) winnow.FilterEntry {
	entry := cel(id, text)
	entry.FaultPolicy = new(winnow.FilterEntryFaultPolicy("drop"))
	return entry
}

func record(offset int64, tenant string, payload []byte) winnow.ListedRecord {
	headers := []winnow.ListedHeader{{Key: "tenant", Value: &winnow.HeaderValue{Kind: "string", Value: tenant}}}
	return winnow.ListedRecord{Offset: offset, Payload: &payload, Headers: &headers}
}

func cel(id, text string) winnow.FilterEntry {
	return winnow.FilterEntry{Id: id, Dialect: new("cel"), FilterText: &text}
}

func show(page *winnow.Page) {
	for _, one := range *page.Records {
		var headers []string
		for _, header := range *one.Headers {
			var value any = "null"
			if header.Value != nil {
				value = header.Value.Value
			}
			headers = append(headers, fmt.Sprint(header.Key, "=", value))
		}
		fmt.Println("record", one.Offset, hex(one.Key), hex(one.Payload), timeOf(one.Timestamp), strings.Join(headers, ","))
	}
	fmt.Println("page", page.Matched, page.Stop, *page.NextScanOffset)
}

func timeOf(time winnow.RecordTime) any {
	if number, err := time.AsRecordTime0(); err == nil {
		return number
	}
	return must(time.AsRecordTime1())
}

func hex(bytes *[]byte) string {
	if bytes == nil {
		return "null"
	}
	return fmt.Sprintf("[%x]", *bytes)
}

func written(value any) string {
	return string(must(json.Marshal(value)))
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
