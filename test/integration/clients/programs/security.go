// Gives each library the login and the TLS that the environment asks for. See ../reader.ts.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log"
	"net"
	"os"
	"strings"

	"github.com/IBM/sarama"
	kafka "github.com/segmentio/kafka-go"
	kafkaplain "github.com/segmentio/kafka-go/sasl/plain"
	kafkascram "github.com/segmentio/kafka-go/sasl/scram"
	"github.com/twmb/franz-go/pkg/kgo"
	franzoauth "github.com/twmb/franz-go/pkg/sasl/oauth"
	franzplain "github.com/twmb/franz-go/pkg/sasl/plain"
	franzscram "github.com/twmb/franz-go/pkg/sasl/scram"
	"github.com/xdg-go/scram"
)

var (
	mechanism = os.Getenv("READER_MECHANISM")
	user      = os.Getenv("READER_USER")
	secret    = os.Getenv("READER_SECRET")
	ca        = os.Getenv("READER_CA")
)

func must[Value any](value Value, err error) Value {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func franzSecurity() (options []kgo.Opt) {
	switch mechanism {
	case "PLAIN":
		options = append(options, kgo.SASL(franzplain.Auth{User: user, Pass: secret}.AsMechanism()))
	case "SCRAM-SHA-512":
		options = append(options, kgo.SASL(franzscram.Auth{User: user, Pass: secret}.AsSha512Mechanism()))
	case "OAUTHBEARER":
		options = append(options, kgo.SASL(franzoauth.Auth{Token: secret}.AsMechanism()))
	}
	if ca != "" {
		options = append(options, kgo.Dialer(dialTLS))
	}
	return options
}

// Not every resolver knows that names under .localhost mean this machine. The name is still sent and checked.
func dialTLS(dialing context.Context, network, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	if strings.HasSuffix(host, ".localhost") {
		address = net.JoinHostPort("127.0.0.1", port)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(ca)))
	dialer := tls.Dialer{Config: &tls.Config{ServerName: host, RootCAs: roots}}
	return dialer.DialContext(dialing, network, address)
}

// Sarama leaves SCRAM and tokens to the program.
type saramaScram struct{ *scram.ClientConversation }

func (login *saramaScram) Begin(name, password, actingAs string) error {
	login.ClientConversation = must(scram.SHA512.NewClient(name, password, actingAs)).NewConversation()
	return nil
}

type saramaTokens struct{}

func (saramaTokens) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: secret}, nil
}

func setSaramaLogin(config *sarama.Config) {
	if mechanism == "" {
		return
	}
	login := &config.Net.SASL
	login.Enable = true
	login.Mechanism = sarama.SASLMechanism(mechanism)
	login.User, login.Password = user, secret
	login.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &saramaScram{} }
	login.TokenProvider = saramaTokens{}
}

func kafkaGoDialer() *kafka.Dialer {
	dialer := *kafka.DefaultDialer
	switch mechanism {
	case "PLAIN":
		dialer.SASLMechanism = kafkaplain.Mechanism{Username: user, Password: secret}
	case "SCRAM-SHA-512":
		dialer.SASLMechanism = must(kafkascram.Mechanism(kafkascram.SHA512, user, secret))
	case "OAUTHBEARER":
		log.Fatal("kafka-go has no OAUTHBEARER")
	}
	return &dialer
}
