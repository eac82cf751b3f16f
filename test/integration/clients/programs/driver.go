// The driver for Go's libraries: reader driver LIBRARY. See test/support/consumers/protocol.ts.
//
// It runs the members of groups with each library's usual commits. Its only login is PLAIN without TLS.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/IBM/sarama"
	kafka "github.com/segmentio/kafka-go"
	kafkaplain "github.com/segmentio/kafka-go/sasl/plain"
	"github.com/twmb/franz-go/pkg/kgo"
	franzplain "github.com/twmb/franz-go/pkg/sasl/plain"
)

// A command. The one that opens a consumer also reports for it.
type member struct {
	Id                                         int
	Do, Address, Topic, ClientId, Group, Start string
	WaitMs, CommitMs, HeartbeatMs, SessionMs   time.Duration
	Login                                      *struct{ Username, Password string }
}

var libraries = map[string]func(member, context.Context){
	"franz-go": member.runFranz,
	"sarama":   member.runSarama,
	"kafka-go": member.runKafkaGo,
}

func drive(library string) {
	closers := map[int]context.CancelFunc{}
	for commands := json.NewDecoder(os.Stdin); commands.More(); {
		var command member
		if err := commands.Decode(&command); err != nil {
			log.Fatal(err)
		}
		switch command.Do {
		case "open":
			running, stop := context.WithCancel(context.Background())
			closers[command.Id] = stop
			go func() {
				libraries[library](command, running)
				command.report("closed", true)
			}()
		case "close":
			closers[command.Id]()
		default:
			log.Fatal("unknown command ", command.Do)
		}
	}
}

func (m member) report(name string, content any) {
	fmt.Printf("%s\n", must(json.Marshal(map[string]any{"id": m.Id, name: content})))
}

func (m member) deliver(partition int32, offset int64, value []byte) {
	m.report("record", map[string]any{"partition": partition, "offset": offset, "value": string(value)})
}

// No partitions are an empty list, not null.
func (m member) assigned(partitions []int32) {
	m.report("assigned", append([]int32{}, partitions...))
}

// Reports an error, unless the reason is that the consumer is closing.
func (m member) failed(running context.Context, err error) {
	if err != nil && running.Err() == nil {
		m.report("error", err.Error())
	}
}

func (m member) runFranz(running context.Context) {
	var held []int32
	var holding sync.Mutex
	change := func(added, removed []int32) {
		holding.Lock()
		defer holding.Unlock()
		held = slices.DeleteFunc(append(held, added...), func(one int32) bool { return slices.Contains(removed, one) })
		m.assigned(held)
	}
	options := []kgo.Opt{
		kgo.SeedBrokers(m.Address),
		kgo.ClientID(m.ClientId),
		kgo.ConsumeTopics(m.Topic),
		kgo.ConsumerGroup(m.Group),
		kgo.FetchMaxWait(m.WaitMs * time.Millisecond),
		kgo.AutoCommitInterval(m.CommitMs * time.Millisecond),
		kgo.HeartbeatInterval(m.HeartbeatMs * time.Millisecond),
		kgo.SessionTimeout(m.SessionMs * time.Millisecond),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, added map[string][]int32) {
			change(added[m.Topic], nil)
		}),
		kgo.OnPartitionsRevoked(func(_ context.Context, client *kgo.Client, removed map[string][]int32) {
			// This callback replaces the library's own, which commits.
			m.failed(running, client.CommitUncommittedOffsets(context.Background()))
			change(nil, removed[m.Topic])
		}),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, lost map[string][]int32) {
			change(nil, lost[m.Topic])
		}),
	}
	if m.Start == "latest" {
		options = append(options, kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	}
	if m.Login != nil {
		options = append(options, kgo.SASL(franzplain.Auth{User: m.Login.Username, Pass: m.Login.Password}.AsMechanism()))
	}
	client := must(kgo.NewClient(options...))
	defer client.Close()
	for running.Err() == nil {
		fetches := client.PollFetches(running)
		fetches.EachError(func(_ string, _ int32, err error) { m.failed(running, err) })
		fetches.EachRecord(func(record *kgo.Record) { m.deliver(record.Partition, record.Offset, record.Value) })
	}
}

func (m member) Setup(session sarama.ConsumerGroupSession) error {
	m.assigned(session.Claims()[m.Topic])
	return nil
}

func (m member) Cleanup(sarama.ConsumerGroupSession) error {
	m.assigned(nil)
	return nil
}

func (m member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		m.deliver(message.Partition, message.Offset, message.Value)
		session.MarkMessage(message, "")
	}
	return nil
}

// sarama keeps its own short wait, because its heartbeats queue behind its fetches on one connection.
func (m member) runSarama(running context.Context) {
	config := sarama.NewConfig()
	config.ClientID = m.ClientId
	config.Consumer.Return.Errors = true
	config.Consumer.Offsets.AutoCommit.Interval = m.CommitMs * time.Millisecond
	config.Consumer.Group.Heartbeat.Interval = m.HeartbeatMs * time.Millisecond
	config.Consumer.Group.Session.Timeout = m.SessionMs * time.Millisecond
	if m.Start == "earliest" {
		config.Consumer.Offsets.Initial = sarama.OffsetOldest
	}
	if m.Login != nil {
		config.Net.SASL.Enable, config.Net.SASL.User, config.Net.SASL.Password = true, m.Login.Username, m.Login.Password
	}
	consumer := must(sarama.NewConsumerGroup([]string{m.Address}, m.Group, config))
	defer consumer.Close()
	go func() {
		for err := range consumer.Errors() {
			m.report("note", err.Error())
		}
	}()
	for running.Err() == nil {
		m.failed(running, consumer.Consume(running, []string{m.Topic}, m))
	}
}

var loggedPartition = regexp.MustCompile(`partition:(\d+)`)

// kafka-go tells its partitions only to its log.
func (m member) noteSubscription(format string, arguments ...any) {
	if format != "subscribed to topics and partitions: %+v" {
		return
	}
	var partitions []int32
	for _, found := range loggedPartition.FindAllStringSubmatch(fmt.Sprintf(format, arguments...), -1) {
		partitions = append(partitions, int32(must(strconv.Atoi(found[1]))))
	}
	m.assigned(partitions)
}

func (m member) runKafkaGo(running context.Context) {
	dialer := *kafka.DefaultDialer
	dialer.ClientID = m.ClientId
	if m.Login != nil {
		dialer.SASLMechanism = kafkaplain.Mechanism{Username: m.Login.Username, Password: m.Login.Password}
	}
	reader := kafka.NewReader(kafka.ReaderConfig{
		Brokers:           []string{m.Address},
		Topic:             m.Topic,
		GroupID:           m.Group,
		Dialer:            &dialer,
		StartOffset:       map[string]int64{"earliest": kafka.FirstOffset, "latest": kafka.LastOffset}[m.Start],
		MaxWait:           m.WaitMs * time.Millisecond,
		CommitInterval:    m.CommitMs * time.Millisecond,
		HeartbeatInterval: m.HeartbeatMs * time.Millisecond,
		SessionTimeout:    m.SessionMs * time.Millisecond,
		Logger:            kafka.LoggerFunc(m.noteSubscription),
		ErrorLogger:       kafka.LoggerFunc(func(format string, all ...any) { m.report("note", fmt.Sprintf(format, all...)) }),
	})
	defer reader.Close()
	for running.Err() == nil {
		message, err := reader.ReadMessage(running)
		m.failed(running, err)
		if err == nil {
			m.deliver(int32(message.Partition), message.Offset, message.Value)
		}
	}
}
