// The reader for Go's libraries: reader LIBRARY ADDRESS TOPICS GROUP. See ../reader.ts.
package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/IBM/sarama"
	kafka "github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

var startsAtEnd = slices.Contains(os.Args, "auto.offset.reset=latest")

func main() {
	if os.Args[1] == "driver" {
		drive(os.Args[2])
		return
	}
	library, address, topics, group := os.Args[1], os.Args[2], strings.Split(os.Args[3], ","), os.Args[4]
	running, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	switch library {
	case "franz-go":
		readFranz(running, address, topics, group)
	case "franz-go-848":
		readFranz(running, address, topics, group, kgo.ServerSideBalancer())
	case "sarama":
		readSarama(running, address, topics, group)
	case "kafka-go":
		readKafkaGo(running, address, topics, group)
	default:
		log.Fatal("unknown library ", library)
	}
}

func show(topic string, partition int32, offset int64, value []byte) {
	fmt.Printf("%s %d %d %s\n", topic, partition, offset, value)
}

// Logs an error, unless the reason is that the program is ending.
func report(running context.Context, err error) {
	if err != nil && running.Err() == nil {
		log.Println(err)
	}
}

func readFranz(running context.Context, address string, topics []string, group string, more ...kgo.Opt) {
	logger := kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelError, nil))
	options := append(more, kgo.SeedBrokers(address), kgo.ConsumeTopics(topics...), kgo.ConsumerGroup(group), logger)
	if startsAtEnd {
		options = append(options, kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	}
	client, err := kgo.NewClient(append(options, franzSecurity()...)...)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	for running.Err() == nil {
		fetches := client.PollFetches(running)
		fetches.EachError(func(_ string, _ int32, err error) { report(running, err) })
		fetches.EachRecord(func(record *kgo.Record) { show(record.Topic, record.Partition, record.Offset, record.Value) })
	}
}

// Sarama's log has no levels, so this keeps the lines that speak of an error.
type errorLines struct{}

func (errorLines) Write(line []byte) (int, error) {
	if bytes.Contains(bytes.ToLower(line), []byte("error")) {
		return os.Stderr.Write(line)
	}
	return len(line), nil
}

type handler struct{}

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		show(message.Topic, message.Partition, message.Offset, message.Value)
		session.MarkMessage(message, "")
	}
	return nil
}

func readSarama(running context.Context, address string, topics []string, group string) {
	sarama.Logger = log.New(errorLines{}, "", 0)
	config := sarama.NewConfig()
	if !startsAtEnd {
		config.Consumer.Offsets.Initial = sarama.OffsetOldest
	}
	setSaramaLogin(config)
	consumer, err := sarama.NewConsumerGroup([]string{address}, group, config)
	if err != nil {
		log.Fatal(err)
	}
	defer consumer.Close()
	for running.Err() == nil {
		report(running, consumer.Consume(running, topics, handler{}))
	}
}

func readKafkaGo(running context.Context, address string, topics []string, group string) {
	start := kafka.FirstOffset
	if startsAtEnd {
		start = kafka.LastOffset
	}
	reader := kafka.NewReader(kafka.ReaderConfig{
		Brokers:     []string{address},
		GroupTopics: topics,
		GroupID:     group,
		StartOffset: start,
		Dialer:      kafkaGoDialer(),
		ErrorLogger: log.Default(),
	})
	defer reader.Close()
	for running.Err() == nil {
		message, err := reader.ReadMessage(running)
		report(running, err)
		if err == nil {
			show(message.Topic, int32(message.Partition), message.Offset, message.Value)
		}
	}
}
