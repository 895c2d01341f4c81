package main

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A response that is due and has not come after this time never will.
const responseTimeout = 10 * time.Second

// A link is a connection with at most one call under way.
type link struct {
	conn    *net.TCPConn
	request kmsg.Request // nil: no call is under way
	frame   []byte       // of the request
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// dial returns when the server reads from the new connection.
func dial(address string) *link {
	l := &link{conn: must(net.Dial("tcp", address)).(*net.TCPConn)}
	l.roundTrip(kmsg.NewPtrApiVersionsRequest())
	return l
}

func (l *link) send(clientID string, request kmsg.Request) {
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID(clientID))
	l.request, l.frame = request, formatter.AppendRequest(nil, request, 1)
	must(l.conn.Write(l.frame))
}

// hasAnswer does not wait.
func (l *link) hasResponse() (has bool) {
	must(l.conn.SyscallConn()).Control(func(fd uintptr) {
		_, _, err := syscall.Recvfrom(int(fd), []byte{0}, syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
		has = err != syscall.EAGAIN
	})
	return has
}

// receive returns nil if the server has closed the connection, or does not respond. A gateway that
// still waits for its Kafka says COORDINATOR_LOAD_IN_PROGRESS, and is asked again as by any client.
func (l *link) receive() kmsg.Response {
	for request, began := l.request, time.Now(); ; l.request = request {
		response := l.receiveOne()
		if !*isGateway || time.Since(began) > 3*responseTimeout ||
			!strings.Contains(fmt.Sprintf("%+v", response), "ErrorCode:14 ") {
			return response
		}
		repeated.Add(1)
		time.Sleep(100 * time.Millisecond)
		must(l.conn.Write(l.frame))
	}
}

func (l *link) receiveOne() kmsg.Response {
	var size uint32
	l.conn.SetReadDeadline(time.Now().Add(responseTimeout))
	if binary.Read(l.conn, binary.BigEndian, &size) != nil {
		return nil
	}
	frame := make([]byte, size)
	must(io.ReadFull(l.conn, frame))
	header := 4
	if l.request.IsFlexible() {
		header++
	}
	response := l.request.ResponseKind()
	l.request = nil
	return must(response, response.ReadFrom(frame[header:]))
}

func (l *link) roundTrip(request kmsg.Request) kmsg.Response {
	l.send("differ", request)
	response := l.receive()
	if response == nil {
		panic(l.conn.RemoteAddr().String() + " does not respond to " + kmsg.NameForKey(request.Key()))
	}
	return response
}
