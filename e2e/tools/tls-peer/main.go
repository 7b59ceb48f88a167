// tls-peer is one end of a TLS connection, set up by etcd's own transport package.
// It reads one JSON order a line, and answers each with a line: a JSON string that is empty or an error.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"log"
	"net"
	"os"

	"go.etcd.io/etcd/client/pkg/v3/transport"
)

type order struct {
	// "listen" replaces the listener with one that echoes. "dial" waits for one echo.
	Action string
	Socket string

	CertFile, KeyFile, TrustedCaFile, CrlFile string
	AllowedCns, AllowedHostnames              []string
	Host, MaxVersion                          string

	// If set, this DER is presented unparsed in place of the files, so that the other end sees
	// certificates that Go would not load.
	Raw *struct {
		Chain [][]byte
		Key   []byte
	}
}

var versions = map[string]uint16{"TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13}

func (o order) info() *transport.TLSInfo {
	return &transport.TLSInfo{
		CertFile:         o.CertFile,
		KeyFile:          o.KeyFile,
		TrustedCAFile:    o.TrustedCaFile,
		CRLFile:          o.CrlFile,
		AllowedCNs:       o.AllowedCns,
		AllowedHostnames: o.AllowedHostnames,
		ServerName:       o.Host,
		MaxVersion:       versions[o.MaxVersion],
		// Without a host, the dialling end only presents.
		InsecureSkipVerify: o.Host == "",
	}
}

func (o order) rawConfig() (*tls.Config, error) {
	key, err := x509.ParsePKCS8PrivateKey(o.Raw.Key)
	cert := &tls.Certificate{Certificate: o.Raw.Chain, PrivateKey: key}
	return &tls.Config{
		MaxVersion:           versions[o.MaxVersion],
		InsecureSkipVerify:   true,
		GetCertificate:       func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return cert, nil },
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return cert, nil },
	}, err
}

func listen(o order) (net.Listener, error) {
	if o.Raw != nil {
		config, err := o.rawConfig()
		if err != nil {
			return nil, err
		}
		return tls.Listen("unix", o.Socket, config)
	}
	plain, err := net.Listen("unix", o.Socket)
	if err != nil {
		return nil, err
	}
	secure, err := transport.NewTLSListener(plain, o.info())
	if err != nil {
		plain.Close()
		return nil, err
	}
	return secure, nil
}

func echo(listener net.Listener) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		go func() {
			defer conn.Close()
			io.Copy(conn, conn)
		}()
	}
}

func dial(o order) error {
	makeConfig := o.info().ClientConfig
	if o.Raw != nil {
		makeConfig = o.rawConfig
	}
	config, err := makeConfig()
	if err != nil {
		return err
	}
	conn, err := tls.Dial("unix", o.Socket, config)
	if err != nil {
		return err
	}
	defer conn.Close()
	// In TLS 1.3, a client's handshake ends before the server has judged it.
	if _, err := conn.Write([]byte{1}); err != nil {
		return err
	}
	_, err = conn.Read(make([]byte, 1))
	return err
}

func main() {
	orders := json.NewDecoder(os.Stdin)
	answers := json.NewEncoder(os.Stdout)
	var listener net.Listener
	for orders.More() {
		var o order
		err := orders.Decode(&o)
		if err != nil {
			log.Fatal(err)
		}
		if o.Action == "dial" {
			err = dial(o)
		} else {
			if listener != nil {
				listener.Close()
			}
			if listener, err = listen(o); err == nil {
				go echo(listener)
			}
		}
		answer := ""
		if err != nil {
			answer = err.Error()
		}
		if err := answers.Encode(answer); err != nil {
			log.Fatal(err)
		}
	}
}
