package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

var (
	isLight   = flag.Bool("light", false, "send the timed requests without grpc-go, at a fraction of its CPU")
	tlsFolder = flag.String("tls", "", "for https: the folder with ca.pem, cert.pem and key.pem")
	user      = flag.String("user", "", "etcd's clients log in with this name")
	password  = flag.String("password", "", "of -user; the clients of sick log in as root with it")
)

func init() {
	register("connect", workload{"a new connection and one serializable get on it", prepareConnect})
}

// route carries the timed requests of some workers.
type route struct {
	kv   clientv3.KV
	conn grpc.ClientConnInterface
}

func loadTLS(folder string) (*tls.Config, error) {
	if folder == "" {
		return nil, nil
	}
	pair, err := tls.LoadX509KeyPair(filepath.Join(folder, "cert.pem"), filepath.Join(folder, "key.pem"))
	if err != nil {
		return nil, err
	}
	ca, err := os.ReadFile(filepath.Join(folder, "ca.pem"))
	roots := x509.NewCertPool()
	if err == nil && !roots.AppendCertsFromPEM(ca) {
		err = fmt.Errorf("-tls: ca.pem in %s holds no certificate", folder)
	}
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots}, err
}

func (b *bench) endpoint(i int) string { return b.endpoints[i%len(b.endpoints)] }

// dial opens the routes, and etcd's clients for the untimed requests. Each speaks to one endpoint.
func (b *bench) dial() (err error) {
	if b.tls, err = loadTLS(*tlsFolder); err != nil {
		return err
	}
	for i := range b.conns {
		var r route
		if !*isLight || i < len(b.endpoints) {
			c, err := clientv3.New(clientv3.Config{
				Endpoints: []string{b.endpoint(i)}, TLS: b.tls, DialTimeout: 30 * time.Second, Logger: zap.NewNop(),
				Username: *user, Password: *password,
			})
			if err != nil {
				return err
			}
			b.connections = append(b.connections, c)
			r = route{c, c.ActiveConnection()}
		}
		if *isLight {
			conn, err := dialLight(b.endpoint(i), b.tls)
			if err != nil {
				return err
			}
			r = lightRoute(conn)
		}
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		_, err = r.kv.Get(ctx, "bench-hello") // connect before the timing starts
		cancel()
		if err != nil {
			return err
		}
		b.routes = append(b.routes, r)
	}
	return nil
}

func lightRoute(conn *lightConn) route {
	return route{clientv3.NewKVFromKVClient(pb.NewKVClient(conn), nil), conn}
}

// prepareConnect makes a full handshake each time, as a new client process does.
func prepareConnect(_ context.Context, b *bench) (*load, error) {
	return &load{op: func(ctx context.Context, w *worker) (int, error) {
		conn, err := dialLight(b.endpoint(w.index), b.tls)
		if err != nil {
			return 0, err
		}
		defer conn.Close()
		_, err = lightRoute(conn).kv.Get(ctx, "bench-hello", clientv3.WithSerializable())
		return 1, err
	}}, nil
}
