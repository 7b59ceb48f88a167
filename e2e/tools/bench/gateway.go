// A client of the JSON gateway that chooses its endpoint as Patroni does. It moves on after a failed or
// silent connection. After an answer it stays, even if the answer is an error.

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	// gatewaySilence is what Patroni gives each of three members with a retry_timeout of 10 s.
	gatewaySilence = 10 * time.Second / 3
	// gatewayRetry is the pause after a failed renewal or watch.
	gatewayRetry = 500 * time.Millisecond
	gatewayTTL   = sickTTL * time.Second
)

type gatewayClient struct {
	bench *bench
	index int
	http  http.Client
	token string
	mutex sync.Mutex
	stay  *stay // guarded by mutex
}

// stay is the client's time at one endpoint. Its context ends when the client moves on.
type stay struct {
	context.Context
	end      context.CancelFunc
	endpoint int
}

func stayAt(endpoint int) *stay {
	ctx, end := context.WithCancel(context.Background())
	return &stay{ctx, end, endpoint}
}

type gatewayRequest = map[string]any

// gatewayAnswer has the fields that the client reads, of all methods.
type gatewayAnswer struct {
	Header struct {
		Revision int64 `json:",string"`
	}
	ID, Token string
	// Result is a message of a stream. A stream's error has none.
	Result *struct {
		TTL      int64 `json:",string"`
		Canceled bool
		Events   []struct {
			Kv struct {
				ModRevision int64 `json:"mod_revision,string"`
			}
		}
	}
}

func newGatewayClient(ctx context.Context, b *bench, i int, prefix string) (*gatewayClient, error) {
	c := &gatewayClient{bench: b, index: i, stay: stayAt(i)}
	c.http.Transport = &http.Transport{TLSClientConfig: b.tls, MaxIdleConnsPerHost: 8}
	if *password != "" {
		login, err := c.call(ctx, "auth/authenticate", gatewayRequest{"name": "root", "password": *password})
		if err != nil {
			return nil, err
		}
		c.token = login.Token
	}
	lease, err := c.call(ctx, "lease/grant", gatewayRequest{"TTL": sickTTL})
	if err != nil {
		return nil, err
	}
	go c.renew(lease.ID)
	go c.watch(prefix, lease.Header.Revision)
	return c, nil
}

func (c *gatewayClient) put(ctx context.Context, key, value string) (int64, error) {
	answer, err := c.call(ctx, "kv/put", gatewayRequest{"key": []byte(key), "value": []byte(value)})
	return answer.Header.Revision, err
}

func (c *gatewayClient) get(ctx context.Context, key string) error {
	return errorOf(c.call(ctx, "kv/range", gatewayRequest{"key": []byte(key)}))
}

func (c *gatewayClient) current() *stay {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.stay
}

// leave moves on once, however many requests of that stay fail.
func (c *gatewayClient) leave(failed *stay) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.stay == failed {
		failed.end()
		c.stay = stayAt(failed.endpoint + 1)
	}
}

func (c *gatewayClient) post(ctx context.Context, at *stay, method string, request gatewayRequest) (*http.Response, error) {
	body, _ := json.Marshal(request)
	r, err := http.NewRequestWithContext(ctx, "POST", c.bench.endpoint(at.endpoint)+"/v3/"+method, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if c.token != "" {
		r.Header.Set("Authorization", c.token)
	}
	return c.http.Do(r)
}

// attempt returns an error only if no whole answer came.
func (c *gatewayClient) attempt(ctx context.Context, at *stay, method string, request gatewayRequest) (int, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, gatewaySilence)
	defer cancel()
	r, err := c.post(ctx, at, method, request)
	if err != nil {
		return 0, nil, err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	return r.StatusCode, body, err
}

// call makes at most one attempt for each endpoint.
func (c *gatewayClient) call(ctx context.Context, method string, request gatewayRequest) (answer gatewayAnswer, _ error) {
	for attempts := 1; ; attempts++ {
		at := c.current()
		status, body, err := c.attempt(ctx, at, method, request)
		switch {
		case err == nil && status == http.StatusOK:
			err = json.Unmarshal(body, &answer)
			return answer, err
		case err == nil:
			return answer, fmt.Errorf("status %d: %s", status, bytes.TrimSpace(body))
		case ctx.Err() != nil:
			return answer, ctx.Err()
		}
		c.leave(at)
		if attempts == len(c.bench.endpoints) {
			return answer, err
		}
	}
}

// renew gives the lease up when etcd's Go client would: if it is gone, or after a TTL without a renewal.
func (c *gatewayClient) renew(id string) {
	for expiry := time.Now().Add(gatewayTTL); time.Now().Before(expiry); {
		ctx, cancel := context.WithDeadline(context.Background(), expiry)
		answer, err := c.call(ctx, "lease/keepalive", gatewayRequest{"ID": id})
		cancel()
		if err != nil || answer.Result == nil {
			time.Sleep(gatewayRetry)
			continue
		}
		if answer.Result.TTL <= 0 {
			break
		}
		expiry = time.Now().Add(gatewayTTL)
		time.Sleep(gatewayTTL / 3)
	}
	report(sighting{Kind: "lost", Client: c.index})
}

// watch follows the client from endpoint to endpoint, and resumes after the last revision that it saw.
func (c *gatewayClient) watch(prefix string, seen int64) {
	for {
		at := c.current()
		create := gatewayRequest{"key": []byte(prefix), "range_end": []byte(clientv3.GetPrefixRangeEnd(prefix)), "start_revision": seen + 1}
		if r, err := c.post(at, at, "watch", gatewayRequest{"create_request": create}); err == nil {
			for stream := json.NewDecoder(r.Body); ; {
				var answer gatewayAnswer
				if stream.Decode(&answer) != nil || answer.Result == nil || answer.Result.Canceled {
					break
				}
				for _, event := range answer.Result.Events {
					seen = event.Kv.ModRevision
					report(sighting{Kind: "event", Client: c.index, Revision: seen})
				}
			}
			r.Body.Close()
		}
		select {
		case <-at.Done():
		case <-time.After(gatewayRetry):
		}
	}
}
