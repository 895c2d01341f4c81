package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// An errorCode is an error of Kafka's protocol.
type errorCode int16

const (
	rebalanceInProgress errorCode = 27
	memberIDRequired    errorCode = 79
)

func (code errorCode) Error() string { return fmt.Sprint("error code ", int16(code)) }

func codeError(code int16) error {
	if code != 0 {
		return errorCode(code)
	}
	return nil
}

var formatter = kmsg.NewRequestFormatter(kmsg.FormatterClientID("load"))

// A broker is a connection to Kafka, or to Roster's port for Kafka's clients. All requests need a
// flexible version.
type broker struct {
	address string
	conn    net.Conn // nil while disconnected
	reader  *bufio.Reader
	buffer  []byte
}

func (b *broker) disconnect() {
	if b.conn != nil {
		b.conn.Close()
		b.conn = nil
	}
}

func (b *broker) connect(ctx context.Context, address string) (err error) {
	b.disconnect()
	b.conn, err = new(net.Dialer).DialContext(ctx, "tcp", address)
	b.address, b.reader = address, bufio.NewReader(b.conn)
	return err
}

func (b *broker) connectToCoordinator(ctx context.Context, group string) error {
	if err := b.connect(ctx, servers()[rand.Intn(len(servers()))]); err != nil {
		return err
	}
	var found kmsg.FindCoordinatorResponse
	request := kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: group}
	if err := b.call(ctx, &request, &found); err != nil {
		return err
	}
	if found.ErrorCode != 0 {
		return codeError(found.ErrorCode)
	}
	return b.connect(ctx, fmt.Sprintf("%s:%d", found.Host, found.Port))
}

func (b *broker) send(ctx context.Context, request kmsg.Request) error {
	deadline, _ := ctx.Deadline()
	b.conn.SetDeadline(deadline)
	b.buffer = formatter.AppendRequest(b.buffer[:0], request, 1)
	_, err := b.conn.Write(b.buffer)
	return err
}

func (b *broker) receive(request kmsg.Request, response kmsg.Response) error {
	const headerBytes = 5 // a correlation id, and no tagged fields
	var size uint32
	if err := binary.Read(b.reader, binary.BigEndian, &size); err != nil {
		return err
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(b.reader, frame); err != nil {
		return err
	}
	response.SetVersion(request.GetVersion())
	return response.ReadFrom(frame[headerBytes:])
}

func (b *broker) call(ctx context.Context, request kmsg.Request, response kmsg.Response) error {
	if err := b.send(ctx, request); err != nil {
		return err
	}
	return b.receive(request, response)
}
