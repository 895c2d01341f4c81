package kinesis

// Unpacks the aggregated records of Amazon's Kinesis Producer Library. An aggregate is four magic
// bytes, a message in Protocol Buffers, and the message's MD5 digest.

import (
	"bytes"
	"crypto/md5"
	"errors"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"roster"
)

// ErrMalformedAggregate says that a record begins like an aggregate, but cannot be unpacked.
// None of it was processed, and the cursor stays before it.
const ErrMalformedAggregate roster.Error = "kinesis: an aggregate is malformed"

const magic = "\xf3\x89\x9a\xc2"

// The field numbers in the message AggregatedRecord, and in each of its records.
const (
	partitionKeyTableField = 1
	recordsField           = 3
	partitionKeyIndexField = 1
	dataField              = 3
)

func isAggregate(data []byte) bool { return bytes.HasPrefix(data, []byte(magic)) }

// unpack returns records that have only a partition key and data.
func unpack(aggregate []byte) ([]Record, error) {
	digestStart := len(aggregate) - md5.Size
	if digestStart < len(magic) {
		return nil, errors.New("it has no checksum")
	}
	body := aggregate[len(magic):digestStart]
	if md5.Sum(body) != [md5.Size]byte(aggregate[digestStart:]) {
		return nil, errors.New("its checksum is wrong")
	}
	fields, err := parseMessage(body)
	if err != nil {
		return nil, err
	}

	var records []Record
	for _, encoded := range fields.strings[recordsField] {
		record, err := parseRecord(encoded, fields.strings[partitionKeyTableField])
		if err != nil {
			return nil, err
		}
		records = append(records, record)
	}
	if len(records) == 0 {
		return nil, errors.New("it has no records")
	}
	return records, nil
}

func parseRecord(encoded []byte, keys [][]byte) (Record, error) {
	fields, err := parseMessage(encoded)
	if err != nil {
		return Record{}, err
	}
	keyIndex, hasKey := fields.integers[partitionKeyIndexField]
	if !hasKey || keyIndex >= uint64(len(keys)) {
		return Record{}, errors.New("a record has no partition key")
	}
	if !utf8.Valid(keys[keyIndex]) {
		return Record{}, errors.New("a partition key is not UTF-8")
	}
	data := fields.strings[dataField]
	if len(data) == 0 {
		return Record{}, errors.New("a record has no data")
	}
	// Without the copy, appending to one record's data would overwrite the next record.
	return Record{PartitionKey: string(keys[keyIndex]), Data: bytes.Clone(data[len(data)-1])}, nil
}

// message has the fields of a message in Protocol Buffers, by their numbers.
type message struct {
	integers map[protowire.Number]uint64
	strings  map[protowire.Number][][]byte
}

func parseMessage(encoded []byte) (message, error) {
	fields := message{map[protowire.Number]uint64{}, map[protowire.Number][][]byte{}}
	for len(encoded) > 0 {
		number, wireType, tagLength := protowire.ConsumeTag(encoded)
		if tagLength < 0 {
			return message{}, protowire.ParseError(tagLength)
		}
		encoded = encoded[tagLength:]

		var length int
		switch wireType {
		case protowire.VarintType:
			fields.integers[number], length = protowire.ConsumeVarint(encoded)
		case protowire.BytesType:
			var value []byte
			value, length = protowire.ConsumeBytes(encoded)
			fields.strings[number] = append(fields.strings[number], value)
		default:
			length = protowire.ConsumeFieldValue(number, wireType, encoded)
		}
		if length < 0 {
			return message{}, protowire.ParseError(length)
		}
		encoded = encoded[length:]
	}
	return fields, nil
}
