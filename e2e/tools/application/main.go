// application behaves like a program that must not notice a change of members. Each of its instances
// has one connection, writes, watches all writes, and holds a lease with a lock.
//
// $APPLICATION holds the settings as JSON. The program prints "ready", and runs until its standard input
// ends. Then it checks what the instances saw. It exits with 1 if something was lost.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"log"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

// How long the start and the check may take on a busy machine.
const patience = 2 * time.Minute

var settings struct {
	// Endpoint has the Service's name, which this machine cannot resolve. Address is dialed instead.
	Endpoint, Address string
	Name, Password    string
	CA, Cert, Key     string
}

// Set by each line of the standard input, "true" or "false".
var mayLoseLogin atomic.Bool

func main() {
	log.SetFlags(log.Ltime)
	check(json.Unmarshal([]byte(os.Getenv("APPLICATION")), &settings))
	// Raft may drop a proposal without an answer, so a write's wait depends on when it is tried again.
	timeouts := []time.Duration{time.Second, time.Second, 15 * time.Second, 15 * time.Second}
	var instances []*instance
	for id, timeout := range timeouts {
		instances = append(instances, start(id, timeout))
	}
	running, stop := context.WithCancel(context.Background())
	var writers sync.WaitGroup
	for _, it := range instances {
		writers.Go(func() { it.write(running) })
	}
	fmt.Println("ready")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		mayLoseLogin.Store(lines.Text() == "true")
	}
	stop()
	time.AfterFunc(patience, func() { log.Fatal("a write, an event or the check is still outstanding") })
	writers.Wait()

	client, ctx := connect(), context.Background()
	end := must(client.Put(ctx, lastKey, "")).Header.Revision
	byRevision := clientv3.WithSort(clientv3.SortByModRevision, clientv3.SortAscend)
	var stored []write
	for _, kv := range must(client.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(end), byRevision)).Kvs {
		stored = append(stored, write{string(kv.Key), kv.ModRevision})
	}
	for _, it := range instances {
		it.verify(stored)
	}
}

func connect() *clientv3.Client {
	dial := func(ctx context.Context, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", settings.Address)
	}
	config := clientv3.Config{
		Endpoints:   []string{settings.Endpoint},
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(dial)},
		DialTimeout: patience,
		Username:    settings.Name,
		Password:    settings.Password,
		Logger:      zap.NewNop(),
	}
	if settings.CA != "" {
		pair := must(tls.X509KeyPair([]byte(settings.Cert), []byte(settings.Key)))
		config.TLS = &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{pair}}
		config.TLS.RootCAs.AppendCertsFromPEM([]byte(settings.CA))
	}
	return must(clientv3.New(config))
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
