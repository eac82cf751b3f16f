// `npm run example:nats` runs a NATS server with the plug-in beside this file, on 127.0.0.1:4222 or NATS_PORT.
// It starts its own Winnow, unless WINNOW_ADDRESS names one. WINNOW_TOKEN is the API key for that one.
//
// To keep it short, every client may read and write every subject. A real server would let a subscriber use only the
// subjects that end with its name.
package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/coder/websocket"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	address := os.Getenv("WINNOW_ADDRESS")
	if address == "" {
		winnow := exec.Command("node", "../../dist/src/cli/main.js", "serve")
		var err error
		if address, err = startWinnow(winnow); err != nil {
			return fmt.Errorf("can't start Winnow: %w", err)
		}
		defer winnow.Process.Signal(syscall.SIGTERM)
	}
	header := http.Header{"Winnow-Shard": {"nats"}}
	if token := os.Getenv("WINNOW_TOKEN"); token != "" {
		header.Set("Authorization", "Bearer "+token)
	}
	options := &websocket.DialOptions{HTTPHeader: header, HTTPClient: &http.Client{Timeout: 30 * time.Second}}
	requests := make(chan request)
	go runChannel(context.Background(), address+"/v1/channel?stream=nats&topic=orders", options, requests)

	broker, err := startNATS()
	if err != nil {
		return err
	}
	defer broker.Shutdown()
	logError := func(_ *nats.Conn, _ *nats.Subscription, err error) { log.Print(err) }
	conn, err := nats.Connect("", nats.InProcessServer(broker), nats.ErrorHandler(logError))
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := filterByContent(conn, "orders.>", requests); err != nil {
		return err
	}

	fmt.Printf(`NATS listens at %[1]s, and calls Winnow at %[2]s. Try, in two more terminals:

  nats -s %[1]s request winnow.subscribe.ann 'total > 20'
  nats -s %[1]s subscribe filtered.ann

  nats -s %[1]s publish orders.eu '{"total": 40}'
`, broker.ClientURL(), address)
	<-ctx.Done()
	return nil
}

// startWinnow starts the service on a free port, and returns its address.
func startWinnow(winnow *exec.Cmd) (string, error) {
	winnow.Env = append(os.Environ(), "WINNOW_HTTP_PORT=0", "WINNOW_LOG_LEVEL="+cmp.Or(os.Getenv("WINNOW_LOG_LEVEL"), "error"))
	winnow.Stderr = os.Stderr
	output, err := winnow.StdoutPipe()
	if err != nil {
		return "", err
	}
	if err := winnow.Start(); err != nil {
		return "", err
	}
	line, err := bufio.NewReader(output).ReadBytes('\n')
	if err != nil {
		return "", err
	}
	var started struct {
		Address string `json:"address"`
	}
	err = json.Unmarshal(line, &started)
	return started.Address, err
}

// startNATS starts the embedded server. The port -1 means any free one.
func startNATS() (*server.Server, error) {
	port, err := strconv.Atoi(cmp.Or(os.Getenv("NATS_PORT"), "4222"))
	if err != nil {
		return nil, fmt.Errorf("NATS_PORT: %w", err)
	}
	broker, err := server.NewServer(&server.Options{Host: "127.0.0.1", Port: port, MaxPayload: 16 << 20, NoSigs: true})
	if err != nil {
		return nil, err
	}
	broker.Start()
	if !broker.ReadyForConnections(30 * time.Second) {
		return nil, errors.New("NATS can't listen. Choose another port in NATS_PORT")
	}
	return broker, nil
}
