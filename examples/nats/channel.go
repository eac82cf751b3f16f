package main

import (
	"context"
	"log"
	"maps"
	"slices"
	"time"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"
)

// A request is a message for Winnow (docs/contract/channel.md). An `add` gets a reply after each reconnection too.
type request struct {
	message map[string]any
	onReply func(reply)
}

type reply struct {
	Added, Removed string
	Problem        *struct{ Detail string }
	Warnings       []struct{ Hint string }
	LeftOut        []map[string]any `json:"left_out"`
	Matches        []struct {
		ID      string
		Offsets []int
	}
}

// runChannel sends one request at a time. After a lost connection, it sends the filters and the unanswered one again.
func runChannel(ctx context.Context, url string, options *websocket.DialOptions, requests <-chan request) {
	filters, queue := map[string]request{}, []request{}
	for ; ; time.Sleep(time.Second) {
		conn, _, err := websocket.Dial(ctx, url, options)
		for err == nil {
			conn.SetReadLimit(-1)
			answer, read := reply{}, make(chan error)
			go func() { read <- wsjson.Read(ctx, conn, &answer) }() // While it waits, Read answers Winnow's pings.
			if len(queue) == 0 {
				queue = append(queue, <-requests)
			}
			wsjson.Write(ctx, conn, queue[0].message) // If Write fails, so does Read.
			if err = <-read; err != nil {
				conn.CloseNow()
				break
			}
			if answer.Added != "" {
				filters[answer.Added] = queue[0]
			}
			delete(filters, answer.Removed)
			queue[0].onReply(answer)
			queue = queue[1:]
		}
		log.Printf("channel lost: %v", err)
		queue = append(slices.Collect(maps.Values(filters)), queue...)
		clear(filters)
	}
}
