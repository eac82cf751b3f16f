package main

import (
	"log"
	"maps"
	"strings"
	"sync/atomic"
	"unicode/utf8"

	"github.com/nats-io/nats.go"
)

const (
	// In base64, a batch of this size fits into a JSON message of 8 MiB.
	batchBytesMax    = 4 << 20
	batchMessagesMax = 1000
	// Messages times filters. Even if all match, the reply then stays below Winnow's limit.
	batchMatchesMax = 2_000_000
	// Without this limit, a subscriber could send a filter so large that Winnow closes the channel.
	filterBytesMax = 64 << 10
	// Beyond this backlog, NATS drops messages, and the connection's error handler logs that.
	pendingBytesMax = 256 << 20
)

// With this header, no filter that reads payloads takes a payload that wasn't sent for an empty one.
var storedElsewhere = []any{map[string]any{"key": "agdx.ct", "value": map[string]any{"kind": "uint", "value": 8}}}

// A plugin gives each subscriber the messages that its filter selects. NATS has no hook for deliveries, so the plug-in
// is a client inside the server's process, and publishes each match again:
//
//	winnow.subscribe.NAME    a request with a filter in CEL. The answer is "ok", or what is wrong with the filter.
//	winnow.unsubscribe.NAME  a request that removes the filter
//	filtered.NAME            the matches, in order. The header Subject has the subject that they were published to.
//
// A message that a filter couldn't judge is logged. A publisher that sends a request gets an empty answer once its
// message is judged, so it slows down while Winnow is busy or unreachable.
type plugin struct {
	conn     *nats.Conn
	requests chan<- request
	// The filter of each subscriber. Only the functions that get replies use it, and they run one after the other.
	filters map[string]string
	// The length of filters, for the goroutine that makes the batches.
	filterCount atomic.Int64
}

// filterByContent starts the plug-in for the messages of the subject, which may have wildcards.
func filterByContent(conn *nats.Conn, subject string, requests chan<- request) error {
	p := &plugin{conn: conn, requests: requests, filters: map[string]string{}}
	messages := make(chan *nats.Msg, batchMessagesMax)
	go p.sendBatches(messages)
	for subject, handle := range map[string]nats.MsgHandler{
		subject:                func(message *nats.Msg) { messages <- message },
		"winnow.subscribe.*":   p.subscribe,
		"winnow.unsubscribe.*": p.unsubscribe,
	} {
		subscription, err := conn.Subscribe(subject, handle)
		if err != nil {
			return err
		}
		if err := subscription.SetPendingLimits(nats.DefaultSubPendingMsgsLimit, pendingBytesMax); err != nil {
			return err
		}
	}
	return conn.Flush()
}

func (p *plugin) subscribe(call *nats.Msg) {
	name, filter := strings.TrimPrefix(call.Subject, "winnow.subscribe."), string(call.Data)
	if len(filter) > filterBytesMax || !utf8.ValidString(name) || !utf8.ValidString(filter) {
		p.answer(call, "The name and the filter must be UTF-8, and the filter may have at most 64 KiB.")
		return
	}
	isAccepted := false
	entry := map[string]string{"id": name, "dialect": "cel", "filter_text": filter, "codec": "json"}
	p.requests <- request{map[string]any{"add": entry}, func(r reply) {
		switch {
		case r.Problem != nil && isAccepted:
			// After a reconnection, another version of Winnow may refuse the filter.
			delete(p.filters, name)
			log.Printf("subscription of %s ended: %s", name, r.Problem.Detail)
			p.publish(&nats.Msg{Subject: "filtered." + name, Header: nats.Header{"Error": {r.Problem.Detail}}})
		case r.Problem != nil:
			p.answer(call, r.Problem.Detail)
		case !isAccepted:
			isAccepted, p.filters[name] = true, filter
			p.filterCount.Store(int64(len(p.filters)))
			for _, warning := range r.Warnings {
				log.Printf("warning for %s: %s", name, warning.Hint)
			}
			p.answer(call, "ok")
		}
	}}
}

func (p *plugin) unsubscribe(call *nats.Msg) {
	name := strings.TrimPrefix(call.Subject, "winnow.unsubscribe.")
	p.requests <- request{map[string]any{"remove": name}, func(r reply) {
		if r.Problem != nil {
			p.answer(call, r.Problem.Detail)
			return
		}
		delete(p.filters, name)
		p.filterCount.Store(int64(len(p.filters)))
		p.answer(call, "ok")
	}}
}

// sendBatches sends a batch as soon as no further message waits. Batches therefore grow with the load.
func (p *plugin) sendBatches(messages <-chan *nats.Msg) {
	var batch []*nats.Msg
	bytes := 0
	flush := func() {
		if len(batch) > 0 {
			p.send(batch, bytes <= batchBytesMax)
		}
		batch, bytes = nil, 0
	}
	for message := range messages {
		size := len(message.Subject) + len(message.Data)
		isFull := len(batch) == batchMessagesMax || int64(len(batch))*p.filterCount.Load() >= batchMatchesMax
		if isFull || bytes+size > batchBytesMax {
			flush()
		}
		batch, bytes = append(batch, message), bytes+size
		if len(messages) == 0 {
			flush()
		}
	}
}

// send has the batch judged, and delivers the matches. A message that fits into no batch goes alone and without its
// payload, for the filters that test only subjects.
func (p *plugin) send(batch []*nats.Msg, hasPayloads bool) {
	records := make([]map[string]any, len(batch))
	for i, message := range batch {
		// A nil payload would be a tombstone.
		records[i] = map[string]any{"key": []byte(message.Subject), "payload": ""}
		if !hasPayloads {
			records[i]["headers"] = storedElsewhere
		} else if len(message.Data) > 0 {
			records[i]["payload"] = message.Data
		}
	}
	p.requests <- request{map[string]any{"records": records}, func(r reply) {
		switch {
		case r.Problem != nil:
			for _, message := range batch {
				logLeftOut(message, r.Problem.Detail)
			}
		case !hasPayloads:
			logLeftOut(batch[0], "too_large")
		default:
			for _, record := range r.LeftOut {
				logLeftOut(batch[int(record["offset"].(float64))], record["reason"])
			}
		}
		for _, match := range r.Matches {
			// record.size doesn't read the payload, but is wrong without it.
			if !hasPayloads && strings.Contains(p.filters[match.ID], "size") {
				continue
			}
			for _, offset := range match.Offsets {
				header := nats.Header{}
				maps.Copy(header, batch[offset].Header)
				header.Set("Subject", batch[offset].Subject)
				p.publish(&nats.Msg{Subject: "filtered." + match.ID, Header: header, Data: batch[offset].Data})
			}
		}
		for _, message := range batch {
			p.answer(message, "")
		}
	}}
}

func (p *plugin) answer(call *nats.Msg, text string) {
	if call.Reply != "" {
		p.publish(&nats.Msg{Subject: call.Reply, Data: []byte(text)})
	}
}

func (p *plugin) publish(message *nats.Msg) {
	if err := p.conn.PublishMsg(message); err != nil {
		log.Printf("not published to %s: %v", message.Subject, err)
	}
}

func logLeftOut(message *nats.Msg, reason any) {
	log.Printf("left out: %s, %d bytes, %v", message.Subject, len(message.Data), reason)
}
