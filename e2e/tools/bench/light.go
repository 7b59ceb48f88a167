package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"runtime"
	"sync"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
)

const (
	// receiveWindow is what a server may send ahead, on the connection and on each stream.
	receiveWindow = 1 << 30
	// HTTP/2's initial window and frame size (RFC 9113, sections 6.9.2 and 4.2).
	initialWindow, frameBytesMax = 65535, 16384
	// messageHead is gRPC's flag byte and length.
	messageHead = 5
)

// lightConn is a gRPC connection that needs a fraction of grpc-go's CPU, so that the load generator
// is not the limit on a machine that it shares with the servers. It has no retries, deadlines,
// metadata or cancellation of single calls, and it sends only small requests.
type lightConn struct {
	socket net.Conn
	url    *url.URL
	framer *http2.Framer
	wake   chan struct{}

	mu      sync.Mutex
	opened  *sync.Cond // a send window has grown, or the connection has failed
	out     bytes.Buffer
	encoder *hpack.Encoder
	block   bytes.Buffer
	nextID  uint32
	window  int
	// streamWindow is the send window of a new stream.
	streamWindow int
	streams      map[uint32]*lightStream
	failure      error
}

// lightStream is one call. Methods of grpc.ClientStream that no workload needs are left nil.
type lightStream struct {
	grpc.ClientStream
	conn     *lightConn
	ctx      context.Context
	id       uint32
	window   int
	messages chan []byte
	// err is set before messages is closed. It is io.EOF after a successful call.
	err error
	// Only the connection's reader uses these: an unfinished message, and bytes not yet credited.
	head    []byte
	partial []byte
	unacked uint32
}

func dialLight(endpoint string, config *tls.Config) (*lightConn, error) {
	target, err := url.Parse(endpoint)
	if err != nil {
		return nil, err
	}
	socket, err := net.Dial("tcp", target.Host)
	if err != nil {
		return nil, err
	}
	if target.Scheme == "https" {
		config = config.Clone()
		config.ServerName, config.NextProtos = target.Hostname(), []string{"h2"}
		socket = tls.Client(socket, config)
	}
	c := &lightConn{
		socket: socket, url: target, wake: make(chan struct{}, 1), nextID: 1,
		window: initialWindow, streamWindow: initialWindow, streams: map[uint32]*lightStream{},
	}
	c.opened = sync.NewCond(&c.mu)
	c.encoder = hpack.NewEncoder(&c.block)
	c.framer = http2.NewFramer(&c.out, bufio.NewReaderSize(socket, 64<<10))
	c.framer.SetReuseFrames()
	c.out.WriteString(http2.ClientPreface)
	c.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: receiveWindow})
	c.framer.WriteWindowUpdate(0, receiveWindow)
	go c.write()
	go func() { c.fail(c.read()) }()
	return c, nil
}

func (c *lightConn) Close() { c.fail(net.ErrClosed) }

func (c *lightConn) Invoke(ctx context.Context, method string, request, response any, _ ...grpc.CallOption) error {
	s, err := c.open(ctx, method, 1)
	if err == nil {
		err = s.send(request, true)
	}
	if err == nil {
		err = s.RecvMsg(response)
	}
	if err != nil {
		return err
	}
	if _, isMore := <-s.messages; isMore {
		return wrongf("%s sent a second message", method)
	}
	if s.err != io.EOF {
		return s.err
	}
	return nil
}

// NewStream ties the whole connection to ctx.
func (c *lightConn) NewStream(ctx context.Context, _ *grpc.StreamDesc, method string, _ ...grpc.CallOption) (grpc.ClientStream, error) {
	context.AfterFunc(ctx, c.Close)
	return c.open(ctx, method, 1024)
}

// open queues the request's head. The reader waits while more than `unread` messages are not taken.
func (c *lightConn) open(ctx context.Context, method string, unread int) (*lightStream, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failure != nil {
		return nil, c.failure
	}
	s := &lightStream{conn: c, ctx: ctx, id: c.nextID, window: c.streamWindow, messages: make(chan []byte, unread)}
	c.nextID += 2
	c.streams[s.id] = s
	c.block.Reset()
	for _, field := range [...][2]string{
		{":method", "POST"}, {":scheme", c.url.Scheme}, {":path", method}, {":authority", c.url.Host},
		{"content-type", "application/grpc"}, {"te", "trailers"},
	} {
		c.encoder.WriteField(hpack.HeaderField{Name: field[0], Value: field[1]})
	}
	return s, c.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: s.id, BlockFragment: c.block.Bytes(), EndHeaders: true})
}

func (s *lightStream) Context() context.Context { return s.ctx }
func (s *lightStream) SendMsg(m any) error      { return s.send(m, false) }
func (s *lightStream) CloseSend() error         { return s.sendFrame(nil, true) }

func (s *lightStream) RecvMsg(m any) error {
	message, ok := <-s.messages
	if !ok {
		return s.err
	}
	return decode(message, m.(proto.Message))
}

func (s *lightStream) send(m any, isLast bool) error {
	data, err := proto.MarshalOptions{}.MarshalAppend(make([]byte, messageHead), m.(proto.Message))
	if err != nil {
		return err
	}
	if len(data) > frameBytesMax {
		return fmt.Errorf("-light sends requests of at most %d bytes, not %d", frameBytesMax, len(data))
	}
	binary.BigEndian.PutUint32(data[1:], uint32(len(data)-messageHead))
	return s.sendFrame(data, isLast)
}

func (s *lightStream) sendFrame(data []byte, isLast bool) error {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.failure == nil && min(c.window, s.window) < len(data) {
		c.opened.Wait()
	}
	if c.failure != nil {
		return c.failure
	}
	c.window -= len(data)
	s.window -= len(data)
	c.flush()
	return c.framer.WriteData(s.id, isLast, data)
}

// flush lets the writer send what is queued when it gets the lock.
func (c *lightConn) flush() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *lightConn) write() {
	var data []byte
	for range c.wake {
		runtime.Gosched() // the other callers of this connection may be about to send
		c.mu.Lock()
		data = append(data[:0], c.out.Bytes()...)
		c.out.Reset()
		hasFailed := c.failure != nil
		c.mu.Unlock()
		if hasFailed {
			return
		}
		if _, err := c.socket.Write(data); err != nil {
			c.fail(err)
		}
	}
}

// fail closes the socket, which ends the reader and with it all streams.
func (c *lightConn) fail(err error) {
	c.mu.Lock()
	if c.failure == nil {
		c.failure = err
	}
	c.mu.Unlock()
	c.opened.Broadcast()
	c.flush()
	c.socket.Close()
}

func (c *lightConn) read() (err error) {
	defer func() {
		c.fail(err)
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, s := range c.streams {
			s.err = fmt.Errorf("connection lost: %v", err)
			close(s.messages)
		}
	}()
	var status, text string
	var unacked uint32
	decoder := hpack.NewDecoder(4096, func(field hpack.HeaderField) {
		switch field.Name {
		case "grpc-status":
			status = field.Value
		case "grpc-message":
			text = field.Value
		}
	})
	for {
		frame, err := c.framer.ReadFrame()
		if err != nil {
			return err
		}
		c.mu.Lock()
		s := c.streams[frame.Header().StreamID]
		c.control(frame, s)
		c.mu.Unlock()
		switch f := frame.(type) {
		case *http2.DataFrame:
			c.credit(0, &unacked, f.Length)
			if s != nil {
				c.credit(s.id, &s.unacked, f.Length)
				s.take(f.Data())
			}
		case *http2.HeadersFrame:
			status, text = "", ""
			if _, err := decoder.Write(f.HeaderBlockFragment()); err != nil {
				return err
			}
			if f.StreamEnded() && status == "0" {
				c.end(s, io.EOF)
			} else if f.StreamEnded() {
				c.end(s, fmt.Errorf("gRPC status %q: %s", status, text))
			}
		case *http2.RSTStreamFrame:
			c.end(s, errors.New("stream reset: "+f.ErrCode.String()))
		}
	}
}

// control answers settings and pings, and widens send windows. The caller holds the lock.
func (c *lightConn) control(frame http2.Frame, s *lightStream) {
	switch f := frame.(type) {
	case *http2.SettingsFrame:
		if f.IsAck() {
			return
		}
		if size, ok := f.Value(http2.SettingInitialWindowSize); ok {
			for _, each := range c.streams {
				each.window += int(size) - c.streamWindow
			}
			c.streamWindow = int(size)
		}
		c.framer.WriteSettingsAck()
		c.flush()
	case *http2.PingFrame:
		if !f.IsAck() {
			c.framer.WritePing(true, f.Data)
			c.flush()
		}
	case *http2.WindowUpdateFrame:
		if f.StreamID == 0 {
			c.window += int(f.Increment)
		} else if s != nil {
			s.window += int(f.Increment)
		}
	default:
		return
	}
	c.opened.Broadcast()
}

func (c *lightConn) credit(id uint32, unacked *uint32, received uint32) {
	if *unacked += received; *unacked < receiveWindow/2 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.framer.WriteWindowUpdate(id, *unacked)
	*unacked = 0
	c.flush()
}

func (c *lightConn) end(s *lightStream, err error) {
	if s == nil {
		return
	}
	c.mu.Lock()
	delete(c.streams, s.id)
	c.mu.Unlock()
	s.err = err
	close(s.messages)
}

// take cuts a stream's data into messages.
func (s *lightStream) take(data []byte) {
	for len(data) > 0 {
		if len(s.head) < messageHead {
			n := min(messageHead-len(s.head), len(data))
			s.head, data = append(s.head, data[:n]...), data[n:]
			if len(s.head) < messageHead {
				return
			}
			s.partial = make([]byte, 0, binary.BigEndian.Uint32(s.head[1:]))
		}
		n := min(cap(s.partial)-len(s.partial), len(data))
		s.partial, data = append(s.partial, data[:n]...), data[n:]
		if len(s.partial) == cap(s.partial) {
			s.messages <- s.partial
			s.head = s.head[:0]
		}
	}
}
