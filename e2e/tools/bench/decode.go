package main

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// decode is proto.Unmarshal. For the two answers that hold many keys, it copies no key or value and
// skips the fields that no workload reads.
func decode(data []byte, message proto.Message) error {
	var d decoder
	switch m := message.(type) {
	case *pb.RangeResponse:
		d.rangeResponse(data, m)
	case *pb.WatchResponse:
		d.watchResponse(data, m)
	default:
		return proto.Unmarshal(data, message)
	}
	return d.err
}

// decoder keeps the first error. Field numbers are those of etcd's rpc.proto and kv.proto.
type decoder struct{ err error }

// fields calls f with each field's number, and with its value as a number or as bytes.
func (d *decoder) fields(data []byte, f func(field protowire.Number, number int64, bytes []byte)) {
	for len(data) > 0 {
		field, kind, n := protowire.ConsumeTag(data)
		var number uint64
		var bytes []byte
		if n >= 0 {
			data = data[n:]
			if kind == protowire.BytesType {
				bytes, n = protowire.ConsumeBytes(data)
			} else {
				number, n = protowire.ConsumeVarint(data)
			}
		}
		if n < 0 {
			d.err = wrongf("malformed message: %v", protowire.ParseError(n))
			return
		}
		data = data[n:]
		f(field, int64(number), bytes)
	}
}

func (d *decoder) rangeResponse(data []byte, m *pb.RangeResponse) {
	d.fields(data, func(field protowire.Number, number int64, bytes []byte) {
		switch field {
		case 1:
			m.Header = &pb.ResponseHeader{}
			d.fields(bytes, func(field protowire.Number, number int64, _ []byte) {
				if field == 3 {
					m.Header.Revision = number
				}
			})
		case 2:
			m.Kvs = append(m.Kvs, d.keyValue(bytes))
		case 3:
			m.More = number != 0
		case 4:
			m.Count = number
		}
	})
}

func (d *decoder) watchResponse(data []byte, m *pb.WatchResponse) {
	d.fields(data, func(field protowire.Number, number int64, bytes []byte) {
		switch field {
		case 2:
			m.WatchId = number
		case 3:
			m.Created = number != 0
		case 4:
			m.Canceled = number != 0
		case 11:
			m.Events = append(m.Events, d.event(bytes))
		}
	})
}

func (d *decoder) event(data []byte) *mvccpb.Event {
	event := &mvccpb.Event{}
	d.fields(data, func(field protowire.Number, number int64, bytes []byte) {
		switch field {
		case 1:
			event.Type = mvccpb.Event_EventType(number)
		case 2:
			event.Kv = d.keyValue(bytes)
		case 3:
			event.PrevKv = d.keyValue(bytes)
		}
	})
	return event
}

func (d *decoder) keyValue(data []byte) *mvccpb.KeyValue {
	kv := &mvccpb.KeyValue{}
	d.fields(data, func(field protowire.Number, number int64, bytes []byte) {
		switch field {
		case 1:
			kv.Key = bytes
		case 2:
			kv.CreateRevision = number
		case 3:
			kv.ModRevision = number
		case 4:
			kv.Version = number
		case 5:
			kv.Value = bytes
		}
	})
	return kv
}
