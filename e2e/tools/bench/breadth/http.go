package breadth

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	clientv3 "go.etcd.io/etcd/client/v3"
)

type object = map[string]any

var web = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 256}}

// open returns the body of an answer with the status 200.
func (s *Stage) open(ctx context.Context, method, path string, body []byte) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, method, s.Endpoint+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r, err := web.Do(request)
	if err != nil {
		return nil, err
	}
	if r.StatusCode != http.StatusOK {
		r.Body.Close()
		return nil, fmt.Errorf("%s: %s", path, r.Status)
	}
	return r.Body, nil
}

func (s *Stage) fetch(ctx context.Context, method, path string, body []byte) ([]byte, error) {
	answer, err := s.open(ctx, method, path, body)
	if err != nil {
		return nil, err
	}
	defer answer.Close()
	return io.ReadAll(answer)
}

func encode(request object) []byte {
	body, _ := json.Marshal(request)
	return body
}

func (s *Stage) call(ctx context.Context, method string, request object) (answer object, err error) {
	body, err := s.fetch(ctx, "POST", "/v3/"+method, encode(request))
	if err == nil {
		err = json.Unmarshal(body, &answer)
	}
	return answer, err
}

// valuesIn does not parse the JSON, which would take longer than the server needs to write it.
func valuesIn(text []byte) int { return bytes.Count(text, []byte(`"value":`)) }

func (keys *stored) asJSON() object {
	return object{"key": []byte(keys.prefix), "range_end": []byte(clientv3.GetPrefixRangeEnd(keys.prefix))}
}

func jsonPut(_ context.Context, s *Stage) (run, error) {
	body := encode(object{"key": []byte(putKey), "value": []byte(s.valueToPut())})
	return func(ctx context.Context) error { return errorOf(s.fetch(ctx, "POST", "/v3/kv/put", body)) }, nil
}

func jsonList(ctx context.Context, s *Stage) (run, error) {
	keys, err := s.store(ctx)
	return func(ctx context.Context) error {
		answer, err := s.fetch(ctx, "POST", "/v3/kv/range", encode(keys.asJSON()))
		if err != nil {
			return err
		}
		return expect("values", valuesIn(answer), s.Size)
	}, err
}

func jsonOldEvents(ctx context.Context, s *Stage) (run, error) {
	keys, err := s.store(ctx)
	return func(ctx context.Context) error {
		create := keys.asJSON()
		create["start_revision"] = keys.revisions[0]
		stream, err := s.open(ctx, "POST", "/v3/watch", encode(object{"create_request": create}))
		if err != nil {
			return err
		}
		defer stream.Close()
		seen := 0
		for lines := bufio.NewReaderSize(stream, 1<<16); seen < s.Size; {
			line, err := lines.ReadBytes('\n')
			if err != nil {
				return err
			}
			seen += valuesIn(line)
		}
		return expect("events", seen, s.Size)
	}, err
}

// page gets a path whose answer must contain the text.
func page(path, text string) request {
	return func(ctx context.Context, s *Stage) error {
		answer, err := s.fetch(ctx, "GET", path, nil)
		if err == nil && !bytes.Contains(answer, []byte(text)) {
			err = fmt.Errorf("wrong answer: %s lacks %s", path, text)
		}
		return err
	}
}
